import java.time.Duration;
import lockd.HeldLock;
import lockd.LockOptions;
import lockd.LockdClient;

/** Prints the objects of the Java client. printed_test.go describes the arguments. */
public final class Printed {
    private static boolean showsAll;

    private Printed() { }

    private static void show(Object... values) {
        if (showsAll) {
            for (Object value : values) {
                System.out.println(value);
            }
        }
    }

    /** Ends with an exception, whose stack trace and causes the JVM prints. */
    public static void main(String[] args) throws InterruptedException {
        showsAll = args[1].equals("all");
        Duration limit = Duration.ofSeconds(Long.parseLong(args[2]));
        LockdClient.Builder builder = LockdClient.builder().timeout(limit);
        builder.credentials(System.getenv("LOCKD_CREDENTIALS"));
        LockOptions.Builder shared = LockOptions.builder().shared(true).maxWait(limit);
        LockOptions options = shared.build();
        show(builder, shared, options);
        try (LockdClient client = builder.build(); HeldLock lock = client.lock("free", options)) {
            show(client, lock, client.asLock("free", options), client.holders(args[0]));
            client.lock(args[0], LockOptions.builder().maxWait(Duration.ZERO).build());
        }
    }
}
