package lockd;

import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/** Learns the voters of a cluster, so that the client outlives the nodes that it was given. */
final class Voters {
    private static final long LEARN_EVERY_MS = 4000;
    /** For finding out whether an address is a proxy. */
    private static final long PROXY_TIMEOUT_MS = 1000;
    private static final int MAX_LEARNED = 8;

    private final Cluster cluster;
    private final AtomicLong learnAt = new AtomicLong();
    private final AtomicBoolean hasWarned = new AtomicBoolean();

    Voters(Cluster cluster) {
        this.cluster = cluster;
    }

    /** TLS must keep the token from every host that the cluster's own CA does not vouch for. */
    static boolean mayLearn(List<String> addresses, Tls tls) {
        return tls.trustsOnlyCluster() && addresses.stream().allMatch(Voters::isNode);
    }

    /** Asks a node that has just answered, in the background, if that is due. It may have named a version. */
    void refresh(Node node, String version) {
        if (!cluster.nodes().mayLearn() || cluster.nodes().hasLearned(version)) {
            return;
        }
        long due = learnAt.get();
        if (Clock.now() >= due && learnAt.compareAndSet(due, Clock.now() + LEARN_EVERY_MS)) {
            cluster.get(node, "/v1/voters", Attempt.ATTEMPT_MS)
                    .thenAcceptAsync(answer -> learn(node, answer), cluster.threads());
        }
    }

    private void learn(Node node, Json answer) {
        List<String> given = cluster.nodes().given().stream().map(own -> own.url().toLowerCase(Locale.ROOT)).toList();
        List<String> named = answer.texts("client_urls").stream().map(url -> url.toLowerCase(Locale.ROOT))
                .filter(Voters::isNode).distinct().limit(MAX_LEARNED).toList();
        List<String> others = given.stream().filter(url -> !named.contains(url)).toList();
        boolean hasProxy = isProxy(node.url(), answer) || !given.containsAll(named)
                && others.stream().map(this::askIfProxy).toList().stream().anyMatch(CompletableFuture::join);
        List<String> voters = hasProxy ? List.of() : named;
        cluster.nodes().noteVoters(voters, answer.text("version"));
        long reached = voters.stream().filter(given::contains).count();
        if (!others.isEmpty() && 2 * reached < voters.size() && !hasWarned.getAndSet(true)) {
            Log.warn("the given addresses reach too few voters; before the next start, use "
                    + String.join(",", voters));
        }
    }

    private CompletableFuture<Boolean> askIfProxy(String url) {
        return cluster.get(new Node(url), "/v1/voters", PROXY_TIMEOUT_MS)
                .handle((answer, error) -> error == null && isProxy(url, answer));
    }

    private static boolean isProxy(String url, Json answer) {
        return !answer.text("self").equalsIgnoreCase(url);
    }

    /** Only proxies have paths. */
    private static boolean isNode(String url) {
        return url.matches("https://[^/?#@]+") && Settings.url(url).isPresent();
    }
}
