package lockd;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;

/** Judges what a function has returned under a lock. */
final class BlockResult {
    private BlockResult() { }

    /**
     * Returns the error of a future that has failed or was cancelled. It does not block. It also looks into finished
     * futures, arrays, and the JDK's collections, maps and optionals.
     *
     * @throws IllegalArgumentException if {@code result} is or contains work that would run after the release
     */
    static Optional<Throwable> failureOf(Object result) {
        Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>(2));
        List<Object> parts = new ArrayList<>(Collections.singleton(result));
        Throwable failure = null;
        while (!parts.isEmpty()) {
            Object value = parts.remove(parts.size() - 1);
            refuseIfLazy(value);
            Future<?> future = asFuture(value);
            Collection<?> contents = contentsOf(value);
            boolean isLeaf = future == null && contents.isEmpty();
            if (isLeaf || !seen.add(value)) {
                continue;
            }
            parts.addAll(contents);
            if (future != null) {
                refuseIf(!future.isDone(), "an unfinished future", "wait for it with get() or join()");
                try {
                    parts.add(get(future));
                } catch (ExecutionException | CancellationException e) {
                    failure = e.getCause() == null ? e : e.getCause();
                }
            }
        }
        return Optional.ofNullable(failure);
    }

    /** Leaves the collections of other libraries alone, because reading one may run a query. */
    private static Collection<?> contentsOf(Object value) {
        if (value instanceof Object[] array) {
            return Arrays.asList(array);
        }
        if (value == null || value.getClass().getModule() != Object.class.getModule()) {
            return List.of();
        }
        if (value instanceof Map<?, ?> map) {
            return List.of(new ArrayList<>(map.keySet()), new ArrayList<>(map.values()));
        }
        if (value instanceof Optional<?> optional) {
            return optional.stream().toList();
        }
        return value instanceof Collection<?> collection ? collection : List.of();
    }

    private static void refuseIfLazy(Object value) {
        refuseIf(value instanceof BaseStream<?, ?>, "a stream", "collect it, for example with toList(),");
        refuseIf(value instanceof Iterator<?>, "an iterator", "collect its items");
        refuseIf(value instanceof Flow.Publisher<?>, "a Flow.Publisher", "subscribe and wait for its last item");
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
