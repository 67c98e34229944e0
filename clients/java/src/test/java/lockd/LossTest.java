package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

class LossTest extends WithNode {
    private static final int SHORT_TTL_S = 6;

    @Test
    void lossInterruptsTheHolderAndCompletesTheFuture() throws Exception {
        HeldLock lock = client.lock(ref);
        new Background<>(() -> {
            breakLock();
            return null;
        });
        // The first keepalive would report the loss after 5 s.
        assertThrows(InterruptedException.class, () -> Thread.sleep(4000));
        assertThrows(LockLostException.class, lock::token);
        assertTrue(lock.lost().get().getMessage().startsWith(ref + " is lost"));
        assertThrows(LockLostException.class, lock::close);
    }

    @Test
    void holderCanDeclineTheInterrupt() throws Exception {
        HeldLock lock = client.lock(ref, LockOptions.builder().interruptOnLoss(false).build());
        breakLock();
        lock.lost().join();
        assertFalse(Thread.interrupted());
        assertThrows(LockLostException.class, lock::close);
    }

    @Test
    void exceptionOfTheBlockReplacesTheInterrupt() {
        var thrown = assertThrows(LockLostException.class, () -> {
            try (var lock = client.lock(ref)) {
                new Background<>(() -> {
                    breakLock();
                    return null;
                });
                lock.lost().join();
                assertTrue(Thread.currentThread().isInterrupted());
                lock.token();
            }
        });
        assertInstanceOf(LockLostException.class, thrown.getSuppressed()[0]);
        assertFalse(Thread.interrupted());
    }

    @Test
    void neitherAFullCommonPoolNorASlowCallbackStopsKeepalives() throws Exception {
        var blocked = new Semaphore(0);
        var started = new CountDownLatch(ForkJoinPool.getCommonPoolParallelism());
        assertTrue(started.getCount() > 1, "with one thread, CompletableFuture does not use the common pool");
        for (long i = started.getCount(); i > 0; i--) {
            ForkJoinPool.commonPool().execute(() -> {
                started.countDown();
                blocked.acquireUninterruptibly();
            });
        }
        started.await();
        try (var hasty = node.client().ttl(Duration.ofSeconds(SHORT_TTL_S)).build(); var kept = hasty.lock("kept")) {
            HeldLock broken = hasty.lock(ref, LockOptions.builder().interruptOnLoss(false).build());
            broken.lost().thenRun(blocked::acquireUninterruptibly);
            breakLock();
            LockOptions beyondTtl = LockOptions.builder().maxWait(Duration.ofSeconds(SHORT_TTL_S + 2)).build();
            assertEquals("occupied", assertThrows(RefusedException.class, () -> client.lock("kept", beyondTtl)).code());
            assertTrue(kept.isHeld());
            assertTrue(broken.lost().isDone());
        } finally {
            blocked.release(Short.MAX_VALUE);
        }
    }
}
