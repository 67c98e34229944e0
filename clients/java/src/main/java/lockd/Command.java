package lockd;

/** The commands that one lock may send, in the order of their numbers (rule 12). */
enum Command {
    ACQUIRE,
    /** Follows an acquire whose refusal is overdue. */
    TRY,
    RELEASE,
    /** The two releases of a {@link Recall}. */
    FENCE,
    WITHDRAW
}
