package lockd;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLContextSpi;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLServerSocketFactory;
import javax.net.ssl.SSLSessionContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Decides which certificates the client trusts. */
final class Tls {
    private static final Pattern BLOCK = Pattern.compile("-----BEGIN .*?-----END [A-Z0-9 ]+-----", Pattern.DOTALL);

    /** Is null if no address needs TLS, whose start is slow. */
    private volatile SSLContext context;
    private volatile boolean trustsOnlyCluster;

    Tls(Settings settings) {
        configure(settings, false);
    }

    /** Sets what new connections trust, unless it throws. {@code isStrict} refuses a CA with a damaged certificate. */
    void configure(Settings settings, boolean isStrict) {
        try {
            if (settings.addresses().stream().anyMatch(address -> address.startsWith("https:"))) {
                context = settings.ca() == null ? SSLContext.getDefault() : trusting(settings.ca(), isStrict);
            }
        } catch (GeneralSecurityException | IOException e) {
            throw new LockdException("the CA of LOCKD_CACERT or of the credentials: " + e.getMessage(), e);
        }
    }

    /** Reports whether all CAs come from a cluster key. Only members can make their certificates. */
    boolean trustsOnlyCluster() {
        return trustsOnlyCluster;
    }

    private SSLContext trusting(String pem, boolean isStrict) throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        boolean areAllOwn = true;
        for (var blocks = BLOCK.matcher(pem); blocks.find();) {
            try {
                var block = new ByteArrayInputStream(blocks.group().getBytes(StandardCharsets.UTF_8));
                var ca = (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(block);
                store.setCertificateEntry("ca" + store.size(), ca);
                areAllOwn &= ca.getSubjectX500Principal().getName().startsWith("CN=lockd client authority ");
            } catch (CertificateException e) {
                areAllOwn = false; // like the other clients, use the rest of the file
            }
        }
        if (store.size() == 0) {
            throw new CertificateException("it contains no certificate in PEM form");
        }
        if (isStrict && store.size() < pem.split("-----BEGIN CERTIFICATE", -1).length - 1) {
            throw new CertificateException("a certificate is cut off or damaged");
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext created = SSLContext.getInstance("TLS");
        created.init(null, trust.getTrustManagers(), null);
        trustsOnlyCluster = areAllOwn;
        return created;
    }

    /** Returns a context for an HttpClient. It checks {@code name} in place of a URL's host, unless that is null. */
    SSLContext contextFor(String name) {
        return new SSLContext(new Engines(name), null, "TLS") { };
    }

    /** An HttpClient that was given its SSLParameters asks its context for nothing but engines. */
    private final class Engines extends SSLContextSpi {
        private final String name;

        Engines(String name) {
            this.name = name;
        }

        @Override
        protected SSLEngine engineCreateSSLEngine(String host, int port) {
            return context.createSSLEngine(name == null ? host : name, port);
        }

        @Override
        protected SSLEngine engineCreateSSLEngine() {
            return context.createSSLEngine();
        }

        @Override
        protected void engineInit(KeyManager[] keys, TrustManager[] trust, SecureRandom random) {
            throw new IllegalStateException("the context is initialized");
        }

        @Override
        protected SSLSocketFactory engineGetSocketFactory() {
            return context.getSocketFactory();
        }

        @Override
        protected SSLServerSocketFactory engineGetServerSocketFactory() {
            return context.getServerSocketFactory();
        }

        @Override
        protected SSLSessionContext engineGetServerSessionContext() {
            return context.getServerSessionContext();
        }

        @Override
        protected SSLSessionContext engineGetClientSessionContext() {
            return context.getClientSessionContext();
        }
    }
}
