package lockd;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.Reference;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class FutureTest extends WithNode {
    private interface Use extends Consumer<CompletableFuture<HeldLock>> { }

    private CompletableFuture<HeldLock> request() {
        return client.lockAsync(List.of(ref), LockOptions.builder().shared(true).build());
    }

    private static void timeOut(CompletableFuture<?> future) {
        assertThrows(TimeoutException.class, () -> future.get(1, MILLISECONDS));
    }

    @Test
    void givingUpTheLastStageLeavesTheQueue() throws Exception {
        client.lock(ref);
        for (Use use : List.<Use>of(
                future -> future.orTimeout(1, MILLISECONDS),
                future -> future.thenAccept(HeldLock::close).cancel(true),
                future -> future.thenApply(lock -> lock).thenAcceptAsync(HeldLock::close).orTimeout(1, MILLISECONDS),
                future -> future.handle((lock, error) -> lock).completeOnTimeout(null, 1, MILLISECONDS),
                future -> future.copy().completeExceptionally(new IllegalStateException()),
                future -> {
                    var other = new CompletableFuture<HeldLock>();
                    future.applyToEither(other, lock -> lock);
                    other.complete(null);
                })) {
            var future = request();
            awaitState("1 hold, 1 wait");
            use.accept(future);
            awaitState("1 hold, 0 wait");
        }
    }

    @Test
    void requestStaysForAnotherStageAndAfterATimedGet() throws Exception {
        HeldLock first = client.lock(ref);
        var future = request();
        timeOut(future);
        var wanted = future.thenApply(lock -> lock);
        future.thenAccept(HeldLock::close).cancel(true);
        first.close();
        assertTrue(wanted.get().isHeld());
    }

    @Test
    void grantIsReleasedIfItsFunctionWillNeverRun() throws Exception {
        var stopped = Executors.newSingleThreadExecutor();
        stopped.shutdown();
        for (Use use : List.<Use>of(
                future -> future.thenAcceptAsync(HeldLock::close, stopped),
                future -> future.thenApplyAsync(lock -> lock, task -> { }).thenAccept(HeldLock::close).cancel(true))) {
            var future = request();
            await(future::isDone);
            use.accept(future);
            awaitState("0 hold, 0 wait");
            Reference.reachabilityFence(future);
        }
    }

    @Test
    void cancelAfterATimedGetReleasesAGrantThatCameInBetween() throws Exception {
        HeldLock first = client.lock(ref);
        var future = request();
        timeOut(future);
        first.close();
        await(future::isDone);
        assertTrue(future.cancel(true));
        awaitState("0 hold, 0 wait");
    }

    @Test
    void cancelLeavesTheLockOfAFunctionThatRuns() throws Exception {
        var working = new CompletableFuture<HeldLock>();
        var mayFinish = new CompletableFuture<Void>();
        var future = request();
        var stage = future.thenAcceptAsync(lock -> {
            working.complete(lock);
            mayFinish.join();
        });
        try (HeldLock lock = working.get()) {
            stage.cancel(true);
            assertFalse(future.cancel(true));
            assertTrue(lock.isHeld());
        } finally {
            mayFinish.complete(null);
        }
    }

    @Test
    void garbageCollectionReleasesOnlyAGrantThatTheProgramCannotKnowOf() throws Exception {
        var warnings = new CopyOnWriteArrayList<String>();
        Logger logger = Logger.getLogger("lockd");
        logger.setFilter(entry -> !warnings.add(entry.getMessage()));
        try {
            dropSevenFutures();
            await(() -> {
                System.gc();
                return warnings.stream().filter(text -> text.endsWith(ref)).count() == 7;
            });
        } finally {
            logger.setFilter(null);
        }
        assertEquals(6, warnings.stream().filter(text -> text.endsWith(ref) && text.contains("stays held")).count());
        awaitState("6 hold, 0 wait");
        client.close();
        awaitState("0 hold, 0 wait");
    }

    /** The program may work under the locks of all but {@code abandoned}. */
    private void dropSevenFutures() throws Exception {
        HeldLock first = client.lock(ref);
        var abandoned = request();
        var resumed = request();
        timeOut(abandoned);
        timeOut(resumed);
        var all = CompletableFuture.allOf(request());
        request().thenRun(() -> { });
        CompletableFuture.completedFuture(0).thenCompose(zero -> request()).thenRun(() -> { });
        first.close();
        all.get();
        await(request()::isDone);
        request().get();
        awaitState("7 hold, 0 wait");
        CompletableFuture.allOf(resumed).get();
        Reference.reachabilityFence(abandoned);
    }

    @Test
    void lockOfADroppedFutureCanBeAbandonedByItsRun() throws Exception {
        HeldLock first = client.lock(ref);
        CompletableFuture.anyOf(CompletableFuture.completedFuture(0), request()).join();
        CompletableFuture.completedFuture(0).thenCompose(zero -> request()).cancel(true);
        first.close();
        HeldLock kept = request().get();
        awaitState("3 hold, 0 wait");
        for (Holder holder : client.holders(ref)) {
            await(() -> holder.runId().equals(kept.runId()) || client.abandon(holder.runId()));
        }
        awaitState("1 hold, 0 wait");
        kept.check();
        assertTrue(client.abandon(kept.runId()));
        assertThrows(LockLostException.class, kept::close);
        assertFalse(client.abandon(kept.runId()));
    }

    @Test
    void loserOfAnyOfCanBeGivenUpBeforeAndAfterItsGrant() throws Exception {
        HeldLock first = client.lock(ref);
        Use giveUp = future -> {
            CompletableFuture.anyOf(CompletableFuture.completedFuture(0), future).join();
            if (!future.cancel(true)) {
                future.thenAccept(HeldLock::close);
            }
        };
        var granted = request();
        giveUp.accept(request());
        first.close();
        await(granted::isDone);
        giveUp.accept(granted);
        awaitState("0 hold, 0 wait");
    }
}
