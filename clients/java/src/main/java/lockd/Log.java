package lockd;

/** Writes the client's warnings. */
final class Log {
    private static final System.Logger LOGGER = System.getLogger("lockd");

    private Log() { }

    static void warn(String text) {
        LOGGER.log(System.Logger.Level.WARNING, text);
    }
}
