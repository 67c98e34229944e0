package lockd;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;

class SuccessTest extends WithNode {
    private static final LockOptions JOB = TRY.toBuilder().minHold(Duration.ofHours(1)).untilSuccess(true).build();

    @Test
    void viewSucceedsOnlyWithARelease() {
        LockView view = client.asLock(ref, JOB);
        view.lock();
        view.unlock();
        assertTrue(view.tryLock());
        view.held().release();
        view.unlock();
        assertFalse(view.tryLock());
    }

    @Test
    void returnedFutureIsASuccessOnlyIfItHasSucceeded() throws Exception {
        client.withLock(ref, JOB, lock -> new CompletableFuture<>());
        client.withLock(ref, JOB, lock -> CompletableFuture.failedStage(new IllegalStateException("disk full")));
        assertTrue(client.withLock(ref, JOB, lock -> CompletableFuture.completedFuture(lock.previousFailure()))
                .get().isPresent());
        assertThrows(RefusedException.class, () -> client.lock(ref, TRY));
    }

    @Test
    void leaderThatSwallowsItsInterruptHasNotSucceeded() throws Exception {
        var leads = new CountDownLatch(1);
        var candidate = new Background<>(() -> client.campaign(ref, JOB, lock -> {
            leads.countDown();
            return assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
        }));
        leads.await();
        candidate.thread.interrupt();
        assertThrows(ExecutionException.class, candidate::get);
        client.lock(ref, TRY).release();
    }
}
