package lockd;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The cluster has refused a request. For an occupied lock, the message says who holds it, since when and why. */
public final class RefusedException extends LockdException {
    private static final long serialVersionUID = 1;
    private static final Pattern CLUSTER_LEVEL = Pattern.compile("and the cluster is at level (\\d+)");

    /** The cluster's error code. */
    private final String code;
    /** Whether an operator has removed the request. */
    private final boolean isRemoved;
    private final transient Json problem;

    RefusedException(Json problem) {
        super(Refusals.describe(problem));
        this.problem = problem;
        code = problem.text("code");
        isRemoved = problem.flag("removed");
    }

    /** {@return the cluster's error code, such as "occupied", "deadlock" or "forbidden"} */
    public String code() {
        return code;
    }

    /** {@return whether an operator took the request out of the queue, so that the program should not ask again} */
    public boolean isRemoved() {
        return isRemoved;
    }

    /** {@return the freezes that are in the way of an "occupied" request} They are not serialized. */
    public List<Freeze> freezes() {
        if (problem == null) {
            return List.of();
        }
        var distinct = new LinkedHashMap<List<String>, Freeze>();
        problem.objects("conflicts").stream().flatMap(conflict -> conflict.objects("freezes").stream()).map(Freeze::new)
                .forEach(freeze -> distinct.put(List.of(freeze.ref(), freeze.id()), freeze));
        return List.copyOf(distinct.values());
    }

    /** Reports whether the node or the cluster lacks a field. Nodes up to version 0.3.0 say so only in the text. */
    boolean isTooOldFor(String field) {
        return isTooOldFor(problem, field);
    }

    static boolean isTooOldFor(Json problem, String field) {
        return problem.has("level") ? problem.text("field").equals(field)
                : problem.text("detail").startsWith("field \"" + field + "\" is unknown");
    }

    /**
     * Reports whether the cluster is below {@code level}, for a request without newer fields. A node that does not
     * know one of its fields is that old, too.
     */
    boolean isBelowLevel(int level) {
        String detail = problem.text("detail");
        Matcher actual = CLUSTER_LEVEL.matcher(detail);
        return actual.find() ? Long.parseLong(actual.group(1)) < level : detail.matches("field \"\\w+\" is unknown.*");
    }

    Json problem() {
        return problem;
    }

    static boolean is(Throwable error, String... codes) {
        return error instanceof RefusedException refusal && List.of(codes).contains(refusal.code);
    }
}
