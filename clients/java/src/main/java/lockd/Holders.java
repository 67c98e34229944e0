package lockd;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Reads who holds a name. */
final class Holders {
    /** The largest page that a node gives. */
    private static final int PAGE_SIZE = 1000;

    private Holders() { }

    static String escape(String value) {
        return URLEncoder.encode(value, StandardCharsets.UTF_8);
    }

    /** Returns the path of the first page of a name's state. */
    static String path(boolean isKey, String name) {
        return (isKey ? "/v1/keys?key=" : "/v1/locks?ref=") + escape(name) + "&limit=" + PAGE_SIZE;
    }

    static List<Holder> read(Cluster cluster, boolean isKey, String name, Deadline deadline, Cancellation cancellation)
            throws InterruptedException {
        Json first = cluster.call(Call.query(path(isKey, name), deadline).until(cancellation)).body();
        var holds = new ArrayList<>(first.objects("holders"));
        Json page = first;
        while (page.has("next") && !page.objects("holders").isEmpty() && holds.size() < page.number("holder_count")) {
            String next = path(isKey, name) + "&after=" + escape(page.text("next"));
            page = cluster.call(Call.query(next, deadline).until(cancellation)).body();
            holds.addAll(page.objects("holders"));
        }
        holds.addAll(first.objects("covered_by"));
        // A hold without a run has ended, and only blocks the name.
        Stream<Holder> runs = holds.stream().filter(hold -> !hold.text("run_id").isEmpty())
                .map(hold -> new Holder(hold.has("ref") ? hold.text("ref") : first.text(isKey ? "key" : "ref"), hold));
        return Stream.concat(runs, first.objects("freezes").stream().map(Holder::ofFreeze)).toList();
    }
}
