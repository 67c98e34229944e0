package lockd;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;

/** Sends the outcome of a {@link Hold} to the cluster, and closes its session or leaves that to the next lock. */
final class Release {
    private static final int MAX_FAILURE_BYTES = 256;

    private final Hold hold;
    private final long timeoutMs;
    private final IdleSessions idle;
    private volatile long progressAt;
    private volatile boolean mayReuse;
    /** The session may belong to another lock by now. */
    private boolean isHandedOn;
    /** Is 0 until the first copy. */
    private long seq;
    /** How many copies of the release the cluster may have applied. One thread at a time sends them. */
    private int copies;
    /** The release that {@link #tryBriefly} has sent, until {@link #run} continues it. */
    private Call begun;

    Release(Hold hold, long timeoutMs, IdleSessions idle) {
        this.hold = hold;
        this.timeoutMs = timeoutMs;
        this.idle = idle;
    }

    void setReusable(boolean isReusable) {
        mayReuse = isReusable;
    }

    /** Call it once, when the outcome is decided. All copies of the release must have the same body. */
    void begin() {
        mayReuse &= !hold.isLost();
        noteProgress();
    }

    /** Returns when the release began, or a node last worked on it, by Clock.now. */
    long progressAt() {
        return progressAt;
    }

    private void noteProgress() {
        progressAt = Clock.now();
    }

    /** Reports whether the lock is part of a series, whose speed is worth a {@link #tryBriefly}. */
    boolean isInSeries() {
        return mayReuse;
    }

    /** Is {@link Cluster#tryBriefly} for the release. {@link #run} must follow. */
    boolean tryBriefly(Outcome outcome, String failure) {
        begun = newCall(outcome, failure);
        return hold.cluster().tryBriefly(begun);
    }

    /** Returns when the session is closed, idle, or left to expire. Call it again if it runs out of memory. */
    void run(Outcome outcome, String failure) {
        if (isHandedOn) {
            return;
        }
        try {
            giveBack(outcome, failure);
        } catch (RefusedException e) {
            // The session is gone.
        } catch (InterruptedException | RuntimeException e) {
            boolean isClosed = hold.cluster().threads().isStopped();
            String why = isClosed ? "no node was available before the client was closed" : e.getMessage();
            Log.warn("run " + hold.runId() + " has not released its lock, which will expire: " + why);
        }
    }

    private void giveBack(Outcome outcome, String failure) throws InterruptedException {
        boolean needsClose = true;
        try {
            hold.stopUpgrade();
            if (outcome != Outcome.NEVER_DELIVERED) {
                Call call = begun != null ? begun : newCall(outcome, failure);
                begun = null;
                needsClose = sendRelease(call);
            }
        } finally {
            if (!isHandedOn) {
                hold.session().stopRenewing();
            }
        }
        if (needsClose) {
            send(hold.session().closing(new Deadline(Deadline.MAX_STALL_MS)));
        }
    }

    private Json body(Outcome outcome, String failure) {
        String field = hold.request().nameField();
        var gives = new ArrayList<Json>();
        for (Json grant : hold.grants()) {
            gives.add(Json.of(field, grant.text(field), "token", grant.number("token")));
        }
        Json names = gives.size() == 1 ? gives.get(0) : Json.of("refs", gives);
        return names.with("run_id", hold.runId(), "session", hold.session().id(), "seq", seq,
                "close", !mayReuse, "failure", failure == null ? null : oneLine(failure),
                "success", outcome == Outcome.SUCCESS, "unfinished", outcome == Outcome.CANCELLED);
    }

    private Call newCall(Outcome outcome, String failure) {
        if (seq == 0) {
            seq = hold.session().nextSeq();
        }
        Call call = Call.command(hold.request().path("release"), body(outcome, failure), new Deadline(timeoutMs));
        call.onSend = () -> copies++;
        return call;
    }

    /** Reports whether the session must still be closed. */
    private boolean sendRelease(Call call) throws InterruptedException {
        try {
            send(call);
            idle.noteRelease();
            if (mayReuse) {
                hold.session().detach();
                idle.put(hold.session());
                isHandedOn = true;
            }
            return false;
        } catch (RefusedException e) {
            copies--;
            boolean isSessionGone = RefusedException.is(e, "session_not_found");
            boolean isLost = isSessionGone ? !isClosedByCopy() : RefusedException.is(e, "not_held");
            if (isLost) {
                hold.noteNotHeld();
            } else if (!isSessionGone) {
                Log.warn("the cluster has refused the release of " + hold.names()
                        + ", so its outcome is not recorded: " + e.getMessage());
            }
            return !isSessionGone;
        }
    }

    /** Reports whether an earlier copy explains why the session is gone. After the lease, it may have expired. */
    private boolean isClosedByCopy() {
        return !mayReuse && copies > 0 && hold.session().expiry() == null;
    }

    private void send(Call call) throws InterruptedException {
        // Closing the client loses a request, and must wait for its withdrawal.
        if (!hold.grants().isEmpty() || hold.isLost()) {
            call.onProgress = this::noteProgress;
        }
        if (call.sent == null) {
            call.onProgress.run();
        }
        hold.cluster().call(call);
    }

    /** Returns a text that the cluster accepts as a failure. */
    private static String oneLine(String failure) {
        ByteBuffer bytes = ByteBuffer.allocate(MAX_FAILURE_BYTES);
        StandardCharsets.UTF_8.newEncoder().onMalformedInput(CodingErrorAction.REPLACE)
                .encode(CharBuffer.wrap(failure.replaceAll("(?U)[\\p{Cc}\\s]+", " ").strip()), bytes, true);
        return bytes.position() == 0 ? "failed" : StandardCharsets.UTF_8.decode(bytes.flip()).toString();
    }
}
