package lockd;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Sends the outcome of a {@link Hold} to the cluster, and closes its session. */
final class Release {
    /** The acquire has seq 1, and a try that follows it has 2. */
    static final int SEQ = 3;
    private static final int MAX_FAILURE_BYTES = 256;

    private final Hold hold;
    private final long timeoutMs;
    private volatile long progressAt;

    Release(Hold hold, long timeoutMs) {
        this.hold = hold;
        this.timeoutMs = timeoutMs;
    }

    /** Returns when the release began, or a node last worked on it, by Clock.now. */
    long progressAt() {
        return progressAt;
    }

    void noteProgress() {
        progressAt = Clock.now();
    }

    /** Returns when the session is closed, or left to expire. Call it again if it runs out of memory. */
    void run(Outcome outcome, String failure) {
        try {
            giveBack(outcome, failure);
        } catch (RefusedException e) {
            // The session is gone.
        } catch (InterruptedException | RuntimeException e) {
            boolean isClosed = hold.cluster().threads().isStopped();
            String why = isClosed ? "no node served before the client was closed" : e.getMessage();
            Log.warn("run " + hold.runId() + " has not released its lock, which will expire: " + why);
        }
    }

    private void giveBack(Outcome outcome, String failure) throws InterruptedException {
        try {
            if (outcome != Outcome.NEVER_DELIVERED) {
                sendRelease(body(outcome, failure));
            }
        } finally {
            hold.session().stopRenewing();
        }
        send(new Call(Call.Kind.COMMAND, "DELETE", "/v1/sessions/" + hold.session().id(), null,
                new Deadline(Deadline.MAX_STALL_MS)));
    }

    private Json body(Outcome outcome, String failure) {
        String field = hold.request().nameField();
        List<Json> gives = hold.grants().stream()
                .map(grant -> Json.of(field, grant.text(field), "token", grant.number("token"))).toList();
        Json names = gives.size() == 1 ? gives.get(0) : Json.of("refs", gives);
        return names.with("run_id", hold.runId(), "session", hold.session().id(), "seq", SEQ,
                "failure", failure == null ? null : oneLine(failure), "unfinished", outcome == Outcome.CANCELLED);
    }

    private void sendRelease(Json body) throws InterruptedException {
        try {
            send(Call.command(hold.request().path("release"), body, new Deadline(timeoutMs)));
        } catch (RefusedException e) {
            boolean isInvalid = RefusedException.is(e, "invalid_request");
            if (isInvalid && body.has("unfinished")) { // the cluster is below level 4
                sendRelease(body.with("unfinished", null));
            } else if (isInvalid && body.has("failure")) { // the cluster is below level 3
                sendRelease(body.with("failure", null));
            } else if (RefusedException.is(e, "not_held", "session_not_found")) {
                hold.noteNotHeld();
            }
        }
    }

    private void send(Call call) throws InterruptedException {
        // Closing the client loses a request, and must wait for its withdrawal.
        if (!hold.grants().isEmpty() || hold.isLost()) {
            call.onProgress = this::noteProgress;
        }
        call.onProgress.run();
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
