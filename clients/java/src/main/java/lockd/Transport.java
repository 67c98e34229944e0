package lockd;

import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpResponse;
import java.net.http.WebSocketHandshakeException;
import java.nio.channels.UnresolvedAddressException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** Sends one request to one node: over a connection of its own, or over a stream if there are many. */
final class Transport {
    /** How many commands and queries get a connection each, until a stream is open. */
    private static final int MAX_CONNECTIONS = 32;
    /**
     * The same with TLS and few processors, at first. On a fraction of a core, more handshakes at once would all time
     * out, and so would their repeats.
     */
    private static final int FEW_CONNECTIONS = 4;
    private static final int FEW_PROCESSORS = 2;
    /** So many requests without a pause open a stream, even if they come from one caller. */
    private static final int LONG_SERIES = 32;
    private static final long HTTP_PAUSE_MS = 500;
    /** A longer body could make the node close a stream, which others share. */
    private static final int MAX_STREAM_BODY_LENGTH = 64 << 10;
    /** How long a node whose stream has failed is not asked for another. */
    private static final long NO_STREAM_MS = 5000;
    /** How often a waiting request asks again if it gets neither a connection of its own nor a stream. */
    private static final long ASK_EVERY_MS = 1000;

    private final Connections connections;
    private final Nodes nodes;
    private final Threads threads;
    private final Ticker ticker;
    private final AtomicInteger connectionLimit;
    private final Semaphore free;
    private final ThreadPoolExecutor withoutStream;
    /** By {@link #streamKey}. */
    private final Map<List<Object>, CompletableFuture<Stream>> streams = new ConcurrentHashMap<>();
    private final WarmUp warmUp = new WarmUp();
    /** How many requests were sent over HTTP without a pause. */
    private final AtomicLong seriesLength = new AtomicLong();
    private volatile long lastHttpAt;

    Transport(Connections connections, Nodes nodes, Threads threads, Ticker ticker) {
        this.connections = connections;
        this.nodes = nodes;
        this.threads = threads;
        this.ticker = ticker;
        boolean usesTls = nodes.given().stream().anyMatch(node -> node.url().startsWith("https:"));
        boolean isSmall = Runtime.getRuntime().availableProcessors() <= FEW_PROCESSORS;
        connectionLimit = new AtomicInteger(usesTls && isSmall ? FEW_CONNECTIONS : MAX_CONNECTIONS);
        free = new Semaphore(connectionLimit.get());
        withoutStream = threads.queue(connectionLimit.get());
    }

    void close() {
        withoutStream.shutdownNow();
        streams.values().forEach(opening -> opening.thenAccept(Stream::close));
    }

    /** Returns the body of the answer, or RefusedException. Cancelling the future gives the request up. */
    CompletableFuture<Json> send(Node node, Call call, Long pollMs) {
        boolean isUrgent = call.kind == Call.Kind.PROBE || call.kind == Call.Kind.KEEPALIVE;
        boolean prefersHttp = !isUrgent && !prefersStream(node);
        if (prefersHttp) {
            noteHttp(node);
        }
        boolean isCounted = prefersHttp && free.tryAcquire();
        if (isUrgent || isCounted || isTooLongForStream(call)) {
            return sendAlone(node, call, pollMs, isCounted ? 1 : 0);
        }
        var answer = new CompletableFuture<Json>();
        sharedStream(node).whenComplete((stream, error) -> {
            if (stream != null) {
                stream.send(call, pollMs == null ? 0 : pollMs, answer);
            } else if (!answer.isDone()) {
                askWithoutWaiting(node, call, pollMs, answer);
            }
        });
        return answer;
    }

    private static boolean isTooLongForStream(Call call) {
        return call.body != null && call.encodedBody().text().length() > MAX_STREAM_BODY_LENGTH;
    }

    /** An open stream costs far less than HTTP. An occasional request stays with HTTP, which names the leader. */
    private boolean prefersStream(Node node) {
        CompletableFuture<Stream> opening = streams.get(streamKey(node));
        boolean isHttpIdle = free.availablePermits() == connectionLimit.get();
        boolean isHttpDue = isHttpIdle && Clock.now() - lastHttpAt >= HTTP_PAUSE_MS;
        return opening != null && isOpen(opening) && !isHttpDue;
    }

    /** Counts a request over HTTP. After a long series, it opens a stream in the background. */
    private void noteHttp(Node node) {
        long now = Clock.now();
        if (now - lastHttpAt >= HTTP_PAUSE_MS) {
            seriesLength.set(0);
        }
        lastHttpAt = now;
        long length = seriesLength.incrementAndGet();
        if (length >= LONG_SERIES) {
            sharedStream(node);
        }
    }

    private static boolean isOpen(CompletableFuture<Stream> opening) {
        return opening.isDone() && !opening.isCompletedExceptionally() && !opening.join().isClosed();
    }

    private CompletableFuture<Json> sendAlone(Node node, Call call, Long pollMs, int permits) {
        try {
            Executor executor = call.kind == Call.Kind.KEEPALIVE ? threads.forKeepalives() : threads;
            var answer = Threads.complete(new CompletableFuture<Json>(), executor, () -> overHttp(node, call, pollMs));
            answer.whenComplete((body, error) -> free.release(permits));
            return answer;
        } catch (OutOfMemoryError e) {
            free.release(permits);
            throw e;
        }
    }

    /**
     * Opens a stream that reports the sessions which have lost something. A slow handshake goes on while
     * {@code isWanted} says so, unless that is null.
     */
    Stream openStream(Node node, Consumer<String> onLoss, BooleanSupplier isWanted)
            throws IOException, InterruptedException {
        var stream = new Stream(threads, ticker, onLoss);
        try {
            stream.start(connections.openWebSocket(node, stream, isWanted));
        } catch (IOException e) {
            if (isStreamRefused(e)) {
                warmUp.skip();
            }
            throw e;
        }
        return stream;
    }

    private static boolean isStreamRefused(Throwable error) {
        return error != null && (error instanceof WebSocketHandshakeException || isStreamRefused(error.getCause()));
    }

    /**
     * Allows one more connection, and reports whether it could. Without a stream, a waiting request needs one of its
     * own to get its grant at once.
     */
    private synchronized boolean addConnection() {
        if (connectionLimit.get() == MAX_CONNECTIONS) {
            return false;
        }
        int limit = connectionLimit.incrementAndGet();
        free.release();
        withoutStream.setMaximumPoolSize(limit);
        withoutStream.setCorePoolSize(limit);
        return true;
    }

    String proxyFailure(Node node) {
        return connections.proxyFailure(node);
    }

    /** Returns the message of an error. Those of an HttpClient often have none. */
    static String describe(Throwable error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause.getMessage() != null || cause instanceof UnresolvedAddressException) {
                return cause.getMessage() != null ? cause.getMessage() : "the name is unknown";
            }
        }
        return error instanceof ConnectException ? "cannot connect" : error.toString();
    }

    /** A stream of an earlier generation gets no further request, and so closes after its last response. */
    private List<Object> streamKey(Node node) {
        return List.of(node, connections.generation());
    }

    private CompletableFuture<Stream> sharedStream(Node node) {
        List<Object> key = streamKey(node);
        CompletableFuture<Stream> present = streams.get(key);
        if (present != null) {
            return present;
        }
        var opening = new CompletableFuture<Stream>();
        ticker.after(NO_STREAM_MS, () -> forgetUnlessOpen(key, opening));
        present = streams.putIfAbsent(key, opening);
        if (present != null) {
            return present;
        }
        opening.thenCompose(Stream::closeWhenIdle).whenComplete((closed, error) -> {
            if (error == null) {
                streams.remove(key, opening);
            } else {
                CompletableFuture<Stream> failed = CompletableFuture.failedFuture(error);
                ticker.after(NO_STREAM_MS, () -> streams.remove(key, failed));
                streams.replace(key, opening, failed);
            }
        });
        return Threads.complete(opening, threads, () -> openStream(node, session -> { }, null));
    }

    /** With a full heap, a future may never complete, or may not run its dependents. */
    private void forgetUnlessOpen(List<Object> key, CompletableFuture<Stream> opening) {
        if (isOpen(opening)) {
            ticker.after(NO_STREAM_MS, () -> forgetUnlessOpen(key, opening));
        } else {
            streams.remove(key, opening);
        }
    }

    private void askWithoutWaiting(Node node, Call call, Long pollMs, CompletableFuture<Json> answer) {
        var asking = new CompletableFuture<Json>();
        answer.whenComplete((body, error) -> asking.cancel(true));
        asking.whenComplete((body, error) -> {
            if (error != null) {
                answer.completeExceptionally(error);
            } else {
                boolean isQueued = pollMs != null && body.text("result").equals("queued");
                boolean hasRoom = (isQueued || warmUp.isOver()) && addConnection();
                ticker.after(isQueued && !hasRoom ? Math.min(pollMs, ASK_EVERY_MS) : 0, () -> answer.complete(body));
            }
        });
        Threads.complete(asking, withoutStream, () -> overHttp(node, call, pollMs == null ? null : 0L));
    }

    private Json overHttp(Node node, Call call, Long pollMs) throws IOException, InterruptedException {
        warmUp.noteRequest();
        try {
            HttpResponse<String> answer =
                    connections.send(node, call, pollMs == null ? call.body : call.body.with("poll", pollMs + "ms"));
            AnswerReader.check(answer);
            warmUp.noteResponse();
            nodes.noteLeader(answer.headers().firstValue("Lockd-Leader").orElse(""));
            Json body = Json.parse(answer.body());
            if (answer.statusCode() >= 300) {
                throw new RefusedException(body);
            }
            return body;
        } catch (IOException | InternalError e) {
            boolean hasFreedFile = SpareFiles.areNeeded(e) && call.spares.free();
            if (hasFreedFile) {
                return overHttp(node, call, pollMs);
            }
            throw new IOException(describe(e) + proxyFailure(node), e);
        }
    }
}
