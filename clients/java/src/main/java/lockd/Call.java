package lockd;

/** A request, and how to repeat it. The caller sets the fields before it passes the call to the Cluster. */
final class Call {
    /** Requests of one kind do not wait for those of another, except that commands and queries share connections. */
    enum Kind {
        /** Waits for disks, and so would a copy. It therefore stays with a node that answers probes. */
        COMMAND,
        QUERY,
        PROBE,
        KEEPALIVE
    }

    final Kind kind;
    final String method;
    final String path;
    /** May be null. */
    final Json body;
    final Deadline deadline;
    Cancellation cancellation = new Cancellation();
    long attemptMs = Attempt.ATTEMPT_MS;
    /** For the keepalive of a lease: it takes the place of the attempts' timeouts. */
    Race race;
    /** For an acquire that waits: until when, by Clock.now, the node may hold back the answer "queued". */
    Long pollUntil;
    /** The request is queued already, so it does not make the client busy. */
    boolean isPoll;
    /** Whether a timeout makes the client distrust its other connections. */
    boolean reportsSilence = true;
    /** The descriptors that the call may use if the process has no others. */
    SpareFiles spares = new SpareFiles();
    /** Runs while the node of a late command knows a leader. */
    Runnable onProgress = () -> { };
    /** Runs before each attempt. */
    Runnable onSend = () -> { };
    /** The first attempt, if {@link Cluster#tryBriefly} has sent it. */
    Attempt sent;
    private Json.Encoded encodedBody;

    Call(Kind kind, String method, String path, Json body, Deadline deadline) {
        this.kind = kind;
        this.method = method;
        this.path = path;
        this.body = body;
        this.deadline = deadline;
    }

    static Call command(String path, Json body, Deadline deadline) {
        return new Call(Kind.COMMAND, "POST", path, body, deadline);
    }

    static Call query(String path, Deadline deadline) {
        return new Call(Kind.QUERY, "GET", path, null, deadline);
    }

    /** Returns null if there is no body. */
    Json.Encoded encodedBody() {
        if (encodedBody == null && body != null) {
            encodedBody = new Json.Encoded(body.toString());
        }
        return encodedBody;
    }

    Call until(Cancellation cancelled) {
        cancellation = cancelled;
        return this;
    }
}
