package lockd;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Renews the sessions of one cluster that have the same TTL. One thread sends the keepalives. Another one reports the
 * leases that are over, because the first may be waiting for a node.
 */
final class Keeper {
    /** The most sessions that one keepalive may name. */
    private static final int MAX_BATCH = 1000;
    /** How long the threads wait for the next session. */
    private static final long LINGER_MS = 1000;
    /** Guards itself and the mutable fields of its keepers. */
    private static final Map<Key, Keeper> KEEPERS = new HashMap<>();

    private final Key key;
    /** A single timer for the end of a lease would stop while the machine is suspended. */
    private final long tickMs;
    /** The oldest come first, so that a flood of new requests cannot delay a holder. */
    private final Set<Session> sessions = new LinkedHashSet<>();
    private final Cancellation stopped = new Cancellation();
    private long usedAt;

    private record Key(Cluster cluster, long ttlMs) { }

    private Keeper(Key key) {
        this.key = key;
        tickMs = Math.min(key.ttlMs / 50, 250);
        SpareFiles.reserve();
        Threads.daemon("keepalive", this::renewAll).start();
        Threads.daemon("lease", this::checkAll).start();
    }

    /** Renews the session for as long as it says {@link Session#isRenewed}. */
    static void add(Cluster cluster, long ttlMs, Session session) {
        synchronized (KEEPERS) {
            Keeper keeper = KEEPERS.computeIfAbsent(new Key(cluster, ttlMs), Keeper::new);
            keeper.sessions.add(session);
            keeper.usedAt = Clock.now();
        }
    }

    static Call keepalive(Call.Kind kind, List<String> ids, Deadline deadline) {
        return new Call(kind, "POST", "/v1/sessions/keepalive", Json.of("ids", ids), deadline);
    }

    static long attemptMs(long ttlMs) {
        return Math.min(ttlMs / 4, Attempt.ATTEMPT_MS);
    }

    static <T> List<List<T>> batches(List<T> all) {
        return IntStream.iterate(0, at -> at < all.size(), at -> at + MAX_BATCH)
                .mapToObj(at -> all.subList(at, Math.min(at + MAX_BATCH, all.size()))).toList();
    }

    /** Returns the sessions to renew, or null when the threads must exit. */
    private List<Session> current() {
        synchronized (KEEPERS) {
            sessions.removeIf(session -> !session.isRenewed());
            if (sessions.isEmpty() && Clock.now() - usedAt > LINGER_MS) {
                KEEPERS.remove(key, this);
                stopped.cancel(() -> new LockdException("no session is left"));
                while (KEEPERS.isEmpty() && SpareFiles.free()) {
                    continue;
                }
                return null;
            }
            return new ArrayList<>(sessions);
        }
    }

    private void checkAll() {
        for (List<Session> all = current(); all != null; all = current()) {
            all.forEach(Session::checkLease);
            Threads.pause(tickMs);
        }
    }

    private void renewAll() {
        for (List<Session> all = current(); all != null; all = current()) {
            boolean isDue = all.stream().anyMatch(Session::isDue);
            try {
                for (List<Session> batch : batches(isDue ? all : List.of())) {
                    renew(batch);
                }
            } catch (RuntimeException | InterruptedException | OutOfMemoryError e) {
                // The next round tries again, until the leases are over.
            }
            SpareFiles.reserve();
            Threads.pause(isDue ? Math.min(key.ttlMs / 20, 1000) : tickMs);
        }
    }

    private void renew(List<Session> batch) throws InterruptedException {
        var alive = new HashMap<String, Json>();
        // If one of these is missing, its TTL has not begun, or its acquire will find it gone.
        batch.stream().filter(session -> session.toOpen() != null).forEach(each -> alive.put(each.id(), Json.EMPTY));
        List<String> ids = batch.stream().map(Session::id).toList();
        Call call = keepalive(Call.Kind.KEEPALIVE, ids, new Deadline(Deadline.DEFAULT)).until(stopped);
        call.attemptMs = attemptMs(key.ttlMs);
        long stalledMs = Clock.stalled();
        Cluster.Answer answer = key.cluster.call(call);
        answer.body().objects("alive").forEach(kept -> alive.put(kept.text("id"), kept));
        batch.forEach(session -> session.noteKeepalive(answer.sent(), stalledMs, alive.get(session.id())));
    }
}
