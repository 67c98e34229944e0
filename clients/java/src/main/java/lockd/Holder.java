package lockd;

import java.time.Instant;
import java.util.Optional;

/** A run that holds a lock, or a freeze that covers it. A text that the holder has not given is empty. */
public final class Holder {
    private final String name;
    private final Json hold;

    Holder(String name, Json hold) {
        this.name = name;
        this.hold = hold;
    }

    static Holder ofFreeze(Json freeze) {
        return new Holder(freeze.text("ref"), freeze.with("freeze", true, "run_id", "freeze:" + freeze.text("id"),
                "scope", "tree", "acquired_at", freeze.text("frozen_at")));
    }

    /** {@return the key or reference that it holds, which for a tree lock may lie above the one you asked for} */
    public String name() {
        return name;
    }

    /** {@return the id of its run} */
    public String runId() {
        return hold.text("run_id");
    }

    /** {@return its fencing token} */
    public long token() {
        return hold.number("token");
    }

    /** {@return why it holds the lock} */
    public String reason() {
        return hold.text("reason");
    }

    /** {@return the name of its program} */
    public String program() {
        return hold.object("client").text("name");
    }

    /** {@return the name of its machine} */
    public String host() {
        return hold.object("client").text("host");
    }

    /** {@return its process id, or 0} */
    public long pid() {
        return hold.object("client").number("pid");
    }

    /** {@return its user, who is empty in a cluster without users} */
    public String user() {
        return hold.text("user");
    }

    /** {@return whether its lock is shared} */
    public boolean isShared() {
        return hold.text("mode").equals("shared");
    }

    /** {@return whether it also holds everything below its reference} */
    public boolean isTree() {
        return hold.text("scope").equals("tree");
    }

    /** {@return its slot, or 0 for a hold without a limit} */
    public int slot() {
        return (int) hold.number("slot");
    }

    /** {@return the time of the grant, by the leader's clock} */
    public Instant since() {
        return Instant.parse(hold.text("acquired_at"));
    }

    /** {@return why the work has failed, if the hold is kept after that} */
    public String failure() {
        return hold.flag("kept") ? hold.text("failure") : "";
    }

    /** {@return the freeze, if this is one and no hold} The run id is then "freeze:" and its id, and the token 0. */
    public Optional<Freeze> freeze() {
        return hold.flag("freeze") ? Optional.of(new Freeze(hold)) : Optional.empty();
    }

    @Override
    public String toString() {
        return freeze().map(Freeze::toString).orElse(name + ", held by run " + runId() + " with token " + token());
    }
}
