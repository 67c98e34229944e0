package lockd;

import java.util.concurrent.atomic.AtomicInteger;

/** Tells whether a client sends so many requests that forwarding them to the leader matters. It takes no lock. */
final class Traffic {
    /** That many requests within BUSY_WINDOW_MS make a client busy for BUSY_MS. */
    private static final int BUSY_REQUESTS = 32;
    private static final long BUSY_WINDOW_MS = 4000;
    private static final long BUSY_MS = 10_000;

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

    boolean isBusy() {
        return Clock.now() < busyUntil;
    }
}
