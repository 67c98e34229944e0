package lockd;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/** Learns of lost locks between two keepalives, from a stream. Without one, the next keepalive reports the loss. */
final class Watcher {
    /** How soon a new lock is watched. Shorter locks need no stream. */
    private static final long TICK_MS = 100;

    private final Cluster cluster;
    private final Map<String, Session> sessions = new ConcurrentHashMap<>();
    private final Loop loop;
    private long pauseMs = TICK_MS;

    Watcher(Cluster cluster) {
        this.cluster = cluster;
        loop = new Loop(cluster.threads(), "watcher", () -> !sessions.isEmpty(), this::connect);
    }

    void add(Session session) {
        sessions.put(session.id(), session);
        loop.wake();
    }

    void remove(Session session) {
        sessions.remove(session.id());
    }

    private void connect() throws InterruptedException {
        Thread.sleep(pauseMs);
        if (sessions.isEmpty()) {
            pauseMs = TICK_MS;
            return;
        }
        long began = Clock.now();
        long generation = cluster.connections().generation();
        Node node = cluster.nodes().own();
        try (Stream stream = cluster.transport().openStream(node, null, this::lose)) {
            watch(stream, () -> generation == cluster.connections().generation() && node.equals(cluster.nodes().own()));
        } catch (IOException | RuntimeException | InternalError e) {
            // No lease depends on the stream.
        }
        boolean hasWorked = Clock.now() - began > 1000 || sessions.isEmpty();
        pauseMs = hasWorked ? TICK_MS : Math.min(2 * pauseMs, Attempt.ATTEMPT_MS);
    }

    /** The node watches the sessions that were kept alive over the stream. */
    private void watch(Stream stream, BooleanSupplier isCurrent) throws InterruptedException {
        Set<String> watched = Set.of();
        while (!stream.isClosed() && !sessions.isEmpty() && isCurrent.getAsBoolean()) {
            Set<String> known = watched;
            watched = Set.copyOf(sessions.keySet());
            List<String> added = watched.stream().filter(id -> !known.contains(id)).toList();
            for (List<String> ids : Keeper.batches(added)) {
                var answer = new CompletableFuture<Json>();
                answer.thenAccept(this::note).exceptionally(error -> {
                    stream.close();
                    return null;
                });
                stream.send(Keeper.keepalive(Call.Kind.KEEPALIVE, ids, new Deadline(Deadline.DEFAULT)), 0, answer);
            }
            Thread.sleep(TICK_MS);
        }
    }

    private void note(Json answer) {
        answer.texts("gone").forEach(this::lose);
        answer.objects("alive").stream().filter(kept -> kept.number("lost") > 0).forEach(kept -> lose(kept.text("id")));
    }

    private void lose(String id) {
        Session session = sessions.get(id);
        if (session != null) {
            session.reportLoss();
        }
    }
}
