import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;
import java.time.Duration;
import java.util.Scanner;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import lockd.HeldLock;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.RefusedException;
import lockd.UnavailableException;

/** The Java program of the crowd test. test/clients/doc.go describes its input and output. */
final class Crowd {
    private static final LockdClient CLIENT = LockdClient.builder().ttl(Duration.ofSeconds(45)).build();
    private static final ScheduledExecutorService TIMER = Executors.newSingleThreadScheduledExecutor();

    public static void main(String[] args) {
        var lines = new Scanner(System.in);
        while (lines.hasNextLine()) {
            String line = lines.nextLine();
            if (line.equals("measure")) {
                System.out.println("usage " + liveHeap() + " 0");
            } else {
                new Thread(() -> callEach(line)).start();
            }
        }
        System.exit(0);
    }

    /** The current usage would include the allocation buffer of each thread that has run since the collection. */
    private static long liveHeap() {
        System.gc();
        return ManagementFactory.getMemoryPoolMXBeans().stream().filter(pool -> pool.getType() == MemoryType.HEAP)
                .mapToLong(pool -> pool.getCollectionUsage().getUsed()).sum();
    }

    private static void callEach(String line) {
        for (String text : line.split(";")) {
            String[] words = text.split(" ");
            var call = new Call(words[0]);
            call.run(words[1], Long.parseLong(words[2]), Long.parseLong(words[3]), Long.parseLong(words[4]));
        }
    }

    private static final class Call {
        private final String id;
        private final long began = System.nanoTime();
        /** Is null once the acquire has returned, so that a late cancellation interrupts nothing else. */
        private Thread waiter = Thread.currentThread();

        Call(String id) {
            this.id = id;
        }

        void run(String ref, long waitMs, long cancelMs, long holdMs) {
            if (cancelMs > 0) {
                TIMER.schedule(this::cancel, cancelMs, TimeUnit.MILLISECONDS);
            }
            try {
                HeldLock lock = acquire(ref, waitMs);
                report("held", lock.token());
                Thread.sleep(holdMs);
                report("releasing", "");
                lock.release();
                report("released", "");
            } catch (InterruptedException e) {
                report("cancelled", "");
            } catch (RefusedException e) {
                report(e.code(), e);
            } catch (RuntimeException e) {
                report(e instanceof UnavailableException ? "unavailable" : "failed", e);
            }
        }

        private HeldLock acquire(String ref, long waitMs) throws InterruptedException {
            try {
                return CLIENT.lock(ref, LockOptions.builder().maxWait(Duration.ofMillis(waitMs)).build());
            } finally {
                synchronized (this) {
                    waiter = null;
                    Thread.interrupted();
                }
            }
        }

        private synchronized void cancel() {
            if (waiter != null) {
                waiter.interrupt();
            }
        }

        private void report(String event, Object detail) {
            long ms = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - began);
            System.out.println(event + " " + id + " " + ms + " " + detail.toString().replace('\n', ' '));
        }
    }
}
