package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(3 * WithNode.PATIENCE_S)
class FullHeapTest extends WithNode {
    private static Object[] ballast;

    /** Holds a lock while the heap is full for 4 s, and then uses all parts of the client. */
    public static void main(String[] args) throws Exception {
        LockdClient client = LockdClient.builder().ttl(LONG_TTL).build();
        HeldLock kept = client.lock(args[0], LockOptions.builder().interruptOnLoss(false).build());
        HeldLock released = client.lock("released");
        client.lock("before").close();
        awaitStream();
        fillHeap(released);
        client.lock("released").close();
        LockdClient.builder().ttl(LONG_TTL).build().lock("new client").close();
        System.out.println("held " + kept.isHeld());
        kept.lost().join();
        System.out.println("lost");
    }

    /** A class of the JDK is unusable for good if its first use meets a full heap. So this uses a stream first. */
    private static void awaitStream() throws Exception {
        HeldLock lock = LockdClient.builder().ttl(LONG_TTL).build()
                .lock("watched", LockOptions.builder().interruptOnLoss(false).build());
        System.out.println("watching");
        lock.lost().join();
    }

    private static void fillHeap(HeldLock toRelease) {
        takeFreeMemory();
        try {
            toRelease.close();
        } catch (OutOfMemoryError e) {
            // A program would not try again.
        }
        for (long end = System.nanoTime() + 4_000_000_000L; System.nanoTime() < end;) {
            takeFreeMemory();
        }
        ballast = null;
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
        try (var program = new Jvm("-Xmx24m", "-cp", Jvm.classPath(), getClass().getName(), "kept")) {
            assertEquals("watching", program.nextLine());
            ref = "watched";
            breakLock();
            assertEquals("held true", program.nextLine());
            ref = "kept";
            breakLock();
            assertEquals("lost", program.nextLine());
        }
    }
}
