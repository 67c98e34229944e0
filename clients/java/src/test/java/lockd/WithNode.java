package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;

/** Gives the tests of a class a real node, and each test a client and a reference of its own. */
@Timeout(WithNode.PATIENCE_S)
abstract class WithNode {
    /** It is far below the TTL, so no expiry can do what a test expects of the client. */
    static final int PATIENCE_S = 90;
    static final Duration LONG_TTL = Duration.ofMinutes(5);
    static final LockOptions TRY = LockOptions.builder().maxWait(Duration.ZERO).build();
    static final LockOptions JOB = TRY.toBuilder().minHold(Duration.ofHours(1)).untilSuccess(true).build();
    static final LockOptions KEEP = TRY.toBuilder().keepOnFailure(Duration.ofHours(1)).build();
    static final String NO_CLAIM = "released without a claim of success";
    private static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    static TestNode node;
    LockdClient client;
    String ref;

    @BeforeAll
    static void startNode() throws Exception {
        boolean isInstalled = Arrays.stream(System.getenv("PATH").split(File.pathSeparator))
                .anyMatch(folder -> new File(folder, "lockd").canExecute());
        assumeTrue(isInstalled || Boolean.getBoolean("lockd.required"), "lockd is not in PATH");
        node = TestNode.start();
    }

    @AfterAll
    static void stopNode() {
        if (node != null) {
            node.close();
        }
    }

    @BeforeEach
    void connect(TestInfo test) {
        client = node.client().ttl(LONG_TTL).closeTimeout(Duration.ofSeconds(PATIENCE_S + 1)).build();
        ref = test.getTestMethod().orElseThrow().getName();
    }

    @AfterEach
    void disconnect() {
        client.close();
    }

    /** Sends a GET, or a POST if there is a body. */
    static Json ask(String path, Json body) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create(node.url() + path)).header("Content-Type", "application/json");
        if (body != null) {
            request.POST(HttpRequest.BodyPublishers.ofString(body.toString()));
        }
        var answer = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(200, answer.statusCode(), answer.body());
        return Json.parse(answer.body());
    }

    void breakLock() throws Exception {
        ask("/v1/locks/break", Json.of("ref", ref, "token", client.holders(ref).get(0).token(), "reason", "test"));
    }

    /** Returns the numbers of holders and waiters. */
    String state() throws Exception {
        Json state = ask("/v1/locks?ref=" + ref, null);
        return state.number("holder_count") + " hold, " + state.number("waiter_count") + " wait";
    }

    /** Stores a resource, so that the cluster records the outcomes of its jobs. */
    static void track(String name) throws Exception {
        ask("/v1/resources/set", Json.of("ref", name));
    }

    /** Returns what the cluster has recorded for a resource. */
    static String outcomes(String name) throws Exception {
        Json resource = ask("/v1/resources?ref=" + name, null).objects("resources").get(0);
        return (resource.has("succeeded_at") ? "success, " : "no success, ") + resource.number("failures") + " failed";
    }

    void awaitState(String want) throws Exception {
        await(() -> state().equals(want));
    }

    static void await(Callable<Boolean> condition) throws Exception {
        for (long end = Clock.now() + PATIENCE_S * 500L; !condition.call(); Thread.sleep(10)) {
            assertTrue(Clock.now() < end, "the condition has not come true");
        }
    }

    /** Collects the client's warnings until it is closed. */
    static final class Warnings implements AutoCloseable {
        private final Logger logger = Logger.getLogger("lockd");
        private final List<String> texts = new CopyOnWriteArrayList<>();

        Warnings() {
            logger.setFilter(entry -> !texts.add(entry.getMessage()));
        }

        long count(String part) {
            return texts.stream().filter(text -> text.contains(part)).count();
        }

        @Override
        public void close() {
            logger.setFilter(null);
        }
    }

    /** Work in a thread of its own. */
    static final class Background<T> extends FutureTask<T> {
        final Thread thread = new Thread(this);

        Background(Callable<T> work) {
            super(work);
            thread.setDaemon(true);
            thread.start();
        }
    }
}
