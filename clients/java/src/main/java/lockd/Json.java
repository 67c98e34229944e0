package lockd;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** An immutable JSON object. A field that is absent or of another type reads as empty, 0 or false. */
record Json(Map<String, Object> fields) {
    static final Json EMPTY = new Json(Map.of());

    private static final JsonFactory FACTORY = new JsonFactory();
    private static final int MAX_DEPTH = 32;

    static Json of(Object... pairs) {
        return EMPTY.with(pairs);
    }

    /** Returns the value of a duration field, which is absent for 0. */
    static String duration(long ms) {
        return ms > 0 ? ms + "ms" : null;
    }

    /** Returns a copy with these names and values. Null and false remove a field, which older nodes may not know. */
    Json with(Object... pairs) {
        var copy = new LinkedHashMap<>(fields);
        for (int i = 0; i < pairs.length; i += 2) {
            Object value = pairs[i + 1];
            copy.compute((String) pairs[i], (name, old) -> Boolean.FALSE.equals(value) ? null : value);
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
        return all.stream().filter(type::isInstance).map(type::cast).toList();
    }

    static Json parse(String text) throws IOException {
        if (read(text) instanceof Json object) {
            return object;
        }
        throw new IOException("not a JSON object");
    }

    static List<Json> parseArray(String text) throws IOException {
        return elements(read(text), Json.class);
    }

    private static Object read(String text) throws IOException {
        try (JsonParser parser = FACTORY.createParser(text)) {
            parser.nextToken();
            Object value = read(parser, 0);
            if (parser.nextToken() != null) {
                throw new IOException("more than one JSON value");
            }
            return value;
        }
    }

    private static Object read(JsonParser parser, int depth) throws IOException {
        JsonToken token = parser.currentToken();
        if (token == null || depth > MAX_DEPTH) {
            throw new IOException("JSON that is empty or nested too deeply");
        } else if (token == JsonToken.START_OBJECT) {
            var object = new LinkedHashMap<String, Object>();
            for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                parser.nextToken();
                object.put(name, read(parser, depth + 1));
            }
            return new Json(object);
        } else if (token == JsonToken.START_ARRAY) {
            var array = new ArrayList<>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                array.add(read(parser, depth + 1));
            }
            return array;
        } else if (token.isNumeric()) {
            return parser.getNumberValue();
        } else if (token.isBoolean()) {
            return parser.getBooleanValue();
        }
        return parser.getValueAsString();
    }

    private static void write(JsonGenerator out, Object value) throws IOException {
        if (value instanceof Json object) {
            out.writeStartObject();
            for (var field : object.fields.entrySet()) {
                out.writeFieldName(field.getKey());
                write(out, field.getValue());
            }
            out.writeEndObject();
        } else if (value instanceof List<?> array) {
            out.writeStartArray();
            for (Object element : array) {
                write(out, element);
            }
            out.writeEndArray();
        } else {
            out.writeObject(value);
        }
    }

    @Override
    public String toString() {
        var text = new StringWriter();
        try (JsonGenerator out = FACTORY.createGenerator(text)) {
            write(out, this);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString();
    }
}
