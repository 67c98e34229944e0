package lockd;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Queue;

/**
 * Keeps the sessions of released locks for the next locks of one client, which then need no request to open one. A
 * session serves one lock at a time, so the failure of one lock cannot affect another. clients/DESIGN.md has the rules.
 */
final class IdleSessions {
    /** How long a session waits for the next lock, and the longest pause within a series of locks. */
    static final long IDLE_MS = 1000;
    /** Closing a kept session costs a log entry, so a shorter series keeps none. */
    static final int MIN_SERIES = 8;
    /** How long closeAll waits for the cluster. A session that it leaves holds nothing, and expires. */
    private static final long CLOSE_WAIT_MS = 1000;
    /** How many sessions are closed at a time. Each takes a thread. */
    private static final int MAX_CLOSING = 32;

    private record Idle(Session session, long since) { }

    private final Cluster cluster;
    /** The newest is last and is taken first, so that a surplus times out. */
    private final Deque<Idle> idle = new ArrayDeque<>();
    /** The sessions that have timed out, and wait for a thread that closes them. */
    private final Queue<Session> unwanted = new ArrayDeque<>();
    private int closers;
    private boolean isSweepScheduled;
    private boolean isClosed;
    /** The releases of the current series, and how many of them a new lock has followed. */
    private long releases;
    private long successors;
    private long releasedAt = -Clock.FOREVER;

    IdleSessions(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Counts a new lock, and reports whether it continues a series, so that another one is likely to follow it. */
    synchronized boolean noteLock() {
        resetAfterPause();
        if (successors == releases) { // many locks at once are not a series
            return false;
        }
        successors++;
        return successors >= MIN_SERIES && !isClosed;
    }

    synchronized void noteRelease() {
        resetAfterPause();
        releases++;
        releasedAt = Clock.now();
    }

    private void resetAfterPause() {
        if (Clock.now() - releasedAt > IDLE_MS) {
            releases = 0;
            successors = 0;
        }
    }

    /** Returns an open session that holds nothing, or null. */
    synchronized Session take() {
        boolean isUsable = !idle.isEmpty() && idle.getLast().session.isFresh();
        return isUsable ? idle.removeLast().session : null;
    }

    /** Takes over a session whose lock the cluster has released. */
    synchronized void put(Session session) {
        try {
            idle.addLast(new Idle(session, Clock.now()));
            if (isClosed) {
                discardIdleSince(Clock.FOREVER);
            } else {
                scheduleSweep(IDLE_MS);
            }
        } catch (OutOfMemoryError e) {
            session.stopRenewing();
        }
    }

    /** Closes the idle sessions of these clients, which then keep no further ones. */
    static void closeAll(List<IdleSessions> all) {
        all.forEach(IdleSessions::beginClose);
        Threads.poll(() -> all.stream().allMatch(IdleSessions::isEmpty), CLOSE_WAIT_MS);
        all.forEach(each -> each.cluster.exit().remove(each));
    }

    private synchronized void beginClose() {
        isClosed = true;
        discardIdleSince(Clock.FOREVER);
    }

    private synchronized boolean isEmpty() {
        return idle.isEmpty() && closers == 0;
    }

    private void scheduleSweep(long ms) {
        if (!isSweepScheduled) {
            cluster.exit().add(this);
            cluster.ticker().after(ms, () -> cluster.threads().execute(this::sweep)); // the ticker takes no lock
            isSweepScheduled = true;
        }
    }

    private synchronized void sweep() {
        isSweepScheduled = false;
        long time = Clock.now();
        discardIdleSince(time - IDLE_MS);
        if (isEmpty() || isClosed) {
            cluster.exit().remove(this);
        } else {
            scheduleSweep(idle.isEmpty() ? IDLE_MS : idle.getFirst().since + IDLE_MS - time);
        }
    }

    private void discardIdleSince(long time) {
        while (!idle.isEmpty() && idle.getFirst().since <= time) {
            Session session = idle.removeFirst().session;
            session.stopRenewing();
            unwanted.add(session);
            if (closers < MAX_CLOSING) {
                cluster.threads().execute(this::closeUnwanted);
                closers++;
            }
        }
    }

    private void closeUnwanted() {
        for (Session session = nextUnwanted(); session != null; session = nextUnwanted()) {
            try {
                cluster.call(session.closing(new Deadline(Deadline.DEFAULT)));
            } catch (InterruptedException | RuntimeException | OutOfMemoryError | LinkageError e) {
                // It is gone, or will expire.
            }
        }
    }

    /** After null, the calling thread no longer counts as a closer. */
    private synchronized Session nextUnwanted() {
        if (unwanted.isEmpty()) {
            closers--;
        }
        return unwanted.poll();
    }
}
