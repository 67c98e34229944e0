package lockd;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;

/** The client's own threads. They are daemons, exit when they are idle, and do not depend on the common pool. */
final class Threads {
    private static final long IDLE_MS = 10_000;

    /** Runs each task at once, so a task may block. */
    static final Executor WORKERS = pool(Integer.MAX_VALUE, new SynchronousQueue<>());
    private static final ScheduledThreadPoolExecutor TIMER =
            new ScheduledThreadPoolExecutor(1, task -> daemon("timer", task));

    static {
        TIMER.setKeepAliveTime(IDLE_MS, TimeUnit.MILLISECONDS);
        TIMER.allowCoreThreadTimeOut(true);
    }

    private Threads() { }

    static Thread daemon(String name, Runnable task) {
        var thread = new Thread(null, task, "lockd-" + name, 0, false);
        thread.setDaemon(true);
        return thread;
    }

    /** Returns an executor that runs up to {@code size} tasks at a time, and queues the others. */
    static Executor queue(int size) {
        return pool(size, new LinkedBlockingQueue<>());
    }

    private static Executor pool(int size, BlockingQueue<Runnable> queue) {
        int core = queue instanceof SynchronousQueue ? 0 : size;
        var pool = new ThreadPoolExecutor(core, size, IDLE_MS, TimeUnit.MILLISECONDS, queue, t -> daemon("worker", t));
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    /** Runs a task that does not block after {@code ms}. */
    static void after(long ms, Runnable task) {
        TIMER.schedule(task, ms, TimeUnit.MILLISECONDS);
    }

    static <T> CompletableFuture<T> start(Callable<T> work) {
        return complete(new CompletableFuture<>(), WORKERS, work);
    }

    /** Completes {@code result} with the outcome of {@code work}. If it completes earlier, work is interrupted. */
    static <T> CompletableFuture<T> complete(CompletableFuture<T> result, Executor executor, Callable<T> work) {
        var isOver = new AtomicBoolean();
        var task = new FutureTask<>(() -> {
            try {
                T value = work.call();
                return !isOver.getAndSet(true) && result.complete(value);
            } catch (Exception | Error e) {
                return !isOver.getAndSet(true) && result.completeExceptionally(e);
            }
        });
        result.whenComplete((value, error) -> {
            if (!isOver.getAndSet(true)) {
                task.cancel(true);
            }
        });
        executor.execute(task);
        return result;
    }

    /** Waits for up to {@code ms}, and reports whether {@code work} is done. */
    static boolean await(Future<?> work, long ms) throws InterruptedException {
        try {
            work.get(ms, TimeUnit.MILLISECONDS);
            return true;
        } catch (ExecutionException | CancellationException | TimeoutException e) {
            return work.isDone();
        }
    }

    /** Is {@link #await} for a clean-up. An interrupt stays pending. */
    static boolean awaitUninterruptibly(Future<?> work, long ms) {
        long end = Clock.now() + ms;
        boolean isInterrupted = false;
        try {
            while (true) {
                try {
                    return await(work, end - Clock.now());
                } catch (InterruptedException e) {
                    isInterrupted = true;
                }
            }
        } finally {
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Sleeps in one of the client's threads, which an interrupt must not stop. */
    static void pause(long ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException e) {
            // The caller's loop only comes round early.
        }
    }
}
