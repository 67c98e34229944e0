package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ClientTest extends WithNode {
    @Test
    void interruptLeavesTheQueue() throws Exception {
        client.lock(ref);
        var waiter = new Background<>(() -> client.lock(ref));
        awaitState("1 hold, 1 wait");
        waiter.thread.interrupt();
        assertInstanceOf(InterruptedException.class, assertThrows(ExecutionException.class, waiter::get).getCause());
        awaitState("1 hold, 0 wait");
    }

    @Test
    void interruptedThreadStillReleases() throws Exception {
        HeldLock lock = client.lock(ref);
        Thread.currentThread().interrupt();
        lock.close();
        assertTrue(Thread.interrupted());
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void cancellingAFutureLeavesTheQueue() throws Exception {
        HeldLock first = client.lock(ref);
        var cancelled = client.lockAsync(List.of(ref), LockOptions.DEFAULT);
        awaitState("1 hold, 1 wait");
        var next = client.lockAsync(List.of(ref), LockOptions.DEFAULT);
        awaitState("1 hold, 2 wait");
        cancelled.cancel(false);
        awaitState("1 hold, 1 wait");
        long token = first.token();
        first.close();
        assertEquals(token + 1, next.get().token());
    }

    @Test
    void moreWaitersThanConnectionsAreAllServed() throws Exception {
        HeldLock first = client.lock(ref);
        var waiters = IntStream.range(0, 100)
                .mapToObj(i -> client.lockAsync(List.of(ref), LockOptions.DEFAULT).thenAccept(HeldLock::close))
                .toList();
        awaitState("1 hold, 100 wait");
        long token = first.token();
        first.close();
        CompletableFuture.allOf(waiters.toArray(CompletableFuture<?>[]::new)).get();
        assertEquals(token + 101, client.lock(ref, TRY).token());
    }

    @Test
    void droppedLockStaysHeldWithAWarning() throws Exception {
        var warnings = new CopyOnWriteArrayList<String>();
        Logger logger = Logger.getLogger("lockd");
        logger.setFilter(entry -> !warnings.add(entry.getMessage()));
        client.lock(ref + "/released").close();
        client.lock(ref);
        await(() -> {
            System.gc();
            return warnings.stream().anyMatch(text -> text.contains("garbage collected") && text.endsWith(ref));
        });
        logger.setFilter(null);
        assertFalse(warnings.stream().anyMatch(text -> text.endsWith("/released")));
        assertEquals("1 hold, 0 wait", state());
    }
}
