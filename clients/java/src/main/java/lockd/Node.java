package lockd;

import java.net.URI;

/**
 * A place to send requests to. A name with several addresses stands for several nodes.
 *
 * @param ip one of the further addresses of the URL's host, or null for the first one
 */
record Node(String url, String ip) {
    Node(String url) {
        this(url, null);
    }

    URI uri(String path) {
        if (ip == null) {
            return URI.create(url + path);
        }
        URI named = URI.create(url);
        return URI.create(named.getScheme() + "://" + ip + ":" + Proxy.port(named) + named.getRawPath() + path);
    }

    @Override
    public String toString() {
        return ip == null ? url : url + " (" + ip + ")";
    }
}
