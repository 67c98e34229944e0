package lockd;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;

/**
 * A lock that a {@link LockdClient} has acquired. Declare it in a try-with-resources statement. Any thread may use it.
 *
 * <p>The first release decides the outcome of the work: {@link #succeed}, {@link #fail}, {@link #abandon}, or
 * {@link #release} and {@link #close}, which claim nothing. Each of them waits for the cluster, even in an interrupted
 * thread, until no node has worked on the release for 5 s.
 *
 * <p>If the lock is lost, {@link #lost} completes, and {@link #token} and {@link #close} throw. The client also
 * interrupts the thread that acquired the lock, unless that has {@linkplain LockOptions.Builder#interruptOnLoss
 * declined}, or is itself closing the client or checking the lock.
 */
public final class HeldLock implements AutoCloseable {
    /** Stands in for the text of a failure that cannot be built. */
    private static final String FAILED = "failed";

    private final Hold hold;
    /** How many calls of a view's lock() await their unlock(). Only the thread that made them changes it. */
    private volatile int viewDepth;

    HeldLock(Hold hold) {
        this.hold = hold;
        try {
            new DropWatch(this, hold).schedule();
        } catch (OutOfMemoryError e) {
            hold.endUndelivered();
            throw e;
        }
        hold.noteDelivery();
    }

    /**
     * {@return the fencing token} Store it with your data before your first read, and send it with each write.
     * For several names, it is the highest.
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

    /**
     * {@return an earlier holder, with the text of its failure, if it has failed, crashed or been broken}
     * {@link #previous} tells a crash and a break from a failure that the holder has reported.
     */
    public Optional<Previous> previousFailure() {
        return previous("previous_failure", "failure");
    }

    /**
     * Is {@link #upgrade(Duration)} without a limit.
     *
     * @throws InterruptedException if the thread is interrupted while it waits
     */
    public void upgrade() throws InterruptedException {
        upgrade(ChronoUnit.FOREVER.getDuration());
    }

    /**
     * Makes the lock's references exclusive, with new fencing tokens. After {@link RefusedException},
     * {@link UnavailableException} or an interrupt, the lock stays held. A key cannot be upgraded.
     *
     * @param maxWait how long to wait for the other holders; zero only tries
     * @throws InterruptedException if the thread is interrupted while it waits
     */
    public void upgrade(Duration maxWait) throws InterruptedException {
        Checks.require(!hold.request().isKey(), "the name of an upgrade must be a reference, not a key");
        hold.users().noteUse();
        hold.upgrade(Checks.millis("maxWait", maxWait, 0, Clock.FOREVER));
    }

    /**
     * Releases the lock, and claims that the work has succeeded. The claim counts even in an interrupted thread.
     *
     * @throws LockLostException if the lock was lost, or was already released without a success
     */
    public void succeed() {
        refuseIfNested(null);
        hold.release(Outcome.SUCCESS, null);
        if (!hold.hasSucceeded()) {
            throw new LockLostException(hold.names() + " was already released, so no success is recorded");
        }
    }

    /**
     * Releases the lock without a claim of success. That is neither a success nor a failure. With
     * {@link LockOptions.Builder#untilSuccess} or {@link LockOptions.Builder#keepOnFailure}, it is a failure, and the
     * client logs a warning. After another release, it changes nothing.
     *
     * @throws LockLostException if the lock was not held until now. If the loss has interrupted this thread, the
     *     exception replaces that interrupt.
     */
    public void release() {
        refuseIfNested(null);
        hold.release(Outcome.UNCLAIMED, null);
    }

    /** Releases the lock after work that has neither succeeded nor failed, whatever the options are. */
    public void abandon() {
        refuseIfNested(null);
        hold.release(Outcome.CANCELLED, null);
    }

    /**
     * Releases the lock after work that has failed. A lock with {@link LockOptions.Builder#keepOnFailure} is kept.
     * An interrupt or a cancellation does not count among the failures in a row of a resource.
     *
     * @param error the history of the lock and its next holder get only its class, not its message
     */
    public void fail(Throwable error) {
        refuseIfNested(Objects.requireNonNull(error));
        String text = FAILED;
        boolean isCancelled = hold.isWorkInterrupted();
        try {
            text = error.getClass().getName();
            isCancelled |= isCancellation(error) || isCancellation(error.getCause());
        } finally {
            hold.release(isCancelled ? Outcome.CANCELLED : Outcome.FAILURE, text);
        }
    }

    /**
     * Is {@link #fail(Throwable)} with a text of your own.
     *
     * @param text what the history of the lock and its next holder get
     */
    public void fail(String text) {
        Objects.requireNonNull(text);
        refuseIfNested(null);
        hold.release(hold.isWorkInterrupted() ? Outcome.CANCELLED : Outcome.FAILURE, text);
    }

    private static boolean isCancellation(Throwable error) {
        return error instanceof InterruptedException || error instanceof CancellationException;
    }

    /** Is {@link #release}. To record a success, call {@link #succeed} at the end of the block. */
    @Override
    public void close() {
        release();
    }

    @Override
    public String toString() {
        return "lock of run " + runId() + " on " + hold.names();
    }

    LockOptions options() {
        return hold.request().options();
    }

    boolean isInView() {
        return viewDepth > 0;
    }

    void enterView() {
        viewDepth++;
    }

    /** Releases the lock if this is the last unlock of its views. */
    void leaveView() {
        viewDepth--;
        if (viewDepth == 0) {
            release();
        }
    }

    /** The code around a nested lock() would continue without the lock. {@code cause} may be null. */
    private void refuseIfNested(Throwable cause) {
        if (viewDepth > 1) {
            throw new IllegalStateException(hold.names() + " is locked " + viewDepth + " times, and this call would "
                    + "release it; report the outcome just before the last unlock()", cause);
        }
    }

    Users users() {
        return hold.users();
    }

    /** Runs {@code work}, and then releases the lock with its outcome. */
    <T, E extends Exception> T during(LockWork<T, E> work) throws E, InterruptedException {
        hold.users().enterScope();
        T result;
        Optional<Throwable> failure;
        try {
            result = work.run(this);
            failure = BlockResult.failureOf(result);
        } catch (Exception | Error e) {
            try {
                fail(e);
            } catch (LockLostException loss) {
                e.addSuppressed(loss);
            }
            throw e;
        }
        if (failure.isPresent()) {
            fail(failure.get());
        } else { // an interrupted block may have returned before its work was done
            hold.release(hold.isWorkInterrupted() ? Outcome.UNCLAIMED : Outcome.SUCCESS, null);
        }
        return result;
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
