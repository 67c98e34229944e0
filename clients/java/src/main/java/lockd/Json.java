package lockd;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** An immutable JSON object. A field that is absent or of another type reads as empty, 0 or false. */
record Json(Map<String, Object> fields) {
    static final Json EMPTY = new Json(Map.of());
    private static final int USUAL_LENGTH = 256;

    /** A value that is JSON already, and is written as it is. */
    record Encoded(String text) { }

    static Json of(Object... pairs) {
        return EMPTY.with(pairs);
    }

    /** Returns the value of a duration field, which is absent for 0. */
    static String duration(long ms) {
        return ms > 0 ? ms + "ms" : null;
    }

    /** Returns a copy with these names and values. Null and false remove a field. */
    Json with(Object... pairs) {
        var copy = new LinkedHashMap<>(fields);
        for (int i = 0; i < pairs.length; i += 2) {
            Object value = pairs[i + 1];
            if (value == null || Boolean.FALSE.equals(value)) {
                copy.remove(pairs[i]);
            } else {
                copy.put((String) pairs[i], value);
            }
        }
        return new Json(copy);
    }

    boolean has(String name) {
        return fields.get(name) != null;
    }

    boolean flag(String name) {
        return Boolean.TRUE.equals(fields.get(name));
    }

    String text(String name) {
        return fields.get(name) instanceof String text ? text : "";
    }

    long number(String name) {
        return fields.get(name) instanceof Number number ? number.longValue() : 0;
    }

    Json object(String name) {
        return fields.get(name) instanceof Json object ? object : EMPTY;
    }

    List<Json> objects(String name) {
        return elements(fields.get(name), Json.class);
    }

    List<String> texts(String name) {
        return elements(fields.get(name), String.class);
    }

    private static <T> List<T> elements(Object array, Class<T> type) {
        List<?> all = array instanceof List<?> list ? list : List.of();
        var found = new ArrayList<T>(all.size());
        for (Object element : all) {
            if (type.isInstance(element)) {
                found.add(type.cast(element));
            }
        }
        return found;
    }

    static Json parse(String text) throws IOException {
        if (JsonReader.read(text) instanceof Json object) {
            return object;
        }
        throw new IOException("not a JSON object");
    }

    static List<Json> parseArray(String text) throws IOException {
        return elements(JsonReader.read(text), Json.class);
    }

    private static void write(Object value, StringBuilder out) {
        if (value instanceof String text) {
            quote(text, out);
        } else if (value instanceof Json object) {
            object.writeTo(out);
        } else if (value instanceof Encoded encoded) {
            out.append(encoded.text);
        } else if (value instanceof List<?> array) {
            out.append('[');
            for (int i = 0; i < array.size(); i++) {
                out.append(i == 0 ? "" : ",");
                write(array.get(i), out);
            }
            out.append(']');
        } else {
            out.append(value);
        }
    }

    private static void quote(String text, StringBuilder quoted) {
        quoted.append('"');
        int copied = 0;
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (needsEscape(c)) {
                quoted.append(text, copied, i).append('\\').append(c < ' ' ? "u" + HexFormat.of().toHexDigits(c) : c);
                copied = i + 1;
            }
        }
        quoted.append(text.substring(copied)).append('"'); // a whole String is copied in bulk, and a range is not
    }

    static boolean needsEscape(char c) {
        return c < ' ' || c == '"' || c == '\\';
    }

    @Override
    public String toString() {
        var out = new StringBuilder(USUAL_LENGTH);
        writeTo(out);
        return out.toString();
    }

    private void writeTo(StringBuilder out) {
        int start = out.append('{').length();
        for (var field : fields.entrySet()) {
            out.append(out.length() == start ? "" : ",");
            quote(field.getKey(), out);
            out.append(':');
            write(field.getValue(), out);
        }
        out.append('}');
    }
}
