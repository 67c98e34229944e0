import java.io.FileInputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Calls URLs with one of the JDK's two HTTP clients. Its arguments are client or connection, a CA, and the URLs. */
final class Fetch {
    private Fetch() { }

    public static void main(String[] args) throws Exception {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (var file = new FileInputStream(args[1])) {
            store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(file));
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        SSLContext.setDefault(context);
        for (String url : List.of(args).subList(2, args.length)) {
            try {
                if (args[0].equals("client")) {
                    HttpRequest request = HttpRequest.newBuilder(URI.create(url)).build();
                    HttpClient.newHttpClient().send(request, BodyHandlers.discarding());
                } else {
                    URI.create(url).toURL().openStream().close();
                }
                System.out.println("[ok]");
            } catch (IOException e) {
                System.out.println("[" + e + "]");
            }
        }
    }
}
