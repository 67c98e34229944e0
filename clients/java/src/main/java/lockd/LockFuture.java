package lockd;

import java.lang.ref.Reference;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The future of {@link LockdClient#lockAsync}. The JDK skips the function of a stage that is already cancelled, so the
 * common stages report to the {@link Delivery} whether their function has got the lock.
 */
final class LockFuture extends Stage<HeldLock> {
    /** Runs the acquire, and then the program's stages. Closing the client does not interrupt it. */
    private final Thread waiter;
    private final int ownDependents;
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
            deliver(hold);
        } catch (Exception | Error e) {
            isAnswered = true;
            Threads.fail(this, e);
        }
    }

    private void deliver(Hold hold) {
        var lock = new HeldLock(hold, delivery);
        delivery.noteGrant(hold);
        // A dependent that is no taker comes from allOf or anyOf.
        if (getNumberOfDependents() > ownDependents && !hasTakers()) {
            delivery.users().notePassedOn();
        }
        boolean isDelivered = complete(lock);
        if (!isDelivered) {
            hold.end(null);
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
        delivery.noteGivenUp();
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
