package lockd;

import java.io.IOException;
import java.security.cert.CertificateException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/** Gets a request to a node that answers it. It owns the threads and the connections that this takes. */
final class Cluster {
    /** How long a node may hold back its answer to a waiting request. */
    private static final long POLL_MS = 5000;
    private static final String PROBE_PATH = "/v1/leader";
    /** How long calls share the result of a probe. */
    private static final long PROBE_SHARED_MS = 200;
    /** How often a node in use gets a probe that only keeps a connection open. */
    private static final long PREPARE_PROBES_MS = 10_000;
    /** How long each step of closing waits for the threads. A lookup of a name ignores interrupts. */
    private static final long CLOSE_MS = 2000;
    /** After these, another node or a later attempt may succeed. */
    private static final Set<String> RETRY_CODES = Set.of("no_leader", "outcome_unknown", "shutting_down", "internal",
            "overloaded", "unauthenticated", "not_found", "method_not_allowed");

    private final Threads threads = new Threads();
    private final Ticker ticker = new Ticker(threads);
    private final Lookups lookups = new Lookups();
    private final Traffic traffic = new Traffic();
    private final Exit exit = new Exit();
    private final Map<Long, Keeper> keepers = new ConcurrentHashMap<>();
    private final Connections connections;
    private final Nodes nodes;
    private final Transport transport;
    private final Voters voters;
    private final Watcher watcher = new Watcher(this);
    private final Map<Node, CompletableFuture<Attempt.Health>> probes = new ConcurrentHashMap<>();
    /** The pairs of a node and a generation for which {@link #prepareProbes} is not due. */
    private final Set<List<Object>> prepared = ConcurrentHashMap.newKeySet();

    /** The body of an answer, and a time by Clock.now just before the attempt that got it. */
    record Answer(Json body, long sent) { }

    Cluster(Settings settings) {
        var tls = new Tls(settings);
        nodes = new Nodes(settings.addresses(), Voters.mayLearn(settings.addresses(), tls), lookups, threads);
        connections = new Connections(settings, tls, new Rereader(settings, tls, nodes), lookups, threads, ticker);
        transport = new Transport(connections, nodes, threads, ticker);
        voters = new Voters(this);
    }

    /** Stops the threads and closes the connections. A release that is still under way fails. */
    void close() {
        threads.stop();
        transport.close();
        // Java 17 closes only idle connections, so the threads must first give up their requests and streams.
        Threads.poll(threads::haveExited, CLOSE_MS);
        connections.close(CLOSE_MS);
        Threads.poll(threads::haveExited, CLOSE_MS);
        lookups.close();
        ticker.clear();
        keepers.values().forEach(Keeper::close);
    }

    Threads threads() {
        return threads;
    }

    Ticker ticker() {
        return ticker;
    }

    Exit exit() {
        return exit;
    }

    Keeper keeper(long paceMs) {
        return keepers.computeIfAbsent(paceMs, key -> new Keeper(this, paceMs));
    }

    Nodes nodes() {
        return nodes;
    }

    Connections connections() {
        return connections;
    }

    Transport transport() {
        return transport;
    }

    Watcher watcher() {
        return watcher;
    }

    /**
     * Sends a command, and reports whether it succeeds before its node is due for a probe. Either way, {@link #call}
     * must follow, in any thread. After a success, that neither blocks nor notices an interrupt.
     */
    boolean tryBriefly(Call command) {
        command.sent = newAttempt(command, true, Set.of(), 1);
        return command.sent.sendAndWaitBriefly();
    }

    /** Sends the same request to one node after the other. It throws RefusedException or UnavailableException. */
    Answer call(Call call) throws InterruptedException {
        boolean mayUseLeader = call.kind == Call.Kind.COMMAND || call.kind == Call.Kind.QUERY;
        if (!mayUseLeader || call.isPoll) {
            return retry(call, mayUseLeader);
        }
        long began = call.sent != null ? call.sent.began : Clock.now();
        traffic.count();
        try {
            Answer answer = retry(call, true);
            traffic.countResponse(began, answer.body());
            return answer;
        } catch (RefusedException refusal) {
            traffic.countResponse(began, refusal.problem());
            throw refusal;
        }
    }

    private Answer retry(Call call, boolean mayUseLeader) throws InterruptedException {
        var failures = new LinkedHashMap<Node, Exception>();
        var tried = new HashSet<Node>();
        for (int attempts = 1;; attempts++) {
            Attempt attempt = attempts == 1 ? call.sent : null;
            Node aside = call.race == null ? null : call.race.aside();
            if (attempt == null) {
                call.cancellation.check();
                if (threads.isStopped()) {
                    throw LockdClient.closed();
                }
                attempt = aside == null ? newAttempt(call, mayUseLeader, tried, attempts)
                        : new Attempt(this, aside, call, null, call.attemptMs);
            }
            if (call.race != null) {
                if (aside == null) {
                    addToRound(tried, attempt.node);
                }
                attempt = call.race.run(attempt, aside != null);
                if (attempt == null) {
                    continue;
                }
            }
            Node node = attempt.node;
            int count = nodes.all().size();
            try {
                Json body = attempt.run();
                call.deadline.noteAnswer();
                nodes.noteAnswer();
                voters.refresh(node, body.text("voters_version"));
                nodes.prefetch();
                if (call.kind != Call.Kind.KEEPALIVE) {
                    prepareProbes(node);
                }
                return new Answer(body, attempt.began);
            } catch (Attempt.OutdatedException e) {
                continue;
            } catch (IOException | RefusedException e) {
                // An attempt that the deadline has cut short says less than the one before it.
                if (e instanceof RefusedException || Clock.awake() < call.deadline.cutOff()) {
                    failures.put(node, e);
                } else {
                    failures.putIfAbsent(node, e);
                }
                if (e instanceof RefusedException refusal && isFinal(refusal, failures)) {
                    throw refusal;
                }
                // A flood of the client's own requests must not drive its keepalives away from a good node.
                if (!RefusedException.is(e, "overloaded") && !SpareFiles.areNeeded(e)) {
                    nodes.noteFailure(node);
                }
            }
            if (call.race == null) {
                addToRound(tried, node);
            } else if (SpareFiles.areNeeded(failures.get(node))) {
                call.race.giveUpOldest();
            }
            long untrusted = failures.values().stream().filter(Cluster::isUntrusted).count();
            if (!call.deadline.allowsRetry() || untrusted >= count) {
                throw new UnavailableException(failures.entrySet().stream()
                        .map(failure -> failure.getKey() + ": " + failure.getValue().getMessage())
                        .collect(Collectors.joining("; ", "no node is available; ", "")), failures.get(node));
            }
            if (attempts >= count) {
                long pauseMs = Math.min(20L * attempts, Math.min(call.attemptMs / 2, 1000));
                pauseMs -= ThreadLocalRandom.current().nextLong(pauseMs / 2 + 1);
                call.cancellation.sleep(Math.min(pauseMs, call.deadline.cutOff() - Clock.awake()));
            }
        }
    }

    private void addToRound(Set<Node> tried, Node node) {
        tried.add(node);
        if (tried.containsAll(nodes.all())) {
            tried.clear();
        }
    }

    /** {@code number} is 1 for the first attempt of the call. */
    private Attempt newAttempt(Call call, boolean mayUseLeader, Set<Node> tried, int number) {
        Node node = nodes.pick(tried, mayUseLeader && traffic.isBusy());
        int count = nodes.all().size();
        Long pollMs = null;
        if (call.pollUntil != null) { // after a failure, a prompt "queued" shows that the outage is over
            pollMs = number > 1 ? 0 : Math.max(Math.min(call.pollUntil - Clock.now(), POLL_MS), 0);
        }
        call.onSend.run();
        var attempt = new Attempt(this, node, call, pollMs, call.attemptMs * (number > count ? 2 : 1));
        attempt.skipsNodeThatIsOff = number < count && !nodes.hasServed();
        return attempt;
    }

    private boolean isFinal(RefusedException refusal, Map<Node, Exception> failures) {
        boolean isWrongHost = refusal.code().equals("forbidden") && !refusal.problem().has("user");
        long refuseToken = failures.values().stream().filter(e -> RefusedException.is(e, "unauthenticated")).count();
        return !isWrongHost && !RETRY_CODES.contains(refusal.code()) || 2 * refuseToken > nodes.voterCount();
    }

    private static boolean isUntrusted(Throwable error) {
        return error != null && (error instanceof CertificateException || isUntrusted(error.getCause()));
    }

    /** It does not ask for /livez, which a proxy may pass although it delivers nothing else. */
    CompletableFuture<Attempt.Health> probe(Node node) {
        return probes.computeIfAbsent(node, key -> {
            CompletableFuture<Attempt.Health> probe =
                    get(node, PROBE_PATH, Attempt.PROBE_MS).handle((body, error) -> health(error));
            Runnable forget = () -> probes.remove(node, probe);
            probe.thenRun(() -> ticker.after(PROBE_SHARED_MS, forget));
            ticker.after(Attempt.ATTEMPT_MS, forget); // with a full heap, the stage above may fail
            return probe;
        });
    }

    /**
     * Opens the connection for probes in advance, so that it falls silent together with the others. A probe over a new
     * connection would succeed, and a command on a silent one would pass for a slow disk.
     */
    private void prepareProbes(Node node) {
        List<Object> key = List.of(node, connections.generation());
        boolean isDue = prepared.add(key);
        if (isDue) {
            ticker.after(PREPARE_PROBES_MS, () -> prepared.remove(key));
            get(node, PROBE_PATH, PREPARE_PROBES_MS); // a busy JVM needs seconds for a handshake
        }
    }

    private static Attempt.Health health(Throwable error) {
        if (error == null) {
            return Attempt.Health.SERVES;
        }
        return error instanceof RefusedException ? Attempt.Health.LEADERLESS : Attempt.Health.SILENT;
    }

    /** Asks one node once. A failure does not count against the node. */
    CompletableFuture<Json> get(Node node, String path, long timeoutMs) {
        var call = new Call(Call.Kind.PROBE, "GET", path, null, new Deadline(Deadline.DEFAULT));
        call.reportsSilence = path.equals(PROBE_PATH);
        return threads.start(new Attempt(this, node, call, null, timeoutMs)::run);
    }
}
