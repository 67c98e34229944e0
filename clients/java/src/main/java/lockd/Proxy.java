package lockd;

import java.math.BigInteger;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The proxy that HTTP_PROXY, HTTPS_PROXY and NO_PROXY prescribe.
 *
 * @param user the user's name and password, or null
 */
record Proxy(String variable, InetSocketAddress address, String user) {
    /** Splits a URL into what precedes the host, the host, and the rest. */
    private static final Pattern PARTS = Pattern.compile("(?i)(http://(?:[^/@]*@)?)(\\[.*]|[^:/?#]+)(.*)");

    /** Returns the proxy for a node, if there is one with http://. */
    static Optional<Proxy> of(URI node, Map<String, String> environment) {
        String variable = spelling(node.getScheme().equals("https") ? "HTTPS_PROXY" : "HTTP_PROXY", environment);
        String value = environment.getOrDefault(variable, "").strip();
        if (value.isEmpty() || Settings.isLoopback(node.getHost())) {
            return Optional.empty();
        }
        String host = node.getHost().toLowerCase(Locale.ROOT);
        for (String entry : Settings.split(environment.getOrDefault(spelling("NO_PROXY", environment), ""))) {
            if (covers(entry.toLowerCase(Locale.ROOT).replaceFirst(":" + port(node) + "$", ""), host)) {
                return Optional.empty();
            }
        }
        return parse(variable, value.contains("://") ? value : "http://" + value);
    }

    private static Optional<Proxy> parse(String variable, String text) {
        Matcher parts = PARTS.matcher(text);
        if (!parts.matches()) {
            return Optional.empty();
        }
        String host = parts.group(2);
        // A URI refuses an underscore in the host. A socket address accepts it.
        return Settings.url(parts.group(1) + host.replace('_', 'x') + parts.group(3)).map(url ->
                new Proxy(variable, InetSocketAddress.createUnresolved(host, port(url)), url.getUserInfo()));
    }

    static int port(URI url) {
        return url.getPort() >= 0 ? url.getPort() : url.getScheme().equals("https") ? 443 : 80;
    }

    Proxy withHost(String host) {
        return new Proxy(variable, InetSocketAddress.createUnresolved(host, address.getPort()), user);
    }

    /** Returns the value of Proxy-Authorization, or null. */
    String authorization() {
        return user == null ? null : "Basic " + Base64.getEncoder()
                .encodeToString((user.contains(":") ? user : user + ":").getBytes(StandardCharsets.UTF_8));
    }

    private static String spelling(String name, Map<String, String> environment) {
        boolean isFromRequest = name.equals("HTTP_PROXY") && environment.containsKey("REQUEST_METHOD"); // CGI
        return isFromRequest || environment.getOrDefault(name, "").isEmpty() ? name.toLowerCase(Locale.ROOT) : name;
    }

    private static boolean covers(String entry, String host) {
        String[] parts = entry.split("/", 2);
        byte[] network = literal(parts[0]);
        byte[] address = literal(host);
        if (network.length == 0) {
            return entry.equals("*") || ("." + host).endsWith("." + entry.replaceAll("^[*.]+|\\.$", ""));
        }
        int bits = parts.length > 1 && parts[1].matches("\\d{1,3}") ? Integer.parseInt(parts[1]) : Integer.MAX_VALUE;
        return network.length == address.length && new BigInteger(1, network).xor(new BigInteger(1, address))
                .bitLength() <= Math.max(8 * network.length - bits, 0);
    }

    /** Returns the bytes of an IP address, or none for a name. It never asks a name server. */
    private static byte[] literal(String text) {
        String bare = text.replaceAll("[\\[\\]]", "");
        try {
            boolean isFourBytes = bare.matches("((25[0-5]|2[0-4]\\d|1?\\d?\\d)(\\.|$)){4}(?<!\\.)");
            return InetAddress.getByName(isFourBytes ? bare : "[" + bare + "]").getAddress();
        } catch (UnknownHostException e) {
            return new byte[0];
        }
    }

    @Override
    public String toString() {
        // It leaves out the password.
        return "the proxy " + address.getHostString() + ":" + address.getPort() + " that " + variable + " names";
    }
}
