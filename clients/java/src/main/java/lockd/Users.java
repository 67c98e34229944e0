package lockd;

import java.util.Arrays;

/** What the client knows of the threads that work under a lock. */
final class Users {
    /** The thread that acquired the lock, or first read it from its future. */
    private volatile Thread owner;
    /** The thread that last checked the lock, or waited for its future. The owner may have handed it on. */
    private volatile Thread latest;
    /** The thread whose function the client runs under the lock. The client releases the lock when that returns. */
    private volatile Thread scope;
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
        }
        latest = Thread.currentThread();
        isUsed = true;
    }

    /** Records that the current thread works under the lock. */
    void noteCheck() {
        latest = Thread.currentThread();
        isUsed = true;
    }

    /** Records that the current thread has waited for a stage, so that the work of that stage is over. */
    void noteJoin() {
        latest = Thread.currentThread();
    }

    /** Records that the program has the lock object. */
    void noteUse() {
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

    /** Reports whether a thread other than the current one may work under the lock. */
    boolean mayWorkElsewhere() {
        boolean isWithStage = isPassedOn && latest != Thread.currentThread();
        return isWithStage || isBusyElsewhere(owner) || isBusyElsewhere(latest) || isBusyElsewhere(scope);
    }

    /** The idle thread of a pool counts as finished: it has none of the program's methods on its stack. */
    private static boolean isBusyElsewhere(Thread thread) {
        if (thread == null || thread == Thread.currentThread() || !thread.isAlive()) {
            return false;
        }
        StackTraceElement[] stack = thread.getStackTrace();
        return stack.length == 0 || Arrays.stream(stack).anyMatch(frame -> !"java.base".equals(frame.getModuleName()));
    }
}
