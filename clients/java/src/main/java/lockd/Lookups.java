package lockd;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Finds the addresses of hosts, by the rule for lookups in clients/DESIGN.md. An HttpClient looks up its host for each
 * request, even with an open connection. So it gets a name only if a lookup has just put that into the JVM's cache.
 */
final class Lookups {
    /** How long a lookup may take before the last known address is used. */
    private static final long PATIENCE_MS = 250;
    /** How long requests share a result, which saves each of them a switch of threads. */
    private static final long REUSE_MS = 100;
    private static final int MAX_ADDRESSES = 8;
    private static final Pattern IP = Pattern.compile("[\\d.]+|\\[.*]");

    /** These are not the cluster's threads, for which closing waits much longer. A lookup ignores interrupts. */
    private final Threads threads = new Threads();
    private final Map<String, Lookup> latest = new ConcurrentHashMap<>();

    /** Starts a lookup in the background. */
    void prefetch(String host) {
        if (isName(host)) {
            refresh(host);
        }
    }

    /** Waits for a lookup, and returns the last known addresses as a URL spells them. There may be none. */
    List<String> addresses(String host) throws InterruptedException {
        if (!isName(host)) {
            return List.of(host);
        }
        Lookup lookup = refresh(host);
        lookup.done.await();
        return lookup.addresses;
    }

    /** Reports whether {@code host} has a known address. It awaits the first lookup, and gives others a moment. */
    boolean isKnown(String host) throws InterruptedException {
        if (!isName(host)) {
            return true;
        }
        Lookup lookup = refresh(host);
        if (lookup.isFirst) {
            lookup.done.await();
        } else {
            lookup.awaitBriefly();
        }
        return !lookup.addresses.isEmpty();
    }

    /** Returns {@code host}, or its last known address if the lookup fails or is late. */
    String usable(String host) throws UnknownHostException, InterruptedException {
        if (!isName(host)) {
            return host;
        }
        Lookup lookup = refresh(host);
        if (lookup.addresses.isEmpty()) {
            lookup.done.await();
        } else {
            lookup.awaitBriefly();
        }
        if (lookup.addresses.isEmpty()) {
            throw unknownName();
        }
        return lookup.hasSucceeded ? host : lookup.addresses.get(0);
    }

    /** Waits for a lookup, however late it is, and fails with it. */
    void awaitSuccess(String host) throws UnknownHostException, InterruptedException {
        Lookup lookup = refresh(host);
        lookup.done.await();
        if (!lookup.hasSucceeded) {
            throw unknownName();
        }
    }

    static UnknownHostException unknownName() {
        return new UnknownHostException("the name is unknown");
    }

    void close() {
        threads.stop();
        Threads.poll(threads::haveExited, PATIENCE_MS);
    }

    private static boolean isName(String host) {
        return !IP.matcher(host).matches();
    }

    /** Only the client's own threads may call it, because keepalives need the map's locks. */
    private Lookup refresh(String host) {
        return latest.compute(host, (key, last) -> {
            if (last != null && last.isCurrent()) {
                return last;
            }
            var lookup = new Lookup(last);
            threads.execute(() -> lookup.run(host));
            return lookup;
        });
    }

    /** Its times are from System.nanoTime, which works with a full heap. */
    private static final class Lookup {
        private final CountDownLatch begun = new CountDownLatch(1);
        private final CountDownLatch done = new CountDownLatch(1);
        private final boolean isFirst;
        private volatile long begunAt;
        private volatile long doneAt;
        private volatile List<String> addresses;
        private volatile boolean hasSucceeded;

        Lookup(Lookup previous) {
            isFirst = previous == null;
            addresses = isFirst ? List.of() : previous.addresses;
        }

        void run(String host) {
            try {
                begunAt = System.nanoTime();
                begun.countDown();
                InetAddress[] found = InetAddress.getAllByName(host);
                // An IPv4 and an IPv6 address usually belong to the same node.
                addresses = Arrays.stream(found).filter(each -> each.getClass() == found[0].getClass())
                        .map(InetAddress::getHostAddress).map(ip -> ip.contains(":") ? "[" + ip + "]" : ip)
                        .distinct().limit(MAX_ADDRESSES).toList();
                hasSucceeded = true;
            } catch (UnknownHostException e) {
                // The last known addresses stay.
            } finally {
                doneAt = System.nanoTime();
                done.countDown();
            }
        }

        boolean isCurrent() {
            return done.getCount() > 0 || msSince(doneAt) < REUSE_MS;
        }

        /** The time that a busy JVM takes to run the thread does not count against the name servers. */
        void awaitBriefly() throws InterruptedException {
            begun.await();
            done.await(PATIENCE_MS - msSince(begunAt), TimeUnit.MILLISECONDS);
        }

        private static long msSince(long time) {
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - time);
        }
    }
}
