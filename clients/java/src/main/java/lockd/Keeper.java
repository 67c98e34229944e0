package lockd;

import java.util.HashMap;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;

/**
 * Renews the sessions of one cluster that have the same pace. One thread sends the keepalives. Another one reports the
 * leases that are over, because the first may be waiting for a node.
 *
 * <p>Neither thread may take a monitor or a lock that callers take. A virtual thread that is next in line for it, but
 * has no carrier, would keep them waiting.
 */
final class Keeper {
    /** The most sessions that one keepalive may name. */
    private static final int MAX_BATCH = 1000;
    private static final long MAX_PACE_MS = 15_000;
    /** The least time between two attempts that are under way together. */
    private static final long MIN_WAIT_MS = 250;

    private final Cluster cluster;
    private final long paceMs;
    /** A single timer for the end of a lease would stop while the machine is suspended. */
    private final long tickMs;
    /** The oldest come first, so that a flood of new requests cannot delay a holder. */
    private final Queue<Session> sessions = new ConcurrentLinkedQueue<>();
    private final SpareFiles spares = new SpareFiles();
    private final Loop renewing;
    private final Loop checking;

    Keeper(Cluster cluster, long paceMs) {
        this.cluster = cluster;
        this.paceMs = paceMs;
        tickMs = Math.min(paceMs / 50, 250);
        renewing = new Loop(cluster.threads(), "keepalive", () -> !sessions.isEmpty(), this::renewAll);
        checking = new Loop(cluster.threads(), "lease", () -> !sessions.isEmpty(), this::checkAll);
    }

    /** Renews the session for as long as it says {@link Session#isRenewed}. */
    void add(Session session) {
        try {
            sessions.add(session);
            spares.reserve();
            renewing.wake();
            checking.wake();
        } catch (OutOfMemoryError e) {
            session.stopRenewing();
            throw e;
        }
    }

    /** Call it after the threads have stopped. */
    void close() {
        spares.freeAll();
    }

    static Call keepalive(Call.Kind kind, List<String> ids, Deadline deadline) {
        return new Call(kind, "POST", "/v1/sessions/keepalive", Json.of("ids", ids), deadline);
    }

    /**
     * Returns the time from which all timers of a session derive, except the end of its lease. A longer TTL survives
     * longer outages, and must not delay the news of a break or of a dead node.
     */
    static long paceMs(long ttlMs) {
        return Math.min(ttlMs, MAX_PACE_MS);
    }

    static long attemptMs(long paceMs) {
        return Math.min(paceMs / 4, Attempt.ATTEMPT_MS);
    }

    static <T> List<List<T>> batches(List<T> all) {
        return IntStream.iterate(0, at -> at < all.size(), at -> at + MAX_BATCH)
                .mapToObj(at -> all.subList(at, Math.min(at + MAX_BATCH, all.size()))).toList();
    }

    private void checkAll() throws InterruptedException {
        // Closed sessions must not pile up while a keepalive hangs. One stays, so that renewAll frees the spare files.
        Session oldest = sessions.peek();
        sessions.removeIf(session -> session != oldest && !session.isRenewed());
        sessions.stream().filter(Session::isRenewed).forEach(Session::checkLease);
        Thread.sleep(tickMs);
    }

    private void renewAll() throws InterruptedException {
        sessions.removeIf(session -> !session.isRenewed());
        List<Session> all = List.copyOf(sessions);
        if (all.isEmpty()) {
            spares.freeAll();
            return;
        }
        spares.reserve();
        boolean isDue = all.stream().anyMatch(Session::isDue);
        try {
            for (List<Session> batch : batches(isDue ? all : List.of())) {
                renew(batch);
            }
        } catch (LockdException e) { // the next round tries again, until the leases are over
            if (RefusedException.is(e, "unauthenticated")) {
                all.forEach(session -> session.noteDenial(e.getMessage()));
            }
        }
        Thread.sleep(isDue ? Math.min(paceMs / 20, 1000) : tickMs);
    }

    private void renew(List<Session> batch) throws InterruptedException {
        var alive = new HashMap<String, Json>();
        // If one of these is missing, its TTL has not begun, or its acquire will find it gone.
        batch.stream().filter(session -> session.toOpen() != null).forEach(each -> alive.put(each.id(), Json.EMPTY));
        List<String> ids = batch.stream().map(Session::id).toList();
        Call call = keepalive(Call.Kind.KEEPALIVE, ids, new Deadline(Clock.FOREVER));
        call.spares = spares;
        call.attemptMs = attemptMs(paceMs);
        long stalledMs = Clock.stalled();
        Cluster.Answer answer;
        try (var race = new Race(cluster, this::longestWaitMs)) {
            call.race = race;
            answer = cluster.call(call);
        }
        answer.body().objects("alive").forEach(kept -> alive.put(kept.text("id"), kept));
        batch.forEach(session -> session.noteKeepalive(answer.sent(), stalledMs, alive.get(session.id())));
    }

    /** An attempt that has run for the rest of a lease has had half of what was left at its start. */
    private long longestWaitMs() {
        return sessions.stream().filter(Session::isRenewed)
                .mapToLong(session -> Math.max(session.leaseLeftMs(), Math.max(session.ttlMs() / 30, MIN_WAIT_MS)))
                .min().orElseThrow(() -> new UnavailableException("no session is left", null));
    }
}
