package lockd;

import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.Deque;

/** Sets descriptors aside, so that a keepalive can connect when the process has used up the others. */
final class SpareFiles {
    private static final int COUNT = 4;
    private static final Deque<SocketChannel> SPARES = new ArrayDeque<>();

    private SpareFiles() { }

    /** Reports whether a request has failed for want of a descriptor. */
    static boolean areNeeded(Throwable error) {
        // An HttpClient throws InternalError if it cannot create a socket.
        return error != null && (error instanceof InternalError || areNeeded(error.getCause()));
    }

    static synchronized void reserve() {
        try {
            while (SPARES.size() < COUNT) {
                SPARES.add(SocketChannel.open());
            }
        } catch (IOException e) {
            // None is free. The caller tries again later.
        }
    }

    /** Frees one descriptor, and reports whether there was one. */
    static synchronized boolean free() {
        try (SocketChannel spare = SPARES.poll()) {
            return spare != null;
        } catch (IOException e) {
            return true;
        }
    }
}
