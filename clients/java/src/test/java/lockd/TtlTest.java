package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;

class TtlTest extends WithNode {
    /** Returns the session of the holder of ref. */
    private Json session() throws Exception {
        String id = ask("/v1/locks?ref=" + ref, null).objects("holders").get(0).text("session");
        return ask("/v1/sessions/" + id, null);
    }

    @Test
    void defaultIsAMinuteAndShorterForALeader() throws Exception {
        try (var plain = node.client().build()) {
            assertEquals(60_000, plain.withLock(ref, TRY, lock -> session()).number("ttl_ms"));
            assertEquals(15_000, plain.campaign(ref, TRY, lock -> session()).number("ttl_ms"));
        }
    }

    @Test
    void leaderUsesTheTtlOfItsClient() throws Exception {
        try (var patient = node.client().ttl(Duration.ofMinutes(1)).build()) {
            assertEquals(60_000, patient.campaign(ref, TRY, lock -> session()).number("ttl_ms"));
        }
    }

    @Test
    void longLeaseIsRenewedAsOftenAsOneOf15Seconds() throws Exception {
        client.lock(ref);
        long began = Clock.now();
        Callable<Long> ageMs = () -> LONG_TTL.toMillis() - session().number("expires_in_ms");
        await(() -> ageMs.call() > 2000);
        await(() -> ageMs.call() < 2000);
        assertTrue(Clock.now() - began < 10_000);
    }
}
