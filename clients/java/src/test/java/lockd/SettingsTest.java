package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SettingsTest {
    private static final String CREDENTIALS = "{\"addresses\":[\"https://a:1\"],\"token\":\"s3cret\"}";

    @Test
    void programOverridesTheVariableWhichOverridesTheCredentials() {
        var both = Map.of("LOCKD_CREDENTIALS", CREDENTIALS, "LOCKD_ADDR", "https://b:1/, https://c:1");
        assertEquals(List.of("https://a:1"), Settings.read(List.of(), CREDENTIALS, Map.of()).addresses());
        assertEquals(List.of("https://b:1", "https://c:1"), Settings.read(List.of(), "", both).addresses());
        assertEquals(List.of("https://d:1"), Settings.read(List.of("https://d:1"), "", both).addresses());
    }

    @Test
    void errorsDoNotShowTheToken() {
        String quoted = "'" + CREDENTIALS + "'";
        for (String wrong : List.of("s3cret", quoted, "{\"token\":s3cret}", "{\"token\":\"s3cret\\n\"}")) {
            var error = assertThrows(LockdException.class, () -> Settings.read(List.of(), wrong, Map.of()), wrong);
            assertFalse(error.getMessage().contains("s3cret"), error.getMessage());
            assertNull(error.getCause());
        }
    }

    @Test
    void noProxyCoversDomainsNetworksAndPorts() {
        var environment = Map.of("HTTPS_PROXY", "proxy:3128", "no_proxy", ".corp, 10.1.0.0/16,fd00::/8,one:7410,two:1");
        Map.of("a.corp", false, "acorp", true, "10.1.2.3", false, "10.2.0.1", true, "[fd12::1]", false,
                "[fe12::1]", true, "one", false, "two", true, "localhost", false).forEach((host, isProxied) ->
                assertEquals(isProxied, Proxy.of(URI.create("https://" + host + ":7410"), environment).isPresent(),
                        host));
    }

    @Test
    void refusalOfAnAddressNamesTheCause() {
        Map.of("http://app_lockd_1:7410", "underscore", "http://-a:7410", "hostname", "http://a:x", "port",
                "http://a:70000", "port").forEach((address, cause) -> {
                    var error = assertThrows(LockdException.class, () -> Settings.read(List.of(address), "", Map.of()));
                    assertTrue(error.getMessage().contains(cause), error.getMessage());
                });
    }

    @Test
    void nameOfAProxyMayContainAnUnderscore() {
        var environment = Map.of("HTTP_PROXY", "a_b:c@app_proxy_1:3128");
        Proxy proxy = Proxy.of(URI.create("http://node"), environment).orElseThrow();
        assertEquals("the proxy app_proxy_1:3128 that HTTP_PROXY names", proxy.toString());
        assertEquals("Basic YV9iOmM=", proxy.authorization());
    }
}
