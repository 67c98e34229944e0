package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class LockViewTest extends WithNode {
    private static final LockOptions SHARED = TRY.toBuilder().shared(true).build();

    @Test
    void viewIsReentrantAndExcludesOtherThreads() throws Exception {
        LockView view = client.asLock(ref, LockOptions.DEFAULT);
        view.lock();
        assertTrue(view.tryLock());
        view.unlock();
        assertEquals(client.holders(ref).get(0).token(), view.held().token());
        assertFalse(new Background<>(() -> view.tryLock() || view.tryLock(50, TimeUnit.MILLISECONDS)).get());
        new Background<>(() -> assertThrows(IllegalMonitorStateException.class, view::unlock)).get();
        view.unlock();
        assertEquals("0 hold, 0 wait", state());
        assertThrows(IllegalMonitorStateException.class, view::unlock);
    }

    @Test
    void viewWithARunIdIsReentrantButDoesNotWaitForItself() throws Exception {
        LockOptions reader = SHARED.toBuilder().runId("run").build();
        LockView view = client.asLock(ref, reader);
        view.lock();
        assertTrue(view.tryLock());
        assertFalse(new Background<>(view::tryLock).get());
        for (LockOptions other : List.of(TRY.toBuilder().runId("run").build(), reader.toBuilder().limit(2).build())) {
            assertFalse(client.asLock(ref, other).tryLock());
            assertThrows(IllegalStateException.class, client.asLock(ref, other)::lock);
        }
        view.held().upgrade();
        view.unlock();
        view.unlock();
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void onlyLockInterruptiblyGivesUpAfterAnInterrupt() throws Exception {
        LockView view = client.asLock(ref, TRY);
        view.lock();
        var patient = new Background<>(() -> {
            view.lock();
            view.unlock();
            return Thread.interrupted();
        });
        var hasty = new Background<>(() -> {
            view.lockInterruptibly();
            return null;
        });
        awaitState("1 hold, 2 wait");
        patient.thread.interrupt();
        hasty.thread.interrupt();
        assertInstanceOf(InterruptedException.class, assertThrows(ExecutionException.class, hasty::get).getCause());
        view.unlock();
        assertTrue(patient.get());
    }

    @Test
    void lostViewCannotBeEnteredAgainUntilItIsUnlocked() throws Exception {
        LockView view = client.asLock(ref, LockOptions.builder().interruptOnLoss(false).build());
        view.lock();
        breakLock();
        view.held().lost().get();
        assertThrows(LockLostException.class, view::lock);
        assertThrows(LockLostException.class, view::unlock);
        assertTrue(view.tryLock());
    }

    @Test
    void viewsOfOneNameShareTheLockOfAThread() throws Exception {
        client.asLock(ref, TRY).lock();
        assertTrue(client.asLock("/" + ref, LockOptions.builder().shared(true).reason("inner").build()).tryLock());
        client.asLock(ref, SHARED).unlock();
        assertEquals("1 hold, 0 wait", state());
        client.asLock(ref, LockOptions.DEFAULT).unlock();
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void viewOfAnotherKindNeitherUnlocksNorShowsTheLock() throws Exception {
        List<LockOptions> kinds = List.of(TRY, SHARED, KEEP, JOB, JOB.toBuilder().untilSuccess(false).build(),
                TRY.toBuilder().tree(true).build(), TRY.toBuilder().limit(2).build(), TRY.toBuilder().limit(3).build(),
                TRY.toBuilder().any(1).build());
        for (LockOptions kind : kinds) {
            String name = ref + "/" + kinds.indexOf(kind);
            LockView view = client.asLock(name, kind);
            view.lock();
            for (LockOptions other : kinds.stream().filter(each -> each != kind).toList()) {
                assertThrows(IllegalMonitorStateException.class, client.asLock(name, other)::unlock);
                assertThrows(IllegalMonitorStateException.class, client.asLock(name, other)::held);
            }
            assertEquals(client.holders(name).get(0).token(), view.held().token());
            view.held().succeed();
            client.asLock(name, kind.toBuilder().maxWait(LONG_TTL).reason("the same kind").build()).unlock();
        }
    }

    @Test
    void eachKindIsUnlockedAsOftenAsItWasLocked() throws Exception {
        LockView write = client.asLock(ref, TRY);
        LockView read = client.asLock(ref, SHARED);
        write.lock();
        read.lock();
        read.unlock();
        assertThrows(IllegalMonitorStateException.class, read::unlock);
        read.lock();
        write.unlock();
        assertThrows(IllegalMonitorStateException.class, write::unlock);
        assertEquals("1 hold, 0 wait", state());
        read.unlock();
        assertEquals("0 hold, 0 wait", state());
    }

    @Test
    void nestedViewCannotAskForMoreThanTheOuterReleaseDoes() throws Exception {
        LockView plain = client.asLock(ref, TRY);
        plain.lock();
        assertThrows(IllegalStateException.class, client.asLock(ref, KEEP)::lock);
        assertThrows(IllegalStateException.class, client.asLock(ref, JOB)::tryLock);
        plain.unlock();
        assertEquals("0 hold, 0 wait", state());

        client.asLock(ref, KEEP).lock();
        assertTrue(plain.tryLock());
        assertTrue(client.asLock(ref, KEEP).tryLock());
    }

    @Test
    void nestedSectionCannotReleaseTheLockOfTheOuterOne() throws Exception {
        track(ref);
        LockView view = client.asLock(ref, TRY);
        view.lock();
        view.lock();
        HeldLock lock = view.held();
        var error = new IOException("disk full");
        assertSame(error, assertThrows(IllegalStateException.class, () -> lock.fail(error)).getCause());
        for (Executable release : List.<Executable>of(lock::succeed, lock::release, lock::abandon, lock::close)) {
            assertThrows(IllegalStateException.class, release);
        }
        view.unlock();
        assertEquals("1 hold, 0 wait", state());
        lock.succeed();
        view.unlock();
        assertEquals("success, 0 failed", outcomes(ref));
    }

    @Test
    void weakerLockDoesNotStandInForAStrongerOne() {
        client.asLock(ref, LockOptions.builder().shared(true).build()).lock();
        assertFalse(client.asLock(ref, TRY).tryLock());
        assertThrows(IllegalStateException.class, client.asLock(ref, TRY)::lock);
        client.asLock(ref + "/node", TRY).lock();
        assertFalse(client.asLock(ref + "/node", LockOptions.builder().tree(true).build()).tryLock());
    }

    @Test
    void lockIsKeptUnlessItsHolderClaimsASuccess() throws Exception {
        LockView view = client.asLock(ref, KEEP);
        view.lock();
        view.held().succeed();
        view.unlock();
        assertEquals("0 hold, 0 wait", state());
        view.lock();
        view.held().fail(new IllegalStateException());
        view.unlock();
        assertEquals("1 hold, 0 wait", state());
    }
}
