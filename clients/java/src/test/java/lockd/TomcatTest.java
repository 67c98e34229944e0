package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the programs of src/test/tomcat with Debian's Tomcat. */
@Timeout(3 * WithNode.PATIENCE_S)
class TomcatTest extends WithNode {
    private static final String TOMCAT = List.of("annotations-api", "api", "catalina", "coyote", "jaspic-api", "juli",
            "servlet-api", "util", "util-scan").stream()
            .map(part -> "/usr/share/java/tomcat10-" + part + ".jar").collect(Collectors.joining(":"));

    @Test
    void redeploysLeaveNoClassLoaderAndNoThread(@TempDir Path base) throws Exception {
        assumeTrue(Files.exists(Path.of("/usr/share/java/tomcat10-catalina.jar")),
                "Tomcat is missing: run 'make deps SUITE=java'");
        String jar = Jvm.packClient(Files.createDirectories(base.resolve("app/WEB-INF/lib")));
        Jvm.runTool("javac", "-cp", TOMCAT + ":" + jar, "-d", base + "/app/WEB-INF/classes",
                "src/test/tomcat/Application.java");
        Jvm.runTool("javac", "-cp", TOMCAT, "-d", base.toString(), "src/test/tomcat/Redeploy.java");
        try (var tomcat = new Jvm("-cp", TOMCAT + ":" + base, "Redeploy", base.toString())) {
            assertEquals("0 class loaders, 0 threads", tomcat.nextLine());
        }
    }
}
