package lockd;

import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Says where a cluster is and how to sign in. Clients with equal settings share their connections.
 *
 * @param credentials the path or the content of the credentials, or empty
 * @param ca the PEM text of the CAs to trust, or null for those of the JVM
 * @param hasOwnAddresses whether the program or LOCKD_ADDR overrides the addresses in the credentials
 */
record Settings(List<String> addresses, String credentials, String token, String ca, Map<String, String> environment,
        boolean hasOwnAddresses) {
    private static final List<String> LOCAL_CLUSTER =
            List.of("http://127.0.0.1:7410", "http://127.0.0.1:7420", "http://127.0.0.1:7430");
    /** Matches the scheme and the host name of a URL. The group lacks the final dot. */
    private static final Pattern NAME = Pattern.compile("^(\\w+://[\\w.-]+?)\\.?(?=[:/]|$)");

    /** Completes what the program has given from the environment. */
    static Settings read(List<String> given, String givenCredentials, Map<String, String> environment) {
        String credentials =
                givenCredentials.isEmpty() ? environment.getOrDefault("LOCKD_CREDENTIALS", "") : givenCredentials;
        Json found = credentials.isEmpty() ? Json.EMPTY : readCredentials(credentials);
        String token = found.text("token");
        List<String> own = given.isEmpty() ? split(environment.getOrDefault("LOCKD_ADDR", "")) : given;
        List<String> listed = Stream.of(own, found.texts("addresses"), LOCAL_CLUSTER)
                .filter(list -> !list.isEmpty()).findFirst().orElseThrow();
        List<String> addresses = checkAddresses(listed, !token.isEmpty());
        String ownCa = found.text("ca").isEmpty() ? null : found.text("ca");
        String caFile = environment.getOrDefault("LOCKD_CACERT", "");
        try {
            String ca = caFile.isEmpty() ? ownCa : TextFile.read(caFile);
            return new Settings(addresses, credentials, token, ca, environment, !own.isEmpty());
        } catch (FileNotFoundException e) { // its message repeats the value, which may be a secret
            throw new LockdException("LOCKD_CACERT: cannot open the file");
        } catch (IOException e) {
            throw new LockdException("LOCKD_CACERT: " + e.getMessage(), e);
        }
    }

    /** Returns the elements of a variable with commas or spaces between them. */
    static List<String> split(String list) {
        return Arrays.stream(list.split("[,\\s]+")).filter(element -> !element.isEmpty()).toList();
    }

    static boolean isLoopback(String host) {
        return host.matches("(?i)localhost|127(\\.\\d+){3}|\\[::1]");
    }

    /** Parses a URL that has a host. */
    static Optional<URI> url(String text) {
        try {
            return Optional.of(URI.create(text)).filter(url -> url.getHost() != null && url.getPort() <= 0xffff);
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Returns all components, as the key of a map. {@link Node#equals} says why. */
    List<Object> key() {
        return Arrays.asList(addresses, credentials, token, ca, environment, hasOwnAddresses);
    }

    /** Reads the API token again, because it may have been rotated. */
    Optional<String> currentToken() {
        try {
            return credentials.isEmpty() ? Optional.empty() : Optional.of(readCredentials(credentials).text("token"));
        } catch (LockdException e) {
            return Optional.empty(); // the file is being replaced
        }
    }

    /** Returns these settings with the CA and the addresses that the files contain now. It throws if one is damaged. */
    Settings reread() throws IOException {
        Json found = credentials.isEmpty() ? Json.EMPTY : readCredentials(credentials);
        List<String> listed = hasOwnAddresses ? List.of() : checkAddresses(found.texts("addresses"), true);
        String caFile = environment.getOrDefault("LOCKD_CACERT", "");
        String pem = found.text("ca");
        if (!caFile.isEmpty()) {
            pem = new File(caFile).isFile() ? TextFile.read(caFile) : ""; // a pipe could block
        }
        return new Settings(listed.isEmpty() ? addresses : listed, credentials, token, pem.isEmpty() ? ca : pem,
                environment, hasOwnAddresses);
    }

    private static List<String> checkAddresses(List<String> addresses, boolean hasToken) {
        return addresses.stream().map(address -> checkAddress(address, hasToken)).distinct().toList();
    }

    /** Returns the address with its host in lower case and without a final dot. Only a valid one appears in errors. */
    private static String checkAddress(String given, boolean hasToken) {
        if (given.contains("@")) {
            throw new LockdException(
                    "an address contains a user, a password or a token: put the token into the credentials");
        }
        String address = NAME.matcher(given).replaceFirst(start -> start.group(1).toLowerCase(Locale.ROOT));
        URI url = url(address).filter(parsed -> address.matches("https?://[^?#]*")).orElseThrow(
                () -> new LockdException("an address is not a URL such as https://10.0.0.1:7410" + flaw(address)));
        if (hasToken && url.getScheme().equals("http") && !isLoopback(url.getHost())) {
            throw new LockdException("anyone on the path to " + address + " could read the token: use https://");
        }
        return address.replaceAll("/+$", "");
    }

    /** Returns the end of an error message that says why Java cannot use an address, or an empty string. */
    private static String flaw(String address) {
        if (address.matches("https?://[^/@]*_[^@]*")) {
            return ": Java's HTTP client refuses a host name with an underscore; "
                    + "use the IP address, or a name without one, such as a network alias in Compose";
        }
        try {
            return new URI(address).parseServerAuthority().getPort() > 0xffff ? ": the port is above 65535" : "";
        } catch (URISyntaxException e) {
            return ": " + e.getReason();
        }
    }

    /** Its errors never show the token, which may be in {@code source} even if that is taken for a path. */
    private static Json readCredentials(String source) {
        String content = source.replace("\uFEFF", "").strip();
        try {
            content = content.startsWith("{") ? content : TextFile.read(source);
        } catch (IOException e) {
            throw badCredentials(e instanceof FileNotFoundException ? "cannot open the file" : e.getMessage());
        }
        try {
            Json found = Json.parse(content);
            if (found.text("token").matches("[!-~]+")) {
                return found;
            }
        } catch (IOException e) {
            // The error below says what to do.
        }
        throw badCredentials("cut off or invalid");
    }

    private static LockdException badCredentials(String why) {
        return new LockdException("credentials (LOCKD_CREDENTIALS): " + why
                + "; use the file that `lockctl user add` has written, or its content");
    }

    @Override
    public String toString() {
        return addresses.toString(); // without the secrets
    }
}
