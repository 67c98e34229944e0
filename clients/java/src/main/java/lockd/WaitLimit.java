package lockd;

/** The longest wait that a cluster accepts in one request. Below level 5, that is a day. */
final class WaitLimit {
    private static final long LONGEST_MS = 366 * Clock.DAY_MS;
    /** How long a refusal counts. The cluster may be upgraded at any time. */
    private static final long OLD_FOR_MS = 60_000;

    private volatile long oldUntil = Long.MIN_VALUE;

    long ms() {
        return Clock.now() < oldUntil ? Clock.DAY_MS : LONGEST_MS;
    }

    /** Lowers the limit if {@code problem} refuses a long wait, and reports whether it did. */
    boolean lowerAfter(Json problem) {
        boolean isTooLong = RefusedException.isTooOldFor(problem, "wait")
                || problem.text("detail").startsWith("field \"wait\" is ");
        if (isTooLong) {
            oldUntil = Clock.now() + OLD_FOR_MS;
        }
        return isTooLong;
    }
}
