package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

class ElectionTest extends WithNode {
    private final BlockingQueue<String> events = new LinkedBlockingQueue<>();

    private Background<Void> candidate(String name) {
        return new Background<>(() -> client.campaign(ref, LockOptions.builder().reason(name).build(), lock -> {
            events.add(name + " leads");
            try {
                new CountDownLatch(1).await();
            } finally {
                events.add(name + " stops");
            }
            return null;
        }));
    }

    private static Throwable failure(Future<?> work) {
        return assertThrows(ExecutionException.class, work::get).getCause();
    }

    @Test
    void leaderCampaignsAgainAfterALossAndHandsOverAfterAnInterrupt() throws Exception {
        var first = candidate("a");
        assertEquals("a leads", events.take());
        breakLock();
        assertEquals("a stops", events.take());
        assertEquals("a leads", events.take());
        var second = candidate("b");
        awaitState("1 hold, 1 wait");
        first.thread.interrupt();
        assertEquals("a stops", events.take());
        assertEquals("b leads", events.take());
        assertInstanceOf(InterruptedException.class, failure(first));
        client.close();
        assertEquals("b stops", events.take());
        assertEquals("the client is closed", failure(second).getMessage());
    }

    @Test
    void campaignEndsWithTheOutcomeOfItsLeader() throws Exception {
        assertEquals("done", client.campaign(ref, TRY, lock -> "done"));
        var error = new IOException("no space");
        assertSame(error, assertThrows(IOException.class, () -> client.campaign(ref, TRY, lock -> {
            throw error;
        })));
        assertEquals("java.io.IOException", client.lock(ref, TRY).previousFailure().orElseThrow().cause());
    }

    @Test
    void observerSeesEachLeader() throws Exception {
        var observer = new Background<>(() -> {
            client.observe("/" + ref, leader -> events.add(leader.map(Holder::reason).orElse("nobody")));
            return null;
        });
        assertEquals("nobody", events.take());
        HeldLock lock = client.lock(ref, LockOptions.builder().reason("10.0.0.7").build());
        assertEquals("10.0.0.7", events.take());
        ask("/v1/freezes/set", Json.of("ref", ref, "reason", "a freeze is no leader"));
        lock.close();
        assertEquals("nobody", events.take());
        observer.thread.interrupt();
        assertInstanceOf(InterruptedException.class, failure(observer));
    }
}
