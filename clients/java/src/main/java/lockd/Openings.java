package lockd;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Lets the calls of a client open their sessions in turn. Thousands of threads that start at once would take the
 * processors from keepalives and releases. A call that waits for its lock does not count.
 */
final class Openings {
    static final int AT_ONCE = 64;

    /** The oldest call is first. In a Semaphore, a call would lose its place whenever it checks its deadline. */
    private final Set<CountDownLatch> queue = new LinkedHashSet<>();
    private int freeTurns = AT_ONCE;
    /** When a session was last opened, by Clock.awake. */
    private volatile long servedAt = -Clock.FOREVER;

    interface Opening {
        void run() throws InterruptedException;
    }

    void inTurn(Deadline deadline, Opening opening) throws InterruptedException {
        CountDownLatch turn = enter();
        try {
            await(turn, deadline);
            opening.run();
            servedAt = Clock.awake();
        } finally {
            leave(turn);
        }
    }

    /**
     * Returns early if the call must go out of turn to keep its time limit. While others get their sessions, its
     * timeout starts again. A finite wait does not.
     */
    private void await(CountDownLatch turn, Deadline deadline) throws InterruptedException {
        while (true) {
            boolean hasTurn = turn.await(deadline.spareMs() / 2, TimeUnit.MILLISECONDS);
            boolean hasMoreTime = deadline.noteOthersServed(servedAt);
            if (hasTurn || !hasMoreTime || deadline.spareMs() <= 0) {
                return;
            }
        }
    }

    private synchronized CountDownLatch enter() {
        CountDownLatch turn = new CountDownLatch(1);
        queue.add(turn);
        admitNext();
        return turn;
    }

    private synchronized void leave(CountDownLatch turn) {
        boolean wasQueued = queue.remove(turn);
        if (!wasQueued) {
            freeTurns++;
            admitNext();
        }
    }

    private void admitNext() {
        if (freeTurns > 0 && !queue.isEmpty()) {
            CountDownLatch next = queue.iterator().next();
            queue.remove(next);
            freeTurns--;
            next.countDown();
        }
    }
}
