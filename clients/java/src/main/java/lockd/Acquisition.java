package lockd;

import java.util.function.Supplier;

/** One call that takes a lock. It starts again with a new Hold if it loses its session while it waits. */
final class Acquisition {
    /** How long a refused call waits for its session to be closed. */
    private static final long AFTER_REFUSAL_MS = 1000;
    /** How long after its wait the cluster refuses a request, unless a new leader has begun the wait again. */
    private static final long WAIT_SLACK_MS = 1000;
    /** The longest wait that the cluster accepts in one request. */
    private static final long MAX_WAIT_MS = 366 * Clock.DAY_MS;
    private static final long RESTART_MS = 100;
    /** A node that shuts down answers "queued" at once. */
    private static final long REPEAT_MS = 20;
    /** After these refusals, no copy of the request can be granted. */
    private static final String[] FINAL_CODES = {
        "occupied", "deadlock", "already_waiting", "limit_mismatch", "superseded", "no_match", "invalid_request",
        "forbidden",
    };

    private final Request request;
    private final LockOptions options;
    private final Deadline deadline;
    private final Cancellation closing;
    private final Openings openings;
    private final IdleSessions idle;
    private final long waitEnd;
    private boolean isOverdue;

    Acquisition(Request request, long timeoutMs, Cancellation closing, Openings openings, IdleSessions idle) {
        this.request = request;
        this.closing = closing;
        this.openings = openings;
        this.idle = idle;
        options = request.options();
        deadline = new Deadline(timeoutMs, options.waitMs);
        waitEnd = Clock.now() + options.waitMs;
    }

    /** Returns a granted hold from {@code holds}. If it throws, nothing stays locked or queued. */
    Hold run(Supplier<Hold> holds, Json newSession, boolean mayReserve) throws InterruptedException {
        boolean isInSeries = idle.noteLock();
        // A reserved or an idle session may be gone, and then the call must start again. With latest, it must not.
        for (boolean mayFail = !options.latest;; mayFail = false) {
            closing.check();
            Hold hold = holds.get();
            boolean outlastsRequest = waitEnd - Clock.now() > MAX_WAIT_MS;
            boolean reserves = mayFail && mayReserve;
            Session reused = null;
            try {
                reused = mayFail ? idle.take() : null;
                if (reused != null) {
                    hold.reuse(reused);
                } else {
                    Json settings = newSession.with("reserve", reserves);
                    openings.inTurn(deadline, () -> hold.open(settings, deadline));
                }
                acquire(hold);
                // After a try, the first request may still be queued.
                if (isInSeries && !options.latest && !isOverdue) {
                    hold.allowReuse();
                }
                return hold;
            } catch (InterruptedException | RuntimeException | Error e) {
                hold.endUndelivered(); // in an outage, it goes on in the background
                if (e instanceof InterruptedException) {
                    hold.awaitEnd();
                    throw e;
                }
                closing.check();
                Json problem = e instanceof RefusedException refusal ? refusal.problem() : Json.EMPTY;
                boolean hasNoSession = e instanceof LockLostException || RefusedException.is(e, "session_not_found");
                boolean hasWaitedMost = outlastsRequest && RefusedException.is(e, "occupied")
                        && problem.has("waited_ms") && !problem.flag("withdrawn");
                if (options.latest || !hasNoSession && !hasWaitedMost) { // with latest, it would supersede newer ones
                    if (e instanceof RefusedException) {
                        Threads.await(hold.ended(), AFTER_REFUSAL_MS);
                    }
                    throw e;
                }
                if (Clock.now() >= waitEnd && !reserves && reused == null) {
                    throw new UnavailableException("the request has lost its session: " + e.getMessage(), e);
                }
            }
            closing.sleep(RESTART_MS);
        }
    }

    private void acquire(Hold hold) throws InterruptedException {
        long leftMs = Math.min(waitEnd - Clock.now(), MAX_WAIT_MS);
        Json body = request.fields().with("run_id", hold.runId(), "session", hold.session().id(),
                "seq", hold.seq(Command.ACQUIRE), "acked", hold.formerSeq() > 0 ? hold.formerSeq() : null,
                "open", hold.session().toOpen(), "wait", Json.duration(leftMs), "latest", options.latest && leftMs > 0,
                "reason", options.reason, "min_hold", Json.duration(options.minHoldMs), "first", options.first,
                "keep_on_failure", Json.duration(options.keepOnFailureMs), "outer_run_id", options.outerRunId,
                "until_success", options.untilSuccess);
        isOverdue = false;
        try {
            Json answer = send(hold, body, false);
            while (answer.text("result").equals("queued")) {
                hold.cancellation().sleep(REPEAT_MS);
                // A try gets the refusal that the cluster is late with, or a grant that has just been made.
                isOverdue = Clock.now() >= waitEnd + WAIT_SLACK_MS;
                Json next = isOverdue ? body.with("wait", null, "latest", null, "seq", hold.seq(Command.TRY)) : body;
                answer = send(hold, next, true);
            }
            hold.accept(answer);
        } catch (InterruptedException | RuntimeException e) {
            boolean isFinal = !isOverdue && e instanceof RefusedException refusal && RefusedException.is(e, FINAL_CODES)
                    && (refusal.isRemoved() || !refusal.problem().flag("withdrawn"));
            if (!isFinal) { // after an outage, a recall would only make the call miss its time limit
                hold.runs().settleAbandonment(hold, !(e instanceof UnavailableException));
            }
            throw e;
        }
    }

    private Json send(Hold hold, Json body, boolean isPoll) throws InterruptedException {
        Call call = Call.command(request.path("acquire"), body, deadline).until(hold.cancellation());
        call.pollUntil = body.has("wait") ? waitEnd + WAIT_SLACK_MS : null;
        call.isPoll = isPoll;
        return hold.call(call);
    }
}
