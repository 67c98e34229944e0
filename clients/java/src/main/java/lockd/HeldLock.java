package lockd;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

/**
 * A lock that a {@link LockdClient} has acquired. Declare it in a try-with-resources statement. Any thread may use it.
 *
 * <p>If the lock is lost, {@link #lost} completes, and {@link #token} and {@link #close} throw. The client also
 * interrupts the thread that acquired the lock, unless that has {@linkplain LockOptions.Builder#interruptOnLoss
 * declined}, or is itself closing the client, checking the lock or locking the name again in the same run.
 */
public final class HeldLock implements AutoCloseable {
    /** Stands in for the text of a failure that cannot be built. */
    private static final String FAILED = "failed";
    private static final String NOT_RELEASED = "its block ended without lock.release()";

    private final Hold hold;

    HeldLock(Hold hold) {
        this.hold = hold;
        try {
            new DropWatch(this, hold).schedule();
        } catch (OutOfMemoryError e) {
            hold.cancel();
            throw e;
        }
    }

    /**
     * {@return the fencing token, to be sent with each write} For several names, it is the highest.
     *
     * @throws LockLostException if the lock is lost or released
     */
    public long token() {
        check();
        return hold.grants().stream().mapToLong(grant -> grant.number("token")).max().orElseThrow();
    }

    /**
     * {@return the fencing token of one name}
     *
     * @param name the key, or one of {@link #refs}
     * @throws LockLostException if the lock is lost or released
     */
    public long token(String name) {
        check();
        return grant(name).number("token");
    }

    /** Throws {@link LockLostException} unless the lock is held. It reads the clock, so it is right after a pause. */
    public void check() {
        hold.check();
        hold.users().noteCheck();
    }

    /** {@return whether the lock is neither lost nor released} Once it is false, it stays so. */
    public boolean isHeld() {
        hold.users().noteUse();
        return hold.isHeld();
    }

    /** {@return a future that completes with the cause if the lock is lost} After a release, it never completes. */
    public CompletableFuture<LockLostException> lost() {
        hold.users().noteUse();
        return hold.lost();
    }

    /** {@return the id of the run that holds the lock} */
    public String runId() {
        return hold.runId();
    }

    /** {@return the references that were granted, in canonical form and sorted} It is empty for a key. */
    public List<String> refs() {
        return hold.request().isKey() ? List.of() : hold.grants().stream().map(grant -> grant.text("ref")).toList();
    }

    /** {@return a number below the limit that no other holder has, or 0} For several names, it is that of the first. */
    public int slot() {
        return (int) hold.grants().get(0).number("slot");
    }

    /**
     * {@return the slot of one name}
     *
     * @param name the key, or one of {@link #refs}
     */
    public int slot(String name) {
        return (int) grant(name).number("slot");
    }

    /** {@return the labels of the resource at the grant} For several references, they are those of the first. */
    public Map<String, String> labels() {
        return labels(hold.grants().get(0).text(hold.request().nameField()));
    }

    /**
     * {@return the labels of one resource at the grant}
     *
     * @param ref one of {@link #refs}
     */
    public Map<String, String> labels(String ref) {
        var labels = new LinkedHashMap<String, String>();
        grant(ref).object("labels").fields().forEach((key, value) -> labels.put(key, String.valueOf(value)));
        return labels;
    }

    /** {@return an earlier holder, with "expired" or "broken", if it may have left its work half done} */
    public Optional<Previous> previous() {
        return previous("previous", "end");
    }

    /** {@return an earlier holder, with the text of its failure, if its work has failed} */
    public Optional<Previous> previousFailure() {
        return previous("previous_failure", "failure");
    }

    /**
     * Releases the lock after successful work. It waits for the cluster, also in an interrupted thread, until no node
     * has worked on the release for 5 s. A second release changes nothing.
     *
     * @throws LockLostException if the lock was not held until now. If the loss has interrupted this thread, the
     *     exception replaces that interrupt.
     */
    public void release() {
        hold.release(Outcome.SUCCESS, null);
    }

    /** Is {@link #release} for work that has neither succeeded nor failed. */
    public void abandon() {
        hold.release(Outcome.CANCELLED, null);
    }

    /**
     * Is {@link #release} for work that has failed. A lock with {@link LockOptions.Builder#keepOnFailure} is kept.
     * An interrupt or a cancellation does not count among the failures in a row of a resource.
     *
     * @param error the history of the lock and its next holder get its text, so it must contain no secret
     */
    public void fail(Throwable error) {
        Objects.requireNonNull(error);
        String text = FAILED;
        boolean isCancelled = Thread.currentThread().isInterrupted();
        try {
            text = error.toString();
            isCancelled |= isCancellation(error) || isCancellation(error.getCause());
        } finally {
            hold.release(isCancelled ? Outcome.CANCELLED : Outcome.FAILURE, text);
        }
    }

    private static boolean isCancellation(Throwable error) {
        return error instanceof InterruptedException || error instanceof CancellationException;
    }

    /**
     * Is {@link #release}. It cannot see an exception that leaves the block, so a lock with
     * {@link LockOptions.Builder#keepOnFailure} or {@link LockOptions.Builder#untilSuccess} counts as failed unless
     * the block has called release. The block of an interrupted thread is no success.
     */
    @Override
    public void close() {
        LockOptions options = hold.request().options();
        leaveBlock(options.keepOnFailureMs > 0 || options.untilSuccess ? NOT_RELEASED : null);
    }

    /** Is the last unlock of a view, which cannot see an exception either. */
    void unlock() {
        leaveBlock(hold.request().options().untilSuccess ? NOT_RELEASED : null);
    }

    /** An interrupted block may have returned before its work was done. */
    private void leaveBlock(String failure) {
        boolean decidesOutcome = !hold.isEnding();
        boolean isInterrupted = Thread.currentThread().isInterrupted();
        boolean liftsAnyway = isInterrupted && failure == null && isPlainRetry();
        if (isInterrupted && !liftsAnyway) {
            hold.release(Outcome.CANCELLED, failure);
        } else {
            hold.release(failure == null ? Outcome.SUCCESS : Outcome.FAILURE, failure);
        }
        boolean losesSuccess = hold.request().options().untilSuccess && (isInterrupted || failure != null);
        if (decidesOutcome && losesSuccess) {
            String why = isInterrupted ? "its thread was interrupted" : failure;
            Log.warn("no success is recorded for " + hold.names() + ", because " + why);
        }
    }

    /** Reports whether the lock is a retry that lifts its run's kept hold unless it reports a failure. */
    private boolean isPlainRetry() {
        boolean isRetry = previousFailure().or(this::previous).filter(last -> last.runId().equals(runId())).isPresent();
        return isRetry && !hold.request().options().untilSuccess;
    }

    @Override
    public String toString() {
        return "lock of run " + runId() + " on " + hold.names();
    }

    Users users() {
        return hold.users();
    }

    /** Runs {@code work}, and then releases the lock with its outcome. */
    <T, E extends Exception> T during(LockWork<T, E> work) throws E, InterruptedException {
        hold.users().enterScope();
        T result;
        try {
            result = work.run(this);
        } catch (Exception | Error e) {
            try {
                fail(e);
            } catch (LockLostException loss) {
                e.addSuppressed(loss);
            }
            throw e;
        }
        if (result instanceof Future<?> future) {
            // A minimal stage supports none of the methods of Future.
            leaveBlockWith(future instanceof CompletableFuture<?> stage ? stage.toCompletableFuture() : future);
        } else {
            leaveBlock(null);
        }
        return result;
    }

    /** Releases the lock after a function that returned a future. The lock does not wait for that. */
    private void leaveBlockWith(Future<?> future) {
        if (!future.isDone()) {
            Log.warn("releasing " + hold.names() + ": the function returned an unfinished future, "
                    + "which now runs without the lock; wait for it inside the function");
            hold.release(isPlainRetry() ? Outcome.SUCCESS : Outcome.CANCELLED, null);
            return;
        }
        try {
            future.get();
        } catch (ExecutionException | CancellationException e) {
            fail(e.getCause() == null ? e : e.getCause());
            return;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        leaveBlock(null);
    }

    private Json grant(String name) {
        return hold.grants().stream().filter(grant -> grant.text(hold.request().nameField()).equals(name)).findFirst()
                .orElseThrow(() -> new IllegalArgumentException(name + " is not among " + hold.names()));
    }

    private Optional<Previous> previous(String field, String cause) {
        return hold.grants().stream().filter(grant -> grant.has(field)).map(grant -> grant.object(field)).findFirst()
                .map(last -> new Previous(last.text("run_id"), last.text(cause)));
    }

    /**
     * An earlier holder of a lock.
     *
     * @param runId the id of its run
     * @param cause why its hold or its work came to an end
     */
    public record Previous(String runId, String cause) { }
}
