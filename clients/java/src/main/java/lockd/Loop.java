package lockd;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/** Repeats a step in one thread for as long as there is work. No error stops it, and waking it takes no lock. */
final class Loop {
    private final Threads threads;
    private final String name;
    private final BooleanSupplier hasWork;
    private final Step step;
    private final AtomicBoolean isRunning = new AtomicBoolean();

    /** One round, including the pause before the next. */
    interface Step {
        void run() throws InterruptedException;
    }

    /** {@code hasWork} must not throw, so it must not allocate. */
    Loop(Threads threads, String name, BooleanSupplier hasWork, Step step) {
        this.threads = threads;
        this.name = name;
        this.hasWork = hasWork;
        this.step = step;
    }

    /** Starts the thread unless it runs. Call it after adding work. */
    void wake() {
        boolean isClaimed = claim();
        try {
            if (isClaimed) {
                threads.create(name, this::run).start();
            }
        } catch (OutOfMemoryError e) {
            isRunning.set(false);
            throw e;
        }
    }

    private boolean isNeeded() {
        return !threads.isStopped() && hasWork.getAsBoolean();
    }

    private boolean claim() {
        return isNeeded() && isRunning.compareAndSet(false, true);
    }

    private void run() {
        // Work may arrive between the last look at it and the reset of isRunning.
        for (boolean isClaimed = true; isClaimed; isClaimed = claim()) {
            do { // even if the work is gone: without the pause of a step, each short lock would start a thread
                try {
                    step.run();
                } catch (Throwable e) { // with a full heap, the JVM may fail to load any narrower class
                    if (!threads.isStopped()) {
                        Threads.backOff();
                    }
                }
            } while (isNeeded());
            isRunning.set(false);
        }
    }
}
