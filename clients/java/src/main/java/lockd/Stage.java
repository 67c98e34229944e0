package lockd;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A future on the way from a lock request to the program. A plain CompletableFuture does not tell its source that it
 * was cancelled or has timed out. This one does, so that a request without any taker can leave the queue.
 */
class Stage<T> extends CompletableFuture<T> {
    final Delivery delivery;
    /** Is null for the first future. */
    private final Stage<?> source;
    /** The stages and the calls of get or join that wait for the result, or have got it. */
    private final AtomicInteger takers = new AtomicInteger();
    private final AtomicBoolean hasLeftSource = new AtomicBoolean();
    /** Says that a call of get has timed out or was interrupted. The program may call again. */
    private volatile boolean hasFailedRead;

    Stage(Delivery delivery, Stage<?> source) {
        this.delivery = delivery;
        this.source = source;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        var next = new Stage<U>(delivery, this);
        addTaker();
        next.whenDone(next::review);
        return next;
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        addTaker();
        try {
            return read(super.get());
        } catch (InterruptedException e) {
            noteFailedRead();
            throw e;
        }
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        addTaker();
        try {
            return read(super.get(timeout, unit));
        } catch (InterruptedException | TimeoutException e) {
            noteFailedRead();
            throw e;
        }
    }

    @Override
    public T join() {
        addTaker();
        return read(super.join());
    }

    @Override
    public T getNow(T valueIfAbsent) {
        return isDone() ? join() : valueIfAbsent;
    }

    void addTaker() {
        takers.incrementAndGet();
    }

    /** The last taker calls this when it leaves. */
    void giveUp() {
        leaveSource();
    }

    /** Runs {@code action} after the completion. It is no taker, because allOf does not call newIncompleteFuture. */
    final void whenDone(Runnable action) {
        allOf(this).whenComplete((nothing, error) -> action.run());
    }

    final boolean hasTakers() {
        return takers.get() > 0;
    }

    /** Reports whether the program has stopped waiting in get, and has not come back. */
    final boolean isUnattended() {
        return hasFailedRead && !hasTakers();
    }

    /** Tells the source if this stage is done and will not bring the lock to the program. */
    final void review() {
        if (!isDone()) {
            return;
        }
        if (isCompletedExceptionally() || !source.isDone()) {
            leaveSource();
        } else if (isUnattended() && super.join() instanceof HeldLock) {
            leaveSource();
        }
    }

    @Override
    public boolean complete(T value) {
        boolean isReplaced = super.complete(value);
        if (isReplaced && source != null) { // the JDK delivers the result of a stage's function in another way
            leaveSource();
        }
        return isReplaced;
    }

    private void leaveSource() {
        boolean hasLeft = hasLeftSource.getAndSet(true);
        if (hasLeft) {
            return;
        }
        int others = source.takers.decrementAndGet();
        if (others == 0) {
            source.giveUp();
        }
    }

    private T read(T value) {
        if (value instanceof HeldLock lock && lock.users() == delivery.users()) {
            delivery.read();
        } else {
            delivery.users().noteJoin();
        }
        return value;
    }

    private void noteFailedRead() {
        hasFailedRead = true;
        takers.decrementAndGet();
    }
}
