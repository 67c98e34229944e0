package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LockViewTest extends WithNode {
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
        client.asLock(ref, TRY).unlock();
        assertEquals("1 hold, 0 wait", state());
        client.asLock(ref, LockOptions.DEFAULT).unlock();
        assertEquals("0 hold, 0 wait", state());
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
