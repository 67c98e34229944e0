package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/**
 * The attempts of one keepalive. None is given up for being slow: the next one starts beside it (clients/DESIGN.md).
 * Only the keeper's thread uses it.
 */
final class Race implements AutoCloseable {
    /** How long an attempt after the first runs before the next starts. It doubles. */
    private static final long HANDSHAKE_MS = 4500;
    /** How soon it notices a session with less time left. */
    private static final long TICK_MS = 100;

    private final Cluster cluster;
    private final LongSupplier longestWaitMs;
    /** The attempts under way, the oldest first. */
    private final List<Attempt> runners = new ArrayList<>();
    private long waitMs = Attempt.ATTEMPT_MS;
    private long nextWaitMs = HANDSHAKE_MS;

    /** An attempt is also late once it has run for {@code longestWaitMs}, which falls, and throws to end the race. */
    Race(Cluster cluster, LongSupplier longestWaitMs) {
        this.cluster = cluster;
        this.longestWaitMs = longestWaitMs;
    }

    /**
     * Sends {@code latest}, unless another attempt has won. It returns the winner, or {@code latest} if that has
     * failed, or null when the next attempt is due.
     */
    Attempt run(Attempt latest) throws InterruptedException {
        long began = Clock.awake();
        long allowedMs = waitMs;
        waitMs = nextWaitMs;
        Attempt winner = winner();
        if (winner != null) {
            return winner;
        }
        latest.send();
        runners.add(latest);
        while (true) {
            long leftMs = began + Math.min(allowedMs, longestWaitMs.getAsLong()) - Clock.awake();
            if (leftMs <= 0) {
                nextWaitMs *= allowedMs == nextWaitMs ? 2 : 1;
                waitMs = nextWaitMs;
                return null;
            }
            awaitAny(Math.min(leftMs, TICK_MS));
            winner = winner();
            if (winner != null) {
                return winner;
            } else if (!runners.contains(latest)) {
                return latest;
            }
        }
    }

    private void awaitAny(long ms) throws InterruptedException {
        cluster.ticker().wake();
        var answers = runners.stream().map(Attempt::answer).toArray(CompletableFuture<?>[]::new);
        Threads.await(CompletableFuture.anyOf(answers), ms);
    }

    /** Returns the oldest attempt that has succeeded, or null. The client then keeps its node. */
    private Attempt winner() {
        runners.removeIf(runner -> runner.answer().isCompletedExceptionally());
        Attempt winner = runners.stream().filter(Attempt::hasSucceeded).findFirst().orElse(null);
        if (winner != null) {
            runners.subList(0, runners.indexOf(winner)).forEach(slower -> cluster.nodes().noteFailure(slower.node));
            cluster.nodes().keep(winner.node);
        }
        return winner;
    }

    /** Frees the descriptor of the oldest attempt. */
    void giveUpOldest() {
        if (!runners.isEmpty()) {
            runners.remove(0).answer().cancel(true);
        }
    }

    /** Closes the connections of the attempts that are still under way. */
    @Override
    public void close() {
        runners.forEach(runner -> runner.answer().cancel(true));
    }
}
