package lockd;

import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * A client of one cluster. Any number of threads may share it, and they exclude each other like machines.
 *
 * <pre>{@code
 * int rows = client.withLock("prod/db", options, lock -> write(lock.token()));
 * }</pre>
 *
 * <p>A call throws {@link RefusedException} if the cluster refuses it, for example as "occupied" after its wait,
 * {@link UnavailableException} if no node serves it in time, and IllegalArgumentException for a wrong value. An
 * interrupt makes it leave the queue. After any exception, nothing stays locked or queued.
 *
 * <p>At a normal exit, the JVM releases the locks, except those of daemon threads that still run. System.exit releases
 * the locks of its caller. All others expire, also after SIGTERM, because their work may go on until the JVM halts.
 * Neither the exit nor {@link #close} claims a success: see {@link HeldLock#release}.
 */
public final class LockdClient implements AutoCloseable {
    /** A call that has more others beside it opens its session with a log entry of its own. */
    private static final int MAX_RESERVING = 4;
    private static final long DEFAULT_TTL_MS = 60_000;
    /** Is shorter, because no process leads until the lock of a dead leader has expired. */
    private static final long DEFAULT_LEADER_TTL_MS = 15_000;

    private final Clusters.Shared shared;
    private final Cluster cluster;
    private final SessionKind forLocks;
    private final SessionKind forLeaders;
    private final long timeoutMs;
    private final long closeTimeoutMs;
    /** The locks from their request to the end of their release. */
    private final Set<Hold> holds = ConcurrentHashMap.newKeySet();
    private final AtomicInteger acquiring = new AtomicInteger();
    private final Openings openings = new Openings();
    private final Cancellation closing = new Cancellation();
    private final ViewLocks viewLocks = new ViewLocks();
    /** The program has not chosen the cluster, by addresses or by credentials. */
    private final boolean isFromEnvironment;
    private final AtomicBoolean hasWarnedOfTestNode = new AtomicBoolean();
    private boolean isClosed;
    /** When each call of close stops waiting for holders, by Clock.now. The first call sets it. */
    private long closeWaitEnd;

    /** The settings of new sessions, and the idle sessions that have them. */
    private record SessionKind(Json settings, IdleSessions idle) { }

    private LockdClient(Builder from) {
        Settings settings = Settings.read(from.addresses, from.credentials, from.environment);
        boolean followsGivenCredentials = !from.credentials.isEmpty() && !settings.hasOwnAddresses();
        isFromEnvironment = from.addresses.isEmpty() && !followsGivenCredentials;
        shared = Clusters.join(settings);
        cluster = shared.cluster;
        forLocks = new SessionKind(from.sessionSettings(DEFAULT_TTL_MS), new IdleSessions(cluster));
        forLeaders = new SessionKind(from.sessionSettings(DEFAULT_LEADER_TTL_MS), new IdleSessions(cluster));
        timeoutMs = from.timeoutMs;
        closeTimeoutMs = from.closeTimeoutMs;
    }

    /** {@return a client with the defaults of {@link Builder}} */
    public static LockdClient create() {
        return builder().build();
    }

    /** {@return a builder with the defaults} */
    public static Builder builder() {
        return new Builder(System.getenv());
    }

    /**
     * {@return an exclusive lock} It waits without limit.
     *
     * @param ref a reference, such as "prod/db"
     * @throws InterruptedException if the thread is interrupted while it waits
     */
    public HeldLock lock(String ref) throws InterruptedException {
        return lock(ref, LockOptions.DEFAULT);
    }

    /**
     * {@return a lock on a reference}
     *
     * @param ref a reference, such as "prod/db"
     * @param options how to lock it
     * @throws InterruptedException if the thread is interrupted while it waits
     */
    public HeldLock lock(String ref, LockOptions options) throws InterruptedException {
        return lock(List.of(Checks.name("ref", ref)), options);
    }

    /**
     * {@return a lock on all references, or on {@linkplain LockOptions.Builder#any some of them}}
     *
     * @param refs 1 to 64 references
     * @param options how to lock them
     * @throws InterruptedException if the thread is interrupted while it waits
     */
    public HeldLock lock(Collection<String> refs, LockOptions options) throws InterruptedException {
        return new HeldLock(acquire(Request.forRefs(refs, options), new Users(Thread.currentThread())));
    }

    /**
     * {@return a lock on a key}
     *
     * @param key any text, which is not part of a tree
     * @param options how to lock it: not shared, tree, any, where or through
     * @throws InterruptedException if the thread is interrupted while it waits
     */
    public HeldLock lockKey(String key, LockOptions options) throws InterruptedException {
        return new HeldLock(acquire(Request.forKey(key, options), new Users(Thread.currentThread())));
    }

    /**
     * {@return the future result of {@link #lock(Collection, LockOptions)}} A thread of the client does the waiting,
     * and a loss interrupts no thread.
     *
     * <p>The request leaves the queue when the future, or all stages that were made from it, are cancelled or time out.
     * After a timeout of get, it waits on until you cancel it. If you drop the future instead, garbage collection
     * releases its lock. It never releases the lock of a completed future. A function that gets the lock must do that.
     * If you have neither the future nor its lock any longer, call {@link #abandon}.
     *
     * @param refs 1 to 64 references
     * @param options how to lock them
     */
    public CompletableFuture<HeldLock> lockAsync(Collection<String> refs, LockOptions options) {
        Request request = Request.forRefs(refs, options);
        var users = new Users(null);
        return LockFuture.start(users, () -> acquire(request, users));
    }

    /**
     * Gives back the locks that this client holds for a run, without their lock objects. Use it for a future that was
     * dropped behind anyOf or another future's thenCompose. The locks count as lost, and it does not wait for work
     * under them. Requests that still wait stay in the queue.
     *
     * @param runId from {@link LockOptions.Builder#runId} or {@link #holders}
     * @return whether the client had a lock of that run
     */
    public boolean abandon(String runId) {
        Checks.name("runId", runId);
        List<Hold> own = holds.stream()
                .filter(hold -> hold.runId().equals(runId) && !hold.grants().isEmpty() && !hold.isEnding()).toList();
        own.forEach(hold -> hold.lose("this process has abandoned its run"));
        own.forEach(Hold::endUndelivered);
        Hold.awaitEnds(own);
        return !own.isEmpty();
    }

    /**
     * Holds a lock while {@code work} runs. If work throws, the lock is released as by {@link HeldLock#fail}. If it
     * returns, that is a success, unless the thread is interrupted or the client is closed. The lock is then released
     * as by {@link HeldLock#release}. A returned future that has failed is a failure.
     *
     * @param <T> the result of work
     * @param <E> its exception
     * @param ref a reference, such as "prod/db"
     * @param options how to lock it
     * @param work runs in the calling thread
     * @return the result of work
     * @throws E if work throws it
     * @throws InterruptedException if the thread is interrupted
     * @throws IllegalArgumentException if work returns an unfinished Future or CompletionStage, a stream or a
     *     Flow.Publisher, which would run without the lock. That is a failure.
     * @throws LockLostException if work has returned, but the lock was lost. If work has thrown, this is suppressed.
     */
    public <T, E extends Exception> T withLock(String ref, LockOptions options, LockWork<T, E> work)
            throws E, InterruptedException {
        Objects.requireNonNull(work, "work");
        return lock(ref, options).during(work);
    }

    /**
     * {@return a view of a reference as a {@link java.util.concurrent.locks.Lock}}
     *
     * @param ref a reference, such as "prod/db"
     * @param options how to lock it. The view's methods decide how long to wait.
     */
    public LockView asLock(String ref, LockOptions options) {
        return new LockView(this, viewLocks, Checks.name("ref", ref), Objects.requireNonNull(options, "options"));
    }

    /**
     * Runs {@code lead} whenever this process is the leader, and campaigns again after a loss or an outage. A loss, an
     * interrupt of the caller and {@link #close} interrupt lead, which must then return soon. The outcome of a term is
     * that of {@link #withLock}.
     *
     * @param <T> the result of lead
     * @param <E> its exception
     * @param ref the reference that all candidates lock
     * @param options how to lock it. The reason tells observers who leads. Candidates must not share a run id.
     * @param lead runs in a thread of its own
     * @return the result of lead, once that returns while it still leads
     * @throws E if lead throws it while it still leads
     * @throws InterruptedException if the thread is interrupted. By then, lead has returned and the lock is released.
     */
    public <T, E extends Exception> T campaign(String ref, LockOptions options, LockWork<T, E> lead)
            throws E, InterruptedException {
        Objects.requireNonNull(lead, "lead");
        Request request = Request.forRefs(List.of(ref), options.toBuilder().interruptOnLoss(true).build());
        return new Election(this, closing).campaign(request, lead);
    }

    /**
     * Reports the leader of a {@link #campaign}, and then each change, until the thread is interrupted or the client is
     * closed. It asks twice a second, so it may miss a short term. It outlasts outages.
     *
     * @param ref the reference that all candidates lock
     * @param observer gets the exclusive holder, if there is one, in the calling thread
     * @throws InterruptedException when the thread is interrupted
     */
    public void observe(String ref, Consumer<Optional<Holder>> observer) throws InterruptedException {
        new Election(this, closing).observe(ref, Objects.requireNonNull(observer, "observer"));
    }

    /**
     * {@return the runs that hold a reference, then those that hold a tree above it, then its freezes}
     *
     * @param ref a reference, such as "prod/db"
     * @throws InterruptedException if the thread is interrupted
     */
    public List<Holder> holders(String ref) throws InterruptedException {
        warnOfTestNode();
        return Holders.read(cluster, false, Checks.name("ref", ref), new Deadline(timeoutMs), closing);
    }

    /**
     * {@return the runs that hold a key}
     *
     * @param key the key
     * @throws InterruptedException if the thread is interrupted
     */
    public List<Holder> keyHolders(String key) throws InterruptedException {
        warnOfTestNode();
        return Holders.read(cluster, true, Checks.name("key", key), new Deadline(timeoutMs), closing);
    }

    /**
     * Releases the client's locks, and then its threads and connections unless another client shares them. Calls that
     * wait, and all later ones, throw {@link LockdException}. It may be called again.
     *
     * <p>The locks count as lost at once, which tells their holders to stop. A lock under which another thread may
     * still work stays held until that thread releases it or exits. This method waits for that, even after an
     * interrupt, for up to {@link Builder#closeTimeout}. It does not wait for the caller's own {@link #withLock} or
     * {@link #campaign}. The client keeps renewing the locks that remain, and stops its threads after their release.
     * They do not keep the JVM from exiting. If no node works on a release for 5 s, the lock is left to expire.
     *
     * <p>It does not wait for a thread that only fetched a lock: one that is waiting for its next task, if the
     * caller has called {@link HeldLock#token} or {@link HeldLock#check}, and no other thread has used the lock.
     */
    @Override
    public void close() {
        boolean wasClosed;
        long waitMs;
        synchronized (holds) {
            wasClosed = isClosed;
            if (!wasClosed) {
                closeWaitEnd = Clock.now() + closeTimeoutMs;
            }
            isClosed = true;
            waitMs = closeWaitEnd - Clock.now();
        }
        closing.cancel(LockdClient::closed);
        var drain = new Drain(List.copyOf(holds));
        drain.run(waitMs);
        IdleSessions.closeAll(List.of(forLocks.idle, forLeaders.idle));
        if (!wasClosed) { // the locks of running work still need the cluster
            drain.continueInBackground(cluster.ticker()).thenRun(() -> Clusters.leave(shared));
        }
    }

    Hold acquireForLeader(Request request) throws InterruptedException {
        return acquire(request, new Users(null), forLeaders);
    }

    private Hold acquire(Request request, Users users) throws InterruptedException {
        return acquire(request, users, forLocks);
    }

    private Hold acquire(Request request, Users users, SessionKind kind) throws InterruptedException {
        warnOfTestNode();
        try {
            boolean mayReserve = acquiring.incrementAndGet() <= MAX_RESERVING; // many reservations would collide
            var acquisition = new Acquisition(request, timeoutMs, closing, openings, kind.idle);
            return acquisition.run(() -> add(request, users, kind.idle), kind.settings, mayReserve);
        } finally {
            acquiring.decrementAndGet();
        }
    }

    /** A test that reaches the real cluster takes real locks, and counts as the success of a real job. */
    private void warnOfTestNode() {
        if (!isFromEnvironment || !TestNode.isAnyRunning()) {
            return;
        }
        boolean hasWarned = hasWarnedOfTestNode.getAndSet(true);
        if (!hasWarned) {
            Log.warn("a TestNode is running, but this client is configured from the environment and uses "
                    + cluster.nodes().given() + "; in a test, build the client with node.client()");
        }
    }

    private Hold add(Request request, Users users, IdleSessions idle) {
        var hold = new Hold(cluster, request, timeoutMs, users, idle);
        synchronized (holds) {
            if (isClosed) {
                throw closed();
            }
            holds.add(hold);
        }
        try {
            hold.ended().thenRun(() -> holds.remove(hold));
            cluster.exit().add(hold);
        } catch (OutOfMemoryError e) {
            hold.endUndelivered();
            throw e;
        }
        return hold;
    }

    static LockdException closed() {
        return new LockdException("the client is closed");
    }

    /** Builds a {@link LockdClient}. Its methods throw IllegalArgumentException for a value that is out of range. */
    public static final class Builder {
        private final Map<String, String> environment;
        private List<String> addresses = List.of();
        private String credentials = "";
        /** Is null unless the program has set it. */
        private Long ttlMs;
        private long lockDelayMs;
        private long timeoutMs = Deadline.DEFAULT;
        private long closeTimeoutMs = 30_000;

        Builder(Map<String, String> environment) {
            this.environment = environment;
        }

        /**
         * Names the nodes. The default is LOCKD_ADDR, else those in the credentials, else the local cluster.
         *
         * @param urls such as "https://10.0.0.1:7410"
         * @return this builder
         */
        public Builder addresses(String... urls) {
            addresses = Arrays.stream(urls).map(url -> Checks.name("each of addresses", url)).toList();
            return this;
        }

        /**
         * Signs in. The default is LOCKD_CREDENTIALS. The client notices when the file gets a new API token.
         *
         * @param pathOrContent the file that {@code lockctl user add} has written, or its content
         * @return this builder
         */
        public Builder credentials(String pathOrContent) {
            credentials = Objects.requireNonNull(pathOrContent, "credentials");
            return this;
        }

        /**
         * Says how long the locks of a process stay after it has died. A pause of half that time can lose them.
         *
         * @param time 1 second to 24 hours; by default 1 minute, and 15 seconds for {@link LockdClient#campaign}
         * @return this builder
         */
        public Builder ttl(Duration time) {
            ttlMs = Checks.millis("ttl", time, 1000, Clock.DAY_MS);
            return this;
        }

        /**
         * Says how long a name stays blocked after its lock has expired or was broken.
         *
         * @param time at most 60 seconds; zero by default
         * @return this builder
         */
        public Builder lockDelay(Duration time) {
            lockDelayMs = Checks.millis("lockDelay", time, 0, 60_000);
            return this;
        }

        /**
         * Says how long a call goes on while no node serves it, from the start of the outage.
         *
         * @param time by default 30 seconds, not counting up to 5 minutes in which a node works on the command
         * @return this builder
         */
        public Builder timeout(Duration time) {
            timeoutMs = Checks.millis("timeout", time, 0, Clock.FOREVER);
            return this;
        }

        /**
         * Says how long {@link LockdClient#close} waits for other threads to release their locks. After that, it logs a
         * warning and returns. The locks stay held until their work stops.
         *
         * @param time 30 seconds by default
         * @return this builder
         */
        public Builder closeTimeout(Duration time) {
            closeTimeoutMs = Checks.millis("closeTimeout", time, 0, Clock.FOREVER);
            return this;
        }

        /** {@return the client} It throws {@link LockdException} for bad addresses, credentials or CAs. */
        public LockdClient build() {
            return new LockdClient(this);
        }

        private Json sessionSettings(long defaultTtlMs) {
            return Json.of("ttl", Json.duration(Objects.requireNonNullElse(ttlMs, defaultTtlMs)),
                    "lock_delay", Json.duration(lockDelayMs), "client", Program.IDENTITY);
        }
    }
}
