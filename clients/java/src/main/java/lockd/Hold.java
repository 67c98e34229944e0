package lockd;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * A request and what it was granted, until it is given back. Each hold has a session of its own. Closing that ends the
 * hold, the waiting request and any late copy of it.
 */
final class Hold {
    /** The acquire has seq 1, and a try that follows it has 2. */
    static final int RELEASE_SEQ = 3;
    /** If no node works on a release for that long, it goes on in the background. */
    private static final long RELEASE_WAIT_MS = 5000;
    private static final int MAX_FAILURE_BYTES = 256;
    private static final long REVIEW_MS = 500;

    private final Cluster cluster;
    private final Request request;
    private final long timeoutMs;
    private final String runId;
    private final Users users;
    private final Cancellation cancellation = new Cancellation();
    private final CompletableFuture<LockLostException> lost = new CompletableFuture<>();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    /** The thread that a loss interrupts, or null. */
    private volatile Thread holder;
    private volatile Session session;
    private volatile boolean isGranted;
    /** Is empty until the program has the lock. */
    private volatile List<Json> grants = List.of();
    private volatile String loss;
    private volatile boolean isEnding;
    private volatile long progressAt;
    private boolean hasInterrupted;
    /** Why the work has failed, or null. It is final once isEnding is set. */
    private volatile String failure;
    /** The program has reported a success or a failure, and was not cancelled. It is final like failure. */
    private volatile boolean isFinished;
    private boolean isCancelled;
    private volatile boolean isLossAnnounced;
    private volatile boolean isGivingBack;
    private volatile boolean isUndelivered;

    Hold(Cluster cluster, Request request, long timeoutMs, Users users) {
        this.cluster = cluster;
        this.request = request;
        this.timeoutMs = timeoutMs;
        this.users = users;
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

    /** Stops the acquire after a loss. */
    Cancellation cancellation() {
        return cancellation;
    }

    CompletableFuture<LockLostException> lost() {
        return lost;
    }

    /** Completes when the session is closed, or left to expire. */
    CompletableFuture<Void> ended() {
        return ended;
    }

    boolean isGranted() {
        return isGranted;
    }

    boolean isEnding() {
        return isEnding;
    }

    void open(Json settings, Deadline deadline) throws InterruptedException {
        cluster.ticker().after(REVIEW_MS, this::review);
        session = Session.open(cluster, settings, deadline, cancellation,
                () -> cluster.threads().execute(() -> lose(Session.GONE)));
        Runs.claim(this, request.names());
    }

    /** Resumes a release, or the report of a loss, that has run out of memory. */
    private void review() {
        if (ended.isDone()) {
            return;
        }
        if (session != null && session.isLost()) {
            lose(Session.GONE);
        }
        if (loss != null && !isLossAnnounced) {
            announceLoss();
        }
        if (isEnding && !isGivingBack) {
            end(failure);
        }
        boolean isSettled = isLossAnnounced && session != null && !session.isRenewed() && !isEnding;
        if (!isSettled) {
            cluster.ticker().after(REVIEW_MS, this::review);
        }
    }

    /** Takes the answer to the acquire. It throws LockLostException if the grant is lost already. */
    void accept(Json answer) throws InterruptedException {
        List<Json> granted = request.isKey() ? List.of(answer) : answer.objects("locks");
        session.noteOpen();
        if (request.fields().has("any")) {
            Runs.claim(this, granted.stream().map(grant -> grant.text("ref")).toList());
        }
        if (answer.text("session").equals(session.id())) {
            isGranted = true;
            Runs.settleGrant(this);
        } else {
            lose(Session.GONE);
        }
        cancellation.check();
        synchronized (this) {
            check();
            grants = granted;
            cluster.watcher().add(session);
        }
    }

    /** Makes the current thread the one that a loss interrupts. */
    synchronized void adopt() {
        holder = Thread.currentThread();
        check();
    }

    /** Reports whether the lock was lost before, or during, its release. */
    boolean isLost() {
        return loss != null;
    }

    /** Reads the clock, and reports whether the lock is neither lost nor released. */
    boolean isHeld() {
        if (session.isLost()) {
            lose(Session.GONE);
        }
        return loss == null && !isEnding;
    }

    void check() {
        if (!isHeld()) {
            throw new LockLostException(Objects.requireNonNullElse(loss, "the lock was released"));
        }
    }

    String names() {
        return grants.stream().map(grant -> grant.text(request.nameField())).collect(Collectors.joining(", "));
    }

    /** It does nothing once the release has begun, whose answer tells whether the lock was held. */
    void lose(String why) {
        if (loss == null && !isEnding) { // threads that keep checking a lost lock stay away from the monitor
            loseOnce(why);
        }
    }

    private synchronized void loseOnce(String why) {
        if (loss != null || isEnding) {
            return;
        }
        // A thread that locks the name again in the same run expects to lose this lock.
        boolean isExpected = holder == Thread.currentThread() || Runs.rivals(this).stream()
                .anyMatch(rival -> rival.holder == holder && rival.grants.isEmpty() && !rival.isEnding);
        // A pause of this process is the better explanation.
        noteLoss(session == null ? why : Objects.requireNonNullElse(session.expiry(), why),
                request.options().interruptOnLoss && !grants.isEmpty() && !isExpected);
    }

    private synchronized void noteLoss(String why, boolean interrupts) {
        if (loss != null) {
            return;
        }
        loss = (grants.isEmpty() ? "the place in the queue" : names()) + " is lost: " + why;
        if (interrupts && holder != null && !holder.isInterrupted()) {
            hasInterrupted = true;
            holder.interrupt();
        }
        announceLoss();
    }

    private void announceLoss() {
        cancellation.cancel(() -> new LockLostException(loss));
        // The program's callbacks may block, or close the client.
        var cause = new LockLostException(loss);
        Threads.daemon("lost", () -> lost.complete(cause)).start();
        isLossAnnounced = true;
    }

    /** Makes a later release report neither a success nor a failure. */
    synchronized void noteCancelled() {
        isCancelled = true;
    }

    /** Gives the lock back, and throws if it was lost. That exception replaces an interrupt that is still pending. */
    void release(String failure, boolean hasFinished) {
        synchronized (this) {
            if (!isEnding) {
                isFinished = hasFinished && !isCancelled;
            }
            end(failure);
        }
        awaitEnd();
        synchronized (this) {
            if (hasInterrupted && holder == Thread.currentThread()) {
                hasInterrupted = false;
                Thread.interrupted();
            }
        }
        if (loss != null) {
            throw new LockLostException(loss);
        }
    }

    /** Begins to give everything back. {@code failure} says why the work has failed, or is null. */
    synchronized void end(String failure) {
        if (!isEnding) {
            beginEnd(failure);
        }
        if (session == null) {
            ended.complete(null);
        } else if (!isGivingBack) {
            cluster.watcher().remove(session);
            cluster.threads().execute(this::finish);
            isGivingBack = true;
        }
    }

    /**
     * Gives back a grant that the program never got, by closing the session alone. It may have taken over a kept hold,
     * and a release would count as the repair.
     */
    synchronized void endUndelivered() {
        if (!isEnding) {
            isUndelivered = true;
        }
        end(null);
    }

    private void beginEnd(String given) {
        failure = given;
        try {
            boolean isLost = session != null && !isHeld();
            if (isLost && request.options().keepOnFailureMs > 0) {
                failure = loss;
            }
            progressAt = Clock.now();
        } finally {
            isEnding = true; // with a full heap, review does the rest
        }
    }

    private void finish() {
        try {
            try {
                giveBackOrWarn();
            } catch (LinkageError e) {
                // A server has stopped the class loader of the application. The session expires.
            }
            Runs.remove(this);
            ended.complete(null);
        } finally {
            synchronized (this) {
                isGivingBack = ended.isDone();
            }
        }
    }

    private void giveBackOrWarn() {
        try {
            giveBack();
        } catch (RefusedException e) {
            // The session is gone.
        } catch (InterruptedException | RuntimeException e) {
            String why = cluster.threads().isStopped() ? "no node served before the client was closed" : e.getMessage();
            Log.warn("run " + runId + " has not released its lock, which will expire: " + why);
        }
    }

    /** Marks the holds as lost, and waits until they are given back. */
    static void abortAll(List<Hold> holds, String why) {
        holds.forEach(hold -> hold.lose(why));
        // A call that is under way ends its own hold, after it has warned the other locks of its run.
        holds.stream().filter(hold -> !hold.grants.isEmpty()).forEach(hold -> hold.end(null));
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
            leftMs = (isEnding ? progressAt : began) + RELEASE_WAIT_MS - Clock.now();
        } while (leftMs > 0 && !Threads.awaitUninterruptibly(ended, leftMs));
    }

    private void giveBack() throws InterruptedException {
        try {
            if (!grants.isEmpty() && !isUndelivered) {
                sendRelease(failure, !isFinished || isLost());
            }
        } finally {
            session.stopRenewing();
        }
        send(new Call(Call.Kind.COMMAND, "DELETE", "/v1/sessions/" + session.id(), null,
                new Deadline(Deadline.MAX_STALL_MS)));
    }

    private void sendRelease(String failure, boolean isUnfinished) throws InterruptedException {
        String field = request.nameField();
        List<Json> gives = grants.stream().map(g -> Json.of(field, g.text(field), "token", g.number("token"))).toList();
        Json body = (gives.size() == 1 ? gives.get(0) : Json.of("refs", gives)).with("run_id", runId,
                "session", session.id(), "seq", RELEASE_SEQ, "failure", failure == null ? null : oneLine(failure),
                "unfinished", isUnfinished);
        try {
            send(Call.command(request.path("release"), body, new Deadline(timeoutMs)));
        } catch (RefusedException e) {
            if (isUnfinished && RefusedException.is(e, "invalid_request")) { // the cluster is below level 4
                sendRelease(failure, false);
            } else if (failure != null && RefusedException.is(e, "invalid_request")) { // the cluster is below level 3
                sendRelease(null, false);
            } else if (RefusedException.is(e, "not_held", "session_not_found")) {
                noteLoss(Session.GONE, false);
            }
        }
    }

    private void send(Call call) throws InterruptedException {
        if (!grants.isEmpty() || isLost()) { // closing the client loses a request, and must wait for its withdrawal
            call.onProgress = () -> progressAt = Clock.now();
        }
        call.onProgress.run();
        cluster.call(call);
    }

    /** Returns a text that the cluster accepts as a failure. */
    private static String oneLine(String failure) {
        ByteBuffer bytes = ByteBuffer.allocate(MAX_FAILURE_BYTES);
        StandardCharsets.UTF_8.newEncoder().onMalformedInput(CodingErrorAction.REPLACE)
                .encode(CharBuffer.wrap(failure.replaceAll("(?U)[\\p{Cc}\\s]+", " ").strip()), bytes, true);
        return bytes.position() == 0 ? "failed" : StandardCharsets.UTF_8.decode(bytes.flip()).toString();
    }
}
