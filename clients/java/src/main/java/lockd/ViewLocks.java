package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * The locks that threads hold through the views of one client. Each method concerns the current thread. Those for an
 * unlock do not allocate, because a program does not repeat an unlock that has run out of memory.
 */
final class ViewLocks {
    /** Each list has the latest entry last. Only its own thread touches it. */
    private final Map<Thread, List<Entry>> entries = new ConcurrentHashMap<>();

    /** A call of lock() that awaits its unlock(). A nested call shares the HeldLock of an earlier one. */
    private record Entry(String name, LockOptions options, HeldLock lock) { }

    /** Returns a lock on {@code name} that excludes all that one with {@code wanted} would exclude. */
    Optional<HeldLock> covering(String name, LockOptions wanted) {
        return of(name).filter(entry -> covers(entry.options, wanted)).map(Entry::lock).findFirst();
    }

    /** Reports whether a new request with {@code wanted} would wait for a lock of this thread. */
    boolean blocks(String name, LockOptions wanted) {
        return of(name).anyMatch(entry -> entry.lock.isHeld() && conflicts(entry.options, wanted));
    }

    HeldLock held(String name, LockOptions options) {
        return own().get(latest(name, options)).lock;
    }

    void add(String name, LockOptions options, HeldLock lock) {
        try {
            entries.computeIfAbsent(Thread.currentThread(), key -> new ArrayList<>())
                    .add(new Entry(name, options, lock));
        } catch (OutOfMemoryError e) {
            if (!lock.isInView()) {
                lock.abandon();
            }
            throw e;
        }
        lock.enterView();
    }

    /** Removes an entry, and releases its lock if that has no other. */
    void unlock(String name, LockOptions options) {
        Entry entry = own().remove(latest(name, options));
        if (own().isEmpty()) {
            entries.remove(Thread.currentThread());
        }
        entry.lock.leaveView();
    }

    /** Returns the index of the latest entry for this kind of lock on a name. */
    private int latest(String name, LockOptions options) {
        List<Entry> all = own();
        boolean hasOtherKind = false;
        for (int i = all.size() - 1; i >= 0; i--) {
            Entry entry = all.get(i);
            if (!entry.name.equals(name)) {
                continue;
            }
            if (isSameKind(entry.options, options)) {
                return i;
            }
            hasOtherKind = true;
        }
        throw new IllegalMonitorStateException(hasOtherKind
                ? "this thread has locked " + name + " only through a view with other options"
                : "this thread has not locked " + name);
    }

    private List<Entry> own() {
        return entries.getOrDefault(Thread.currentThread(), List.of());
    }

    private Stream<Entry> of(String name) {
        return own().stream().filter(entry -> entry.name.equals(name));
    }

    /** Reports whether the release of a lock with {@code held} does what {@code wanted} asks for. */
    static boolean coversRelease(LockOptions held, LockOptions wanted) {
        boolean coversMinHold = held.minHoldMs >= wanted.minHoldMs && held.untilSuccess == wanted.untilSuccess;
        return (wanted.minHoldMs == 0 || coversMinHold) && held.keepOnFailureMs >= wanted.keepOnFailureMs;
    }

    /** It ignores the options that only say how to get the lock, such as the wait and the reason. */
    private static boolean isSameKind(LockOptions one, LockOptions other) {
        return covers(one, other) && covers(other, one) && coversRelease(one, other) && coversRelease(other, one);
    }

    private static boolean covers(LockOptions held, LockOptions wanted) {
        boolean isSameSelection = Objects.equals(held.where, wanted.where) && Objects.equals(held.any, wanted.any);
        boolean isSameSharing = !isExclusive(wanted) && Objects.equals(held.limit, wanted.limit);
        boolean coversMode = isExclusive(held) || isSameSharing;
        boolean coversScope = held.tree || !wanted.tree;
        return isSameSelection && coversMode && coversScope;
    }

    private static boolean conflicts(LockOptions held, LockOptions wanted) {
        boolean selects = held.where != null || wanted.where != null;
        boolean areShared = !isExclusive(held) && !isExclusive(wanted);
        boolean isSameRun = wanted.runId != null && wanted.runId.equals(held.runId);
        return !selects && (isSameRun || !areShared);
    }

    private static boolean isExclusive(LockOptions options) {
        boolean isSemaphore = options.limit != null && options.limit > 1;
        return !options.shared && !isSemaphore;
    }
}
