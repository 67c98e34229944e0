package lockd;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;

/** Says which program asks for a lock. Other users see this when they ask who holds it. */
final class Program {
    private static final int MAX_LENGTH = 64;

    static final Json IDENTITY =
            Json.of("name", printable(name()), "host", printable(host()), "pid", ProcessHandle.current().pid());

    private Program() { }

    /** Returns the main class or the jar, without the arguments, which may be secret. */
    private static String name() {
        return System.getProperty("sun.java.command", "java").split(" ", 2)[0].replaceFirst(".*[/\\\\]", "");
    }

    private static String host() {
        try {
            return TextFile.read("/proc/sys/kernel/hostname"); // getLocalHost may wait for a name server
        } catch (IOException notLinux) {
            try {
                return InetAddress.getLocalHost().getHostName();
            } catch (UnknownHostException e) {
                return "";
            }
        }
    }

    private static String printable(String text) {
        int[] kept = text.replaceAll("\\p{C}", "").codePoints().limit(MAX_LENGTH).toArray();
        return new String(kept, 0, kept.length);
    }
}
