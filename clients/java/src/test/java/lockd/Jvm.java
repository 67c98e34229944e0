package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.List;
import java.util.spi.ToolProvider;

/** A program in a JVM of its own, whose clients use the node of the test. */
final class Jvm implements AutoCloseable {
    private final Process process;

    Jvm(String... arguments) throws IOException {
        var command = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");
        command.command().addAll(List.of(arguments));
        command.environment().keySet().removeIf(name -> name.startsWith("LOCKD_"));
        command.environment().put("LOCKD_ADDR", WithNode.node.url());
        process = command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    }

    /** Returns the class path of the client and its tests. */
    static String classPath() throws URISyntaxException {
        return String.join(File.pathSeparator, folderOf(LockdClient.class), folderOf(Jvm.class),
                System.getProperty("java.class.path"));
    }

    /** Packs the client into {@code folder}, and returns the path of the jar. */
    static String packClient(Path folder) throws URISyntaxException {
        String jar = folder.resolve("lockd.jar").toString();
        runTool("jar", "cf", jar, "-C", folderOf(LockdClient.class), ".");
        return jar;
    }

    static void runTool(String name, String... arguments) {
        assertEquals(0, ToolProvider.findFirst(name).orElseThrow().run(System.out, System.err, arguments), name);
    }

    private static String folderOf(Class<?> type) throws URISyntaxException {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI()).toString();
    }

    /** Reads in another thread, so that the timeout of the test can interrupt the wait. */
    String nextLine() throws Exception {
        return new WithNode.Background<>(process.inputReader()::readLine).get();
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
