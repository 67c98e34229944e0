package lockd;

import java.util.HexFormat;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;

/** The origin of a request: one client, or all clients of a {@link Cluster}. Each sender has its own streams. */
final class Sender {
    /** The header Lockd-Client-Id, which makes several sessions one client (rule 32). It is null for all clients. */
    final String clientId;
    /** How many requests it has sent over HTTP without a pause. */
    final AtomicLong seriesLength = new AtomicLong();
    volatile long lastHttpAt;

    private Sender(String clientId) {
        this.clientId = clientId;
    }

    static Sender ofNewClient() {
        UUID random = UUID.randomUUID(); // each half has a few fixed bits
        long bits = random.getMostSignificantBits() ^ random.getLeastSignificantBits();
        return new Sender(HexFormat.of().toHexDigits(bits));
    }

    static Sender ofAllClients() {
        return new Sender(null);
    }
}
