package lockd;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Releases the locks of a closed client, each one after the work under it has stopped. */
final class Drain {
    /** How often it looks for holders that have exited without a release, after close has returned. */
    private static final long REVIEW_MS = 200;

    private final Thread closer = Thread.currentThread();
    private final List<Hold> all;
    /** The locks whose function the closing thread is running. It cannot wait for their return. */
    private final List<Hold> own;
    /** The locks that other threads had not released when the wait timed out. */
    private List<Hold> overdue = List.of();

    /** Call it in the thread that closes the client. */
    Drain(List<Hold> all) {
        this.all = all;
        own = all.stream().filter(hold -> hold.users().isInScope() && !hold.isEnding()).toList();
    }

    /** Tells the holders to stop, and gives them {@code timeoutMs} to release. It then waits for the releases. */
    void run(long timeoutMs) {
        all.forEach(hold -> hold.loseByShutdown("its client was closed"));
        List<Hold> others = without(all, own);
        Threads.poll(() -> releaseUnused(others), timeoutMs);
        overdue = unreleased(others);
        Hold.awaitEnds(without(others, overdue));
    }

    /** Call it after {@link #run}. The result completes when the locks that run has left held are released. */
    CompletableFuture<Void> continueInBackground(Ticker ticker) {
        for (Hold hold : unreleased(overdue)) {
            Log.warn("the client is closed, but " + hold.names() + " stays held until its holder releases it");
        }
        review(ticker);
        return CompletableFuture.allOf(Stream.concat(own.stream(), overdue.stream()).map(Hold::ended)
                .toArray(CompletableFuture<?>[]::new));
    }

    private void review(Ticker ticker) {
        boolean isDrained = releaseUnused(overdue);
        if (!isDrained) {
            ticker.after(REVIEW_MS, () -> review(ticker));
        }
    }

    /** Reports whether no lock is left. */
    private boolean releaseUnused(List<Hold> holds) {
        for (Hold hold : unreleased(holds)) {
            boolean interruptsOwner = hold.request().options().interruptOnLoss;
            boolean protectsWork = hold.session().isRenewed() && hold.users().mayWorkElsewhere(closer, interruptsOwner);
            if (!protectsWork) {
                hold.endUnclaimed();
            }
        }
        return unreleased(holds).isEmpty();
    }

    /** It leaves out the calls that are under way, which end their own holds. */
    private static List<Hold> unreleased(List<Hold> holds) {
        return holds.stream().filter(hold -> !hold.grants().isEmpty() && !hold.isEnding()).toList();
    }

    private static List<Hold> without(List<Hold> holds, List<Hold> excluded) {
        Set<Hold> set = Set.copyOf(excluded);
        return holds.stream().filter(hold -> !set.contains(hold)).toList();
    }
}
