package lockd;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTimeout;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class CloseTest extends WithNode {
    private final CompletableFuture<HeldLock> working = new CompletableFuture<>();
    private final CompletableFuture<Void> mayFinish = new CompletableFuture<>();

    /** Ignores interrupts. */
    private Void work(HeldLock lock) {
        try (lock) {
            working.complete(lock);
            return mayFinish.join();
        }
    }

    private static Background<Void> close(LockdClient closed) {
        return new Background<>(() -> {
            closed.close();
            return null;
        });
    }

    private void assertCloseWaitsFor(Callable<?> holder) throws Exception {
        assertCloseWaitsFor(holder, () -> { });
    }

    private void assertCloseWaitsFor(Callable<?> holder, Runnable beforeClose) throws Exception {
        new Background<>(holder);
        HeldLock lock = working.get();
        var closing = new Background<>(() -> {
            beforeClose.run();
            client.close();
            return null;
        });
        assertTrue(lock.lost().get().getMessage().endsWith("its client was closed"));
        try (var rival = node.client().build()) {
            LockOptions briefly = LockOptions.builder().maxWait(Duration.ofMillis(300)).build();
            assertThrows(RefusedException.class, () -> rival.lock(ref, briefly));
            assertFalse(closing.isDone());
        } finally {
            mayFinish.complete(null);
        }
        closing.get();
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void lockStaysUntilItsThreadReleasesIt() throws Exception {
        assertCloseWaitsFor(() -> work(client.lock(ref)));
    }

    @Test
    void leaderKeepsTheLockUntilItReturns() throws Exception {
        assertCloseWaitsFor(() -> client.campaign(ref, LockOptions.DEFAULT, this::work));
    }

    @Test
    void lockOfAFutureStaysUntilItsStageReleasesIt() throws Exception {
        assertCloseWaitsFor(() -> client.lockAsync(List.of(ref), TRY).thenAcceptAsync(this::work));
    }

    @Test
    void lockOfAFutureStaysUntilItsReaderReleasesIt() throws Exception {
        assertCloseWaitsFor(() -> work(client.lockAsync(List.of(ref), TRY).get()));
    }

    @Test
    void lockThatWasHandedOnStaysForTheThreadThatUsesIt() throws Exception {
        HeldLock lock = new Background<>(() -> client.lock(ref)).get();
        assertCloseWaitsFor(() -> {
            lock.token();
            return work(lock);
        });
    }

    /** The thread of the pool is idle by the time the job works. */
    private void assertCloseWaitsForAJob(Consumer<HeldLock> inPool, Consumer<HeldLock> inCloser) throws Exception {
        var pool = Executors.newSingleThreadExecutor();
        try {
            HeldLock lock = pool.submit(() -> {
                HeldLock taken = client.lock(ref);
                inPool.accept(taken);
                return taken;
            }).get();
            assertCloseWaitsFor(() -> work(lock), () -> inCloser.accept(lock));
        } finally {
            pool.shutdown();
        }
    }

    @Test
    void lockStaysForAJobThatGotItsTokenFromAPool() throws Exception {
        assertCloseWaitsForAJob(HeldLock::token, lock -> { });
    }

    @Test
    void lockStaysForAJobAlthoughTheClosingThreadUsesItToo() throws Exception {
        assertCloseWaitsForAJob(HeldLock::token, HeldLock::token);
    }

    @Test
    void lockStaysForAJobThatNeverUsesIt() throws Exception {
        assertCloseWaitsForAJob(lock -> { }, lock -> { });
    }

    @Test
    void lockStaysForAJobThatUsedItBeforeTheClosingThread() throws Exception {
        assertCloseWaitsForAJob(lock -> CompletableFuture.runAsync(lock::isHeld).join(), HeldLock::token);
    }

    @Test
    void lockStaysForAConsumerThatWaitsLikeAnIdlePool() throws Exception {
        var consumer = new CompletableFuture<Thread>();
        assertCloseWaitsFor(() -> {
            HeldLock lock = client.lock(ref);
            working.complete(lock);
            consumer.complete(Thread.currentThread());
            assertThrows(InterruptedException.class, new LinkedBlockingQueue<>()::take);
            return work(lock);
        }, () -> {
            working.join().token();
            assertDoesNotThrow(() -> await(() -> consumer.get().getState() == Thread.State.WAITING));
        });
    }

    /** The owner leaves the work to a job, and never uses the lock. The closing thread reads its token. */
    private void assertCloseWaitsForAnOwnerThatWaits(LockOptions options, Callable<?> waiting) throws Exception {
        var owner = new CompletableFuture<Thread>();
        new Background<>(() -> {
            HeldLock lock = client.lock(ref, options);
            working.complete(lock);
            owner.complete(Thread.currentThread());
            waiting.call();
            return work(lock);
        });
        // Unlike assertCloseWaitsFor, this thread leaves the lock alone. Otherwise it would be a second user.
        var isClosing = new CompletableFuture<Void>();
        var closing = new Background<>(() -> {
            working.join().token();
            await(() -> LockSupport.getBlocker(owner.get()) instanceof Condition);
            isClosing.complete(null);
            client.close();
            return null;
        });
        isClosing.get();
        try (var rival = node.client().build()) {
            LockOptions briefly = LockOptions.builder().maxWait(Duration.ofMillis(500)).build();
            assertThrows(RefusedException.class, () -> rival.lock(ref, briefly));
        } finally {
            mayFinish.complete(null);
        }
        closing.get();
    }

    /** Returns a queue that gets an element when the work may finish. */
    private BlockingQueue<Object> finished() {
        var queue = new LinkedBlockingQueue<>();
        mayFinish.thenRun(() -> queue.add("finished"));
        return queue;
    }

    @Test
    void lockStaysForAnOwnerThatIsNotInterrupted() throws Exception {
        assertCloseWaitsForAnOwnerThatWaits(LockOptions.builder().interruptOnLoss(false).build(), finished()::take);
    }

    @Test
    void lockStaysForAnOwnerThatWaitsAgainInItsCleanUp() throws Exception {
        BlockingQueue<Object> queue = finished();
        assertCloseWaitsForAnOwnerThatWaits(TRY, () -> {
            assertThrows(InterruptedException.class, queue::take);
            return queue.poll(1, TimeUnit.HOURS);
        });
    }

    @Test
    void lockThatAPoolFetchedForTheClosingThreadIsReleasedAtOnce() throws Exception {
        assertFetchedLocksAreReleasedAtOnce(Executors.newSingleThreadExecutor());
    }

    @Test
    void lockThatACachedPoolFetchedIsReleasedAtOnce() throws Exception {
        assertFetchedLocksAreReleasedAtOnce(new ThreadPoolExecutor(0, 2, 1, TimeUnit.HOURS, new SynchronousQueue<>()));
    }

    @Test
    void lockThatAForkJoinPoolFetchedIsReleasedAtOnce() throws Exception {
        var pool = new ForkJoinPool(1);
        try {
            CompletableFuture.supplyAsync(() -> assertDoesNotThrow(() -> client.lock(ref)), pool).get().token();
            assertTimeout(Duration.ofSeconds(45), client::close); // the pool's idle thread exits after a minute
        } finally {
            pool.shutdown();
        }
        assertEquals("0 hold, 0 wait", state());
    }

    private void assertFetchedLocksAreReleasedAtOnce(ExecutorService pool) throws Exception {
        try {
            pool.submit(() -> client.lock(ref)).get().token();
            pool.submit(() -> client.lockAsync(List.of("fetched"), TRY).get()).get().check();
            client.close();
        } finally {
            pool.shutdown();
        }
        try (var next = node.client().build(); var lock = next.lock(List.of(ref, "fetched"), TRY)) {
            assertTrue(lock.previousFailure().isEmpty());
        }
    }

    @Test
    void checkByTheClosingThreadDoesNotTakeTheLockFromItsHolder() throws Exception {
        assertCloseWaitsFor(() -> work(client.lock(ref)), () -> working.join().check());
    }

    @Test
    void lockThatBothThreadsUseStays() throws Exception {
        assertCloseWaitsFor(() -> {
            HeldLock lock = client.lock(ref);
            lock.token();
            return work(lock);
        }, () -> working.join().token());
    }

    @Test
    void blockKeepsALockThatTheClosingThreadUses() throws Exception {
        assertCloseWaitsFor(() -> client.withLock(ref, TRY, this::work), () -> working.join().token());
    }

    @Test
    void lockStaysForItsThreadAfterAHelperHasUsedIt() throws Exception {
        assertCloseWaitsFor(() -> {
            HeldLock lock = client.lock(ref);
            new Background<>(lock::token).thread.join();
            return work(lock);
        });
    }

    @Test
    void leaderThatClosesTheClientKeepsTheLockUntilItReturns() throws Exception {
        var inside = new CompletableFuture<String>();
        assertThrows(LockdException.class, () -> client.campaign(ref, TRY, lock -> {
            client.close();
            return inside.complete(state());
        }));
        assertEquals("1 hold, 0 wait", inside.get());
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void nestedBlocksKeepBothLocksFromAnotherThread() throws Exception {
        assertCloseWaitsFor(() -> client.withLock(ref, TRY, outer -> {
            assertThrows(LockLostException.class, () -> client.withLock(ref + "-inner", TRY, inner -> {
                working.complete(outer);
                return inner.lost().join();
            }));
            return mayFinish.join();
        }));
    }

    @Test
    void closeInsideNestedBlocksLeavesEachItsLock() throws Exception {
        var between = new CompletableFuture<String>();
        assertThrows(LockLostException.class, () -> client.withLock(ref, TRY, outer -> {
            assertThrows(LockLostException.class, () -> client.withLock(ref + "-inner", TRY, inner -> {
                client.close();
                return null;
            }));
            return between.complete(state());
        }));
        assertEquals("1 hold, 0 wait", between.get());
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void locksWithoutRunningWorkAreReleasedAtOnce() throws Exception {
        LockOptions shared = LockOptions.builder().shared(true).build();
        client.lock(ref, shared);
        client.lockAsync(List.of(ref), shared).join();
        var unread = client.lockAsync(List.of(ref), shared);
        new Background<>(() -> client.lock(ref, shared)).get();
        await(unread::isDone);
        client.close();
        assertEquals("0 hold, 0 wait", state());
    }

    /** Replaces the client, so that no other one shares its threads. */
    private void useHastyClient(Duration ttl, Duration closeTimeout) {
        client.close();
        client = node.client().ttl(ttl).closeTimeout(closeTimeout).build();
    }

    private static void awaitNoThreads() throws Exception {
        await(() -> Thread.getAllStackTraces().keySet().stream().noneMatch(t -> t.getName().startsWith("lockd-")));
    }

    @Test
    void blockKeepsItsLockBeyondTheCloseTimeoutAndTheTtl() throws Exception {
        Duration ttl = Duration.ofSeconds(4);
        useHastyClient(ttl, Duration.ofMillis(100));
        track(ref);
        var block = new Background<>(() -> client.withLock(ref, JOB, lock -> {
            working.complete(lock);
            return mayFinish.join();
        }));
        working.get();
        try (var warnings = new Warnings()) {
            assertTimeout(Duration.ofSeconds(4), client::close);
            assertEquals(1, warnings.count(ref + " stays held"));
            Thread.sleep(ttl.plusSeconds(2).toMillis());
            assertEquals("1 hold, 0 wait", state());
        } finally {
            mayFinish.complete(null);
        }
        assertInstanceOf(LockLostException.class, assertThrows(ExecutionException.class, block::get).getCause());
        assertEquals("0 hold, 0 wait", state());
        assertEquals("no success, 1 failed", outcomes(ref));
        awaitNoThreads();
    }

    @Test
    void lockStaysAfterTheCloseTimeoutUntilItsThreadExits() throws Exception {
        useHastyClient(LONG_TTL, Duration.ofSeconds(2));
        new Background<>(() -> {
            working.complete(client.lock(ref));
            return mayFinish.join();
        });
        working.get();
        try {
            client.close();
            assertTimeout(Duration.ofSeconds(1), client::close);
            assertEquals("1 hold, 0 wait", state());
        } finally {
            mayFinish.complete(null);
        }
        awaitState("0 hold, 0 wait");
        awaitNoThreads();
    }

    @Test
    void lockOfAClosedClientCanBeAbandonedByItsRun() throws Exception {
        useHastyClient(LONG_TTL, Duration.ZERO);
        HeldLock lock = client.lock(ref, LockOptions.builder().interruptOnLoss(false).build());
        close(client).get();
        assertEquals("1 hold, 0 wait", state());
        assertTrue(client.abandon(lock.runId()));
        assertEquals("0 hold, 0 wait", state());
        awaitNoThreads();
    }

    @Test
    void closingTwiceLeavesAnotherClientItsConnections() throws Exception {
        LockdClient other = node.client().build();
        other.close();
        other.close();
        client.lock(ref).close();
    }

    @Test
    void closingDuringAnOutageLeavesNoThread() throws Exception {
        client.close();
        try (var doomed = TestNode.start()) {
            client = doomed.client().ttl(LONG_TTL).timeout(LONG_TTL).build();
            client.lock(ref);
        }
        client.close();
        awaitNoThreads();
    }
}
