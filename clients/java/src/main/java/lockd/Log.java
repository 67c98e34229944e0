package lockd;

/** Writes the client's warnings. */
final class Log {
    private Log() { }

    static void warn(String text) {
        System.getLogger("lockd").log(System.Logger.Level.WARNING, text);
    }
}
