import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.File;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.RefusedException;
import lockd.TestNode;

/** Runs the code that a driver needs. install-java.sh archives the classes that this loads. */
final class WarmUp {
    private WarmUp() { }

    public static void main(String[] args) throws Exception {
        ask(false);
        ask(true);
        try (var node = TestNode.start(); var client = node.client().build(); var lock = client.lock("a")) {
            try {
                client.lock(lock.refs(), LockOptions.builder().maxWait(Duration.ofMillis(1200)).build());
            } catch (RefusedException e) {
                client.lockAsync(List.of("b"), LockOptions.DEFAULT).join().close();
            }
        }
    }

    /**
     * Has a server in this process refuse a lock. A JVM computes for 0.3 s until its first answer, and for 0.8 s with
     * TLS. On a busy machine that takes seconds, which the time limits of the scenarios are not about.
     */
    static void ask(boolean usesTls) throws Exception {
        var address = new InetSocketAddress("127.0.0.1", 0);
        HttpServer server = usesTls ? HttpsServer.create(address, 0) : HttpServer.create(address, 0);
        String ca = server instanceof HttpsServer secure ? configure(secure) : "";
        byte[] refusal = "{\"code\":\"occupied\"}".getBytes(StandardCharsets.UTF_8);
        server.createContext("/", exchange -> {
            exchange.getResponseHeaders().add("Lockd-Node", "warm-up");
            exchange.sendResponseHeaders(409, refusal.length);
            exchange.getResponseBody().write(refusal);
            exchange.close();
        });
        server.start();
        var builder = LockdClient.builder().credentials("{\"token\":\"none\",\"ca\":\"" + ca + "\"}")
                .addresses((usesTls ? "https" : "http") + "://127.0.0.1:" + server.getAddress().getPort());
        try (var client = builder.build()) {
            client.lock("a");
        } catch (RefusedException expected) {
            // The request has made the whole round trip.
        } finally {
            server.stop(0);
        }
    }

    /** Gives the server the key that install-java.sh has made, and returns its certificate escaped for JSON. */
    private static String configure(HttpsServer server) throws Exception {
        char[] password = "warm-up".toCharArray();
        KeyStore store = KeyStore.getInstance(new File("java/warm-up.p12"), password);
        var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(store, password);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), null, null);
        server.setHttpsConfigurator(new HttpsConfigurator(context));
        String encoded = Base64.getEncoder().encodeToString(store.getCertificate("mykey").getEncoded());
        return "-----BEGIN CERTIFICATE-----\\n" + encoded + "\\n-----END CERTIFICATE-----";
    }
}
