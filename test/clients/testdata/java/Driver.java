import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.BufferedReader;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import lockd.Freeze;
import lockd.HeldLock;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;
import lockd.RefusedException;
import lockd.UnavailableException;

/** Runs a job as doc.go describes it, or the steps of console_test.go. */
final class Driver {
    private static final BufferedReader LINES =
            new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    private static final Map<Object, LockdClient> CLIENTS = new ConcurrentHashMap<>();
    private static final Map<Object, HeldLock> LOCKS = new ConcurrentHashMap<>();
    private static final List<Future<String>> STARTED = new ArrayList<>();
    private static final List<FileInputStream> FILES = new ArrayList<>();
    private static volatile boolean isDone;

    private Driver() { }

    public static void main(String[] args) throws Exception {
        Thread main = Thread.currentThread();
        sun.misc.Signal.handle(new sun.misc.Signal("INT"), signal -> main.interrupt());
        if (System.getenv("LOCKD_CACERT") == null) { // which would replace the CA of the warm-up
            WarmUp.ask(System.getenv("LOCKD_ADDR").startsWith("https:"));
        }
        Map<?, ?> job = parse(args[0]);
        if (!(Boolean) job.get("Console")) {
            String line = outcome(() -> runJob(job)).replaceFirst("^unavailable", "failed");
            System.out.println(line.replaceFirst("^(lost|refused \\S+) .*", "$1"));
            return;
        }
        System.out.println("ready");
        for (String line = LINES.readLine(); line != null; line = LINES.readLine()) {
            Map<?, ?> step = parse(line);
            System.out.println(outcome(() -> runStep(step)));
        }
    }

    private static String outcome(Callable<String> action) {
        try {
            return action.call();
        } catch (InterruptedException e) {
            return "cancelled";
        } catch (RefusedException e) {
            return (e.isRemoved() ? "removed " : "refused " + e.code() + " ") + e.getMessage();
        } catch (IllegalArgumentException e) {
            return "invalid " + e.getMessage();
        } catch (LockLostException e) {
            return "lost " + e.getMessage();
        } catch (UnavailableException e) {
            return "unavailable " + e.getMessage().replace('\n', ' ');
        } catch (LockdException e) {
            return "failed " + e.getMessage();
        } catch (Thrown e) {
            return "thrown";
        } catch (Exception e) {
            e.printStackTrace();
            return "crashed " + e;
        }
    }

    private static String runJob(Map<?, ?> job) throws Exception {
        LockdClient client = client(Map.of("ttl", job.get("TTL"), "lock_delay", job.get("LockDelay")));
        var given = new HashMap<Object, Object>(Map.of("reason", job.get("Reason"), "run_id", job.get("Run"),
                "shared", job.get("Shared"), "tree", job.get("Tree"), "latest", job.get("Latest"),
                "min_hold", job.get("MinHold")));
        boolean isKey = count(job.get("Limit")) > 0;
        given.compute("limit", (name, none) -> isKey ? job.get("Limit") : null);
        given.compute("wait", (name, none) -> job.get("Wait"));
        Callable<HeldLock> take = () -> take(client, isKey, texts(job.get("Names")), options(given).build());
        if (count(job.get("Workers")) == 0) {
            hold(take);
            return "released";
        }
        for (int i = 0; i < count(job.get("Workers")); i++) {
            start(() -> work(take));
        }
        LINES.readLine();
        isDone = true;
        return join().replaceFirst("^released=\\d+$", "released");
    }

    private static void hold(Callable<HeldLock> take) throws Exception {
        try (HeldLock lock = take.call()) {
            String previous = lock.previous().map(HeldLock.Previous::cause).orElse("-");
            System.out.println("held " + lock.token() + " " + lock.slot() + " " + previous);
            lock.lost().thenRun(() -> System.out.print(isDone ? "" : "lost\n"));
            String line = LINES.readLine();
            for (; "check".equals(line); line = LINES.readLine()) {
                System.out.println("valid " + lock.token());
            }
            isDone = true;
            if ("throw".equals(line)) {
                throw new Thrown("on request");
            }
        }
    }

    private static String work(Callable<HeldLock> take) throws Exception {
        while (!isDone) {
            try (HeldLock lock = take.call()) {
                System.out.println("in " + lock.token());
                Thread.sleep(2);
                System.out.println("out " + lock.token());
            }
        }
        return "released";
    }

    private static String runStep(Map<?, ?> step) throws Exception {
        HeldLock lock = LOCKS.get(step.get("Lock"));
        return switch ((String) step.get("Do")) {
            case "lock" -> lock(step, 0);
            case "start" -> {
                for (int i = 0; i < count(step.get("Count")); i++) {
                    int number = i;
                    clientOf(step); // so that a later "close" finds it
                    start(() -> lock(step, number));
                }
                yield "started";
            }
            case "join" -> join();
            case "check" -> "valid " + lock.token();
            case "upgrade" -> {
                if (count(step.get("Count")) == 0) {
                    yield upgrade(lock, step);
                }
                start(() -> upgrade(lock, step));
                yield "started";
            }
            case "refs" -> "slot " + lock.slot() + " of"
                    + lock.refs().stream().map(ref -> " " + ref + "=" + lock.slot(ref)).collect(Collectors.joining());
            case "labels" -> lock.labels().get("serial") + " "
                    + lock.labels(lock.refs().get(lock.refs().size() - 1)).get("serial");
            case "enter" -> {
                try (lock) {
                    lock.check(); // Java calls nothing at the start of a block
                    System.out.println("inside");
                }
                yield "released";
            }
            case "release" -> {
                lock.release();
                yield "released";
            }
            case "succeed" -> {
                lock.succeed();
                yield "released";
            }
            case "abandon" -> {
                lock.abandon();
                yield "released";
            }
            case "work" -> workUntilEnd(step);
            case "previous" -> lock.previousFailure().map(p -> "previous " + p.runId() + " " + p.cause()).orElse("-");
            default -> runClientStep(step);
        };
    }

    private static String upgrade(HeldLock lock, Map<?, ?> step) throws InterruptedException {
        Object wait = ((Map<?, ?>) step.get("Options")).get("wait");
        if (wait == null) {
            lock.upgrade();
        } else {
            lock.upgrade(seconds(wait));
        }
        return "held " + lock.token();
    }

    private static String workUntilEnd(Map<?, ?> step) throws Exception {
        LockOptions options = options((Map<?, ?>) step.get("Options")).build();
        try {
            return clientOf(step).withLock(texts(step.get("Names")).get(0), options, lock -> {
                switch ((String) step.get("End")) {
                    case "cancel" -> throw new InterruptedException();
                    case "timeout" -> throw new TimeoutException();
                    case "trap" -> Thread.currentThread().interrupt();
                    default -> lock.check();
                }
                return "ended";
            });
        } catch (InterruptedException | TimeoutException e) {
            return "ended";
        } finally {
            Thread.interrupted();
        }
    }

    private static String runClientStep(Map<?, ?> step) throws Exception {
        String name = texts(step.get("Names")).get(0);
        switch ((String) step.get("Do")) {
            case "fail":
                clientOf(step).lock(name, options((Map<?, ?>) step.get("Options")).build())
                        .fail("no space\n\tleft " + "é".repeat(300));
                return "thrown";
            case "throw":
                return clientOf(step).withLock(name, options((Map<?, ?>) step.get("Options")).build(), lock -> {
                    throw new Thrown("dump -pSECRET");
                });
            case "close":
                clientOf(step).close();
                return "closed";
            case "holders":
                var found = (Boolean) step.get("Key") ? clientOf(step).keyHolders(name) : clientOf(step).holders(name);
                return "holders " + found.stream().map(h -> String.join(",", h.runId(), "" + h.token(), h.reason(),
                        h.program(), h.host(), "" + h.pid())).sorted().collect(Collectors.joining(";"));
            case "stops":
                return "stops " + clientOf(step).holders(name).stream()
                        .map(h -> h.freeze().map(Driver::show).orElse(h.reason() + "," + h.failure()))
                        .collect(Collectors.joining(";"));
            case "freezes":
                try {
                    return lock(step, 0);
                } catch (RefusedException e) {
                    return "freezes " + e.freezes().stream().map(Driver::show).collect(Collectors.joining(";"));
                }
            case "churn":
                for (int i = 0; i < count(step.get("Count")); i++) {
                    take(client((Map<?, ?>) step.get("Config")), step, i).release();
                }
                return "released";
            case "exhaust":
                return exhaust();
            default:
                throw new IllegalStateException("unknown step " + step);
        }
    }

    private static String show(Freeze freeze) {
        return String.join(",", freeze.ref(), freeze.id(), freeze.reason(), "" + freeze.endsAt().isPresent());
    }

    private static String exhaust() {
        try {
            while (true) {
                FILES.add(new FileInputStream("/dev/null"));
            }
        } catch (IOException e) {
            return "exhausted";
        }
    }

    private static String lock(Map<?, ?> step, int number) throws InterruptedException {
        HeldLock lock = take(clientOf(step), step, number);
        LOCKS.put(((String) step.get("Lock")).replace("#", "" + number), lock);
        return "held " + lock.token();
    }

    /** One thread of the console holds many locks, and an interrupt stands for SIGINT. */
    private static HeldLock take(LockdClient client, Map<?, ?> step, int number) throws InterruptedException {
        List<String> names = texts(step.get("Names")).stream().map(name -> name.replace("#", "" + number)).toList();
        LockOptions options = options((Map<?, ?>) step.get("Options")).interruptOnLoss(false).build();
        return take(client, (Boolean) step.get("Key"), names, options);
    }

    private static HeldLock take(LockdClient client, boolean isKey, List<String> names, LockOptions options)
            throws InterruptedException {
        return isKey ? client.lockKey(names.get(0), options) : client.lock(names, options);
    }

    private static void start(Callable<String> action) {
        var task = new FutureTask<>(() -> outcome(action));
        STARTED.add(task);
        new Thread(task).start();
    }

    private static String join() throws InterruptedException, ExecutionException {
        var counts = new TreeMap<String, Integer>();
        for (Future<String> result : STARTED) {
            counts.merge(result.get().split(" ")[0], 1, Integer::sum);
        }
        STARTED.clear();
        return counts.entrySet().stream().map(Object::toString).collect(Collectors.joining(" "));
    }

    private static LockdClient clientOf(Map<?, ?> step) {
        return CLIENTS.computeIfAbsent(step.get("Client"), name -> client((Map<?, ?>) step.get("Config")));
    }

    private static LockdClient client(Map<?, ?> config) {
        LockdClient.Builder builder = LockdClient.builder();
        config.forEach((name, value) -> {
            switch ((String) name) {
                case "ttl" -> builder.ttl(seconds(value));
                case "lock_delay" -> builder.lockDelay(seconds(value));
                case "timeout" -> builder.timeout(seconds(value));
                case "addresses" -> builder.addresses(texts(value).toArray(String[]::new));
                default -> throw new IllegalStateException("unknown setting " + name);
            }
        });
        return builder.build();
    }

    private static LockOptions.Builder options(Map<?, ?> given) {
        LockOptions.Builder builder = LockOptions.builder();
        given.forEach((name, value) -> {
            switch ((String) name) {
                case "wait" -> builder.maxWait(seconds(value));
                case "reason" -> builder.reason((String) value);
                case "run_id" -> builder.runId((String) value);
                case "shared" -> builder.shared((Boolean) value);
                case "tree" -> builder.tree((Boolean) value);
                case "limit" -> builder.limit(count(value));
                case "any" -> builder.any(count(value));
                case "where" -> builder.where(texts(value).toArray(String[]::new));
                case "latest" -> builder.latest((Boolean) value);
                case "min_hold" -> builder.minHold(seconds(value));
                case "keep_on_failure" -> builder.keepOnFailure(seconds(value));
                case "until_success" -> builder.untilSuccess((Boolean) value);
                case "first" -> builder.first((Boolean) value);
                case "through" -> {
                    List<String> refs = value instanceof String ref ? List.of(ref) : texts(value);
                    builder.through(refs.get(0), refs.stream().skip(1).toArray(String[]::new));
                }
                case "outer_run_id" -> builder.outerRunId((String) value);
                default -> throw new IllegalStateException("unknown option " + name);
            }
        });
        return builder;
    }

    private static Duration seconds(Object value) {
        return Duration.ofNanos(Math.round(((Number) value).doubleValue() * 1e9));
    }

    private static int count(Object value) {
        return (Integer) value;
    }

    private static List<String> texts(Object array) {
        return ((List<?>) array).stream().map(String.class::cast).toList();
    }

    private static Map<?, ?> parse(String text) throws IOException {
        try (JsonParser parser = new JsonFactory().createParser(text)) {
            parser.nextToken();
            return (Map<?, ?>) read(parser);
        }
    }

    private static Object read(JsonParser parser) throws IOException {
        if (parser.currentToken() == JsonToken.START_OBJECT) {
            var object = new HashMap<String, Object>();
            for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                parser.nextToken();
                object.put(name, read(parser));
            }
            return object;
        } else if (parser.currentToken() == JsonToken.START_ARRAY) {
            var array = new ArrayList<>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                array.add(read(parser));
            }
            return array;
        } else if (parser.currentToken().isBoolean()) {
            return parser.getBooleanValue();
        }
        return parser.currentToken().isNumeric() ? parser.getNumberValue() : parser.getValueAsString();
    }

    /** A failure of the work under a lock. */
    private static final class Thrown extends Exception {
        private static final long serialVersionUID = 1;

        Thrown(String message) {
            super(message);
        }
    }
}
