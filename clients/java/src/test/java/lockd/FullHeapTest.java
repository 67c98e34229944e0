package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(3 * WithNode.PATIENCE_S)
class FullHeapTest extends WithNode {
    private static Object[] ballast;

    /**
     * Lets the JDK's selector threads die twice: of a full heap, and then of an interrupt while a lock is held. No
     * request runs while the heap is full, because a class is unusable for good if its initializer runs out of memory.
     */
    public static void main(String[] args) throws Exception {
        LockdClient client = LockdClient.builder().ttl(LONG_TTL).build();
        client.holders(args[0]);
        Thread.getAllStackTraces(); // initializes the classes with which the JDK reports an error
        for (long end = System.nanoTime() + 4_000_000_000L; System.nanoTime() < end;) {
            takeFreeMemory();
        }
        ballast = null;
        LockdClient.builder().ttl(LONG_TTL).build().lock(args[0]).close();
        HeldLock lock = client.lock(args[0], LockOptions.builder().interruptOnLoss(false).build());
        Thread.getAllStackTraces().keySet().stream().filter(thread -> thread.getName().endsWith("SelectorManager"))
                .forEach(Thread::interrupt);
        client.lock("other").close();
        System.out.println("held " + lock.isHeld());
        lock.lost().join();
        System.out.println("lost");
    }

    private static void takeFreeMemory() {
        for (int size = 1 << 16; size > 0;) {
            try {
                var more = new Object[size];
                more[0] = ballast;
                ballast = more;
            } catch (OutOfMemoryError e) {
                size /= 16;
            }
        }
    }

    @Test
    void clientRecoversFromAFullHeap() throws Exception {
        try (var program = new Jvm("-Xmx24m", "-cp", Jvm.classPath(), getClass().getName(), ref)) {
            assertEquals("held true", program.nextLine());
            breakLock();
            assertEquals("lost", program.nextLine());
        }
    }
}
