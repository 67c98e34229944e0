package lockd;

/** Another run has the lock, or may soon have it. Stop the work. */
public final class LockLostException extends LockdException {
    private static final long serialVersionUID = 1;

    LockLostException(String message) {
        super(message);
    }
}
