package lockd;

/** The base of this package's exceptions. It is thrown itself for wrong settings, and by a closed client. */
public class LockdException extends RuntimeException {
    private static final long serialVersionUID = 1;

    LockdException(String message) {
        super(message);
    }

    LockdException(String message, Throwable cause) {
        super(message, cause);
    }
}
