package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ModuleTest extends WithNode {
    @Test
    void moduleThatRequiresOnlyLockdTakesALock(@TempDir Path folder) throws Exception {
        Path module = Files.writeString(folder.resolve("module-info.java"), "module app { requires lockd; }");
        Path main = Files.writeString(folder.resolve("Main.java"), """
                package app;
                public class Main {
                    public static void main(String[] args) throws Exception {
                        System.out.println(lockd.LockdClient.create().lock("a").refs());
                    }
                }""");
        String jar = Jvm.packClient(folder);
        String app = folder.resolve("app").toString();
        Jvm.runTool("javac", "-p", jar, "-d", app, module.toString(), main.toString());
        try (var program = new Jvm("-p", jar + File.pathSeparator + app, "-m", "app/app.Main")) {
            assertEquals("[a]", program.nextLine());
        }
    }
}
