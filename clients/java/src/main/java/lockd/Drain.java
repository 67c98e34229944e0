package lockd;

import java.util.List;

/** Releases the locks of a closed client, each one after the work under it has stopped. */
final class Drain {
    private static final String OVERDUE = "its client was closed, and its holder did not release it in closeTimeout";

    private Drain() { }

    /** Tells the holders, gives them {@code timeoutMs} to release, and waits until all is given back. */
    static void run(List<Hold> all, long timeoutMs) {
        all.forEach(hold -> hold.loseByShutdown("its client was closed"));
        List<Hold> holds = all.stream().filter(hold -> !isCallers(hold)).toList();
        Threads.poll(() -> releaseUnused(holds), timeoutMs);
        for (Hold hold : unreleased(holds)) {
            hold.endUnclaimed();
            Log.warn("releasing " + hold.names() + ": " + OVERDUE);
        }
        Hold.awaitEnds(holds);
    }

    /** Reports whether the current thread runs the function of this lock, and so cannot wait for its return. */
    static boolean isCallers(Hold hold) {
        return hold.users().isInScope() && !hold.isEnding();
    }

    /** Reports whether no lock is left. */
    private static boolean releaseUnused(List<Hold> holds) {
        for (Hold hold : unreleased(holds)) {
            boolean interruptsOwner = hold.request().options().interruptOnLoss;
            boolean protectsWork = hold.session().isRenewed() && hold.users().mayWorkElsewhere(interruptsOwner);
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
}
