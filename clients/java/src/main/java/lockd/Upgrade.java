package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** One call that makes the references of a {@link Hold} exclusive. */
final class Upgrade {
    /** How long a failed call waits until it has left the queue. */
    private static final long WITHDRAW_WAIT_MS = 1000;

    private final Hold hold;
    /** Until it completes, the cluster may have newer tokens than the hold. */
    private final CompletableFuture<Void> settled = new CompletableFuture<>();

    Upgrade(Hold hold) {
        this.hold = hold;
    }

    CompletableFuture<Void> settled() {
        return settled;
    }

    void run(long waitMs, long timeoutMs) throws InterruptedException {
        try {
            var deadline = new Deadline(timeoutMs, waitMs);
            Json answer = Acquisition.ask(hold, fields(), waitMs, deadline);
            acceptTokens(answer.objects("locks"), deadline, hold.cancellation());
            settled.complete(null);
        } catch (InterruptedException | RuntimeException | Error e) {
            Threads.complete(settled, hold.cluster().threads(), this::withdraw);
            Threads.awaitUninterruptibly(settled, WITHDRAW_WAIT_MS);
            if (e instanceof LockdException) {
                hold.check(); // a loss says more than the result of the request
            }
            throw e;
        }
        hold.check();
    }

    /** A strengthened hold gets its reason and what it passes anew. */
    private Json fields() {
        LockOptions options = hold.request().options();
        String scope = options.tree ? "tree" : "node";
        List<Json> refs = hold.grants().stream().map(own -> Json.of("ref", own.text("ref"), "scope", scope)).toList();
        return Json.of("refs", refs, "reason", options.reason, "through", options.through,
                "also_through", options.alsoThrough, "outer_run_id", options.outerRunId);
    }

    private Void withdraw() {
        var deadline = new Deadline(hold.session().ttlMs()); // a longer outage costs the lock anyway
        try {
            leaveQueue(deadline);
            acceptTokens(readRun(deadline), deadline, new Cancellation()); // the grant may have come first
        } catch (InterruptedException | RuntimeException | Error e) {
            hold.lose("the result of an upgrade is unknown: " + e.getMessage());
        }
        return null;
    }

    private void leaveQueue(Deadline deadline) throws InterruptedException {
        Json fields = Json.of("ref", hold.grants().get(0).text("ref"), "run_id", hold.runId(), "withdraw", true);
        try {
            hold.cluster().call(Call.command("/v1/locks/release", hold.session().nextFence(fields), deadline));
        } catch (RefusedException e) {
            if (!RefusedException.is(e, "not_held")) {
                throw e;
            }
        }
    }

    /** Returns the holds of the run in all its sessions. */
    private List<Json> readRun(Deadline deadline) throws InterruptedException {
        String path = "/v1/runs?run_id=" + Holders.escape(hold.runId());
        Json page = hold.cluster().call(Call.query(path, deadline)).body();
        var holds = new ArrayList<>(page.objects("holds"));
        while (page.has("next")) {
            String next = path + "&after=" + Holders.escape(page.text("next"));
            page = hold.cluster().call(Call.query(next, deadline)).body();
            holds.addAll(page.objects("holds"));
        }
        return holds;
    }

    /** Asks for losses first, because the cluster also grants an upgrade whose shared hold is gone. */
    private void acceptTokens(List<Json> holds, Deadline deadline, Cancellation until) throws InterruptedException {
        String path = "/v1/sessions/" + hold.session().id() + "/keepalive";
        Json kept = hold.cluster().call(new Call(Call.Kind.QUERY, "POST", path, null, deadline).until(until)).body();
        if (kept.number("lost") > 0) {
            hold.lose(Session.GONE);
        } else {
            hold.updateTokens(holds);
        }
    }
}
