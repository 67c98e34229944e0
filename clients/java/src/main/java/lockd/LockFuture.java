package lockd;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The future of {@link LockdClient#lockAsync}. The JDK skips the function of a stage that is already cancelled, so the
 * common stages report to the {@link Delivery} whether their function has got the lock.
 *
 * <p>Once the future is complete, the program may work under the lock without any call that this class could see, for
 * example after allOf. So a grant that arrives after get has timed out is deferred: the future stays incomplete until
 * the program looks at it again. Only such a grant is released when its future is garbage.
 */
final class LockFuture extends Stage<HeldLock> {
    private static final long POLL_NS = 100_000_000;

    /** Runs the acquire, and then the program's stages. Closing the client does not interrupt it. */
    private final Thread waiter;
    private final int ownDependents;
    private final AtomicReference<Hold> deferred = new AtomicReference<>();
    private volatile boolean isAnswered;

    private LockFuture(Users users, Callable<Hold> acquire) {
        super(new Delivery(users), null);
        waiter = Threads.daemon("async", () -> fulfil(acquire));
        whenDone(this::stopWaiting);
        ownDependents = getNumberOfDependents();
    }

    static LockFuture start(Users users, Callable<Hold> acquire) {
        var future = new LockFuture(users, acquire);
        future.waiter.start();
        return future;
    }

    private void stopWaiting() {
        if (!isAnswered) {
            waiter.interrupt();
        }
    }

    private void fulfil(Callable<Hold> acquire) {
        try {
            Hold hold = acquire.call();
            isAnswered = true;
            if (isAbandoned()) {
                defer(hold);
            } else {
                deliver(hold);
            }
        } catch (Exception | Error e) {
            isAnswered = true;
            Threads.fail(this, e);
        }
    }

    private boolean isAbandoned() {
        return isUnattended() && getNumberOfDependents() <= ownDependents && !super.isDone();
    }

    private void defer(Hold hold) {
        deferred.set(hold);
        try {
            var future = new WeakReference<>(this);
            AtomicReference<Hold> grant = deferred; // the thread must not keep this future reachable
            Threads.daemon("async", () -> watchDeferred(future, grant)).start();
        } catch (OutOfMemoryError e) {
            deliverDeferred();
        }
    }

    /** It polls, because allOf and anyOf add their dependents without a call of this class. */
    private static void watchDeferred(WeakReference<LockFuture> future, AtomicReference<Hold> grant) {
        while (grant.get() != null) {
            reviewDeferred(future.get(), grant);
            LockSupport.parkNanos(POLL_NS);
        }
    }

    /** {@code future} is null if it is garbage. */
    private static void reviewDeferred(LockFuture future, AtomicReference<Hold> grant) {
        Hold hold = future == null ? grant.getAndSet(null) : grant.get();
        if (hold == null) {
            return;
        }
        if (future == null) {
            hold.endUndelivered();
            Log.warn("releasing the lock of a future that the program has given up: " + hold.names());
        } else if (!future.isAbandoned() || !hold.isHeld()) {
            future.deliverDeferred();
        }
    }

    private void deliverDeferred() {
        Hold hold = deferred.getAndSet(null);
        if (hold == null) {
            return;
        }
        if (!hold.isHeld()) {
            hold.endUndelivered(); // no work can have begun under it, so its end is no failure
        }
        deliver(hold);
    }

    @Override
    void addTaker() {
        super.addTaker();
        deliverDeferred();
    }

    @Override
    public boolean isDone() {
        deliverDeferred();
        return super.isDone();
    }

    private void deliver(Hold hold) {
        var lock = new HeldLock(hold);
        delivery.noteGrant(hold);
        // A dependent that is no taker comes from allOf or anyOf.
        if (getNumberOfDependents() > ownDependents && !hasTakers()) {
            delivery.users().notePassedOn();
        }
        boolean isDelivered = complete(lock);
        if (!isDelivered) {
            hold.endUndelivered();
        }
        Reference.reachabilityFence(lock); // a stage may work under the lock without referring to it
    }

    /** It also succeeds if the grant has come between a timeout of get and this call. */
    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        super.cancel(mayInterruptIfRunning);
        if (isUnattended()) {
            withdraw();
        }
        return isCancelled();
    }

    @Override
    void giveUp() {
        super.cancel(false);
        withdraw();
    }

    private void withdraw() {
        boolean isWithdrawn = delivery.withdraw();
        if (isWithdrawn && !isCompletedExceptionally()) {
            obtrudeException(new CancellationException("the lock was given up"));
        }
    }

    /** The JDK calls this when a stage of another future begins to depend on this one. */
    @Override
    public CompletableFuture<HeldLock> toCompletableFuture() {
        delivery.users().notePassedOn();
        return this;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        delivery.noteStage();
        return super.newIncompleteFuture();
    }

    @Override
    public <U> CompletableFuture<U> thenApply(Function<? super HeldLock, ? extends U> fn) {
        return guarded(super.thenApply(guard(fn)));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super HeldLock, ? extends U> fn) {
        return guarded(super.thenApplyAsync(guard(fn)));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super HeldLock, ? extends U> fn, Executor executor) {
        return guarded(super.thenApplyAsync(guard(fn), executor));
    }

    @Override
    public CompletableFuture<Void> thenAccept(Consumer<? super HeldLock> action) {
        return guarded(super.thenAccept(guardAction(action)));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super HeldLock> action) {
        return guarded(super.thenAcceptAsync(guardAction(action)));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super HeldLock> action, Executor executor) {
        return guarded(super.thenAcceptAsync(guardAction(action), executor));
    }

    @Override
    public <U> CompletableFuture<U> thenCompose(Function<? super HeldLock, ? extends CompletionStage<U>> fn) {
        return guarded(super.thenCompose(guard(fn)));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(Function<? super HeldLock, ? extends CompletionStage<U>> fn) {
        return guarded(super.thenComposeAsync(guard(fn)));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(Function<? super HeldLock, ? extends CompletionStage<U>> fn,
            Executor executor) {
        return guarded(super.thenComposeAsync(guard(fn), executor));
    }

    private <U> CompletableFuture<U> guarded(CompletableFuture<U> stage) {
        delivery.noteGuard();
        ((Stage<U>) stage).review(); // the JDK runs no dependents of a stage that is done from the start
        if (!hasTakers()) {
            withdraw();
        }
        return stage;
    }

    private <U> Function<HeldLock, U> guard(Function<? super HeldLock, U> fn) {
        Objects.requireNonNull(fn);
        return lock -> {
            delivery.receive();
            try {
                return fn.apply(lock);
            } finally {
                Reference.reachabilityFence(lock);
            }
        };
    }

    private Consumer<HeldLock> guardAction(Consumer<? super HeldLock> action) {
        Objects.requireNonNull(action);
        return guard(lock -> {
            action.accept(lock);
            return null;
        })::apply;
    }
}
