package lockd;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/** Tells whether a client sends so many requests that forwarding them to the leader matters. It takes no lock. */
final class Traffic {
    /** That many requests within BUSY_WINDOW_MS make a client busy for BUSY_MS. */
    private static final int BUSY_REQUESTS = 32;
    private static final long BUSY_WINDOW_MS = 4000;
    private static final long BUSY_MS = 10_000;
    /**
     * So do that many in a row that each take more than SLOW_MS, with less than SLOW_PAUSE_MS between them. One lock
     * takes up to five requests.
     */
    private static final int SLOW_REQUESTS = 7;
    private static final long SLOW_MS = 100;
    private static final long SLOW_PAUSE_MS = 400;

    /** How many slow requests came in a row, and when the last counted response came. */
    private record Streak(int length, long respondedAt) { }

    private final AtomicReference<Streak> streak = new AtomicReference<>(new Streak(0, -Clock.FOREVER));
    private final AtomicInteger requests = new AtomicInteger();
    private volatile long countedSince = -Clock.FOREVER;
    private volatile long busyUntil = -Clock.FOREVER;

    void count() {
        long now = Clock.now();
        if (now - countedSince > BUSY_WINDOW_MS) {
            countedSince = now;
            requests.set(0);
        }
        int counted = requests.incrementAndGet();
        if (counted >= BUSY_REQUESTS) {
            busyUntil = now + BUSY_MS;
        }
    }

    /** Detects a caller that loops at a node too far away for BUSY_REQUESTS. {@code began} is by Clock.now. */
    void countResponse(long began, Json response) {
        // The time in a lock's queue says nothing about the link.
        if (response.has("wait_left_ms") || response.has("waited_ms")) {
            return;
        }
        Streak former = streak.get();
        if (began < former.respondedAt()) { // a failover or a batch of grants delays many requests at once
            return;
        }
        long now = Clock.now();
        int length = 0;
        if (now - began > SLOW_MS) {
            length = began - former.respondedAt() < SLOW_PAUSE_MS ? former.length() + 1 : 1;
        }
        // If another thread was first, its request has overlapped with this one.
        boolean isCounted = streak.compareAndSet(former, new Streak(length, now));
        if (isCounted && length >= SLOW_REQUESTS) {
            busyUntil = now + BUSY_MS;
        }
    }

    boolean isBusy() {
        return Clock.now() < busyUntil;
    }
}
