package lockd;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Words the cluster's refusals for the user of a library. The cluster's own texts advise on HTTP. */
final class Refusals {
    private Refusals() { }

    /** Returns a message that begins with the code. {@code states} has what is known of the refused references. */
    static String describe(Json problem, boolean wantsTree, Map<String, Json> states) {
        return problem.text("code") + ": " + switch (problem.text("code")) {
            case "occupied" -> describeOccupied(problem, wantsTree, states);
            case "deadlock" -> "waiting would close a cycle of runs: " + String.join(" -> ", problem.texts("cycle"));
            case "already_waiting" -> "the run is already waiting for another lock; wait for it, or use another runId";
            case "limit_mismatch" -> problem.number("limit") > 0
                    ? "the run holds the name with limit " + problem.number("limit") + "; release it to lower that"
                    : "the run shares the reference without a limit, and cannot add one; release it first";
            case "invalid_request" -> RefusedException.isTooOldFor(problem, "until_success")
                    ? "the cluster is too old for untilSuccess; upgrade all nodes, then run `lockctl upgrade finish`"
                    : problem.text("detail");
            case "overloaded" -> "the cluster, or your share of it, has too many locks, waiting requests or sessions";
            case "unauthenticated" -> "the cluster needs valid credentials; set LOCKD_CREDENTIALS, or pass them";
            case "session_not_found" -> "the session has expired or was closed";
            case "frozen" -> "the cluster was restored, and grants nothing until an admin thaws it";
            case "no_leader" -> "the node knows no leader";
            case "outcome_unknown" -> "the node has not learned the outcome in time";
            case "shutting_down" -> "the node is shutting down";
            default -> problem.text("detail");
        };
    }

    private static String describeOccupied(Json problem, boolean wantsTree, Map<String, Json> states) {
        if (problem.flag("removed")) {
            return problem.text("detail"); // only this text contains the operator's reason
        } else if (problem.flag("withdrawn")) {
            return "the request has left the queue, because its run has released the name";
        } else if (problem.has("key")) {
            return describeConflict("key " + problem.text("key"), problem.objects("holders"), false, Json.EMPTY);
        } else if (problem.objects("conflicts").isEmpty()) {
            return "another run held the lock when the request arrived";
        }
        return problem.objects("conflicts").stream().map(conflict -> {
            String ref = conflict.text("ref");
            if (!conflict.objects("freezes").isEmpty()) {
                return describeFrozen(ref, conflict.objects("freezes"));
            }
            return describeConflict(ref, conflict.objects("holders"), wantsTree, states.getOrDefault(ref, Json.EMPTY));
        }).collect(Collectors.joining("; "));
    }

    private static String describeFrozen(String ref, List<Json> freezes) {
        Json freeze = freezes.get(0);
        String frozen = freeze.text("ref");
        String side = frozen.length() < ref.length() ? " is below " : " is above ";
        String subject = frozen.equals(ref) ? ref : ref + side + frozen + ", which";
        String time = (freeze.text("frozen_at") + part(" until ", freeze.text("ends_at"))).replaceAll("\\.\\d+", "");
        return subject + " is frozen since " + time + part(", user ", freeze.text("user")) + ": "
                + freeze.text("reason") + (freezes.size() > 1 ? " (and " + (freezes.size() - 1) + " more)" : "");
    }

    private static String describeConflict(String name, List<Json> holds, boolean wantsTree, Json state) {
        if (holds.isEmpty()) {
            return name + state.objects("waiting_above").stream().findFirst()
                    .map(tree -> " is behind a request in the queue for the tree " + tree.text("ref")
                            + ", by " + who(tree))
                    .orElse(" has a queue, and others are ahead in it"
                            + state.objects("waiters").stream().findFirst().map(w -> ", first " + who(w)).orElse(""));
        }
        Json hold = holds.get(0);
        String text = describeHold(hold) + (holds.size() > 1 ? " (and " + (holds.size() - 1) + " more)" : "");
        for (Json tree : state.objects("covered_by")) {
            if (tree.number("token") == hold.number("token")) {
                return name + " is in the tree " + tree.text("ref") + ", which is " + text;
            }
        }
        if (state.objects("holders").stream().anyMatch(own -> own.number("token") == hold.number("token"))) {
            return name + " is " + text;
        } else if (wantsTree) {
            return name + " or a name below it is " + text;
        }
        return name + (hold.text("scope").equals("tree") ? " is in a tree that is " : " is ") + text;
    }

    private static String describeHold(Json hold) {
        if (!hold.text("run_id").isEmpty()) {
            boolean lacksFailure = hold.flag("kept") && !hold.text("reason").endsWith(hold.text("failure"));
            String failure = lacksFailure ? " (kept after a failure: " + hold.text("failure") + ")" : "";
            return "held by " + who(hold) + failure;
        }
        return hold.has("min_hold_until")
                ? "blocked until " + hold.text("min_hold_until") + ", for the minHold of its last holder"
                : "blocked for the lock delay of its last holder";
    }

    private static String who(Json hold) {
        Json client = hold.object("client");
        return "run " + hold.text("run_id") + part(" since ", hold.text("acquired_at").replaceFirst("\\.\\d+", ""))
                + part(", user ", hold.text("user")) + part(", ", client.text("name"))
                + part(" on ", client.text("host")) + (client.has("pid") ? " (pid " + client.number("pid") + ")" : "")
                + part(": ", hold.text("reason"));
    }

    private static String part(String prefix, String value) {
        return value.isEmpty() ? "" : prefix + value;
    }
}
