package lockd;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/**
 * The attempts of one keepalive. None is given up for being slow: the next one starts beside it (clients/DESIGN.md).
 * Only the keeper's thread uses it.
 */
final class Race implements AutoCloseable {
    /** How long the second attempt runs before the next starts. Later ones get twice as long. */
    private static final long HANDSHAKE_MS = 4500;
    /** How long an attempt at a node that is slow already holds up the nodes that have failed. */
    private static final long ASIDE_MS = 750;
    /** The oldest of so many is about a minute old, or its lease is running out. */
    private static final int MAX_RUNNERS = 8;
    /** How soon it notices a session with less time left. */
    private static final long TICK_MS = 100;

    private final Cluster cluster;
    private final LongSupplier longestWaitMs;
    /** The attempts under way, the oldest first. */
    private final List<Attempt> runners = new ArrayList<>();
    /** The nodes whose last attempt has failed, the earliest first. */
    private final Set<Node> failed = new LinkedHashSet<>();
    /** The attempt whose turn it is, since a time by Clock.awake. */
    private Attempt turn;
    private long turnBegan;
    private boolean isAtSlowNode;
    private int turns;
    private long waitMs = Attempt.ATTEMPT_MS;

    /** An attempt is also late once it has run for {@code longestWaitMs}, which falls, and throws to end the race. */
    Race(Cluster cluster, LongSupplier longestWaitMs) {
        this.cluster = cluster;
        this.longestWaitMs = longestWaitMs;
    }

    /** Returns null, or a node that has failed and is asked out of turn. One that hangs would else hide its return. */
    Node aside() {
        if (!isAtSlowNode || !runners.contains(turn) || turnLeftMs() <= 0) {
            return null;
        }
        return failed.stream().filter(node -> !isAsking(node)).findFirst().orElse(null);
    }

    private boolean isAsking(Node node) {
        return runners.stream().anyMatch(runner -> runner.node.equals(node));
    }

    private long turnLeftMs() {
        return turnBegan + Math.min(waitMs, longestWaitMs.getAsLong()) - Clock.awake();
    }

    private void beginTurn(Attempt attempt) {
        if (turns > 0) {
            waitMs = turns > 1 && runners.contains(turn) ? 2 * HANDSHAKE_MS : Math.max(waitMs, HANDSHAKE_MS);
        }
        turns++;
        turn = attempt;
        turnBegan = Clock.awake();
        isAtSlowNode = isAsking(attempt.node);
    }

    /**
     * Sends {@code latest}, unless another attempt has won. It returns the winner, or {@code latest} if that has
     * failed, or null when the next attempt is due.
     */
    Attempt run(Attempt latest, boolean isAside) throws InterruptedException {
        Attempt winner = winner();
        if (winner != null) {
            return winner;
        }
        if (!isAside) {
            beginTurn(latest);
        }
        if (runners.size() >= MAX_RUNNERS) {
            giveUpOldest();
        }
        latest.send();
        runners.add(latest);
        failed.remove(latest.node);
        long asideAt = Clock.awake() + (aside() == null ? Clock.FOREVER : ASIDE_MS);
        while (true) {
            long leftMs = Math.min(turnLeftMs(), asideAt - Clock.awake());
            if (leftMs <= 0) {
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
        List<Attempt> lost = runners.stream().filter(runner -> runner.answer().isCompletedExceptionally()).toList();
        runners.removeAll(lost);
        lost.forEach(runner -> failed.add(runner.node));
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
