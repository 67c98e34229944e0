package lockd;

import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.http.HttpClient;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLParameters;

/** Creates, replaces and closes the pools of one cluster. Keepalives and probes each have their own. */
final class HttpPools {
    /** By then, the requests and streams of a replaced pool have finished or moved. */
    private static final long RETIRE_MS = 3 * Attempt.ATTEMPT_MS;

    private final Tls tls;
    private final Threads threads;
    private final Ticker ticker;
    private final Map<List<Object>, HttpPool> forKeepalives = new ConcurrentHashMap<>();
    private final Map<List<Object>, HttpPool> forOthers = new ConcurrentHashMap<>();
    private final Set<HttpPool> retired = ConcurrentHashMap.newKeySet();
    private boolean isClosed;

    HttpPools(Tls tls, Threads threads, Ticker ticker) {
        this.tls = tls;
        this.threads = threads;
        this.ticker = ticker;
        for (Call.Kind kind : Call.Kind.values()) { // later, the process may be short of descriptors
            open(kind, null, null);
        }
    }

    /** Returns the pool for a request. {@code proxy} may be null. */
    HttpPool get(Node node, Call.Kind kind, Proxy proxy) {
        boolean needsName = node.ip() != null && node.url().startsWith("https:");
        return open(kind, needsName ? node.host() : null, proxy == null ? null : proxy.address());
    }

    /**
     * Has the pools replaced after a timeout, and reports whether it did so. Pools that had not reached the node before
     * {@code sentAt} stay, so a node that remains silent causes one replacement. It takes no lock.
     */
    boolean distrust(Node node, long sentAt) {
        List<HttpPool> trusted = forOthers.values().stream().filter(pool -> !pool.isDistrusted()).toList();
        if (trusted.stream().noneMatch(pool -> pool.hadReached(node, sentAt))) {
            return false;
        }
        trusted.forEach(HttpPool::distrust);
        return true;
    }

    /** Closes all pools, and waits for up to {@code ms} for their threads. */
    void close(long ms) {
        synchronized (this) {
            isClosed = true;
        }
        var all = new ArrayList<>(retired);
        all.addAll(forKeepalives.values());
        all.addAll(forOthers.values());
        all.forEach(HttpPool::close);
        Threads.poll(() -> all.stream().allMatch(HttpPool::isDead), ms);
        // For as long as an HttpClient is reachable, the JDK keeps our class loader.
        retired.clear();
        forKeepalives.clear();
        forOthers.clear();
    }

    /** Those of keepalives are never distrusted, because that would end their handshakes. */
    private Map<List<Object>, HttpPool> group(Call.Kind kind) {
        return kind == Call.Kind.KEEPALIVE ? forKeepalives : forOthers;
    }

    /**
     * Creates a pool at its first use, and again if it is distrusted or has died, as it does when the heap is full.
     * {@code name} is the host whose certificate an IP address must show.
     */
    private synchronized HttpPool open(Call.Kind kind, String name, InetSocketAddress proxy) {
        if (isClosed) {
            throw LockdClient.closed();
        }
        List<Object> key = Arrays.asList(kind == Call.Kind.PROBE, name, proxy);
        HttpPool present = group(kind).get(key);
        boolean isAlive = present != null && !present.isDead();
        if (isAlive && !present.isDistrusted()) {
            return present;
        }
        HttpPool created;
        try {
            created = create(kind, name, proxy);
        } catch (UncheckedIOException | InternalError e) { // no descriptor is free
            if (isAlive) {
                return present;
            }
            throw e;
        }
        group(kind).put(key, created);
        if (present != null) {
            retire(present, isAlive ? RETIRE_MS : 0);
        }
        return created;
    }

    private HttpPool create(Call.Kind kind, String name, InetSocketAddress proxy) {
        var parameters = new SSLParameters();
        if (name != null) { // an engine by itself sends no name that lacks a dot
            parameters.setServerNames(List.of(new SNIHostName(name)));
        }
        return new HttpPool(HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)
                .executor(kind == Call.Kind.KEEPALIVE ? threads.forKeepalives() : threads)
                .sslContext(tls.contextFor(name)).sslParameters(parameters)
                .proxy(proxy == null ? HttpClient.Builder.NO_PROXY : ProxySelector.of(proxy))
                .build());
    }

    private void retire(HttpPool pool, long afterMs) {
        retired.add(pool);
        ticker.after(afterMs, () -> {
            pool.close();
            retired.remove(pool);
        });
    }
}
