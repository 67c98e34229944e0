package lockd;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Shares a {@link Cluster} among the clients with the same settings, so a client that is never closed leaks no
 * connection. The last client to leave closes it.
 */
final class Clusters {
    /** How many different settings the process remembers. The garbage collector frees the others. */
    private static final int MAX_CLUSTERS = 16;
    private static final Map<List<Object>, Shared> SHARED = new LinkedHashMap<>();

    /** A cluster and the number of its clients. */
    static final class Shared {
        final Cluster cluster;
        private int clients;

        private Shared(Settings settings) {
            cluster = new Cluster(settings);
        }
    }

    private Clusters() { }

    static synchronized Shared join(Settings settings) {
        // Threads keep the context class loader of their creator, so the applications of a server must not share them.
        List<Object> key = Arrays.asList(settings.key(), Thread.currentThread().getContextClassLoader());
        Shared shared = SHARED.computeIfAbsent(key, absent -> new Shared(settings));
        shared.clients++;
        if (SHARED.size() > MAX_CLUSTERS) {
            SHARED.remove(SHARED.keySet().iterator().next());
        }
        return shared;
    }

    /** Call it once for each {@link #join}. */
    static void leave(Shared shared) {
        synchronized (Clusters.class) {
            shared.clients--;
            if (shared.clients > 0) {
                return;
            }
            SHARED.values().remove(shared);
        }
        shared.cluster.close();
    }
}
