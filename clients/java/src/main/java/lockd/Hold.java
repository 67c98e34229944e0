package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * A request and what it was granted, until it is given back. No other hold uses its session meanwhile. Closing that
 * ends the hold, the waiting request and any late copy of it. clients/DESIGN.md has the table of its phases.
 */
final class Hold {
    /** If no node works on a release for that long, it goes on in the background. */
    private static final long RELEASE_WAIT_MS = 5000;
    private static final long REVIEW_MS = 500;
    private static final String NO_CLAIM = "released without a claim of success";

    /** The phases in their order. A hold only moves back if another thread must continue its release. */
    private enum Phase {
        WAITING,
        HELD,
        /** The outcome is decided, but no thread sends it yet. */
        RELEASE_PENDING,
        RELEASING,
        DONE;

        boolean isBefore(Phase other) {
            return compareTo(other) < 0;
        }
    }

    private final Cluster cluster;
    private final Request request;
    private final String runId;
    private final long timeoutMs;
    private final Users users;
    private final Cancellation cancellation = new Cancellation();
    private final Loss loss = new Loss(cancellation);
    private final Release release;
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    /** The thread that a loss interrupts, or null. */
    private volatile Thread holder;
    private volatile Session session;
    /** Is empty until the phase is HELD. */
    private volatile List<Json> grants = List.of();
    /** The latest one, or null. */
    private volatile Upgrade upgrade;
    /** Changes only under the monitor. */
    private volatile Phase phase = Phase.WAITING;
    /** Is decided on entering RELEASE_PENDING. Its first value loads the class, which a full heap would prevent. */
    private volatile Outcome outcome = Outcome.NEVER_DELIVERED;
    /** The error of the work, or null. It is decided with the outcome. */
    private volatile String failure;
    /** The program has a HeldLock for this hold. */
    private volatile boolean isDelivered;
    private volatile boolean isCallerInterrupted;
    /** The program was told of a loss only because the client or the JVM shuts down. */
    private boolean isLostByShutdown;

    Hold(Cluster cluster, Request request, long timeoutMs, Users users, IdleSessions idle) {
        this.cluster = cluster;
        this.request = request;
        this.timeoutMs = timeoutMs;
        this.users = users;
        release = new Release(this, timeoutMs, idle);
        holder = users.owner();
        runId = request.options().runId != null ? request.options().runId : "java-" + UUID.randomUUID();
    }

    Cluster cluster() {
        return cluster;
    }

    Request request() {
        return request;
    }

    String runId() {
        return runId;
    }

    Session session() {
        return session;
    }

    Thread holder() {
        return holder;
    }

    Users users() {
        return users;
    }

    List<Json> grants() {
        return grants;
    }

    /** Stops the acquire or the upgrade after a loss. */
    Cancellation cancellation() {
        return cancellation;
    }

    CompletableFuture<LockLostException> lost() {
        return loss.future();
    }

    /** Completes when the session is closed, idle, or left to expire. */
    CompletableFuture<Void> ended() {
        return ended;
    }

    boolean isEnding() {
        return !phase.isBefore(Phase.RELEASE_PENDING);
    }

    void open(Json settings, Deadline deadline) throws InterruptedException {
        cluster.ticker().after(REVIEW_MS, this::review);
        session = Session.open(cluster, settings, deadline, cancellation, this::noteSessionLoss);
    }

    /** Is {@link #open} with a session from {@link IdleSessions#take}. */
    void reuse(Session idle) {
        session = idle;
        idle.attach(this::noteSessionLoss);
        cluster.ticker().after(REVIEW_MS, this::review);
    }

    /** Says whether a clean release leaves the session open for the next lock. Call it before the release. */
    void setReusable(boolean isReusable) {
        release.setReusable(isReusable);
    }

    private void noteSessionLoss() {
        cluster.threads().execute(() -> lose(Session.GONE));
    }

    /** Resumes a release, or the report of a loss, that has run out of memory. */
    private void review() {
        if (ended.isDone()) {
            return;
        }
        if (session != null && session.isLost()) {
            lose(Session.GONE);
        }
        loss.announce();
        if (phase == Phase.RELEASE_PENDING) {
            startRelease();
        }
        boolean isSettled = loss.isAnnounced() && session != null && !session.isRenewed() && !isEnding();
        if (!isSettled) {
            cluster.ticker().after(REVIEW_MS, this::review);
        }
    }

    /** Takes the answer to the acquire. It throws LockLostException if the grant is lost already. */
    void accept(Json answer) throws InterruptedException {
        List<Json> granted = request.isKey() ? List.of(answer) : answer.objects("locks");
        session.noteOpen();
        cancellation.check();
        synchronized (this) {
            check();
            grants = granted;
            phase = Phase.HELD;
            cluster.watcher().add(this);
        }
    }

    void upgrade(long waitMs) throws InterruptedException {
        var next = new Upgrade(this);
        synchronized (this) {
            check();
            if (upgrade != null && !upgrade.settled().isDone()) {
                throw new LockdException("another upgrade of this lock is in progress");
            }
            setReusable(false); // only closing the session frees a hold whose token is unknown
            upgrade = next;
        }
        next.run(waitMs, timeoutMs);
    }

    /** Takes the tokens of those {@code holds} that have the name of a grant. */
    void updateTokens(List<Json> holds) {
        var updated = new ArrayList<>(grants);
        for (Json hold : holds) {
            updated.replaceAll(grant -> grant.text("ref").equals(hold.text("ref"))
                    ? grant.with("token", hold.number("token")) : grant);
        }
        grants = updated;
    }

    /** Returns when the tokens are final, as a release needs them, or have been unknown for a TTL. */
    void stopUpgrade() throws InterruptedException {
        if (upgrade != null) {
            cancellation.cancel(() -> new LockLostException("the lock was released"));
            Threads.await(upgrade.settled(), session.ttlMs());
        }
    }

    void noteDelivery() {
        isDelivered = true;
    }

    /** Makes the current thread the one that a loss interrupts. */
    synchronized void adopt() {
        holder = Thread.currentThread();
        check();
    }

    /** Reports whether the lock was lost before, or during, its release. */
    boolean isLost() {
        return loss.message() != null;
    }

    /** Reads the clock, and reports whether the lock is neither lost nor released. */
    boolean isHeld() {
        if (session.isLost()) {
            lose(Session.GONE);
        }
        return !isLost() && !isEnding();
    }

    void check() {
        if (!isHeld()) {
            throw new LockLostException(Objects.requireNonNullElse(loss.message(), "the lock was released"));
        }
    }

    String names() {
        return grants.stream().map(grant -> grant.text(request.nameField())).collect(Collectors.joining(", "));
    }

    /** It does nothing once the release has begun, whose answer tells whether the lock was held. */
    void lose(String why) {
        if (!isLost() && !isEnding()) { // threads that keep checking a lost lock stay away from the monitor
            loseOnce(why);
        }
    }

    /** Tells the holder to stop, although the cluster still counts the lock as held. */
    synchronized void loseByShutdown(String why) {
        isLostByShutdown |= !isLost();
        lose(why);
    }

    private synchronized void loseOnce(String why) {
        if (isLost() || isEnding()) {
            return;
        }
        boolean interrupts = request.options().interruptOnLoss && phase == Phase.HELD
                && holder != Thread.currentThread();
        // A pause of this process is the better explanation.
        String cause = session == null ? why : Objects.requireNonNullElse(session.expiry(), why);
        loss.record(phase == Phase.HELD ? names() : "the place in the queue", cause, interrupts ? holder : null);
    }

    /** Records that the cluster has refused the release, because the lock was not held. */
    synchronized void noteNotHeld() {
        loss.record(names(), Session.GONE, null);
    }

    /** Records that the caller of a campaign was interrupted. Its leader may swallow the interrupt that follows. */
    void noteCallerInterrupted() {
        isCallerInterrupted = true;
    }

    /** Reports whether an interrupt has cancelled the work of the current thread. */
    boolean isWorkInterrupted() {
        return isCallerInterrupted || Thread.currentThread().isInterrupted();
    }

    /** Reports whether the first release has claimed a success. */
    boolean hasSucceeded() {
        return outcome == Outcome.SUCCESS;
    }

    /** Gives the lock back, and throws if it was lost. That exception replaces an interrupt that is still pending. */
    void release(Outcome reported, String error) {
        boolean isFirst = end(reported, error, true);
        awaitEnd();
        synchronized (this) {
            loss.clearInterrupt();
        }
        if (isLost()) {
            throw new LockLostException(loss.message());
        }
        if (isFirst && request.options().untilSuccess && hasSucceeded() && !ended.isDone()) {
            Log.warn("the cluster has not confirmed the success of " + names()
                    + "; the release continues in the background, and the job may run again");
        }
    }

    /** Begins to give back a lock that the program has not released. */
    void endUnclaimed() {
        end(Outcome.UNCLAIMED, null, false);
    }

    /** Begins to give back a request, or a grant that the program never got. */
    void endUndelivered() {
        end(Outcome.NEVER_DELIVERED, null, false);
    }

    /** Begins to give everything back, and reports whether this call has decided the outcome. */
    private boolean end(Outcome reported, String error, boolean mayWait) {
        boolean isFirst;
        boolean sendsHere;
        synchronized (this) {
            isFirst = !isEnding();
            if (isFirst) {
                try {
                    decideOutcome(reported, error);
                    release.begin();
                } finally {
                    phase = Phase.RELEASE_PENDING; // with a full heap, review does the rest
                }
            }
            sendsHere = mayWait && isFirst && release.isInSeries() && outcome != Outcome.NEVER_DELIVERED;
            if (sendsHere) {
                phase = Phase.RELEASING;
            } else {
                startRelease();
            }
        }
        if (sendsHere) {
            releaseHere();
        }
        if (isFirst && outcome == Outcome.FAILURE && reported != Outcome.FAILURE) {
            Log.warn("no success is recorded for " + names() + ": it was " + NO_CLAIM + ", which counts as a failure; "
                    + "call lock.succeed() when the work is done, or use withLock and let it finish");
        }
        return isFirst;
    }

    /** Decides what each release sends. {@code error} may be null. */
    private void decideOutcome(Outcome reported, String error) {
        if (!isDelivered || reported == Outcome.NEVER_DELIVERED) {
            outcome = Outcome.NEVER_DELIVERED;
            return;
        }
        boolean keepsOnFailure = request.options().keepOnFailureMs > 0;
        boolean needsOutcome = keepsOnFailure || request.options().untilSuccess;
        boolean isLateClaim = reported == Outcome.SUCCESS && isLostByShutdown;
        if (reported == Outcome.UNCLAIMED || isLateClaim) {
            outcome = needsOutcome ? Outcome.FAILURE : Outcome.CANCELLED;
            failure = needsOutcome ? NO_CLAIM : null;
        } else {
            outcome = isLost() ? Outcome.CANCELLED : reported;
            failure = error;
        }
        boolean isKnownGone = isLost() && !isLostByShutdown;
        if (isKnownGone || session.isLost()) { // this reads the clock, which may run out of memory, so it comes last
            outcome = Outcome.CANCELLED;
            lose(Session.GONE);
            failure = keepsOnFailure ? loss.message() : error;
        }
    }

    private synchronized void startRelease() {
        if (phase != Phase.RELEASE_PENDING) {
            return;
        }
        if (session == null) {
            ended.complete(null);
            phase = Phase.DONE;
            return;
        }
        cluster.watcher().remove(this);
        cluster.threads().execute(this::finish);
        phase = Phase.RELEASING;
    }

    /** Saves two switches between threads. A release that is late or fails continues in the background. */
    private void releaseHere() {
        boolean isConfirmed = false;
        try {
            cluster.watcher().remove(this);
            isConfirmed = release.tryBriefly(outcome, failure);
        } finally {
            if (isConfirmed) {
                finish();
            } else {
                synchronized (this) {
                    phase = Phase.RELEASE_PENDING;
                    startRelease();
                }
            }
        }
    }

    private void finish() {
        try {
            try {
                release.run(outcome, failure);
            } catch (LinkageError e) {
                // A server has stopped the class loader of the application. The session expires.
            }
            ended.complete(null);
        } finally {
            synchronized (this) {
                phase = ended.isDone() ? Phase.DONE : Phase.RELEASE_PENDING;
            }
        }
    }

    /** Marks the holds as lost by a shutdown, and waits until they are given back. */
    static void abortAll(List<Hold> holds, String why) {
        holds.forEach(hold -> hold.loseByShutdown(why));
        // A call that is under way ends its own hold.
        holds.stream().filter(hold -> !hold.phase.isBefore(Phase.HELD)).forEach(Hold::endUnclaimed);
        awaitEnds(holds);
    }

    static void awaitEnds(List<Hold> holds) {
        long began = Clock.now();
        holds.forEach(hold -> hold.awaitEnd(began));
    }

    /** Waits for the end while a node works on it. A caller whose acquire has failed does not wait for slow disks. */
    void awaitEnd() {
        awaitEnd(Clock.now());
    }

    private void awaitEnd(long began) {
        long leftMs;
        do {
            leftMs = (isEnding() ? release.progressAt() : began) + RELEASE_WAIT_MS - Clock.now();
        } while (leftMs > 0 && !Threads.awaitUninterruptibly(ended, leftMs));
    }
}
