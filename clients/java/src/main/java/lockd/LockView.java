package lockd;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A reference as a {@link Lock}. Its methods also throw the exceptions of {@link LockdClient}, and a loss interrupts
 * the thread as for a {@link HeldLock}.
 *
 * <p>It is reentrant by thread and name, across all views of a client. The options of the outermost call apply. A
 * shared lock does not stand in for an exclusive one, nor a single name for its tree: tryLock then returns false, and
 * lock throws IllegalStateException. Both throw that if a nested view asks for a minHold, untilSuccess or keepOnFailure
 * that the outer lock lacks.
 *
 * <p>Each lock needs one unlock on a view of the same kind. Two views are of the same kind if they agree in shared,
 * tree, limit, where, any, minHold, untilSuccess and keepOnFailure.
 */
public final class LockView implements Lock {
    private static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();

    private final LockdClient client;
    private final String ref;
    private final LockOptions options;
    private final ViewLocks locks;
    /** The reference in canonical form. */
    private final String name;

    LockView(LockdClient client, ViewLocks locks, String ref, LockOptions options) {
        this.client = client;
        this.ref = ref;
        this.options = options;
        this.locks = locks;
        name = Request.canonical(ref);
    }

    /**
     * {@return the current thread's lock, with its token} While the thread has locked the name more than once, the
     * methods that would release the lock throw IllegalStateException.
     *
     * @throws IllegalMonitorStateException if the thread has not locked a view of this kind
     */
    public HeldLock held() {
        return locks.held(name, options);
    }

    /** Waits without limit. After an interrupt, it waits on at the end of the queue, and the interrupt stays set. */
    @Override
    public void lock() {
        uninterruptibly(FOREVER);
    }

    /** Waits without limit. An interrupt leaves the queue. */
    @Override
    public void lockInterruptibly() throws InterruptedException {
        enter(FOREVER);
    }

    /** Asks the cluster once. It does not go ahead of waiting requests. */
    @Override
    public boolean tryLock() {
        return uninterruptibly(Duration.ZERO);
    }

    /** Waits for up to that time. An interrupt leaves the queue. */
    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        return enter(Duration.ofNanos(Math.max(unit.toNanos(time), 0)));
    }

    /**
     * The last unlock is {@link HeldLock#release}, so it claims no success, and throws {@link LockLostException} after
     * a loss. To report an outcome, call {@code held().succeed()} or {@code held().fail(error)} first.
     *
     * @throws IllegalMonitorStateException if the thread has not locked a view of this kind. It keeps its other locks.
     */
    @Override
    public void unlock() {
        locks.unlock(name, options);
    }

    /** Throws UnsupportedOperationException, because lockd has no conditions. */
    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("lockd has no conditions");
    }

    private boolean enter(Duration wait) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        HeldLock outer = locks.covering(name, options).orElse(null);
        if (outer != null) {
            outer.check();
            if (!ViewLocks.coversRelease(outer.options(), options)) {
                throw new IllegalStateException("this thread has locked " + name + " without the minHold, untilSuccess "
                        + "or keepOnFailure of this view; set them on the outer view");
            }
            locks.add(name, options, outer);
            return true;
        }
        if (wait.equals(FOREVER) && locks.blocks(name, options)) {
            throw new IllegalStateException("this thread would wait forever for its own weaker lock on " + name);
        }
        try {
            locks.add(name, options, client.lock(ref, options.toBuilder().maxWait(wait).build()));
            return true;
        } catch (RefusedException e) {
            if (RefusedException.is(e, "occupied") && !e.isRemoved() && !wait.equals(FOREVER)) {
                return false;
            }
            throw e;
        }
    }

    private boolean uninterruptibly(Duration wait) {
        boolean isInterrupted = false;
        try {
            while (true) {
                try {
                    return enter(wait);
                } catch (InterruptedException e) {
                    isInterrupted = true;
                }
            }
        } finally {
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
