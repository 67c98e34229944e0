package lockd;

import java.io.IOException;
import java.util.Objects;

/** Follows changes of the CA and the addresses in a client's files. */
final class Rereader {
    private static final long REREAD_MS = 1000;

    private final Tls tls;
    private final Nodes nodes;
    private Settings settings;
    private volatile long readAt = Clock.now();

    Rereader(Settings settings, Tls tls, Nodes nodes) {
        this.settings = settings;
        this.tls = tls;
        this.nodes = nodes;
    }

    /** Reads the files if that is due. Only then does it take a lock. */
    void refresh() {
        if (isDue()) {
            reread();
        }
    }

    private boolean isDue() {
        return Clock.now() - readAt >= REREAD_MS;
    }

    private synchronized void reread() {
        if (!isDue()) {
            return;
        }
        try {
            Settings current = settings.reread();
            if (!current.key().equals(settings.key())) {
                tls.configure(current, !Objects.equals(current.ca(), settings.ca()));
                nodes.setGiven(current.addresses(), Voters.mayLearn(current.addresses(), tls));
                settings = current;
            }
        } catch (IOException | LockdException e) {
            // A file is missing or damaged, as while it is being replaced. The settings in use stay.
        }
        readAt = Clock.now();
    }
}
