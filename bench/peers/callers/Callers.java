import java.time.Duration;
import java.util.ArrayList;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.LongAdder;
import lockd.HeldLock;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdClient;

/** Takes locks from many threads. See doc.go. */
final class Callers {
    private static final Duration TTL = Duration.ofSeconds(3);

    private final LongAdder cycles = new LongAdder();
    private final LongAdder lost = new LongAdder();

    public static void main(String[] args) throws InterruptedException, ExecutionException {
        try (var client = LockdClient.builder().ttl(TTL).build(); var input = new Scanner(System.in)) {
            HeldLock witness = client.lock("witness", LockOptions.builder().interruptOnLoss(false).build());
            while (input.hasNextInt()) {
                new Callers().run(client, witness, input.nextInt(), input.nextInt(), input.nextInt());
            }
        }
    }

    private void run(LockdClient client, HeldLock witness, int callers, int locks, int millis)
            throws InterruptedException, ExecutionException {
        var deadline = new CompletableFuture<Long>();
        var tasks = new ArrayList<FutureTask<Void>>();
        for (int i = 0; i < callers; i++) {
            String name = "w/" + i % locks;
            var task = new FutureTask<>(() -> call(client, name, deadline.get()));
            tasks.add(task);
            new Thread(task).start();
        }
        long began = System.nanoTime();
        deadline.complete(began + Duration.ofMillis(millis).toNanos());
        for (var task : tasks) {
            task.get();
        }
        System.out.println(cycles + " " + (System.nanoTime() - began) / 1e9 + " " + lost + " " + !witness.isHeld());
    }

    private Void call(LockdClient client, String name, long deadline) throws InterruptedException {
        while (System.nanoTime() - deadline < 0) {
            try {
                client.lock(name).close();
                cycles.increment();
            } catch (LockLostException e) {
                lost.increment();
            }
        }
        return null;
    }
}
