package lockd;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLParameters;

/** Reaches a node, directly or through a proxy, and signs each request in. */
final class Connections {
    /** How long a node may take to accept a connection before the proxy is tried. */
    private static final int DIRECT_MS = 250;
    private static final Duration TRIAL = Duration.ofSeconds(5);

    private final Settings settings;
    private final Tls tls;
    private final Rereader rereader;
    private final Threads threads;
    private final Map<List<Object>, HttpPool> pools = new ConcurrentHashMap<>();
    /** For the nodes to which a proxy applies: that proxy, or null while they are reached directly. */
    private final Map<Node, CompletableFuture<Proxy>> routes = new ConcurrentHashMap<>();
    private final Map<Node, String> proxyFailures = new ConcurrentHashMap<>();
    private final AtomicLong generation = new AtomicLong();
    private volatile String token;
    private boolean isClosed;

    /** Each pool is an HttpClient. {@code name} is the host whose certificate an IP address must show. */
    private record Pool(boolean isForKeepalives, String name, InetSocketAddress proxy) {
        /** {@link Node#equals} says why a record is no key. */
        List<Object> key() {
            return Arrays.asList(isForKeepalives, name, proxy);
        }
    }

    Connections(Settings settings, Tls tls, Rereader rereader, Threads threads) {
        this.settings = settings;
        this.tls = tls;
        this.rereader = rereader;
        this.threads = threads;
        token = settings.token();
        // Later, the process may be short of descriptors.
        open(new Pool(false, null, null));
        open(new Pool(true, null, null));
    }

    /** Sends a request. It does not use sendAsync, whose answers pass through the common pool. */
    HttpResponse<String> send(Node node, Call call, Json body) throws IOException, InterruptedException {
        rereader.refresh();
        Proxy proxy = route(node);
        HttpRequest.Builder request = HttpRequest.newBuilder(node.uri(call.path)).method(call.method,
                body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body.toString()));
        headers(proxy, true).forEach(request::header);
        request.header("Content-Type", "application/json");
        try {
            return open(pool(node, call.kind == Call.Kind.KEEPALIVE, proxy)).send(request.build());
        } catch (IOException | InterruptedException e) {
            routes.remove(node);
            throw e;
        }
    }

    WebSocket openWebSocket(Node node, WebSocket.Listener listener) throws IOException, InterruptedException {
        rereader.refresh();
        Proxy proxy = route(node);
        HttpPool pool = open(pool(node, false, proxy));
        WebSocket.Builder builder = pool.newWebSocketBuilder();
        headers(proxy, true).forEach(builder::header);
        URI url = URI.create(node.uri("/v1/stream").toString().replaceFirst("^http", "ws"));
        builder.connectTimeout(Duration.ofMillis(Attempt.ATTEMPT_MS));
        return pool.openWebSocket(node, () -> builder.buildAsync(url, listener));
    }

    /** Returns a number that grows when the API token changes. Streams and waiting requests must then be replaced. */
    long generation() {
        return generation.get();
    }

    void rereadToken() {
        String current = settings.currentToken().orElse(token);
        if (!current.equals(token)) {
            token = current;
            generation.incrementAndGet();
        }
    }

    /** Closes all connections, and waits for up to {@code ms} for their threads. Later requests fail. */
    void close(long ms) {
        synchronized (this) {
            isClosed = true;
        }
        pools.values().forEach(HttpPool::close);
        Threads.poll(() -> pools.values().stream().allMatch(HttpPool::isDead), ms);
        pools.clear(); // for as long as an HttpClient is reachable, the JDK keeps our class loader
    }

    /** Returns the end of an error message that says why the proxy was of no use, or an empty string. */
    String proxyFailure(Node node) {
        return proxyFailures.getOrDefault(node, "");
    }

    /** Returns the proxy if the node accepts no connection and the proxy reaches it, and else null. */
    private Proxy route(Node node) throws InterruptedException {
        Proxy proxy = Proxy.of(URI.create(node.url()), settings.environment()).orElse(null);
        try {
            return proxy == null ? null
                    : routes.computeIfAbsent(node, key -> threads.start(() -> choose(node, proxy))).get();
        } catch (ExecutionException e) {
            routes.remove(node);
            return null;
        }
    }

    private Proxy choose(Node node, Proxy proxy) throws InterruptedException {
        URI url = node.uri("/v1/leader");
        try (var socket = new Socket(java.net.Proxy.NO_PROXY)) {
            socket.connect(new InetSocketAddress(url.getHost(), Proxy.port(url)), DIRECT_MS);
            proxyFailures.remove(node);
            return null;
        } catch (IOException unreachable) {
            HttpRequest.Builder request = HttpRequest.newBuilder(url).timeout(TRIAL);
            headers(proxy, false).forEach(request::header);
            try {
                AnswerReader.check(open(pool(node, false, proxy)).send(request.build()));
                proxyFailures.remove(node);
                return proxy;
            } catch (IOException e) {
                proxyFailures.put(node, ", and through " + proxy + ": " + Transport.describe(e));
                return null;
            }
        }
    }

    private Map<String, String> headers(Proxy proxy, boolean signsIn) {
        var headers = new HashMap<String, String>();
        if (signsIn && !token.isEmpty()) {
            rereadToken();
            headers.put("Authorization", "Bearer " + token);
        }
        if (proxy != null && proxy.authorization() != null) {
            headers.put("Proxy-Authorization", proxy.authorization());
        }
        return headers;
    }

    private static Pool pool(Node node, boolean isForKeepalives, Proxy proxy) {
        boolean needsName = node.ip() != null && node.url().startsWith("https:");
        return new Pool(isForKeepalives, needsName ? URI.create(node.url()).getHost() : null,
                proxy == null ? null : proxy.address());
    }

    /** Creates a pool at its first use, and again if it has died, as it does when the heap is full. */
    private synchronized HttpPool open(Pool pool) {
        if (isClosed) {
            throw LockdClient.closed();
        }
        HttpPool present = pools.get(pool.key());
        if (present != null && !present.isDead()) {
            return present;
        }
        var created = new HttpPool(HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1).executor(pool.isForKeepalives ? threads.forKeepalives() : threads)
                .sslContext(tls.contextFor(pool.name)).sslParameters(new SSLParameters())
                .proxy(pool.proxy == null ? HttpClient.Builder.NO_PROXY : ProxySelector.of(pool.proxy))
                .build());
        pools.put(pool.key(), created);
        if (present != null) {
            present.close();
        }
        return created;
    }
}
