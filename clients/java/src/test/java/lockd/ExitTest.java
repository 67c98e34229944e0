package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

class ExitTest extends WithNode {
    /** Takes one lock in the main thread and one in a daemon thread, and releases neither. */
    public static void main(String[] args) throws Exception {
        LockdClient client = new LockdClient.Builder(Map.of()).addresses(args[0]).ttl(LONG_TTL)
                .closeTimeout(Duration.ofMillis(100)).build();
        var isLocked = new CountDownLatch(1);
        new Background<>(() -> {
            try (var lock = client.lock(args[1] + "/daemon")) {
                isLocked.countDown();
                return lock.lost().thenCompose(loss -> new CompletableFuture<>()).join(); // ignores the loss
            }
        });
        isLocked.await();
        HeldLock lock = client.lock(args[1]);
        if (args[2].equals("exit")) {
            System.exit(0);
        } else if (args[2].equals("throw")) {
            client.lock(args[1] + "/kept", LockOptions.builder().keepOnFailure(LONG_TTL).build());
            throw new IllegalStateException("uncaught");
        } else if (args[2].equals("close")) {
            client.close();
        } else if (args[2].equals("work")) {
            System.out.println("working");
            lock.lost().join();
        }
    }

    private Process start(String ending) throws Exception {
        return new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1", "-cp", Jvm.classPath(), ExitTest.class.getName(),
                node.url(), ref, ending).start();
    }

    private void assertHolders(int ofMain) throws Exception {
        assertEquals(ofMain, client.holders(ref).size());
        assertEquals(1, client.holders(ref + "/daemon").size());
    }

    @Test
    void endOfMainReleasesItsLockAndNoThreadKeepsTheJvmAlive() throws Exception {
        assertEquals(0, start("return").waitFor());
        assertHolders(0);
    }

    @Test
    void closedClientThatRenewsALockDoesNotKeepTheJvmAlive() throws Exception {
        assertEquals(0, start("close").waitFor());
        assertHolders(0);
    }

    @Test
    void systemExitReleasesTheLockOfItsCaller() throws Exception {
        assertEquals(0, start("exit").waitFor());
        assertHolders(0);
    }

    @Test
    void uncaughtExceptionKeepsALockWithKeepOnFailure() throws Exception {
        assertEquals(1, start("throw").waitFor());
        assertHolders(0);
        assertEquals(NO_CLAIM, client.holders(ref + "/kept").get(0).failure());
    }

    @Test
    void sigtermLeavesTheLockOfRunningWork() throws Exception {
        Process program = start("work");
        assertEquals("working", program.inputReader().readLine());
        program.destroy();
        program.waitFor();
        assertHolders(1);
    }
}
