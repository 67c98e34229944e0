package lockd;

import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;

/** Judges what a function has returned under a lock. */
final class BlockResult {
    /** How many finished futures inside each other are opened. A future can contain itself. */
    private static final int MAX_DEPTH = 16;

    private BlockResult() { }

    /**
     * Returns the error of a future that has failed or was cancelled. It does not block.
     *
     * @throws IllegalArgumentException if {@code result} is work that would run after the release
     */
    static Optional<Throwable> failureOf(Object result) {
        Object value = result;
        for (int depth = 0; depth < MAX_DEPTH; depth++) {
            refuseIf(value instanceof BaseStream<?, ?>, "a stream", "collect it, for example with toList(),");
            refuseIf(value instanceof Flow.Publisher<?>, "a Flow.Publisher", "subscribe and wait for its last item");
            Future<?> future = asFuture(value);
            if (future == null) {
                break;
            }
            refuseIf(!future.isDone(), "an unfinished future", "wait for it with get() or join()");
            try {
                value = get(future);
            } catch (ExecutionException | CancellationException e) {
                return Optional.of(e.getCause() == null ? e : e.getCause());
            }
        }
        return Optional.empty();
    }

    private static void refuseIf(boolean isLazy, String what, String remedy) {
        if (isLazy) {
            throw new IllegalArgumentException("the function returned " + what + ", whose work would run without the "
                    + "lock; " + remedy + " inside the function");
        }
    }

    /** Returns null for an ordinary value. */
    private static Future<?> asFuture(Object value) {
        if (value instanceof CompletableFuture<?> future) {
            return future.toCompletableFuture(); // a minimal stage supports none of the methods of Future
        }
        if (value instanceof Future<?> future) {
            return future;
        }
        if (value instanceof CompletionStage<?> stage) { // it need not support toCompletableFuture
            var copy = new CompletableFuture<Object>();
            stage.whenComplete((result, error) -> {
                if (error == null) {
                    copy.complete(result);
                } else {
                    copy.completeExceptionally(error);
                }
            });
            return copy;
        }
        return null;
    }

    /** Some futures refuse an interrupted thread even if they are done. An interrupt stays pending. */
    private static Object get(Future<?> done) throws ExecutionException {
        boolean isInterrupted = Thread.interrupted();
        try {
            return done.get();
        } catch (InterruptedException e) {
            isInterrupted = true;
            throw new ExecutionException(e);
        } finally {
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
