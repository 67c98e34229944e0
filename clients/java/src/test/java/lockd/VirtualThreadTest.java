package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class VirtualThreadTest extends WithNode {
    private static final Duration TTL = Duration.ofSeconds(10);

    /** Starts more virtual threads than there are carriers. One that has to wait never gets a carrier again. */
    public static void main(String[] args) throws Exception {
        LockdClient client = LockdClient.builder().ttl(TTL).build();
        HeldLock lock = client.lock(args[0]);
        var threads = (ExecutorService) Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
        for (int i = 0; i < 16; i++) {
            String other = "other/" + i;
            threads.submit(() -> repeat(() -> client.withLock(other, TRY, HeldLock::token)));
        }
        for (int i = 0; i < 200; i++) {
            threads.submit(() -> repeat(lock::token));
        }
        System.out.println("busy");
        System.in.read();
    }

    private static Void repeat(Callable<?> work) throws Exception {
        while (true) {
            work.call();
        }
    }

    @Test
    void busyVirtualThreadsDoNotStopKeepalives() throws Exception {
        assumeTrue(Runtime.version().feature() >= 21, "this JDK has no virtual threads");
        try (var program = new Jvm("-Djdk.virtualThreadScheduler.parallelism=2", "-cp", Jvm.classPath(),
                getClass().getName(), ref)) {
            assertEquals("busy", program.nextLine());
            LockOptions beyondTtl = LockOptions.builder().maxWait(TTL.multipliedBy(2)).build();
            assertEquals("occupied", assertThrows(RefusedException.class, () -> client.lock(ref, beyondTtl)).code());
        }
    }
}
