package lockd;

import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Releases locks when the JVM exits. Other threads run on during shutdown hooks, so their locks must stay. */
final class Exit {
    private final Set<Hold> holds = ConcurrentHashMap.newKeySet();
    private final Set<IdleSessions> idle = ConcurrentHashMap.newKeySet();
    /** Is registered only while it has work, because it keeps the class loader of the application. */
    private final Thread hook = Threads.daemon("exit", this::releaseAll);
    private boolean isRegistered;

    void add(Hold hold) {
        holds.add(hold);
        updateHook();
        hold.ended().thenRun(() -> {
            holds.remove(hold);
            updateHook();
        });
    }

    void add(IdleSessions sessions) {
        idle.add(sessions);
        updateHook();
    }

    void remove(IdleSessions sessions) {
        idle.remove(sessions);
        updateHook();
    }

    private synchronized void updateHook() {
        boolean isNeeded = !holds.isEmpty() || !idle.isEmpty();
        try {
            if (isNeeded && !isRegistered) {
                Runtime.getRuntime().addShutdownHook(hook);
            } else if (!isNeeded && isRegistered) {
                Runtime.getRuntime().removeShutdownHook(hook);
            }
            isRegistered = isNeeded;
        } catch (IllegalStateException e) {
            // The JVM exits. If another hook takes a lock and does not release it, the lock expires.
        }
    }

    private void releaseAll() {
        // These threads have called System.exit, or handle a signal. Without any, the last non-daemon has finished.
        List<Thread> exiting = Thread.getAllStackTraces().entrySet().stream()
                .filter(thread -> Arrays.stream(thread.getValue()).anyMatch(Exit::isExit))
                .map(thread -> thread.getKey()).toList();
        Hold.abortAll(holds.stream().filter(hold -> hold.isEnding() || hasStopped(hold, exiting)).toList(),
                "the JVM is exiting");
        IdleSessions.closeAll(List.copyOf(idle));
    }

    private static boolean isExit(StackTraceElement frame) {
        return frame.getClassName().equals("java.lang.Shutdown") && frame.getMethodName().equals("exit");
    }

    private static boolean hasStopped(Hold hold, List<Thread> exiting) {
        Thread holder = hold.holder() != null ? hold.holder() : hold.users().owner();
        if (exiting.isEmpty()) {
            return holder == null || !holder.isAlive();
        }
        return holder != null && exiting.contains(holder);
    }
}
