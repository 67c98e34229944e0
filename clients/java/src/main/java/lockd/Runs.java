package lockd;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The locks of one client. An acquire with the run id and a name of another of them takes that lock's hold over
 * (rule 3). This class makes sure that the other lock knows it first.
 */
final class Runs {
    /** How long a cluster may take to say whether a hold is intact. A cancelled call waits less. */
    private static final long CONFIRM_MS = 5000;
    private static final long ABANDON_MS = 1000;

    private final Map<String, Set<Hold>> byClaim = new HashMap<>();
    private final Map<Hold, List<String>> claims = new HashMap<>();
    /** The holds that have had a rival at some time. It changes only under the monitor. */
    private final Set<Hold> contested = ConcurrentHashMap.newKeySet();

    /** Sets the names that a hold has or asks for. It keeps them until {@link #remove}, after its release. */
    void claim(Hold hold, List<String> names) {
        var wanted = new ArrayList<String>(names.size());
        for (String name : names) { // a run id contains no control characters
            wanted.add(String.join("\n", hold.runId(), hold.request().nameField(), name));
        }
        setClaims(hold, wanted);
    }

    private synchronized void setClaims(Hold hold, List<String> wanted) {
        dropClaims(hold);
        claims.put(hold, wanted);
        for (String claim : wanted) {
            Set<Hold> claimants = byClaim.computeIfAbsent(claim, key -> new HashSet<>());
            claimants.add(hold);
            if (claimants.size() > 1) {
                contested.addAll(claimants);
            }
        }
    }

    synchronized void remove(Hold hold) {
        dropClaims(hold);
        contested.remove(hold);
    }

    private void dropClaims(Hold hold) {
        for (String claim : claims.getOrDefault(hold, List.of())) {
            byClaim.computeIfPresent(claim, (key, holds) -> holds.remove(hold) && holds.isEmpty() ? null : holds);
        }
        claims.remove(hold);
    }

    synchronized List<Hold> rivals(Hold hold) {
        return claims.getOrDefault(hold, List.of()).stream().flatMap(claim -> byClaim.get(claim).stream())
                .filter(other -> other != hold).distinct().toList();
    }

    boolean isContested(Hold hold) {
        return contested.contains(hold);
    }

    private List<Hold> holdersBeside(Hold hold) {
        return rivals(hold).stream().filter(Hold::isGranted).toList();
    }

    /** Marks the locks as lost that the grant of {@code hold} has replaced, or hold if it was replaced itself. */
    void settleGrant(Hold hold) {
        if (!isContested(hold)) {
            return;
        }
        confirmAll(holdersBeside(hold), CONFIRM_MS);
        // A request that was given up can be granted until its session is closed.
        var endings = rivals(hold).stream().filter(Hold::isEnding).map(Hold::ended);
        Threads.awaitUninterruptibly(CompletableFuture.allOf(endings.toArray(CompletableFuture<?>[]::new)), CONFIRM_MS);
        confirm(hold, CONFIRM_MS).join();
    }

    /**
     * Marks the locks as lost whose holds the request of {@code hold} may have taken, or may still take. It must return
     * before the session of hold is closed, which frees those holds for other runs.
     */
    void settleAbandonment(Hold hold, boolean triesRecall) {
        boolean isRecalled = triesRecall && !holdersBeside(hold).isEmpty() && Recall.run(hold);
        if (isRecalled) {
            confirmAll(holdersBeside(hold), ABANDON_MS);
            return;
        }
        for (Hold rival : holdersBeside(hold)) {
            rival.lose("this client has given up a request for it with the same run id, which may have taken it");
        }
    }

    private static void confirmAll(List<Hold> holds, long timeoutMs) {
        holds.stream().map(hold -> confirm(hold, timeoutMs)).toList().forEach(CompletableFuture::join);
    }

    /** Asks the cluster, because answers may overtake each other. */
    private static CompletableFuture<Void> confirm(Hold hold, long timeoutMs) {
        String path = "/v1/sessions/" + hold.session().id() + "/keepalive";
        var call = new Call(Call.Kind.QUERY, "POST", path, null, new Deadline(Deadline.DEFAULT));
        hold.cluster().ticker().after(timeoutMs,
                () -> call.cancellation.cancel(() -> new UnavailableException("no answer", null)));
        return hold.cluster().threads().start(() -> hold.call(call)).handle((kept, error) -> {
            if (kept == null || kept.number("lost") > 0) {
                hold.lose("this client has locked it again with the same run id");
            }
            return null;
        });
    }
}
