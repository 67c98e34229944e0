package lockd;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Two clocks, in milliseconds. Leases follow {@link #now}. Timeouts follow {@link #awake}, so that a node is not blamed
 * for the time in which this process could not read its answer.
 */
final class Clock {
    /** A time that never comes. A few of them can be added without an overflow. */
    static final long FOREVER = Long.MAX_VALUE / 8;
    static final long DAY_MS = 86_400_000;

    /** How often a thread checks that the process runs. A gap of twice that is a stall. */
    private static final long SAMPLE_MS = 100;
    /** Timeouts leave room for shorter stalls, so a busy process does not stretch them. */
    private static final long LONG_STALL_MS = 500;
    /** That thread exits after so many samples without a reader. */
    private static final int IDLE_SAMPLES = 100;
    private static final long ORIGIN = System.nanoTime();
    private static final long BOOTED = -uptime();

    private static long suspendedMs;
    private static long dateOffset = System.currentTimeMillis();
    private static long stalledMs;
    private static long longStalledMs;
    private static long sampledAt;
    private static int samplesLeft;

    private Clock() { }

    /** Reads a monotonic clock that also runs while the machine is suspended (rule 8), as nanoTime does not. */
    static synchronized long now() {
        long time = monotonic();
        long jump = System.currentTimeMillis() - time - dateOffset;
        dateOffset += jump;
        if (jump > SAMPLE_MS) {
            // Linux tells a suspension from a change of the date. Elsewhere, it is safer to assume a suspension.
            long uptime = BOOTED < 0 ? uptime() : 0;
            suspendedMs = uptime > 0 ? Math.max(suspendedMs, BOOTED + uptime - monotonic()) : suspendedMs + jump;
        }
        return time + suspendedMs;
    }

    /** Reads a clock that stands still during a long stall. */
    static synchronized long awake() {
        return keepSampling() - longStalledMs;
    }

    /** Returns for how long the process has stood still. It counts while it, or {@link #awake}, is read regularly. */
    static synchronized long stalled() {
        keepSampling();
        return stalledMs;
    }

    private static long keepSampling() {
        if (samplesLeft == 0) {
            sampledAt = now();
            Threads.daemon("clock", () -> {
                do {
                    Threads.pause(SAMPLE_MS);
                } while (tick());
            }).start();
        }
        samplesLeft = IDLE_SAMPLES;
        return sample();
    }

    private static synchronized boolean tick() {
        sample();
        return --samplesLeft > 0;
    }

    private static long sample() {
        long time = now();
        long late = time - sampledAt - SAMPLE_MS;
        stalledMs += Math.max(late - SAMPLE_MS, 0);
        longStalledMs += Math.max(late - LONG_STALL_MS, 0);
        sampledAt = time;
        return time;
    }

    private static long monotonic() {
        return (System.nanoTime() - ORIGIN) / 1_000_000;
    }

    /** Returns 0 if the system does not tell. */
    private static long uptime() {
        try {
            return (long) (1000 * Double.parseDouble(Files.readString(Path.of("/proc/uptime")).split(" ")[0]));
        } catch (IOException | NumberFormatException e) {
            return 0;
        }
    }
}
