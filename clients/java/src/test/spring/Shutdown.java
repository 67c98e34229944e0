import java.io.IOException;
import java.time.Duration;
import lockd.LockdClient;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** An application for test/lockctl/spring_test.go. Its argument says which bean Spring stops first. */
final class Shutdown {
    private static final Duration LONG = Duration.ofMinutes(5);

    private Shutdown() { }

    public static void main(String[] args) {
        Class<?> scheduler = args[0].equals("scheduler-first") ? DependentScheduler.class : Scheduler.class;
        var context = new AnnotationConfigApplicationContext(scheduler, Client.class);
        context.registerShutdownHook();
        LockdClient client = context.getBean(LockdClient.class);
        context.getBean(ThreadPoolTaskScheduler.class).submit(() -> work(client));
    }

    /** Works until it gets a line, and ignores interrupts. */
    private static Void work(LockdClient client) throws IOException, InterruptedException {
        try (var lock = client.lock("jobs/slow")) {
            lock.lost().thenRun(() -> System.out.println("told to stop"));
            System.out.println("working");
            System.in.read();
            System.out.println("interrupted: " + Thread.interrupted());
            return null;
        }
    }

    private static ThreadPoolTaskScheduler waitingScheduler() {
        var scheduler = new ThreadPoolTaskScheduler() {
            @Override
            public void shutdown() {
                System.out.println("the scheduler waits");
                super.shutdown();
            }
        };
        scheduler.setWaitForTasksToCompleteOnShutdown(true);
        scheduler.setAwaitTerminationSeconds((int) LONG.toSeconds());
        return scheduler;
    }

    static class Client {
        @Bean
        LockdClient lockd() {
            return LockdClient.builder().ttl(LONG).closeTimeout(LONG).build();
        }
    }

    static class Scheduler {
        @Bean
        ThreadPoolTaskScheduler taskScheduler() {
            return waitingScheduler();
        }
    }

    static class DependentScheduler {
        @Bean
        ThreadPoolTaskScheduler taskScheduler(LockdClient stoppedLater) {
            return waitingScheduler();
        }
    }
}
