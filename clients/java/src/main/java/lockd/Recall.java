package lockd;

/** Ends an acquire whose outcome is unknown, without releasing what its run holds. */
final class Recall {
    /** How long a cancelled call may take to save the other locks of its run. */
    private static final long RECALL_MS = 2000;
    /** A release that names this token releases nothing. */
    private static final long NO_TOKEN = (1L << 53) - 1;

    private Recall() { }

    /**
     * Reports whether the cluster can no longer grant the request, which it may have granted already. A waiting request
     * for a key cannot be recalled.
     */
    static boolean run(Hold hold) {
        var recalling = hold.cluster().threads().start(() -> {
            // Its "acked" makes the cluster refuse late copies of the acquire, which would outdate the read.
            release(hold, Json.of("seq", hold.seq(Command.FENCE), "token", NO_TOKEN));
            Call query = Call.query("/v1/runs?limit=1&run_id=" + Holders.escape(hold.runId()), new Deadline(RECALL_MS));
            // Another call of the run may have moved the request to its own session, and still wants it.
            if (waitsIn(hold.call(query), hold.session())) {
                release(hold, Json.of("seq", hold.seq(Command.WITHDRAW), "withdraw", true));
            }
            return true;
        });
        Threads.awaitUninterruptibly(recalling, RECALL_MS);
        recalling.cancel(true);
        return recalling.exceptionally(error -> RefusedException.is(error, "session_not_found")).join();
    }

    private static boolean waitsIn(Json run, Session session) {
        return run.object("request").text("session").equals(session.id())
                || run.objects("duplicates").stream().anyMatch(each -> each.text("session").equals(session.id()));
    }

    private static void release(Hold hold, Json fields) throws InterruptedException {
        Request request = hold.request();
        Json body = fields.with(request.nameField(), request.names().get(0), "run_id", hold.runId(),
                "session", hold.session().id(), "acked", hold.seq(Command.RELEASE));
        try {
            hold.call(Call.command(request.path("release"), body, new Deadline(RECALL_MS)));
        } catch (RefusedException e) {
            if (!RefusedException.is(e, "not_held")) {
                throw e;
            }
        }
    }
}
