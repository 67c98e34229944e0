package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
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
        var call = new FutureTask<Void>(() -> {
            openings.inTurn(deadline, opening);
            return null;
        });
        Threads.daemon("test", call).start();
        return call;
    }
}
