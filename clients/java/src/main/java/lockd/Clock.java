package lockd;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Two clocks, in milliseconds. Leases follow {@link #now}. Timeouts follow {@link #awake}, so that a node is not blamed
 * for the time in which this process could not read its answer. Keepalives read them, so they take no lock.
 */
final class Clock {
    /** A time that never comes. A few of them can be added without an overflow. */
    static final long FOREVER = Long.MAX_VALUE / 8;
    static final long DAY_MS = 86_400_000;

    /** A {@link Ticker} samples at least that often. A gap of twice that is a stall. */
    private static final long SAMPLE_MS = 100;
    /** Timeouts leave room for shorter stalls, so a busy process does not stretch them. */
    private static final long LONG_STALL_MS = 500;
    private static final long ORIGIN = System.nanoTime();
    private static final long BOOTED = -uptime();

    private static final AtomicReference<Offsets> OFFSETS =
            new AtomicReference<>(new Offsets(System.currentTimeMillis() - monotonic(), 0));
    private static final AtomicReference<Sample> LAST_SAMPLE = new AtomicReference<>(new Sample(0, 0, 0));

    /** How far the date, and the time including suspensions, are ahead of nanoTime. */
    private record Offsets(long dateMs, long suspendedMs) { }

    /** A time by {@link #now}, and the sums of the stalls until then. */
    record Sample(long at, long stalledMs, long longStalledMs) { }

    private Clock() { }

    /** Reads a monotonic clock that also runs while the machine is suspended (rule 8), as nanoTime does not. */
    static long now() {
        return OFFSETS.updateAndGet(Clock::followDate).suspendedMs + monotonic();
    }

    /** Reads a clock that stands still during a long stall. */
    static long awake() {
        Sample sample = sample();
        return sample.at - sample.longStalledMs;
    }

    /** Returns for how long the process has stood still. Any time in which no Ticker runs counts, too. */
    static long stalled() {
        return sample().stalledMs;
    }

    /** Records that the process runs. */
    static Sample sample() {
        long time = now();
        return LAST_SAMPLE.updateAndGet(last -> {
            long late = time - last.at - SAMPLE_MS;
            return time <= last.at ? last : new Sample(time, last.stalledMs + Math.max(late - SAMPLE_MS, 0),
                    last.longStalledMs + Math.max(late - LONG_STALL_MS, 0));
        });
    }

    private static Offsets followDate(Offsets known) {
        // A pause of this thread between the readings must not look like a jump.
        long before = monotonic();
        long date = System.currentTimeMillis();
        long jump = date - monotonic() - known.dateMs;
        if (jump <= SAMPLE_MS) {
            boolean isSetBack = date - before < known.dateMs - SAMPLE_MS;
            return isSetBack ? new Offsets(date - before, known.suspendedMs) : known;
        }
        // Linux tells a suspension from a change of the date. Elsewhere, it is safer to assume a suspension.
        long uptime = BOOTED < 0 ? uptime() : 0;
        long suspendedMs = uptime > 0 ? BOOTED + uptime - monotonic() : known.suspendedMs + jump;
        return new Offsets(known.dateMs + jump, Math.max(known.suspendedMs, suspendedMs));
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
