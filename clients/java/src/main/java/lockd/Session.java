package lockd;

import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** A session's lease, as the client counts it. Keepalives and callers share it, so it takes no lock. */
final class Session {
    static final String GONE = "it was broken or released elsewhere, or its session has ended";
    private static final String UNANSWERED = "no keepalive was answered in time";
    private static final long MAX_MARGIN_MS = 2000;

    private final String id;
    private final long ttlMs;
    private volatile Runnable onLoss;
    private final AtomicLong lastSeq = new AtomicLong();
    private volatile Json toOpen;
    private volatile boolean isRenewed = true;
    private volatile boolean isLossReported;
    /** Is why the lease will be over if this process is not to blame. */
    private volatile String whyUnrenewed = UNANSWERED;
    private final AtomicReference<Lease> lease;

    /**
     * @param renewedAt when the last acknowledged request was sent, by Clock.now
     * @param stalledMs Clock.stalled at that time
     * @param expiry why the lease is over, or null
     */
    private record Lease(long renewedAt, long stalledMs, String expiry) { }

    private Session(Json opened, long renewedAt, Json toOpen, Runnable onLoss) {
        id = opened.text("id");
        ttlMs = opened.number("ttl_ms");
        lease = new AtomicReference<>(new Lease(renewedAt, Clock.stalled(), null));
        this.toOpen = toOpen;
        this.onLoss = onLoss;
    }

    /**
     * Opens or reserves a session, and has it renewed. {@code onLoss} runs if the lease or a hold is lost, and must
     * not block. If the call is cancelled, a session may be left to expire, but it holds nothing.
     */
    static Session open(Cluster cluster, Json settings, Deadline deadline, Cancellation cancellation, Runnable onLoss)
            throws InterruptedException {
        Call opening = Call.command("/v1/sessions", settings, deadline).until(cancellation);
        Cluster.Answer answer = cluster.call(opening);
        Json opened = answer.body();
        long paceMs = Keeper.paceMs(opened.number("ttl_ms"));
        boolean isReserved = opened.flag("reserved");
        if (!isReserved && Clock.now() >= answer.sent() + paceMs / 3) {
            // The session was slow to open. Nothing relies on its lease yet, so that may begin anew.
            Call first = Keeper.keepalive(Call.Kind.QUERY, List.of(opened.text("id")), deadline).until(cancellation);
            first.attemptMs = Keeper.attemptMs(paceMs);
            answer = cluster.call(first);
            if (answer.body().objects("alive").isEmpty()) {
                return open(cluster, settings, deadline, cancellation, onLoss);
            }
        }
        var session = isReserved ? new Session(opened, Clock.now(), settings.with("reserve", null), onLoss)
                : new Session(opened, answer.sent(), null, onLoss);
        cluster.keeper(paceMs).add(session);
        return session;
    }

    String id() {
        return id;
    }

    long ttlMs() {
        return ttlMs;
    }

    /** Returns the call that ends the session with its holds, its waiting request and any late copy of that. */
    Call closing(Deadline deadline) {
        return new Call(Call.Kind.COMMAND, "DELETE", "/v1/sessions/" + id, null, deadline);
    }

    /** Numbers a command, so that the cluster applies it once (rule 12). */
    long nextSeq() {
        return lastSeq.incrementAndGet();
    }

    /** Returns {@code fields} as a command after which the cluster refuses late copies of all earlier ones. */
    Json nextFence(Json fields) {
        long seq = nextSeq();
        return fields.with("session", id, "seq", seq, "acked", seq > 1 ? seq - 1 : null);
    }

    /** Detaches the session from its lock. */
    void detach() {
        onLoss = () -> { };
    }

    /** Gives a detached session to the next lock. A loss in between shows in {@link #isLost}. */
    void attach(Runnable onNextLoss) {
        onLoss = onNextLoss;
    }

    /** Reports whether nothing is lost and no keepalive is late, so that a new lock gets the usual lease. */
    boolean isFresh() {
        return isRenewed && !isLost() && Clock.now() < lease.get().renewedAt + Keeper.paceMs(ttlMs) / 2;
    }

    /** Returns what an acquire sends to open the session, or null once that is known to be open. */
    Json toOpen() {
        return toOpen;
    }

    void noteOpen() {
        toOpen = null;
    }

    boolean isRenewed() {
        return isRenewed;
    }

    void stopRenewing() {
        isRenewed = false;
    }

    boolean isDue() {
        return Clock.now() >= lease.get().renewedAt + Keeper.paceMs(ttlMs) / 3;
    }

    /** Reads the clock, and returns why the lease is over, or null. A margin leaves time for the work to stop. */
    String expiry() {
        return lease.updateAndGet(this::expireIfOver).expiry;
    }

    long leaseLeftMs() {
        return endOf(lease.get()) - Clock.now();
    }

    private long endOf(Lease known) {
        return known.renewedAt + ttlMs - Math.min(ttlMs / 10, MAX_MARGIN_MS);
    }

    private Lease expireIfOver(Lease known) {
        long end = endOf(known);
        if (known.expiry != null || !isRenewed || Clock.now() < end) {
            return known;
        }
        long stalledMs = Clock.stalled() - known.stalledMs;
        String why = stalledMs < ttlMs / 4 ? whyUnrenewed : String.format(Locale.ROOT,
                "this process was too late to renew it: it was paused for %.1f s of a TTL of %.1f s",
                stalledMs / 1000.0, ttlMs / 1000.0);
        return new Lease(known.renewedAt, known.stalledMs, why);
    }

    /** Reads the clock, and reports whether the lease or a hold is lost. */
    boolean isLost() {
        return expiry() != null || isLossReported;
    }

    void checkLease() {
        if (expiry() != null) {
            reportLoss();
            stopRenewing();
        }
    }

    void reportLoss() {
        isLossReported = true;
        onLoss.run();
    }

    /** Records that the cluster has refused the API token of a keepalive. */
    void noteDenial(String message) {
        whyUnrenewed = "its keepalives were refused as " + message;
    }

    /** Records the answer to a keepalive. {@code kept} is null if the session is gone. */
    void noteKeepalive(long sent, long stalledMs, Json kept) {
        if (expiry() == null && kept != null) {
            whyUnrenewed = UNANSWERED;
            lease.updateAndGet(known -> known.expiry == null ? new Lease(sent, stalledMs, null) : known);
        }
        if (kept == null || kept.number("lost") > 0) {
            reportLoss();
        }
        if (kept == null) {
            stopRenewing();
        }
    }
}
