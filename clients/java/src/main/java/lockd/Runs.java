package lockd;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * An acquire with the run id and a name of another lock takes that lock's hold over (rule 3). This class makes sure
 * that the other lock knows it first, if it belongs to this process.
 */
final class Runs {
    /** How long a cluster may take to say whether a hold is intact. A cancelled call waits less. */
    private static final long CONFIRM_MS = 5000;
    private static final long ABANDON_MS = 1000;

    private static final Map<String, Set<Hold>> HOLDS = new HashMap<>();
    private static final Map<Hold, List<String>> CLAIMS = new HashMap<>();
    /** The holds that have had a rival at some time. */
    private static final Set<Hold> CONTESTED = new HashSet<>();

    private Runs() { }

    /** Sets the names that a hold has or asks for. It keeps them until {@link #remove}, when its session is closed. */
    static synchronized void claim(Hold hold, List<String> names) {
        dropClaims(hold);
        CLAIMS.put(hold, names.stream().map(name -> claimOf(hold, name)).toList());
        CLAIMS.get(hold).forEach(claim -> HOLDS.computeIfAbsent(claim, key -> new HashSet<>()).add(hold));
        rivals(hold).forEach(rival -> CONTESTED.addAll(List.of(hold, rival)));
    }

    static synchronized void remove(Hold hold) {
        dropClaims(hold);
        CONTESTED.remove(hold);
    }

    /** A run id contains no control characters. */
    private static String claimOf(Hold hold, String name) {
        return String.join("\n", hold.runId(), hold.request().nameField(), name);
    }

    private static void dropClaims(Hold hold) {
        CLAIMS.getOrDefault(hold, List.of()).forEach(claim ->
                HOLDS.computeIfPresent(claim, (key, holds) -> holds.remove(hold) && holds.isEmpty() ? null : holds));
        CLAIMS.remove(hold);
    }

    static synchronized List<Hold> rivals(Hold hold) {
        return CLAIMS.getOrDefault(hold, List.of()).stream().flatMap(claim -> HOLDS.get(claim).stream())
                .filter(other -> other != hold).distinct().toList();
    }

    static synchronized boolean isContested(Hold hold) {
        return CONTESTED.contains(hold);
    }

    private static List<Hold> holdersBeside(Hold hold) {
        return rivals(hold).stream().filter(Hold::isGranted).toList();
    }

    /** Marks the locks as lost that the grant of {@code hold} has replaced, or hold if it was replaced itself. */
    static void settleGrant(Hold hold) {
        if (!isContested(hold)) {
            return;
        }
        holdersBeside(hold).stream().map(rival -> confirm(rival, CONFIRM_MS)).toList().forEach(CompletableFuture::join);
        // A request that was given up can be granted until its session is closed.
        var endings = rivals(hold).stream().filter(Hold::isEnding).map(Hold::ended);
        Threads.awaitUninterruptibly(CompletableFuture.allOf(endings.toArray(CompletableFuture<?>[]::new)), CONFIRM_MS);
        confirm(hold, CONFIRM_MS).join();
    }

    /**
     * Marks the locks as lost whose holds the request of {@code hold} may have taken, or may still take. It must return
     * before the session of hold is closed, which frees those holds for other runs.
     */
    static void settleAbandonment(Hold hold, boolean triesRecall) {
        boolean isRecalled = triesRecall && !holdersBeside(hold).isEmpty() && Recall.run(hold);
        holdersBeside(hold).stream().map(rival -> hold.cluster().threads().start(() -> {
            // Only the cluster knows whether other settings lead to the same cluster and user.
            boolean isAtRisk = !isRecalled && (rival.cluster() == hold.cluster()
                    || ask(rival, hold.session(), ABANDON_MS).handle((kept, e) -> e != null || kept != null).join());
            if (isAtRisk) {
                rival.lose("this process has given up a request for it with the same run id, which may have taken it");
            }
            return isAtRisk ? null : confirm(rival, ABANDON_MS).join();
        })).toList().forEach(CompletableFuture::join);
    }

    /** Asks the cluster, because a rival may have another cluster or user, and answers may overtake each other. */
    private static CompletableFuture<Void> confirm(Hold hold, long timeoutMs) {
        return ask(hold, hold.session(), timeoutMs).handle((kept, error) -> {
            if (kept == null || kept.number("lost") > 0) {
                hold.lose("this process has locked it again with the same run id");
            }
            return null;
        });
    }

    /** Sends a keepalive as the user of {@code asker}. The result is null if that user has no such session. */
    private static CompletableFuture<Json> ask(Hold asker, Session session, long timeoutMs) {
        String path = "/v1/sessions/" + session.id() + "/keepalive";
        var call = new Call(Call.Kind.QUERY, "POST", path, null, new Deadline(Deadline.DEFAULT));
        asker.cluster().ticker().after(timeoutMs,
                () -> call.cancellation.cancel(() -> new UnavailableException("no answer", null)));
        return asker.cluster().threads().start(() -> {
            try {
                return asker.cluster().call(call).body();
            } catch (RefusedException e) {
                if (RefusedException.is(e, "session_not_found", "forbidden")) {
                    return null;
                }
                throw e;
            }
        });
    }
}
