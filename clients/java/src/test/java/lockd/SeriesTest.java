package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** In a series of locks, the caller's own thread sends the release and writes to the stream. */
class SeriesTest extends WithNode {
    /** Enough for the client to open a stream. */
    private static final int CYCLES = 200;

    @Test
    void interruptedThreadReleasesAndStaysInterrupted() throws Exception {
        try (var warnings = new Warnings()) {
            for (int i = 0; i < CYCLES; i++) {
                HeldLock lock = client.lock(ref);
                Thread.currentThread().interrupt();
                lock.release();
                assertTrue(Thread.interrupted());
            }
            assertEquals("0 hold, 0 wait", state());
            assertEquals(0, warnings.count("has not released"));
        }
    }

    @Test
    void threadsThatPassSessionsOnStillExcludeEachOther() throws Exception {
        var inside = new AtomicInteger();
        var threads = new ArrayList<Background<Void>>();
        for (int i = 0; i < 8; i++) {
            threads.add(new Background<>(() -> {
                for (int cycle = 0; cycle < CYCLES / 4; cycle++) {
                    client.withLock(ref, LockOptions.DEFAULT, lock -> {
                        assertEquals(1, inside.incrementAndGet());
                        Thread.yield();
                        return inside.decrementAndGet();
                    });
                }
                return null;
            }));
        }
        for (var thread : threads) {
            thread.get();
        }
        await(() -> ask("/v1/sessions", null).objects("sessions").isEmpty());
    }

    @Test
    void leaderGetsNoSessionWithTheTtlOfLocks() throws Exception {
        try (var plain = node.client().build()) {
            for (int i = 0; i < 2 * IdleSessions.MIN_SERIES; i++) {
                plain.lock(ref).release();
            }
            Json session = plain.campaign(ref, LockOptions.DEFAULT, lock -> {
                String id = ask("/v1/locks?ref=" + ref, null).objects("holders").get(0).text("session");
                return ask("/v1/sessions/" + id, null);
            });
            assertEquals(Duration.ofSeconds(15).toMillis(), session.number("ttl_ms"));
        }
    }
}
