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
    /** By the id of their session. */
    private final Map<String, Hold> holds = new ConcurrentHashMap<>();
    private final Loop loop;
    private long pauseMs = TICK_MS;

    Watcher(Cluster cluster) {
        this.cluster = cluster;
        loop = new Loop(cluster.threads(), "watcher", () -> !holds.isEmpty(), this::connect);
    }

    void add(Hold hold) {
        holds.put(hold.session().id(), hold);
        loop.wake();
    }

    void remove(Hold hold) {
        holds.remove(hold.session().id(), hold);
    }

    private void connect() throws InterruptedException {
        Thread.sleep(pauseMs);
        if (holds.isEmpty()) {
            pauseMs = TICK_MS;
            return;
        }
        long began = Clock.now();
        long generation = cluster.connections().generation();
        Node node = cluster.nodes().own();
        BooleanSupplier isWanted = () -> !holds.isEmpty() && generation == cluster.connections().generation()
                && node.equals(cluster.nodes().own());
        try (Stream stream = cluster.transport().openStream(node, this::lose, isWanted)) {
            watch(stream, isWanted);
        } catch (IOException | RuntimeException | InternalError e) {
            // No lease depends on the stream.
        }
        boolean hasWorked = Clock.now() - began > 1000 || holds.isEmpty();
        pauseMs = hasWorked ? TICK_MS : Math.min(2 * pauseMs, Attempt.ATTEMPT_MS);
    }

    /**
     * The node watches the sessions that were kept alive over the stream. Each lock of a session needs that keepalive,
     * because its response reveals a loss that was reported before the grant had arrived.
     */
    private void watch(Stream stream, BooleanSupplier isWanted) throws InterruptedException {
        Set<Hold> watched = Set.of();
        while (!stream.isClosed() && isWanted.getAsBoolean()) {
            Set<Hold> known = watched;
            watched = Set.copyOf(holds.values());
            List<String> added =
                    watched.stream().filter(hold -> !known.contains(hold)).map(hold -> hold.session().id()).toList();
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
        Hold hold = holds.get(id);
        if (hold != null) {
            hold.session().reportLoss();
        }
    }
}
