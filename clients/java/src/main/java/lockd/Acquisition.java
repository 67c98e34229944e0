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

    private final Request request;
    private final LockOptions options;
    private final Deadline deadline;
    private final Cancellation closing;
    private final Openings openings;
    private final IdleSessions idle;
    private final long waitEnd;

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
                hold.setReusable(isInSeries && !options.latest);
                acquire(hold);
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
        long leftMs = waitEnd - Clock.now();
        Json fields = request.fields().with("open", hold.session().toOpen(), "latest", options.latest && leftMs > 0,
                "reason", options.reason, "min_hold", Json.duration(options.minHoldMs), "first", options.first,
                "keep_on_failure", Json.duration(options.keepOnFailureMs), "outer_run_id", options.outerRunId,
                "until_success", options.untilSuccess);
        hold.accept(ask(hold, fields, leftMs, deadline));
    }

    /** Sends an acquire in the session of {@code hold}, and repeats it until it is granted or refused. */
    static Json ask(Hold hold, Json fields, long waitMs, Deadline deadline) throws InterruptedException {
        long overdueAt = Clock.now() + waitMs + WAIT_SLACK_MS;
        Json body = hold.session().nextFence(fields)
                .with("run_id", hold.runId(), "wait", Json.duration(Math.min(waitMs, MAX_WAIT_MS)));
        for (boolean isPoll = false;; isPoll = true) {
            Call call = Call.command(hold.request().path("acquire"), body, deadline).until(hold.cancellation());
            call.pollUntil = body.has("wait") ? overdueAt : null;
            call.isPoll = isPoll;
            Json answer = hold.cluster().call(call).body();
            if (!answer.text("result").equals("queued")) {
                return answer;
            }
            hold.cancellation().sleep(REPEAT_MS);
            if (Clock.now() >= overdueAt) {
                hold.setReusable(false); // the first request may stay queued
                // A try gets the refusal that the cluster is late with, or a grant that has just been made.
                body = body.with("wait", null, "latest", null, "seq", hold.session().nextSeq());
            }
        }
    }
}
