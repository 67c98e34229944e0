package lockd;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/** Says how to take a lock. It is immutable. The default is an exclusive lock, for which a call waits without limit. */
public final class LockOptions {
    /** The options with nothing set. */
    public static final LockOptions DEFAULT = builder().build();

    private static final int MAX_LIMIT = 10_000;
    private static final int MAX_TEXT_BYTES = 512;
    private static final int MAX_RUN_BYTES = 128;

    final long waitMs;
    final String reason;
    final String runId;
    final boolean shared;
    final boolean tree;
    final Integer limit;
    final Integer any;
    final List<String> where;
    final boolean latest;
    final long minHoldMs;
    final boolean untilSuccess;
    final long keepOnFailureMs;
    final boolean first;
    final String through;
    final List<String> alsoThrough;
    final String outerRunId;
    final boolean interruptOnLoss;

    private LockOptions(Builder from) {
        waitMs = from.waitMs;
        reason = from.reason;
        runId = from.runId;
        shared = from.shared;
        tree = from.tree;
        limit = from.limit;
        any = from.any;
        where = from.where;
        latest = from.latest;
        minHoldMs = from.minHoldMs;
        untilSuccess = from.untilSuccess;
        keepOnFailureMs = from.keepOnFailureMs;
        first = from.first;
        through = from.through;
        alsoThrough = from.alsoThrough;
        outerRunId = from.outerRunId;
        interruptOnLoss = from.interruptOnLoss;
    }

    /** {@return a builder with nothing set} */
    public static Builder builder() {
        return new Builder();
    }

    /** {@return a builder that starts from these options} */
    public Builder toBuilder() {
        var to = new Builder();
        to.waitMs = waitMs;
        to.reason = reason;
        to.runId = runId;
        to.shared = shared;
        to.tree = tree;
        to.limit = limit;
        to.any = any;
        to.where = where;
        to.latest = latest;
        to.minHoldMs = minHoldMs;
        to.untilSuccess = untilSuccess;
        to.keepOnFailureMs = keepOnFailureMs;
        to.first = first;
        to.through = through;
        to.alsoThrough = alsoThrough;
        to.outerRunId = outerRunId;
        to.interruptOnLoss = interruptOnLoss;
        return to;
    }

    /** Builds {@link LockOptions}. Its methods throw IllegalArgumentException for a value that is out of range. */
    public static final class Builder {
        private long waitMs = Clock.FOREVER;
        private String reason;
        private String runId;
        private boolean shared;
        private boolean tree;
        private Integer limit;
        private Integer any;
        private List<String> where;
        private boolean latest;
        private long minHoldMs;
        private boolean untilSuccess;
        private long keepOnFailureMs;
        private boolean first;
        private String through;
        private List<String> alsoThrough;
        private String outerRunId;
        private boolean interruptOnLoss = true;

        private Builder() { }

        /**
         * Limits the waiting, after which the call is refused as "occupied". In an outage, it fails 3 s later.
         *
         * @param wait zero only tries
         * @return this builder
         */
        public Builder maxWait(Duration wait) {
            waitMs = Checks.millis("maxWait", wait, 0, Clock.FOREVER);
            return this;
        }

        /**
         * Tells users who ask why the lock is held.
         *
         * @param text at most 512 bytes
         * @return this builder
         */
        public Builder reason(String text) {
            reason = Checks.text("reason", text, MAX_TEXT_BYTES);
            return this;
        }

        /**
         * Makes several locks those of one run, so that the cluster can refuse a deadlock. A second call for the
         * same name waits for the first, as in another process. By default, each call is a run of its own.
         *
         * @param id at most 128 bytes
         * @return this builder
         */
        public Builder runId(String id) {
            runId = Checks.text("runId", id, MAX_RUN_BYTES);
            return this;
        }

        /**
         * Takes a read lock, which excludes only exclusive locks.
         *
         * @param isShared false by default
         * @return this builder
         */
        public Builder shared(boolean isShared) {
            shared = isShared;
            return this;
        }

        /**
         * Also locks everything below the references.
         *
         * @param isTree false by default
         * @return this builder
         */
        public Builder tree(boolean isTree) {
            tree = isTree;
            return this;
        }

        /**
         * Lets several runs hold each name. {@link HeldLock#slot()} tells them apart.
         *
         * @param holders 1 to 10 000
         * @return this builder
         */
        public Builder limit(int holders) {
            limit = Checks.range("limit", holders, 1, MAX_LIMIT);
            return this;
        }

        /**
         * Locks only some of the references, whichever are free. {@link HeldLock#refs} says which.
         *
         * @param count 1 to 64
         * @return this builder
         */
        public Builder any(int count) {
            any = Checks.range("any", count, 1, Request.MAX_REFS);
            return this;
        }

        /**
         * Selects one of the resources below the reference by its labels, or as many as {@link #any} says.
         *
         * @param conditions such as "os=android", "rack!=3", and "ports~=usb" for one word of a value;
         *     without any, all resources match
         * @return this builder
         */
        public Builder where(String... conditions) {
            where = Arrays.stream(conditions).map(each -> Checks.name("each condition of where", each)).toList();
            return this;
        }

        /**
         * Lets only the newest request for these names wait. An older one is refused as "superseded".
         *
         * @param isLatest false by default
         * @return this builder
         */
        public Builder latest(boolean isLatest) {
            latest = isLatest;
            return this;
        }

        /**
         * Keeps other runs out for some time after the grant, even if the lock is released earlier.
         *
         * @param time at most 24 hours
         * @return this builder
         */
        public Builder minHold(Duration time) {
            minHoldMs = Checks.millis("minHold", time, 0, Clock.DAY_MS);
            return this;
        }

        /**
         * Applies {@link #minHold} only after a success, so the work must be safe to repeat. A release that claims no
         * success counts as a failure: see {@link HeldLock#succeed}.
         *
         * @param isUntilSuccess false by default
         * @return this builder
         */
        public Builder untilSuccess(boolean isUntilSuccess) {
            untilSuccess = isUntilSuccess;
            return this;
        }

        /**
         * Keeps the lock after {@link HeldLock#fail}, after a {@link HeldLock#release} that claims no success, or after
         * its session has expired.
         *
         * @param time 1 second to 365 days
         * @return this builder
         */
        public Builder keepOnFailure(Duration time) {
            keepOnFailureMs = Checks.millis("keepOnFailure", time, 1000, 365 * Clock.DAY_MS);
            return this;
        }

        /**
         * Goes ahead of the waiting requests. It needs a reason, and a user with the rule "break".
         *
         * @param isFirst false by default
         * @return this builder
         */
        public Builder first(boolean isFirst) {
            first = isFirst;
            return this;
        }

        /**
         * Passes the freezes, tree locks and kept holds on a reference, and your bookings. It needs a reason, and the
         * rule "break" except for your own tree locks and bookings.
         *
         * @param ref exactly the reference on which they stand
         * @return this builder
         */
        public Builder through(String ref) {
            through = Checks.text("through", ref, MAX_TEXT_BYTES);
            alsoThrough = null;
            return this;
        }

        /**
         * Is {@link #through(String)} for several references, as when both "prod" and "prod/db" are frozen.
         *
         * @param ref the first reference
         * @param more at most 15 others
         * @return this builder
         */
        public Builder through(String ref, String... more) {
            through(Checks.name("each ref of through", ref));
            if (more.length > 0) {
                alsoThrough = Arrays.stream(more).map(each -> Checks.name("each ref of through", each)).toList();
            }
            return this;
        }

        /**
         * Names a run of yours for which this one does a part of the work. The call passes the freezes that this run
         * would pass, and goes ahead of the requests that wait for its locks.
         *
         * @param id at most 128 bytes
         * @return this builder
         */
        public Builder outerRunId(String id) {
            outerRunId = Checks.text("outerRunId", id, MAX_RUN_BYTES);
            return this;
        }

        /**
         * Says whether a loss interrupts the thread that acquired the lock. Decline if that thread hands the lock on.
         *
         * @param interrupts true by default
         * @return this builder
         */
        public Builder interruptOnLoss(boolean interrupts) {
            interruptOnLoss = interrupts;
            return this;
        }

        /** {@return the options} It throws IllegalArgumentException if they contradict each other. */
        public LockOptions build() {
            Checks.require(!shared || limit == null || limit > 1, "a shared lock cannot have a limit of 1");
            Checks.require(!untilSuccess || minHoldMs > 0,
                    "untilSuccess needs minHold, the time for which a success blocks the name");
            return new LockOptions(this);
        }
    }
}
