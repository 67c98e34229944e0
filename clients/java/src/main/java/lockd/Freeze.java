package lockd;

import java.time.Instant;
import java.util.Optional;

/** Keeps new work from a reference and from all below it. */
public final class Freeze {
    private final Json freeze;

    Freeze(Json freeze) {
        this.freeze = freeze;
    }

    /** {@return the reference on which it stands} */
    public String ref() {
        return freeze.text("ref");
    }

    /** {@return the id that tells the freezes of one reference apart} */
    public String id() {
        return freeze.text("id");
    }

    /** {@return why it was set} */
    public String reason() {
        return freeze.text("reason");
    }

    /** {@return who has set it, which is empty in a cluster without users} */
    public String user() {
        return freeze.text("user");
    }

    /** {@return when it was first set, by the leader's clock} */
    public Instant since() {
        return Instant.parse(freeze.text("frozen_at"));
    }

    /** {@return when it expires, or nothing if it stays until it is removed} */
    public Optional<Instant> endsAt() {
        return freeze.has("ends_at") ? Optional.of(Instant.parse(freeze.text("ends_at"))) : Optional.empty();
    }

    @Override
    public String toString() {
        return ref() + ", frozen with id " + id() + ": " + reason();
    }
}
