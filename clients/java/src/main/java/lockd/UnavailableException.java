package lockd;

/** No node has served the request in time. The message says how each one failed. */
public final class UnavailableException extends LockdException {
    private static final long serialVersionUID = 1;

    UnavailableException(String message, Throwable cause) {
        super(message, cause);
    }
}
