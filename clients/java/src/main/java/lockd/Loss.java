package lockd;

import java.util.concurrent.CompletableFuture;

/** Records why a {@link Hold} is lost, and tells the program. A loss is never undone. */
final class Loss {
    private final Cancellation acquire;
    private final CompletableFuture<LockLostException> future = new CompletableFuture<>();
    private volatile String message;
    private volatile boolean isAnnounced;
    /** The thread that the loss has interrupted, or null. */
    private Thread interrupted;

    Loss(Cancellation acquire) {
        this.acquire = acquire;
    }

    /** Returns null if nothing is lost. */
    String message() {
        return message;
    }

    CompletableFuture<LockLostException> future() {
        return future;
    }

    boolean isAnnounced() {
        return isAnnounced;
    }

    /** Records the first loss, and interrupts {@code holder} unless that is null. Call it under the hold's monitor. */
    void record(String what, String why, Thread holder) {
        if (message != null) {
            return;
        }
        message = what + " is lost: " + why;
        if (holder != null && !holder.isInterrupted()) {
            interrupted = holder;
            holder.interrupt();
        }
        announce();
    }

    /** After a loss, it stops the acquire and completes the future. Call it again if it runs out of memory. */
    void announce() {
        if (message == null || isAnnounced) {
            return;
        }
        acquire.cancel(() -> new LockLostException(message));
        // The program's callbacks may block, or close the client.
        var cause = new LockLostException(message);
        Threads.daemon("lost", () -> future.complete(cause)).start();
        isAnnounced = true;
    }

    /** Clears the interrupt of the current thread, if the loss has caused it. Call it under the hold's monitor. */
    void clearInterrupt() {
        if (interrupted == Thread.currentThread()) {
            interrupted = null;
            Thread.interrupted();
        }
    }
}
