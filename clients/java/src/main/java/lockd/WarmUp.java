package lockd;

/** The time in which a new JVM is too slow for many handshakes. It grows with the wait for the first response. */
final class WarmUp {
    private static final int FACTOR = 3;
    /** The first response may also be late because of an outage. */
    private static final long MAX_MS = 20_000;

    private volatile long begin = Long.MAX_VALUE;
    private volatile long end = Long.MAX_VALUE;

    void noteRequest() {
        begin = Math.min(begin, Clock.now());
    }

    void noteResponse() {
        long now = Clock.now();
        end = Math.min(end, now + Math.min(FACTOR * (now - begin), MAX_MS));
    }

    void skip() {
        end = Long.MIN_VALUE;
    }

    boolean isOver() {
        return Clock.now() >= end;
    }
}
