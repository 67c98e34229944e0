package lockd;

import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.LockSupport;

/** What the client knows of the threads that work under a lock. */
final class Users {
    /** The thread that acquired the lock, or first read it from its future. */
    private volatile Thread owner;
    /** The thread that last checked the lock, or waited for its future. The owner may have handed it on. */
    private volatile Thread latest;
    /** The thread whose function the client runs under the lock. The client releases the lock when that returns. */
    private volatile Thread scope;
    /** The first thread that used the lock. Acquiring it, or being the first to read its future, is not a use. */
    private final AtomicReference<Thread> firstUser = new AtomicReference<>();
    private volatile boolean hasSeveralUsers;
    private volatile boolean isPassedOn;
    private volatile boolean isUsed;

    Users(Thread owner) {
        this.owner = owner;
    }

    Thread owner() {
        return owner;
    }

    /** Records that the current thread has the lock from a future. */
    void noteReader() {
        if (owner == null) {
            owner = Thread.currentThread();
        } else if (owner != Thread.currentThread()) {
            noteUse();
        }
        latest = Thread.currentThread();
        isUsed = true;
    }

    /** Records that the current thread works under the lock. */
    void noteCheck() {
        noteUse();
        latest = Thread.currentThread();
    }

    /** Records that the current thread has waited for a stage, so that the work of that stage is over. */
    void noteJoin() {
        latest = Thread.currentThread();
    }

    /** Records that the current thread has the lock object. */
    void noteUse() {
        firstUser.compareAndSet(null, Thread.currentThread());
        if (firstUser.get() != Thread.currentThread()) {
            hasSeveralUsers = true;
        }
        isUsed = true;
    }

    /** Records that the lock goes to the stages of a future, which may run in any thread. */
    void notePassedOn() {
        isPassedOn = true;
    }

    /** Records that no stage has the lock object any longer. */
    void noteDropped() {
        isPassedOn = false;
    }

    void enterScope() {
        scope = Thread.currentThread();
    }

    boolean isInScope() {
        return scope == Thread.currentThread();
    }

    boolean isUsed() {
        return isUsed;
    }

    /**
     * Reports whether a thread other than {@code closer} may work under the lock. Only an owner that was interrupted
     * and waits again can count as idle: work that waits at a queue would have reacted.
     */
    boolean mayWorkElsewhere(Thread closer, boolean isOwnerInterrupted) {
        boolean isWithStage = isPassedOn && latest != closer;
        boolean isWithOwner = isOther(owner, closer) && !(isOwnerInterrupted && hasOwnerOnlyFetchedFor(closer));
        return isWithStage || isWithOwner || isOther(latest, closer) || isOther(scope, closer);
    }

    /**
     * Reports whether {@code closer} is the only thread that has used the lock. An owner can work without ever using
     * it, so the owner must also be waiting for a task.
     */
    private boolean hasOwnerOnlyFetchedFor(Thread closer) {
        boolean isOnlyUser = latest == closer && firstUser.get() == closer && !hasSeveralUsers;
        return isOnlyUser && isParkedAtQueue(owner);
    }

    /** False proves that a thread may be working. True alone proves nothing: it may have handed the work on. */
    private static boolean isParkedAtQueue(Thread thread) {
        if (thread.isInterrupted() || thread.getState() == Thread.State.RUNNABLE) {
            return false;
        }
        Object blocker = LockSupport.getBlocker(thread);
        boolean isCachedPool = blocker != null && blocker.getClass().getNestHost() == SynchronousQueue.class;
        // A wait with a timeout may be a clean-up's awaitTermination.
        boolean isFixedPool = blocker instanceof Condition && thread.getState() == Thread.State.WAITING;
        return isFixedPool || blocker instanceof ForkJoinPool || isCachedPool;
    }

    private static boolean isOther(Thread thread, Thread closer) {
        return thread != null && thread != closer && thread.isAlive();
    }
}
