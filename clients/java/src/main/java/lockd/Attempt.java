package lockd;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** Waits for one node to answer a request. A command gets more time while the node answers probes. */
final class Attempt {
    /** For one node to answer. */
    static final long ATTEMPT_MS = 2500;
    /** How often a node is probed while it holds back an answer. */
    static final long PROBE_EVERY_MS = 1000;
    static final long PROBE_MS = 1500;
    /** For a node that answers probes to answer a command. It gives up after 25 s. */
    private static final long COMMAND_MS = 30_000;
    /** How late a response to a new client is before it checks that the node's machine is on. */
    private static final long CHECK_AFTER_MS = 200;

    /** What a probe has found. */
    enum Health { SERVES, LEADERLESS, SILENT }

    /** The request belongs to an earlier {@link Connections#generation}, and must be repeated. Its node is well. */
    static final class OutdatedException extends IOException {
        private static final long serialVersionUID = 1;
    }

    private final Cluster cluster;
    final Node node;
    /** A time by Clock.now just before the request was sent. */
    final long began = Clock.now();
    private final Call call;
    private final Long pollMs;
    private final long answerDue;
    private final long generation;
    private final long sentAt = System.nanoTime();
    /** The client is new, and has other nodes to try. */
    boolean skipsNodeThatIsOff;
    private CompletableFuture<Json> answer;
    /** When the request was sent, by Clock.awake. */
    private long waitingSince;
    private long end;
    private Health former = Health.SERVES;
    private volatile boolean othersServe;

    /** {@code pollMs} is how long the node may hold back "queued", or null for a request that does not wait. */
    Attempt(Cluster cluster, Node node, Call call, Long pollMs, long timeoutMs) {
        this.cluster = cluster;
        this.node = node;
        this.call = call;
        this.pollMs = pollMs;
        generation = cluster.connections().generation();
        answerDue = Clock.awake() + (pollMs == null ? 0 : pollMs);
        end = Clock.awake() + timeoutMs;
    }

    /**
     * Sends a command, and waits until it has a response or its node is due for a probe. It reports whether the command
     * has succeeded, and then {@link #run} does not block. An interrupt stays pending.
     */
    boolean sendAndWaitBriefly() {
        send();
        return Threads.awaitUninterruptibly(answer, PROBE_EVERY_MS) && !answer.isCompletedExceptionally();
    }

    /** Returns the future response, once the request is sent. */
    CompletableFuture<Json> answer() {
        return answer;
    }

    boolean hasSucceeded() {
        return answer.isDone() && !answer.isCompletedExceptionally();
    }

    void send() {
        answer = cluster.transport().send(node, call, pollMs);
        waitingSince = Clock.awake();
    }

    /** Returns the body of the answer. It throws RefusedException if that is a problem. */
    Json run() throws IOException, InterruptedException {
        long waitedMs = 0;
        if (answer == null) {
            send();
        } else if (hasSucceeded()) {
            return answer.join();
        } else {
            waitedMs = Clock.awake() - waitingSince;
        }
        try {
            if (skipsNodeThatIsOff) {
                checkNodeIsOn();
            }
            while (!await(answer, call.kind == Call.Kind.COMMAND ? PROBE_EVERY_MS - waitedMs : Clock.FOREVER)) {
                waitedMs = 0;
                CompletableFuture<Health> probe = cluster.probe(node);
                await(CompletableFuture.anyOf(answer, probe), Clock.FOREVER);
                if (!answer.isDone()) {
                    note(probe.join());
                }
            }
            return answer.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RefusedException refusal) {
                if (RefusedException.is(refusal, "unauthenticated") && call.kind != Call.Kind.PROBE) {
                    cluster.connections().rereadToken();
                    checkGeneration();
                }
                throw new RefusedException(refusal.problem()); // with the caller's stack
            }
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } finally {
            answer.cancel(true);
        }
    }

    private void checkNodeIsOn() throws IOException, InterruptedException {
        if (await(answer, CHECK_AFTER_MS)) {
            return;
        }
        CompletableFuture<Boolean> isOff = cluster.connections().isOff(node);
        await(CompletableFuture.anyOf(answer, isOff), PROBE_EVERY_MS); // a lookup may take longer
        if (!answer.isDone() && isOff.getNow(false)) {
            throw new IOException("no answer");
        }
    }

    /** Reports whether {@code work} is done within {@code ms}. It throws if the attempt's time is over first. */
    private boolean await(CompletableFuture<?> work, long ms) throws IOException, InterruptedException {
        cluster.ticker().wake();
        long until = Clock.awake() + ms;
        while (!call.cancellation.await(work, Math.min(until, limit()) - Clock.awake())) {
            if (Clock.awake() >= limit()) {
                // An attempt that its deadline has cut short proves nothing.
                if (call.reportsSilence && Clock.awake() >= end) {
                    cluster.connections().noteSilence(node, sentAt);
                }
                throw new IOException("no answer" + cluster.transport().proxyFailure(node));
            } else if (Clock.awake() >= until) {
                return false;
            }
        }
        return true;
    }

    private long limit() {
        return Math.min(end, call.deadline.cutOff());
    }

    private void note(Health health) throws OutdatedException {
        if (health == Health.SERVES) {
            noteLeader();
            call.onProgress.run();
        } else if (health == Health.LEADERLESS && othersServe) {
            end = Clock.awake();
        } else if (health == Health.SILENT || former != Health.SERVES) {
            // The cluster may be well, and this node alone cut off. A single probe may just have met an election.
            cluster.nodes().all().stream().filter(other -> !other.equals(node)).map(cluster::probe)
                    .forEach(probe -> probe.thenAccept(this::noteOther));
        }
        former = health;
        if (health == Health.SERVES || health == Health.LEADERLESS && !othersServe) {
            checkGeneration();
            end = Math.max(end, Math.min(Clock.awake(), answerDue + COMMAND_MS) + ATTEMPT_MS);
        }
    }

    private void checkGeneration() throws OutdatedException {
        if (generation != cluster.connections().generation()) {
            throw new OutdatedException();
        }
    }

    private void noteOther(Health health) {
        if (health == Health.SERVES) {
            othersServe = true;
            noteLeader();
        }
    }

    private void noteLeader() {
        call.deadline.noteLeader(Clock.awake() < answerDue);
    }
}
