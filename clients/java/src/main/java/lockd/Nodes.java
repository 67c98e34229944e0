package lockd;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Knows the nodes of a cluster, and which one to ask next, by the rule in clients/DESIGN.md. The methods that
 * keepalives call take no lock.
 */
final class Nodes {
    /** How long a node that has failed is asked only after the others. */
    private static final long AVOID_MS = 10_000;
    private static final long PREFETCH_EVERY_MS = 300_000;

    private volatile List<Node> given;
    private volatile boolean mayLearn;
    private final Map<Node, Long> failedAt = new ConcurrentSkipListMap<>(Comparator.comparing(Node::toString));
    /** They are random, so that clients neither start at the same node nor move to the same one. */
    private final Map<Node, Long> ranks = new HashMap<>();
    /** The further addresses of the given names. */
    private final Map<Node, List<Node>> resolved = new HashMap<>();
    private final Lookups lookups;
    private final Loop resolver;
    /** When the names of all nodes are next looked up, by Clock.now. */
    private volatile long prefetchAt;
    private volatile boolean needsResolving;
    private volatile List<String> voters = List.of();
    private volatile String votersVersion = "";
    private volatile List<Node> all;
    private volatile Node leader = new Node("");
    private volatile Node own = new Node("");
    /** When any node last served, by Clock.now. */
    private volatile long servedAt;

    Nodes(List<String> addresses, boolean mayLearn, Lookups lookups, Threads threads) {
        this.lookups = lookups;
        resolver = new Loop(threads, "resolver", () -> needsResolving, this::resolveAll);
        given = addresses.stream().map(Node::new).toList();
        this.mayLearn = mayLearn;
        arrange();
        resolve();
    }

    /** Replaces the given nodes. The learned ones stay only if the addresses are the same, and they are allowed. */
    synchronized void setGiven(List<String> addresses, boolean allowsLearned) {
        List<Node> former = given;
        given = addresses.stream().map(Node::new).toList();
        mayLearn = allowsLearned;
        resolved.keySet().retainAll(given);
        noteVoters(given.equals(former) ? voters : List.of(), "");
        resolve();
    }

    List<Node> given() {
        return given;
    }

    boolean mayLearn() {
        return mayLearn;
    }

    List<Node> all() {
        return all;
    }

    /** Returns how many nodes the cluster has, as far as the client knows. */
    int voterCount() {
        int learned = voters.size();
        return learned == 0 ? all.size() : learned;
    }

    /** Returns the node that the client uses until it fails. */
    Node own() {
        Node node = own;
        if (!all.contains(node)) {
            node = best(Set.of());
            own = node;
        }
        return node;
    }

    /** Returns the leader for a busy client, and otherwise its own node. It avoids those in {@code tried}. */
    Node pick(Set<Node> tried, boolean isBusy) {
        Node named = leader;
        Node usual = own();
        // A learned leader counts only after the given nodes have failed.
        boolean isUsable = (given.contains(usual) ? given : all).contains(named) && !tried.contains(named);
        if (isBusy && isUsable && Clock.now() - failedAt(named) >= AVOID_MS) {
            return named;
        }
        return tried.contains(usual) ? best(tried) : usual;
    }

    /** Returns the first of the nodes whose last failure is the oldest. It forgets those that are long past. */
    private Node best(Set<Node> tried) {
        long forgotten = servedAt - AVOID_MS;
        return all.stream().min(Comparator.<Node, Boolean>comparing(tried::contains)
                .thenComparing(node -> Math.max(failedAt(node), forgotten))).orElseThrow();
    }

    /** Until then, the client cannot know which addresses belong to machines that are off, or gone. */
    boolean hasServed() {
        return servedAt != 0;
    }

    void noteAnswer() {
        servedAt = Clock.now();
    }

    void noteLeader(String url) {
        leader = new Node(url);
    }

    void noteFailure(Node node) {
        failedAt.put(node, Clock.now());
        if (node.equals(own)) {
            own = best(Set.of(node));
        }
        resolve();
    }

    /** Makes the node that has just renewed a lease the client's own, because it has a connection. */
    void keep(Node node) {
        own = node;
    }

    boolean hasLearned(String version) {
        return !version.isEmpty() && version.equals(votersVersion);
    }

    /** Replaces the learned nodes. The URLs are in lower case. */
    synchronized void noteVoters(List<String> urls, String version) {
        votersVersion = version;
        List<Node> former = all;
        voters = mayLearn ? urls : List.of();
        arrange();
        if (!former.containsAll(all)) {
            prefetchAt = 0;
            resolve();
        }
    }

    /** Looks up the names of all nodes in the background, if that is due, so that a failover needs no name server. */
    void prefetch() {
        if (Clock.now() >= prefetchAt) {
            resolve();
        }
    }

    private long failedAt(Node node) {
        return failedAt.getOrDefault(node, -Clock.FOREVER);
    }

    /** Puts the voters first. The other addresses may be those of machines that are gone. */
    private synchronized void arrange() {
        var nodes = new ArrayList<>(given);
        voters.stream().filter(url -> given.stream().noneMatch(node -> node.url().equalsIgnoreCase(url)))
                .forEach(url -> nodes.add(new Node(url)));
        given.forEach(node -> nodes.addAll(resolved.getOrDefault(node, List.of())));
        nodes.forEach(node -> ranks.putIfAbsent(node, ThreadLocalRandom.current().nextLong()));
        ranks.keySet().retainAll(nodes);
        nodes.sort(Comparator.<Node, Boolean>comparing(node -> !voters.contains(node.url().toLowerCase(Locale.ROOT)))
                .thenComparing(node -> !given.contains(node)).thenComparing(ranks::get));
        all = List.copyOf(nodes);
        failedAt.keySet().retainAll(all);
    }

    /** Looks up the given names in the background. An HttpClient would only ever use the first address of each. */
    private void resolve() {
        needsResolving = true;
        resolver.wake();
    }

    private void resolveAll() throws InterruptedException {
        needsResolving = false;
        if (Clock.now() >= prefetchAt) {
            prefetchAt = Clock.now() + PREFETCH_EVERY_MS;
            all.forEach(node -> lookups.prefetch(node.host()));
        }
        for (Node node : given) {
            List<String> found = lookups.addresses(node.host());
            List<Node> further = found.stream().skip(1).map(ip -> new Node(node.url(), ip)).toList();
            synchronized (this) {
                resolved.put(node, further);
                arrange();
            }
        }
    }
}
