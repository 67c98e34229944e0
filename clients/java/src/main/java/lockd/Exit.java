package lockd;

import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Releases locks when the JVM exits. Other threads run on during shutdown hooks, so their locks must stay. */
final class Exit {
    private static final Set<Hold> HOLDS = ConcurrentHashMap.newKeySet();

    static {
        try {
            Runtime.getRuntime().addShutdownHook(Threads.daemon("exit", Exit::releaseAll));
        } catch (IllegalStateException e) {
            // Another hook takes the first lock. If it does not release it, the lock expires.
        }
    }

    private Exit() { }

    static void add(Hold hold) {
        HOLDS.add(hold);
        hold.ended().thenRun(() -> HOLDS.remove(hold));
    }

    private static void releaseAll() {
        // These threads have called System.exit, or handle a signal. Without any, the last non-daemon has finished.
        List<Thread> exiting = Thread.getAllStackTraces().entrySet().stream()
                .filter(thread -> Arrays.stream(thread.getValue()).anyMatch(Exit::isExit))
                .map(thread -> thread.getKey()).toList();
        Hold.abortAll(HOLDS.stream().filter(hold -> hold.isEnding() || hasStopped(hold.holder(), exiting)).toList(),
                "the JVM exits");
    }

    private static boolean isExit(StackTraceElement frame) {
        return frame.getClassName().equals("java.lang.Shutdown") && frame.getMethodName().equals("exit");
    }

    private static boolean hasStopped(Thread holder, List<Thread> exiting) {
        return holder == null ? exiting.isEmpty() : exiting.contains(holder) || exiting.isEmpty() && !holder.isAlive();
    }
}
