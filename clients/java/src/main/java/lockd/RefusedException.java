package lockd;

import java.util.LinkedHashMap;
import java.util.List;

/** The cluster has refused a request. For an occupied lock, the message says who holds it, since when and why. */
public final class RefusedException extends LockdException {
    private static final long serialVersionUID = 1;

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

    Json problem() {
        return problem;
    }

    static boolean is(Throwable error, String... codes) {
        return error instanceof RefusedException refusal && List.of(codes).contains(refusal.code);
    }
}
