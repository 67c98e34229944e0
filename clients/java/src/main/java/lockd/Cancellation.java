package lockd;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Stops the waiting of other threads without interrupting them. */
final class Cancellation {
    private final CompletableFuture<Supplier<LockdException>> cause = new CompletableFuture<>();

    /** Makes each present and later wait throw an exception from {@code error}. Only the first call counts. */
    void cancel(Supplier<LockdException> error) {
        cause.complete(error);
    }

    void check() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        if (cause.isDone()) {
            throw cause.join().get();
        }
    }

    /** Waits for up to {@code ms}, and reports whether {@code work} is done. */
    boolean await(CompletableFuture<?> work, long ms) throws InterruptedException {
        Threads.await(CompletableFuture.anyOf(work, cause), ms);
        check();
        return work.isDone();
    }

    void sleep(long ms) throws InterruptedException {
        Threads.await(cause, ms);
        check();
    }
}
