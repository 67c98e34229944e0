package lockd;

import java.text.Normalizer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;

/**
 * What a call wants to lock. Its factories throw IllegalArgumentException if names and options do not fit together.
 *
 * @param fields the fields of the acquire that say what to lock
 */
record Request(boolean isKey, Json fields, LockOptions options) {
    static final int MAX_REFS = 64;

    static Request forKey(String key, LockOptions options) {
        Checks.name("key", key);
        Checks.require(!options.shared && !options.tree && options.any == null && options.where == null
                && options.through == null, "shared, tree, any, where and through apply to references, not to a key");
        return new Request(true, Json.of("key", key, "limit", options.limit), options);
    }

    static Request forRefs(Collection<String> given, LockOptions options) {
        Checks.range("the number of refs", given.size(), 1, MAX_REFS);
        // Limit 1 is a plain lock.
        Integer limit = options.limit != null && options.limit > 1 ? options.limit : null;
        String mode = options.shared || limit != null ? "shared" : "exclusive";
        var names = new HashSet<String>();
        var wants = new ArrayList<Json>();
        for (String ref : given) {
            names.add(canonical(Checks.name("each ref", ref)));
            wants.add(Json.of("ref", ref, "mode", mode, "scope", options.tree ? "tree" : "node"));
        }
        Json fields;
        if (options.where != null) {
            Checks.require(wants.size() == 1, "where selects below one ref, not below " + wants.size());
            fields = wants.get(0).with("where", options.where, "any", options.any == null ? 1 : options.any);
        } else if (options.any != null && options.any > names.size()) {
            throw new IllegalArgumentException(
                    "any must not exceed the number of different refs, which is " + names.size());
        } else {
            fields = Json.of("refs", wants, "any", options.any);
        }
        fields = fields.with("limit", limit, "through", options.through, "also_through", options.alsoThrough);
        return new Request(false, fields, options);
    }

    /** Returns the path of an operation, such as "acquire". */
    String path(String operation) {
        return (isKey ? "/v1/keys/" : "/v1/locks/") + operation;
    }

    /** Returns the field that holds a name in requests and grants. */
    String nameField() {
        return isKey ? "key" : "ref";
    }

    /** Returns a reference as the cluster stores it. */
    static String canonical(String ref) {
        var segments = new ArrayDeque<String>();
        for (String segment : Normalizer.normalize(ref, Normalizer.Form.NFC).split("/")) {
            if (segment.equals("..")) {
                segments.pollLast();
            } else if (!segment.isEmpty() && !segment.equals(".")) {
                segments.add(segment);
            }
        }
        return String.join("/", segments);
    }
}
