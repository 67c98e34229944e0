import java.io.File;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import org.apache.catalina.core.StandardContext;
import org.apache.catalina.startup.Tomcat;

/** Deploys and removes the application in the folder "app" five times, and prints what is left of it. */
final class Redeploy {
    private static final List<WeakReference<ClassLoader>> LOADERS = new ArrayList<>();

    private Redeploy() { }

    public static void main(String[] args) throws Exception {
        var tomcat = new Tomcat(); // it has no connector, so it listens nowhere
        tomcat.setBaseDir(args[0]);
        tomcat.getHost();
        tomcat.getEngine().setBackgroundProcessorDelay(-1); // that thread would race with the removal
        tomcat.start();
        for (int i = 0; i < 5; i++) {
            deployAndRemove(tomcat, new File(args[0], "app"));
        }
        for (int i = 0; i < 500 && loaders() + threads() > 0; i++) {
            System.gc();
            Thread.sleep(200);
        }
        System.out.println(loaders() + " class loaders, " + threads() + " threads");
        System.exit(0);
    }

    private static void deployAndRemove(Tomcat tomcat, File folder) {
        var context = new StandardContext();
        context.setPath("/app");
        context.setDocBase(folder.getPath());
        context.addLifecycleListener(new Tomcat.FixContextListener());
        context.addApplicationListener("Application");
        // The client must not depend on Tomcat's own repairs.
        context.setClearReferencesThreadLocals(false);
        context.setClearReferencesObjectStreamClassCaches(false);
        context.setClearReferencesRmiTargets(false);
        tomcat.getHost().addChild(context);
        if (!context.getState().isAvailable()) {
            System.exit(1);
        }
        LOADERS.add(new WeakReference<>(context.getLoader().getClassLoader()));
        tomcat.getHost().removeChild(context);
    }

    private static long loaders() {
        return LOADERS.stream().filter(loader -> !loader.refersTo(null)).count();
    }

    private static long threads() {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().matches("(lockd|HttpClient)-.*")).count();
    }
}
