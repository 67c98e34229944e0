package lockd;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Lets the calls of a client open their sessions in turn. Thousands of threads that start at once would take the
 * processors from keepalives and releases. A call that waits for its lock does not count.
 */
final class Openings {
    static final int AT_ONCE = 64;

    private final Semaphore turns = new Semaphore(AT_ONCE, true);
    /** When a session was last opened, by Clock.awake. */
    private volatile long servedAt = -Clock.FOREVER;

    interface Opening {
        void run() throws InterruptedException;
    }

    void inTurn(Deadline deadline, Opening opening) throws InterruptedException {
        boolean hasTurn = awaitTurn(deadline);
        try {
            opening.run();
            servedAt = Clock.awake();
        } finally {
            if (hasTurn) {
                turns.release();
            }
        }
    }

    /**
     * Returns false if the call must go out of turn to keep its time limit. While others get their sessions, its
     * timeout starts again and it returns to the end of the queue. A finite wait does not start again.
     */
    private boolean awaitTurn(Deadline deadline) throws InterruptedException {
        while (true) {
            boolean hasTurn = turns.tryAcquire(deadline.spareMs() / 2, TimeUnit.MILLISECONDS);
            boolean hasMoreTime = deadline.noteOthersServed(servedAt);
            if (hasTurn || !hasMoreTime || deadline.spareMs() <= 0) {
                return hasTurn;
            }
        }
    }
}
