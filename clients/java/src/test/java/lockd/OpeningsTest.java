package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(WithNode.PATIENCE_S)
class OpeningsTest {
    private final Openings openings = new Openings();
    private final CountDownLatch over = new CountDownLatch(1);

    @AfterEach
    void freeTurns() {
        over.countDown();
    }

    @Test
    void nobodyLeavesALongLineThatMoves() throws Exception {
        occupy(Openings.AT_ONCE - 1);
        var inside = new AtomicInteger();
        var calls = new ArrayList<FutureTask<Void>>();
        for (int i = 0; i < 100; i++) { // the line takes 5 s, and each call has 3 s for its turn
            calls.add(start(new Deadline(9000), () -> {
                assertEquals(1, inside.incrementAndGet());
                Thread.sleep(50); // a slow disk
                inside.decrementAndGet();
            }));
        }
        for (var call : calls) {
            call.get();
        }
    }

    @Test
    void aCallKeepsItsPlaceWhenItChecksItsDeadline() throws Exception {
        occupy(Openings.AT_ONCE - 1);
        var busy = new CountDownLatch(1);
        enqueue(new Deadline(Deadline.DEFAULT), () -> busy.await(1, TimeUnit.MINUTES));
        var order = new ConcurrentLinkedQueue<String>();
        for (int i = 0; i < 80; i++) { // these take 4 s, and the first call checks after 3 s
            enqueue(new Deadline(Deadline.MAX_STALL_MS), () -> Thread.sleep(50));
        }
        var first = enqueue(new Deadline(9000), () -> order.add("first"));
        var second = enqueue(new Deadline(Deadline.MAX_STALL_MS), () -> order.add("second"));
        busy.countDown();
        first.get();
        second.get();
        assertEquals(List.of("first", "second"), List.copyOf(order));
    }

    @Test
    void aCallLeavesALineThatStandsStillBeforeItsTimeIsOver() throws Exception {
        occupy(Openings.AT_ONCE);
        var deadline = new Deadline(4000);
        start(deadline, () -> assertTrue(deadline.allowsRetry())).get();
    }

    private void occupy(int turns) throws InterruptedException {
        var taken = new CountDownLatch(turns);
        for (int i = 0; i < turns; i++) {
            start(new Deadline(Deadline.DEFAULT), () -> {
                taken.countDown();
                over.await();
            });
        }
        taken.await();
    }

    private FutureTask<Void> start(Deadline deadline, Openings.Opening opening) {
        var call = newCall(deadline, opening);
        Threads.daemon("test", call).start();
        return call;
    }

    /** Starts a call, and returns when it waits. */
    private FutureTask<Void> enqueue(Deadline deadline, Openings.Opening opening) {
        var call = newCall(deadline, opening);
        Thread thread = Threads.daemon("test", call);
        thread.start();
        while (thread.isAlive() && thread.getState() != Thread.State.TIMED_WAITING) {
            Thread.yield();
        }
        return call;
    }

    private FutureTask<Void> newCall(Deadline deadline, Openings.Opening opening) {
        return new FutureTask<>(() -> {
            openings.inTurn(deadline, opening);
            return null;
        });
    }
}
