package lockd;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A reference as a {@link Lock}. A thread that holds this view can lock it again, and must unlock it as often. Its
 * methods also throw the exceptions of {@link LockdClient}, and a loss interrupts the thread as for a {@link HeldLock}.
 */
public final class LockView implements Lock {
    private static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();

    private final LockdClient client;
    private final String ref;
    private final LockOptions options;
    private final ThreadLocal<Entry> entries = new ThreadLocal<>();

    private record Entry(HeldLock lock, int depth) { }

    LockView(LockdClient client, String ref, LockOptions options) {
        this.client = client;
        this.ref = ref;
        this.options = options;
    }

    /** {@return the current thread's lock, with its token} It throws IllegalMonitorStateException if there is none. */
    public HeldLock held() {
        if (entries.get() == null) {
            throw new IllegalMonitorStateException("this thread has not locked " + ref);
        }
        return entries.get().lock;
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

    /** The last unlock is {@link HeldLock#close}, so it throws {@link LockLostException} after a loss. */
    @Override
    public void unlock() {
        HeldLock lock = held();
        if (entries.get().depth > 1) {
            entries.set(new Entry(lock, entries.get().depth - 1));
        } else {
            entries.remove();
            lock.close();
        }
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
        Entry outer = entries.get();
        if (outer != null) {
            outer.lock.check();
            entries.set(new Entry(outer.lock, outer.depth + 1));
            return true;
        }
        try {
            entries.set(new Entry(client.lock(ref, options.toBuilder().maxWait(wait).build()), 1));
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
