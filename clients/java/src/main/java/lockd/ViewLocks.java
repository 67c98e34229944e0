package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** The locks that threads hold through the views of one client. Each method concerns the current thread. */
final class ViewLocks {
    /** Each list has the latest entry first. Only its own thread touches it. */
    private final Map<List<Object>, List<Entry>> entries = new ConcurrentHashMap<>();

    /** A call of lock() that awaits its unlock(). Nested calls share their HeldLock. */
    record Entry(LockOptions options, HeldLock lock) { }

    /** Returns a lock on {@code name} that excludes all that one with {@code wanted} would exclude. */
    Optional<HeldLock> covering(String name, LockOptions wanted) {
        return of(name).stream().filter(entry -> covers(entry.options, wanted)).map(Entry::lock).findFirst();
    }

    /** Reports whether a new request with {@code wanted} would wait for a lock of this thread. */
    boolean blocks(String name, LockOptions wanted) {
        return of(name).stream().anyMatch(entry -> entry.lock.isHeld() && conflicts(entry.options, wanted));
    }

    /** Returns the latest entry for the same kind of lock, or else the latest of all. */
    Entry latest(String name, LockOptions options) {
        List<Entry> all = of(name);
        if (all.isEmpty()) {
            throw new IllegalMonitorStateException("this thread has not locked " + name);
        }
        return all.stream().filter(entry -> covers(entry.options, options) && covers(options, entry.options))
                .findFirst().orElse(all.get(0));
    }

    void add(String name, Entry entry) {
        entries.computeIfAbsent(key(name), key -> new ArrayList<>()).add(0, entry);
    }

    /** Removes an entry, and reports whether it was the last one of its lock. */
    boolean remove(String name, Entry entry) {
        List<Entry> all = of(name);
        all.removeIf(each -> each == entry);
        if (all.isEmpty()) {
            entries.remove(key(name));
        }
        return all.stream().noneMatch(each -> each.lock == entry.lock);
    }

    private List<Entry> of(String name) {
        return entries.getOrDefault(key(name), List.of());
    }

    private static List<Object> key(String name) {
        return List.of(Thread.currentThread(), name);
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
        boolean mayTakeOver = wanted.runId != null;
        return !selects && !areShared && !mayTakeOver;
    }

    private static boolean isExclusive(LockOptions options) {
        return !options.shared && Objects.requireNonNullElse(options.limit, 1) == 1;
    }
}
