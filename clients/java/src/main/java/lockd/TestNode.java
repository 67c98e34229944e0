package lockd;

import java.io.File;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A real, empty node on a free port, for the tests of a program. A client that finds its cluster through the
 * environment does not use this node, and logs one warning if it is used while the node runs.
 */
public final class TestNode implements AutoCloseable {
    private static final long START_MS = 30_000;
    private static final int READY_MS = 1000;
    private static final Set<TestNode> RUNNING = ConcurrentHashMap.newKeySet();

    private final Path folder;
    private final String url;
    private final Process process;
    private final Thread atExit = Threads.daemon("test-node", this::stop);

    private TestNode() throws IOException {
        var command = new ProcessBuilder();
        InetAddress loopback = InetAddress.getByName("127.0.0.1");
        try (var listen = new ServerSocket(0, 1, loopback); var peer = new ServerSocket(0, 1, loopback)) {
            folder = Files.createTempDirectory("lockd");
            url = "http://127.0.0.1:" + listen.getLocalPort();
            command.command("lockd", "--data-dir=" + folder.resolve("data"), "--socket=" + folder.resolve("socket"),
                    "--listen=127.0.0.1:" + listen.getLocalPort(), "--peer-listen=127.0.0.1:" + peer.getLocalPort(),
                    "--initial-cluster=n1=127.0.0.1:" + peer.getLocalPort());
        }
        command.environment().keySet().removeIf(name -> name.startsWith("LOCKD_"));
        try {
            process = command.redirectErrorStream(true).redirectOutput(folder.resolve("log").toFile()).start();
        } catch (IOException e) {
            delete();
            throw new IOException("install lockd in PATH: " + e.getMessage(), e);
        }
        Runtime.getRuntime().addShutdownHook(atExit);
    }

    /**
     * {@return a node that is ready} It runs the program {@code lockd} from PATH.
     *
     * @throws IOException if the node does not start
     * @throws InterruptedException if the thread is interrupted
     */
    public static TestNode start() throws IOException, InterruptedException {
        var node = new TestNode();
        try {
            for (long end = Clock.now() + START_MS; !node.isReady(); Thread.sleep(20)) {
                if (!node.process.isAlive() || Clock.now() > end) {
                    throw new IOException("the node has not started: " + Files.readString(node.folder.resolve("log")));
                }
            }
            RUNNING.add(node);
            return node;
        } catch (IOException | InterruptedException e) {
            node.close();
            throw e;
        }
    }

    /** {@return the node's address} */
    public String url() {
        return url;
    }

    /** {@return a builder for a client of this node, which ignores the environment} */
    public LockdClient.Builder client() {
        return new LockdClient.Builder(Map.of()).addresses(url);
    }

    /** Kills and deletes the node, which its clients see as an outage. It may be called again. */
    @Override
    public void close() {
        stop();
        Runtime.getRuntime().removeShutdownHook(atExit);
    }

    static boolean isAnyRunning() {
        return !RUNNING.isEmpty();
    }

    private void stop() {
        RUNNING.remove(this);
        process.destroyForcibly();
        Threads.poll(() -> !process.isAlive(), Clock.FOREVER);
        delete();
    }

    private void delete() {
        try (var files = Files.walk(folder)) {
            files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
        } catch (IOException e) {
            // An earlier call has deleted it.
        }
    }

    private boolean isReady() {
        try {
            var probe = (HttpURLConnection) URI.create(url + "/readyz").toURL().openConnection(java.net.Proxy.NO_PROXY);
            probe.setReadTimeout(READY_MS);
            probe.setRequestProperty("Connection", "close");
            return probe.getResponseCode() == HttpURLConnection.HTTP_OK;
        } catch (IOException e) {
            return false;
        }
    }
}
