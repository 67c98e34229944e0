package lockd;

/** Decides when a call of the user, which may take many requests, fails as unavailable. It follows Clock.awake. */
final class Deadline {
    /** Stands for a timeout that the user has not set. */
    static final long DEFAULT = -1;
    /** How long a node may work on a command. Nodes exit after such a stall. */
    static final long MAX_STALL_MS = 300_000;

    private static final long TIMEOUT_MS = 30_000;
    /** How long a call outlasts its wait while no node serves. An election fits into it. */
    private static final long GRACE_MS = 3000;
    private static final long PROBE_ROUND_MS = Attempt.PROBE_EVERY_MS + Attempt.PROBE_MS;

    private final long timeoutMs;
    /** An outage counts from this time. */
    private long servedAt = Clock.awake();
    private long workedAt = -Clock.FOREVER;
    private long graceEnd;

    Deadline(long timeoutMs) {
        this(timeoutMs, Clock.FOREVER);
    }

    Deadline(long timeoutMs, long waitMs) {
        this.timeoutMs = timeoutMs;
        graceEnd = servedAt + waitMs + GRACE_MS;
    }

    /** Records that a node has served a request. */
    synchronized void noteAnswer() {
        servedAt = Clock.awake();
        graceEnd = Math.max(graceEnd, servedAt + GRACE_MS);
    }

    /** Records when a node served a call for which this one has waited. It reports whether that leaves more time. */
    synchronized boolean noteOthersServed(long time) {
        long before = end(0);
        servedAt = Math.max(servedAt, time);
        return end(0) > before;
    }

    /** Records that a probe has found a leader. {@code isQueued} says that no answer is due yet. */
    synchronized void noteLeader(boolean isQueued) {
        long time = Clock.awake();
        graceEnd = Math.max(graceEnd, time + PROBE_ROUND_MS);
        if (isQueued) {
            servedAt = time + Attempt.PROBE_EVERY_MS;
        } else if (timeoutMs == DEFAULT) {
            workedAt = time;
        }
    }

    /** Returns how long the call could pause and still have the time for a failover. It may be negative. */
    long spareMs() {
        return end(0) - GRACE_MS - Clock.awake();
    }

    boolean allowsRetry() {
        return Clock.awake() < end(0);
    }

    /** Returns when an attempt is cut off. A very short timeout does not cut off a healthy node. */
    long cutOff() {
        return end(PROBE_ROUND_MS);
    }

    private synchronized long end(long leastMs) {
        long outage = Math.max(servedAt, Math.min(workedAt, servedAt + MAX_STALL_MS - TIMEOUT_MS));
        return Math.min(graceEnd, outage + Math.max(timeoutMs == DEFAULT ? TIMEOUT_MS : timeoutMs, leastMs));
    }
}
