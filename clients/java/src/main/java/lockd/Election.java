package lockd;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;

/** Elects and observes a leader, who is the exclusive holder of a reference. */
final class Election {
    private static final long PAUSE_MS = 500;

    private final LockdClient client;
    private final Cancellation closing;

    Election(LockdClient client, Cancellation closing) {
        this.client = client;
        this.closing = closing;
    }

    <T, E extends Exception> T campaign(Request request, LockWork<T, E> lead) throws E, InterruptedException {
        for (;; closing.sleep(PAUSE_MS)) {
            Hold hold;
            try {
                hold = client.acquireForLeader(request);
            } catch (UnavailableException | RefusedException e) {
                if (e instanceof UnavailableException || RefusedException.is(e, "frozen")) {
                    continue;
                }
                throw e;
            }
            CompletableFuture<T> term = serve(hold, lead);
            if (!hold.isLost()) {
                return Election.<T, E>outcome(term);
            }
        }
    }

    /** Runs a term to its end, in another thread, so that a loss cannot be taken for an interrupt of the caller. */
    private static <T, E extends Exception> CompletableFuture<T> serve(Hold hold, LockWork<T, E> lead)
            throws InterruptedException {
        var term = new CompletableFuture<T>();
        Thread leader = new Thread(() -> {
            try {
                term.complete(new HeldLock(hold).<T, E>during(lock -> {
                    hold.adopt();
                    return lead.run(lock);
                }));
            } catch (Exception | Error e) {
                term.completeExceptionally(new CompletionException(e));
            }
        }, "lockd-leader");
        leader.start();
        try {
            leader.join();
            return term;
        } catch (InterruptedException e) {
            hold.noteCallerInterrupted(); // lead may swallow the interrupt
            leader.interrupt();
            Threads.awaitUninterruptibly(term, Clock.FOREVER);
            throw e;
        }
    }

    @SuppressWarnings("unchecked") // the cast is erased, and LockWork declares what the cause can be
    private static <T, E extends Throwable> T outcome(CompletableFuture<T> term) throws E {
        try {
            return term.join();
        } catch (CompletionException e) {
            throw (E) e.getCause();
        }
    }

    void observe(String ref, Consumer<Optional<Holder>> observer) throws InterruptedException {
        for (long reported = -1;; closing.sleep(PAUSE_MS)) {
            Optional<Holder> leader;
            try {
                String name = Request.canonical(Checks.name("ref", ref));
                leader = client.holders(ref).stream()
                        .filter(h -> h.name().equals(name) && !h.isShared() && h.freeze().isEmpty()).findFirst();
            } catch (UnavailableException e) {
                continue;
            }
            long token = leader.map(Holder::token).orElse(0L);
            if (token != reported) {
                reported = token;
                observer.accept(leader);
            }
        }
    }
}
