package lockd;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * An HttpClient that can be closed, and that tells when an error has killed its selector thread. Java 21 has methods
 * for both. Before that, this class finds the thread by its name, and interrupts it to close the connections.
 */
final class HttpPool {
    private static final boolean HAS_SHUTDOWN = Runtime.version().feature() >= 21;

    private final HttpClient client;
    /** Is null from Java 21 on. */
    private final Thread selector;
    /** The nodes whose last handshake is late. The JDK finishes handshakes in the common pool, which may be full. */
    private final Set<Node> overdue = ConcurrentHashMap.newKeySet();
    /** The threads that wait for a response. It guards itself. */
    private final Set<Thread> senders = new HashSet<>();
    /** When each node first responded, by System.nanoTime. From then on, the pool may have idle connections to it. */
    private final Map<Node, Long> reachedAt = new ConcurrentHashMap<>();
    private volatile boolean isDistrusted;

    HttpPool(HttpClient client) {
        this.client = client;
        selector = HAS_SHUTDOWN ? null : findSelector(client);
    }

    HttpResponse<String> send(Node node, HttpRequest request) throws IOException, InterruptedException {
        try {
            synchronized (senders) {
                senders.add(Thread.currentThread());
            }
            HttpResponse<String> response = client.send(request, AnswerReader::new);
            reachedAt.putIfAbsent(node, System.nanoTime());
            return response;
        } finally {
            synchronized (senders) {
                senders.remove(Thread.currentThread());
            }
        }
    }

    /** Reports whether {@code node} had responded by {@code time}, which is from System.nanoTime. */
    boolean hadReached(Node node, long time) {
        Long first = reachedAt.get(node);
        return first != null && first - time <= 0;
    }

    /** Marks the pool for replacement. An HttpClient has no method that drops its idle connections. */
    void distrust() {
        isDistrusted = true;
    }

    boolean isDistrusted() {
        return isDistrusted;
    }

    WebSocket.Builder newWebSocketBuilder() {
        return client.newWebSocketBuilder();
    }

    /** Starts a handshake with {@code node}, and waits for it. {@code isWanted} may be null, or prolong that. */
    WebSocket openWebSocket(Node node, Supplier<CompletableFuture<WebSocket>> start, BooleanSupplier isWanted)
            throws IOException, InterruptedException {
        if (overdue.contains(node)) {
            throw new IOException("the last handshake has not finished");
        }
        CompletableFuture<WebSocket> handshake = start.get();
        WebSocket socket = null;
        try {
            long end = Clock.now() + Connections.MAX_HANDSHAKE_MS;
            boolean isDone;
            do {
                isDone = Threads.await(handshake, Attempt.ATTEMPT_MS);
            } while (!isDone && isWanted != null && isWanted.getAsBoolean() && Clock.now() < end);
            socket = handshake.exceptionally(error -> null).getNow(null);
        } finally {
            if (socket == null) {
                handshake.thenAccept(WebSocket::abort);
            }
        }
        if (socket == null) {
            overdue.add(node);
            handshake.whenComplete((late, error) -> overdue.remove(node));
            throw new IOException("the node offers no stream", handshake.handle((late, error) -> error).getNow(null));
        }
        return socket;
    }

    /** Reports whether the client will never answer again. */
    boolean isDead() {
        if (HAS_SHUTDOWN) {
            return (Boolean) invoke("isTerminated");
        }
        return selector != null && !selector.isAlive();
    }

    /** Begins to close the connections and to stop the selector thread. */
    void close() {
        synchronized (senders) { // a dead client may leave them waiting
            senders.forEach(Thread::interrupt);
        }
        if (HAS_SHUTDOWN) {
            invoke("shutdownNow");
        } else if (selector != null) {
            selector.interrupt();
        }
    }

    private Object invoke(String method) {
        try {
            return HttpClient.class.getMethod(method).invoke(client);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("HttpClient." + method + " has failed", e);
        }
    }

    /** The text of a client ends with its id in parentheses. Its thread is in the group of its creator. */
    private static Thread findSelector(HttpClient client) {
        String name = client.toString().replaceFirst(".*\\((\\d+)\\)$", "HttpClient-$1-SelectorManager");
        Thread[] threads = new Thread[0];
        int count = 0;
        while (count == threads.length) {
            threads = new Thread[2 * count + Thread.activeCount() + 1];
            count = Thread.enumerate(threads);
        }
        return Arrays.stream(threads, 0, count).filter(each -> each.getName().equals(name)).findAny().orElse(null);
    }
}
