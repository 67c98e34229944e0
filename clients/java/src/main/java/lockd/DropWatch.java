package lockd;

import java.lang.ref.WeakReference;

/** Notices a lock that is garbage collected without a release. The thread of a Cleaner could not be stopped. */
final class DropWatch {
    private static final long CHECK_MS = 500;

    private final WeakReference<HeldLock> lock;
    private final Hold hold;

    DropWatch(HeldLock lock, Hold hold) {
        this.lock = new WeakReference<>(lock);
        this.hold = hold;
    }

    void schedule() {
        hold.cluster().ticker().after(CHECK_MS, this::check);
    }

    private void check() {
        if (hold.isEnding() || !hold.session().isRenewed()) {
            return;
        }
        if (lock.refersTo(null)) {
            hold.cluster().threads().execute(this::report);
        } else {
            schedule();
        }
    }

    private void report() {
        hold.users().noteDropped();
        if (hold.isHeld()) {
            Log.warn("a lock was garbage collected and not released; it stays held until its client is closed "
                    + "and no other thread may work under it: " + hold.names());
        }
    }
}
