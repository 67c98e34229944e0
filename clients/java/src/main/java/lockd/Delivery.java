package lockd;

import java.util.concurrent.CancellationException;

/** Decides whether the program or the client must release the lock of a {@link LockFuture}. */
final class Delivery {
    private final Users users;
    private Hold hold;
    /** The stages of the first future that could get the lock without calling {@link #receive}. */
    private int unguardedStages;
    private boolean isReceived;
    private boolean isWithdrawn;

    Delivery(Users users) {
        this.users = users;
    }

    Users users() {
        return users;
    }

    synchronized void noteGrant(Hold granted) {
        hold = granted;
    }

    synchronized void noteStage() {
        users.notePassedOn();
        unguardedStages++;
    }

    /** Records that one of the stages calls {@link #receive} before its function. */
    synchronized void noteGuard() {
        unguardedStages--;
    }

    /** Hands the lock to a function of the program, unless it is withdrawn. */
    synchronized void receive() {
        if (isWithdrawn) {
            throw new CancellationException("the lock was given up");
        }
        isReceived = true;
    }

    /** Records that get or join has returned the lock. */
    synchronized void read() {
        receive();
        users.noteReader();
    }

    /** Releases a granted lock that cannot have reached the program, and reports whether it did so. */
    synchronized boolean withdraw() {
        if (hold == null || isReceived || unguardedStages > 0 || users.isUsed()) {
            return false;
        }
        isWithdrawn = true;
        hold.endUndelivered();
        return true;
    }
}
