package lockd;

import java.io.IOException;
import java.net.http.WebSocket;
import java.util.Map;
import java.util.Queue;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** A WebSocket to one node (docs/STREAM.md). It carries many requests at once, and reports losses. */
final class Stream implements WebSocket.Listener, AutoCloseable {
    private static final long PROBE_EVERY_MS = 1000;
    /** A proxy may answer pings itself, so the probe is a request. Nodes answer it without their leader. */
    private static final String PROBE_PATH = "/v1/runs?run_id=probe&consistency=stale";
    /** A stream that is silent for that long is closed. */
    private static final long SILENCE_MS = 5000;
    /** A message of that many characters takes no further request. With the longest one, it is still below 256 KiB. */
    private static final int FULL_MESSAGE_LENGTH = 16 << 10;

    private final Threads threads;
    private final Ticker ticker;
    private final Consumer<String> onLoss;
    private final Map<Long, Pending> pending = new ConcurrentHashMap<>();
    private final AtomicLong lastId = new AtomicLong();
    private final Queue<String> outbox = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean isFlushScheduled = new AtomicBoolean();
    private final StringBuilder message = new StringBuilder();
    /** Completes when the stream has closed, exceptionally if it has failed. */
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    /** The last write. A WebSocket takes one at a time. */
    private CompletableFuture<WebSocket> written;
    private volatile long heardAt;
    private volatile boolean closesWhenIdle;
    /** No other request was pending when the last one was sent. */
    private volatile boolean wasAlone;
    private long lastIdAtTick;

    private record Pending(CompletableFuture<Json> answer, long pollMs) { }

    Stream(Threads threads, Ticker ticker, Consumer<String> onLoss) {
        this.threads = threads;
        this.ticker = ticker;
        this.onLoss = onLoss;
    }

    synchronized void start(WebSocket socket) {
        written = CompletableFuture.completedFuture(socket);
        heardAt = Clock.awake();
        closed.whenComplete((nothing, error) -> {
            socket.abort();
            pending.values().forEach(request -> fail(request.answer));
        });
        ticker.after(PROBE_EVERY_MS, this::tick);
    }

    /** Completes {@code answer}. Like a node over HTTP, it holds back the answer "queued" for {@code pollMs}. */
    void send(Call call, long pollMs, CompletableFuture<Json> answer) {
        long id = lastId.incrementAndGet();
        pending.put(id, new Pending(answer, pollMs));
        if (isClosed()) {
            fail(answer);
        } else if (!answer.isDone()) {
            // A lone caller saves a switch between threads. With several, that delay lets their requests gather.
            boolean isAlone = pending.size() == 1;
            Executor writer = isAlone && wasAlone ? Runnable::run : threads;
            wasAlone = isAlone;
            write(Json.of("id", id, "method", call.method, "path", call.path, "body", call.encodedBody()), writer);
        }
        answer.whenComplete((body, error) -> {
            if (pending.remove(id) != null && call.pollUntil != null) {
                write(Json.of("id", id, "cancel", true), threads);
            }
        });
    }

    /** Returns a future that completes when the stream has closed, exceptionally if it has failed. */
    CompletableFuture<Void> closeWhenIdle() {
        closesWhenIdle = true;
        return closed;
    }

    boolean isClosed() {
        return closed.isDone();
    }

    @Override
    public void close() {
        closed.complete(null);
    }

    private static void fail(CompletableFuture<?> future) {
        future.completeExceptionally(new IOException("the stream has closed"));
    }

    private void tick() {
        boolean isIdle = pending.isEmpty() && lastId.get() == lastIdAtTick;
        if (closesWhenIdle && isIdle) {
            close();
        } else if (Clock.awake() - heardAt > SILENCE_MS) {
            fail(closed);
        } else if (!isClosed()) {
            lastIdAtTick = lastId.incrementAndGet();
            write(Json.of("id", lastIdAtTick, "method", "GET", "path", PROBE_PATH), threads);
            ticker.after(PROBE_EVERY_MS, this::tick);
        }
    }

    private void write(Json request, Executor writer) {
        outbox.add(request.toString());
        boolean wasScheduled = isFlushScheduled.getAndSet(true);
        try {
            if (!wasScheduled) {
                scheduleFlush(writer);
            }
        } catch (OutOfMemoryError e) {
            isFlushScheduled.set(false);
            throw e;
        }
    }

    /** Sends the requests that are ready in one message, so that they share a write and usually a log entry. */
    private CompletableFuture<WebSocket> flush(WebSocket socket) {
        isFlushScheduled.set(false);
        if (outbox.isEmpty()) {
            return CompletableFuture.completedFuture(socket);
        }
        var batch = new StringJoiner(",", "[", "]");
        while (!outbox.isEmpty() && batch.length() < FULL_MESSAGE_LENGTH) {
            batch.add(outbox.remove());
        }
        boolean isFull = batch.length() >= FULL_MESSAGE_LENGTH;
        CompletableFuture<WebSocket> sent = socket.sendText(batch.toString(), true);
        return isFull ? sent.thenComposeAsync(this::flush, threads) : sent;
    }

    private synchronized void scheduleFlush(Executor writer) {
        written = written.thenComposeAsync(this::flush, writer);
        written.exceptionally(error -> {
            fail(closed);
            return null;
        });
    }

    private void receive(Json entry) {
        if (entry.has("lost")) {
            onLoss.accept(entry.object("lost").text("session"));
        }
        long status = entry.number("status");
        Json body = entry.object("body");
        Pending request = status == 202 ? pending.get(entry.number("id")) : pending.remove(entry.number("id"));
        if (request == null) {
            return;
        } else if (status == 202) {
            ticker.after(request.pollMs, () -> request.answer.complete(body));
        } else if (status >= 300) {
            request.answer.completeExceptionally(new RefusedException(body));
        } else {
            request.answer.complete(body);
        }
    }

    @Override
    public CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean isLast) {
        heardAt = Clock.awake();
        try {
            if (message.append(part).length() > AnswerReader.MAX_BYTES) {
                throw new IOException("the message is too long");
            } else if (isLast) {
                Json.parseArray(message.toString()).forEach(this::receive);
                message.setLength(0);
            }
            socket.request(1);
        } catch (IOException e) {
            fail(closed);
        }
        return null;
    }

    @Override
    public CompletionStage<?> onClose(WebSocket socket, int code, String reason) {
        fail(closed);
        return null;
    }

    @Override
    public void onError(WebSocket socket, Throwable error) {
        fail(closed);
    }
}
