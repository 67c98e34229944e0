package lockd;

import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/** Sets descriptors aside, so that a keepalive can connect when the process has used up the others. */
final class SpareFiles {
    private static final int COUNT = 4;

    private final Queue<SocketChannel> spares = new ConcurrentLinkedQueue<>();

    /** Reports whether a request has failed for want of a descriptor. */
    static boolean areNeeded(Throwable error) {
        // An HttpClient throws InternalError if it cannot create a socket.
        return error != null && (error instanceof InternalError || areNeeded(error.getCause()));
    }

    void reserve() {
        try {
            while (spares.size() < COUNT) {
                spares.add(SocketChannel.open());
            }
        } catch (IOException e) {
            // None is free. The caller tries again later.
        }
    }

    /** Frees one descriptor, and reports whether there was one. */
    boolean free() {
        try (SocketChannel spare = spares.poll()) {
            return spare != null;
        } catch (IOException e) {
            return true;
        }
    }

    void freeAll() {
        while (!spares.isEmpty()) {
            free();
        }
    }
}
