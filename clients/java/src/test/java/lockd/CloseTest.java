package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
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

    @Test
    void lockThatAPoolFetchedForTheClosingThreadIsReleasedAtOnce() throws Exception {
        var pool = Executors.newSingleThreadExecutor();
        try {
            pool.submit(() -> client.lock(ref)).get();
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

    @Test
    void lockIsReleasedAsFailedAfterTheCloseTimeout() throws Exception {
        LockdClient hasty = node.client().ttl(LONG_TTL).closeTimeout(Duration.ofMillis(100)).build();
        hasty.lock(ref, LockOptions.builder().interruptOnLoss(false).build());
        close(hasty).get();
        assertTrue(client.lock(ref, TRY).previousFailure().orElseThrow().cause().contains("closeTimeout"));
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
        await(() -> Thread.getAllStackTraces().keySet().stream().noneMatch(t -> t.getName().startsWith("lockd-")));
    }
}
