package lockd;

/** What a release tells the cluster about the work under a lock. */
enum Outcome {
    SUCCESS,
    FAILURE,
    /** Neither a success nor a failure in a row. The work may still have an error. */
    CANCELLED,
    /** The program got the lock, and has not said how its work ended. {@link Hold} decides what that counts as. */
    UNCLAIMED,
    /**
     * The program never got the lock, so only its session is closed. The grant may have taken over a kept hold, and a
     * release would count as the repair.
     */
    NEVER_DELIVERED
}
