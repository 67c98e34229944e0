package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LazyWorkTest extends WithNode {
    /** Returns a stage of another library, which is not a Future and cannot become one. */
    private static Object foreign(CompletableFuture<?> future) {
        return Proxy.newProxyInstance(LazyWorkTest.class.getClassLoader(), new Class<?>[] {CompletionStage.class},
                (proxy, method, arguments) -> {
                    if (method.getName().equals("toCompletableFuture")) {
                        throw new UnsupportedOperationException();
                    }
                    return method.invoke(future, arguments);
                });
    }

    private static Future<?> finished(Callable<?> work) {
        var task = new FutureTask<>(work);
        task.run();
        return task;
    }

    @Test
    void workThatHasNotRunIsRefusedAsAFailure() throws Exception {
        track(ref);
        var pending = new CompletableFuture<>();
        Flow.Publisher<String> publisher = subscriber -> { };
        List<Object> results = List.of(new CompletableFuture<>(), new CompletableFuture<>().minimalCompletionStage(),
                new FutureTask<>(() -> 1), foreign(new CompletableFuture<>()), Stream.of(1), IntStream.of(1), publisher,
                CompletableFuture.completedFuture(Stream.of(1)), finished(CompletableFuture::new),
                Stream.of(1).iterator(), List.of("a", List.of(pending)), new Object[] {null, pending},
                Map.of(pending, "a"), Map.of("a", pending), Optional.of(pending));
        int failures = 0;
        for (Object lazy : results) {
            var refusal = assertThrows(IllegalArgumentException.class, () -> client.withLock(ref, TRY, lock -> lazy));
            assertTrue(refusal.getMessage().matches(".*without the lock; .* inside the function"));
            failures++;
            assertEquals("no success, " + failures + " failed", outcomes(ref));
        }
        assertThrows(IllegalArgumentException.class, () -> client.campaign(ref, KEEP, lock -> Stream.of(1)));
        assertEquals("java.lang.IllegalArgumentException", client.holders(ref).get(0).failure());
    }

    @Test
    void futureThatHasFailedIsAFailure() throws Exception {
        track(ref);
        var error = new IOException("disk full");
        List<Object> results = List.of(CompletableFuture.failedFuture(error), CompletableFuture.failedStage(error),
                foreign(CompletableFuture.failedFuture(error)), finished(() -> CompletableFuture.failedFuture(error)),
                List.of(CompletableFuture.completedFuture(1), CompletableFuture.failedFuture(error)),
                finished(() -> {
                    throw error;
                }));
        int failures = 0;
        for (Object failed : results) {
            assertSame(failed, client.withLock(ref, JOB, lock -> failed));
            failures++;
            assertEquals("no success, " + failures + " failed", outcomes(ref));
        }
        assertEquals("java.io.IOException", client.lock(ref, TRY).previousFailure().orElseThrow().cause());
    }

    @Test
    void cancelledFutureIsNoSuccess() throws Exception {
        track(ref);
        var cancelled = new CompletableFuture<>();
        cancelled.cancel(true);
        client.withLock(ref, JOB, lock -> cancelled);
        assertEquals("no success, 0 failed", outcomes(ref));
    }

    @Test
    void ordinaryValueIsASuccess() throws Exception {
        var circular = new CompletableFuture<Object>();
        circular.complete(circular);
        List<Object> results = Arrays.asList(null, "text", List.of(1), Map.of(1, 2), new int[1], Optional.empty(),
                Path.of("a"), List.of(circular), CompletableFuture.completedFuture(1), circular,
                CompletableFuture.completedStage(1), foreign(CompletableFuture.completedFuture(1)), finished(() -> 1));
        for (int i = 0; i < results.size(); i++) {
            String name = ref + "/" + i;
            Object value = results.get(i);
            track(name);
            assertSame(value, client.withLock(name, JOB, lock -> value));
            assertEquals("success, 0 failed", outcomes(name), name);
        }
    }
}
