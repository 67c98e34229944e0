import jakarta.servlet.ServletContextEvent;
import jakarta.servlet.ServletContextListener;
import java.time.Duration;
import java.util.List;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;

/** A web application that uses its client in several ways, and leaves it to close() to clean up. */
public final class Application implements ServletContextListener {
    private static final LockdClient CLIENT = LockdClient.builder().ttl(Duration.ofMinutes(5)).build();

    @Override
    public void contextInitialized(ServletContextEvent event) {
        String name = "app/" + System.nanoTime();
        CLIENT.asLock(name, LockOptions.DEFAULT).lock();
        CLIENT.lockAsync(List.of(name + "/async"), LockOptions.DEFAULT).thenAccept(lock -> lock.close()).join();
        for (int i = 0; i < 40; i++) { // so many waiters share a stream
            CLIENT.lockAsync(List.of(name), LockOptions.DEFAULT);
        }
        try {
            CLIENT.lock(name, LockOptions.builder().maxWait(Duration.ofMillis(300)).build());
        } catch (LockdException | InterruptedException expected) {
            // By now the client watches its lock.
        }
    }

    @Override
    public void contextDestroyed(ServletContextEvent event) {
        CLIENT.close();
    }
}
