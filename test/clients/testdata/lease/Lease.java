import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;

/** Runs the driver, and records each new low of the leases of its locks. */
final class Lease {
    private Lease() { }

    public static void main(String[] args) throws Exception {
        var watcher = new Thread(Lease::watch);
        watcher.setDaemon(true);
        watcher.start();
        Driver.main(args);
    }

    private static void watch() {
        try (var file = new PrintStream(new FileOutputStream(System.getenv("LOCKD_TEST_LEASES"), true))) {
            Method now = Class.forName("lockd.Clock").getDeclaredMethod("now");
            now.setAccessible(true);
            long leastMs = Long.MAX_VALUE;
            while (true) {
                for (Object lock : ((Map<?, ?>) field(Driver.class, "LOCKS").get(null)).values()) {
                    long leftMs = leaseEnd(read(read(lock, "hold"), "session")) - (Long) now.invoke(null);
                    if (leftMs < leastMs) {
                        leastMs = leftMs;
                        file.println(leftMs / 1000.0);
                    }
                }
                Thread.sleep(100);
            }
        } catch (IOException | ReflectiveOperationException | InterruptedException e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static long leaseEnd(Object session) throws ReflectiveOperationException {
        Object lease = ((AtomicReference<?>) read(session, "lease")).get();
        long ttlMs = (Long) read(session, "ttlMs");
        long marginMs = Math.min(ttlMs / 10, 2000);
        return (Long) read(lease, "renewedAt") + ttlMs - marginMs;
    }

    private static Object read(Object owner, String name) throws ReflectiveOperationException {
        return field(owner.getClass(), name).get(owner);
    }

    private static Field field(Class<?> type, String name) throws NoSuchFieldException {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
