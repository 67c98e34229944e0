package lockd;

/** Words the cluster's refusals for the user of a library. It replaces the details that advise on HTTP. */
final class Refusals {
    private Refusals() { }

    /** Returns a message that begins with the code. */
    static String describe(Json problem) {
        return problem.text("code") + ": " + switch (problem.text("code")) {
            case "session_not_found" -> "the session has expired or was closed";
            case "frozen" -> "the cluster was restored, and grants nothing until an admin thaws it";
            case "no_leader" -> "the node knows no leader";
            case "outcome_unknown" -> "the node has not learned the outcome in time";
            case "shutting_down" -> "the node is shutting down";
            default -> problem.text("detail");
        };
    }
}
