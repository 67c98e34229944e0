package lockd;

import java.util.Iterator;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Runs delayed tasks, and samples the {@link Clock} so that it can tell a stall. Unlike the JDK's timers, it takes no
 * lock, and repeats a task that has run out of memory.
 */
final class Ticker {
    private static final long TICK_MS = 50;
    /** It outlasts the longest wait between two calls of {@link #wake}. */
    private static final int IDLE_TICKS = 200;

    private final Queue<Delayed> tasks = new ConcurrentLinkedQueue<>();
    private final Loop loop;
    private volatile int ticksLeft;

    private record Delayed(long dueAt, Runnable task) { }

    Ticker(Threads threads) {
        loop = new Loop(threads, "ticker", () -> ticksLeft > 0 || !tasks.isEmpty(), this::tick);
    }

    /** Keeps the clock sampled for the next 10 s. */
    void wake() {
        ticksLeft = IDLE_TICKS;
        loop.wake();
    }

    /** Runs a task that does not block after {@code ms}, or now if that is 0. */
    void after(long ms, Runnable task) {
        if (ms == 0) {
            task.run();
            return;
        }
        tasks.add(new Delayed(Clock.now() + ms, task));
        wake();
    }

    void clear() {
        tasks.clear();
    }

    private void tick() throws InterruptedException {
        Thread.sleep(TICK_MS);
        ticksLeft--;
        long time = Clock.sample().at();
        for (Iterator<Delayed> all = tasks.iterator(); all.hasNext();) {
            Delayed next = all.next();
            if (next.dueAt <= time) {
                run(next.task);
                all.remove();
            }
        }
    }

    private static void run(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | LinkageError e) { // repeating it would hold up all later tasks
            Log.warn("a background task has failed: " + e);
        }
    }
}
