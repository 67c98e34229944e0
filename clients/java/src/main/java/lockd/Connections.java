package lockd;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/** Reaches a node, directly or through a proxy, and signs each request in. */
final class Connections {
    /** How long a node may take to accept a connection before the proxy is tried. */
    private static final int DIRECT_MS = 250;
    /** How long a new client waits for a TCP connection while other nodes are untried. */
    private static final int FIRST_DIAL_MS = 500;
    /** For the stream that watches the locks. A node is slow while a fleet reconnects. */
    static final long MAX_HANDSHAKE_MS = 10_000;
    private static final Duration TRIAL = Duration.ofSeconds(5);

    private final Settings settings;
    private final Rereader rereader;
    private final Lookups lookups;
    private final Threads threads;
    private final HttpPools pools;
    /** For the nodes to which a proxy applies: that proxy, or null while they are reached directly. */
    private final Map<Node, CompletableFuture<Proxy>> routes = new ConcurrentHashMap<>();
    private final Map<Node, String> proxyFailures = new ConcurrentHashMap<>();
    /** For each node, the last IP address at which lockd has responded to a request without the host's name. */
    private final Map<Node, String> confirmedIps = new ConcurrentHashMap<>();
    /** The checks of {@link #isOff} that are under way. Calls share them. */
    private final Map<Node, CompletableFuture<Boolean>> dials = new ConcurrentHashMap<>();
    private final AtomicLong generation = new AtomicLong();
    private volatile String token;

    Connections(Settings settings, Tls tls, Rereader rereader, Lookups lookups, Threads threads, Ticker ticker) {
        this.settings = settings;
        this.rereader = rereader;
        this.lookups = lookups;
        this.threads = threads;
        token = settings.token();
        pools = new HttpPools(tls, threads, ticker);
    }

    /** Sends a request. It does not use sendAsync, whose answers pass through the common pool. */
    HttpResponse<String> send(Node node, Call call, Json body) throws IOException, InterruptedException {
        rereader.refresh();
        Proxy proxy = route(node);
        try {
            Node target = proxy == null ? locate(node, call.kind) : node;
            HttpRequest.Builder request = HttpRequest.newBuilder(target.uri(call.path)).method(call.method,
                    body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body.toString()));
            headers(proxy, true).forEach(request::header);
            request.header("Content-Type", "application/json");
            return pools.get(target, call.kind, locate(proxy)).send(node, request.build());
        } catch (IOException | InterruptedException e) {
            routes.remove(node);
            throw e;
        }
    }

    WebSocket openWebSocket(Node node, WebSocket.Listener listener, BooleanSupplier isWanted)
            throws IOException, InterruptedException {
        rereader.refresh();
        Proxy proxy = route(node);
        Node target = proxy == null ? locate(node, Call.Kind.COMMAND) : node;
        HttpPool pool = pools.get(target, Call.Kind.COMMAND, locate(proxy));
        WebSocket.Builder builder = pool.newWebSocketBuilder();
        headers(proxy, true).forEach(builder::header);
        URI url = URI.create(target.uri("/v1/stream").toString().replaceFirst("^http", "ws"));
        builder.connectTimeout(Duration.ofMillis(isWanted == null ? Attempt.ATTEMPT_MS : MAX_HANDSHAKE_MS));
        return pool.openWebSocket(node, () -> builder.buildAsync(url, listener), isWanted);
    }

    /**
     * Returns a number that grows when the API token changes, or the connections are distrusted. Streams and waiting
     * requests must then be replaced.
     */
    long generation() {
        return generation.get();
    }

    /** Records that {@code node} has not responded to a request from {@code sentAt}, by System.nanoTime. */
    void noteSilence(Node node, long sentAt) {
        boolean hasDistrusted = pools.distrust(node, sentAt);
        if (hasDistrusted) {
            generation.incrementAndGet();
        }
    }

    /**
     * Finds out whether a node neither accepts nor refuses a TCP connection. It makes one of its own, because an
     * HttpClient does not tell that from a slow handshake.
     */
    CompletableFuture<Boolean> isOff(Node node) {
        if (Proxy.of(URI.create(node.url()), settings.environment()).isPresent()) {
            return CompletableFuture.completedFuture(false);
        }
        CompletableFuture<Boolean> check = dials.computeIfAbsent(node, key -> threads.start(() -> {
            try {
                dial(node.uri(""), FIRST_DIAL_MS);
                return false;
            } catch (SocketTimeoutException e) {
                return true;
            }
        }));
        check.whenComplete((isOff, error) -> dials.remove(node, check));
        return check.exceptionally(error -> false);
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
        pools.close(ms);
    }

    /** Returns the end of an error message that says why the proxy was of no use, or an empty string. */
    String proxyFailure(Node node) {
        return proxyFailures.getOrDefault(node, "");
    }

    /** Returns the node, at its last known address while its lookups fail or are late. */
    private Node locate(Node node, Call.Kind kind) throws IOException, InterruptedException {
        if (node.ip() != null) { // it gets no check, because a balancer may refuse all requests without a token
            return node;
        }
        String host = node.host();
        if (proxyFailures.containsKey(node) && !lookups.isKnown(host)) {
            throw Lookups.unknownName(); // perhaps only the proxy can resolve it, so do not spend an attempt on it
        }
        String usable = lookups.usable(host);
        if (usable.equals(host)) {
            return node;
        }
        var target = new Node(node.url(), usable);
        if (reachesLockd(node, target, kind)) {
            return target;
        }
        lookups.awaitSuccess(host);
        return node;
    }

    /**
     * Reports whether lockd responds at {@code target}, which is {@code node} at an IP address. That address is then
     * the Host header, so a balancer that routes by it would pass the API token to another service.
     */
    private boolean reachesLockd(Node node, Node target, Call.Kind kind) throws IOException, InterruptedException {
        if (target.ip().equals(confirmedIps.get(node))) {
            return true;
        }
        // A node may log the second request as refused, but some balancers pass only the API.
        for (String path : List.of("/livez", "/v1/leader")) {
            HttpRequest withoutToken = HttpRequest.newBuilder(target.uri(path)).timeout(TRIAL).build();
            if (AnswerReader.isFromNode(pools.get(target, kind, null).send(node, withoutToken))) {
                confirmedIps.put(node, target.ip());
                return true;
            }
        }
        return false;
    }

    /** Does the same for a proxy, which may be null. */
    private Proxy locate(Proxy proxy) throws IOException, InterruptedException {
        return proxy == null ? null : proxy.withHost(lookups.usable(proxy.address().getHostString()));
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
        if (acceptsConnections(url)) {
            proxyFailures.remove(node);
            return null;
        }
        HttpRequest.Builder request = HttpRequest.newBuilder(url).timeout(TRIAL);
        headers(proxy, false).forEach(request::header);
        try {
            AnswerReader.check(pools.get(node, Call.Kind.QUERY, locate(proxy)).send(node, request.build()));
            proxyFailures.remove(node);
            return proxy;
        } catch (IOException e) {
            proxyFailures.put(node, ", and through " + proxy + ": " + Transport.describe(e));
            return null;
        }
    }

    private boolean acceptsConnections(URI url) throws InterruptedException {
        if (!lookups.isKnown(url.getHost())) {
            return false;
        }
        try {
            dial(url, DIRECT_MS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private void dial(URI url, int timeoutMs) throws IOException, InterruptedException {
        try (var socket = new Socket(java.net.Proxy.NO_PROXY)) {
            socket.connect(new InetSocketAddress(lookups.usable(url.getHost()), Proxy.port(url)), timeoutMs);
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
}
