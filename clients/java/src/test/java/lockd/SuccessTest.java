package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;

class SuccessTest extends WithNode {
    /** A way to take a lock and give it back. */
    private interface Way {
        void run(String name, LockOptions options) throws Exception;
    }

    private Map<String, Way> unclaimedWays() {
        return Map.of(
                "release", (name, options) -> client.lock(name, options).release(),
                "close", (name, options) -> client.lock(name, options).close(),
                "unlock", (name, options) -> {
                    LockView view = client.asLock(name, options);
                    view.lock();
                    view.unlock();
                },
                "release-in-block", (name, options) -> client.withLock(name, options, lock -> {
                    lock.release();
                    return null;
                }),
                "interrupted-block", (name, options) -> {
                    client.withLock(name, options, lock -> {
                        Thread.currentThread().interrupt();
                        return null;
                    });
                    assertTrue(Thread.interrupted());
                },
                "interrupted-leader", this::interruptLeader,
                "closed-client", (name, options) -> {
                    try (var closed = node.client().build()) {
                        closed.lock(name, options);
                    }
                },
                "block-of-closed-client", (name, options) -> {
                    LockdClient closed = node.client().build();
                    assertThrows(LockLostException.class, () -> closed.withLock(name, options, lock -> {
                        closed.close();
                        return null;
                    }));
                });
    }

    /** The leader swallows its interrupt. */
    private void interruptLeader(String name, LockOptions options) throws Exception {
        var leads = new CountDownLatch(1);
        var candidate = new Background<>(() -> client.campaign(name, options, lock -> {
            leads.countDown();
            return assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
        }));
        leads.await();
        candidate.thread.interrupt();
        assertThrows(ExecutionException.class, candidate::get);
    }

    private void assertEachUnclaimedRelease(LockOptions options, int failures, boolean isKept) throws Exception {
        for (Map.Entry<String, Way> way : unclaimedWays().entrySet()) {
            String name = ref + "/" + way.getKey();
            track(name);
            try (var warnings = new Warnings()) {
                way.getValue().run(name, options);
                assertEquals(failures, warnings.count("lock.succeed()"), name);
            }
            assertEquals("no success, " + failures + " failed", outcomes(name), name);
            assertEquals(isKept ? List.of(NO_CLAIM) : List.of(),
                    client.holders(name).stream().map(Holder::failure).toList(), name);
        }
    }

    @Test
    void unclaimedReleaseIsNeitherASuccessNorAFailure() throws Exception {
        assertEachUnclaimedRelease(TRY, 0, false);
    }

    @Test
    void unclaimedReleaseIsAFailureWithUntilSuccess() throws Exception {
        assertEachUnclaimedRelease(JOB, 1, false);
    }

    @Test
    void unclaimedReleaseKeepsALockWithKeepOnFailure() throws Exception {
        assertEachUnclaimedRelease(KEEP, 1, true);
    }

    @Test
    void unclaimedReleaseStillBlocksTheNameForMinHold() throws Exception {
        client.lock(ref, TRY.toBuilder().minHold(Duration.ofHours(1)).build()).close();
        assertThrows(RefusedException.class, () -> client.lock(ref, TRY));
    }

    @Test
    void claimIsASuccessWithoutAWarning() throws Exception {
        Map<String, Way> ways = Map.of(
                "block", (name, options) -> client.withLock(name, options, lock -> null),
                "leader", (name, options) -> client.campaign(name, options, lock -> null),
                "succeed", (name, options) -> {
                    try (var lock = client.lock(name, options)) {
                        lock.succeed();
                        lock.succeed();
                        lock.fail(new IllegalStateException("too late"));
                    }
                },
                "interrupted", (name, options) -> {
                    HeldLock lock = client.lock(name, options);
                    Thread.currentThread().interrupt();
                    lock.succeed();
                    assertTrue(Thread.interrupted());
                });
        try (var warnings = new Warnings()) {
            for (Map.Entry<String, Way> way : ways.entrySet()) {
                String name = ref + "/" + way.getKey();
                track(name);
                way.getValue().run(name, KEEP);
                assertEquals("success, 0 failed", outcomes(name), name);
            }
            assertEquals(0, warnings.count(ref));
        }
    }

    @Test
    void interruptedLeaderCanClaimASuccess() throws Exception {
        track(ref);
        var leads = new CountDownLatch(1);
        var candidate = new Background<>(() -> client.campaign(ref, JOB, lock -> {
            leads.countDown();
            assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
            lock.succeed();
            return null;
        }));
        leads.await();
        candidate.thread.interrupt();
        assertThrows(ExecutionException.class, candidate::get);
        assertEquals("success, 0 failed", outcomes(ref));
    }

    @Test
    void claimAfterAnotherReleaseThrows() throws Exception {
        track(ref);
        List<Consumer<HeldLock>> releases =
                List.of(HeldLock::release, HeldLock::abandon, lock -> lock.fail(new IllegalStateException()));
        for (Consumer<HeldLock> release : releases) {
            HeldLock lock = client.lock(ref, TRY);
            release.accept(lock);
            assertTrue(assertThrows(LockLostException.class, lock::succeed).getMessage().contains("already released"));
        }
        assertEquals("no success, 1 failed", outcomes(ref));
    }

    @Test
    void lostLockIsNeitherASuccessNorAFailure() throws Exception {
        track(ref);
        String broken = ref + "-broken";
        for (Consumer<HeldLock> release : List.<Consumer<HeldLock>>of(HeldLock::succeed, HeldLock::release)) {
            HeldLock lock = client.lock(List.of(ref, broken), JOB.toBuilder().interruptOnLoss(false).build());
            ask("/v1/locks/break", Json.of("ref", broken, "token", lock.token(broken), "reason", "test"));
            lock.lost().get();
            assertThrows(LockLostException.class, () -> release.accept(lock));
            assertEquals("no success, 0 failed", outcomes(ref));
        }
    }

    @Test
    void abandonedLockIsNotKept() throws Exception {
        track(ref);
        client.lock(ref, KEEP).abandon();
        assertEquals("no success, 0 failed", outcomes(ref));
        assertEquals("0 hold, 0 wait", state());
    }

    /** The close races with the thread that watches the grant. */
    @RepeatedTest(20)
    void closingIsNoFailureOfAGrantThatTheProgramNeverGot(RepetitionInfo repetition) throws Exception {
        ref += repetition.getCurrentRepetition();
        track(ref);
        HeldLock first = client.lock(ref);
        var future = client.lockAsync(List.of(ref), KEEP.toBuilder().maxWait(LONG_TTL).build());
        assertThrows(TimeoutException.class, () -> future.get(1, TimeUnit.MILLISECONDS));
        awaitState("1 hold, 1 wait");
        first.release();
        awaitState("1 hold, 0 wait");
        client.close();
        assertEquals("no success, 0 failed", outcomes(ref));
        assertEquals("0 hold, 0 wait", state());
        future.cancel(true);
    }

    @Test
    void retryLiftsItsKeptHoldOnlyWithAClaim() throws Exception {
        LockOptions retry = TRY.toBuilder().runId(ref).build();
        client.lock(ref, KEEP.toBuilder().runId(ref).build()).fail("disk full");
        client.withLock(ref, retry, lock -> {
            Thread.currentThread().interrupt();
            return null;
        });
        assertTrue(Thread.interrupted());
        client.lock(ref, retry).close();
        assertTrue(client.holders(ref).get(0).failure().contains("disk full"));
        client.lock(ref, retry).succeed();
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void viewSucceedsOnlyWithAClaim() {
        LockView view = client.asLock(ref, JOB);
        view.lock();
        view.unlock();
        assertTrue(view.tryLock());
        view.held().succeed();
        view.unlock();
        assertFalse(view.tryLock());
    }
}
