package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class TestNodeTest extends WithNode {
    /** Prints the warnings between its steps. The node of the test stands for the real cluster. */
    public static void main(String[] args) throws Exception {
        Logger log = Logger.getLogger("lockd");
        log.setFilter(warning -> {
            System.out.println(warning.getMessage());
            return false;
        });
        LockdClient real = LockdClient.builder().ttl(LONG_TTL).build();
        real.holders(args[0]);
        try (var own = TestNode.start(); var chosen = LockdClient.builder().addresses(own.url()).build()) {
            chosen.holders(args[0]);
            System.out.println("mistake");
            real.lock(args[0]).close();
            real.lock(args[0]).close();
        }
        LockdClient.create().holders(args[0]);
        log.setFilter(null);
        System.out.println("done");
    }

    @Test
    void clientFromTheEnvironmentWarnsOnceWhileATestNodeRuns() throws Exception {
        try (var program = new Jvm("-cp", Jvm.classPath(), getClass().getName(), ref)) {
            assertEquals("mistake", program.nextLine());
            String warning = program.nextLine();
            assertTrue(warning.contains("TestNode") && warning.contains(node.url()), warning);
            assertEquals("done", program.nextLine());
        }
    }
}
