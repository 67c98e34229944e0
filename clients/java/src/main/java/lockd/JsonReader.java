package lockd;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses JSON (RFC 8259). The client does without Jackson, whose module name differs between its distributions, and
 * whose thread-local buffers keep the class loader of a stopped web application.
 */
final class JsonReader {
    private static final int MAX_DEPTH = 32;
    private static final int MAX_LONG_DIGITS = 18;
    private static final Pattern NUMBER = Pattern.compile("-?(0|[1-9]\\d*)(\\.\\d+)?([eE][+-]?\\d+)?");
    private static final Pattern CODE_UNIT = Pattern.compile("\\p{XDigit}{4}");

    private final String text;
    private int position;

    private JsonReader(String text) {
        this.text = text;
    }

    /** Returns a Json, List, String, Number, Boolean or null. Its errors do not quote the text. */
    static Object read(String text) throws IOException {
        var reader = new JsonReader(text);
        Object value = reader.value(0);
        if (reader.position < text.length()) {
            throw reader.malformed();
        }
        return value;
    }

    /** Reads a value and the white space around it. */
    private Object value(int depth) throws IOException {
        if (depth > MAX_DEPTH) {
            throw new IOException("JSON that is nested too deeply");
        }
        skipSpace();
        Object value = switch (peek()) {
            case '{' -> object(depth);
            case '[' -> array(depth);
            case '"' -> string();
            case 't' -> word("true", true);
            case 'f' -> word("false", false);
            case 'n' -> word("null", null);
            default -> number();
        };
        skipSpace();
        return value;
    }

    private Json object(int depth) throws IOException {
        var fields = new LinkedHashMap<String, Object>();
        expect('{');
        skipSpace();
        while (peek() != '}') {
            if (!fields.isEmpty()) {
                expect(',');
            }
            String name = string();
            expect(':');
            fields.put(name, value(depth + 1));
        }
        expect('}');
        return new Json(fields);
    }

    private List<Object> array(int depth) throws IOException {
        var elements = new ArrayList<>();
        expect('[');
        skipSpace();
        while (peek() != ']') {
            if (!elements.isEmpty()) {
                expect(',');
            }
            elements.add(value(depth + 1));
        }
        expect(']');
        return elements;
    }

    private String string() throws IOException {
        expect('"');
        String plain = unescapedPart();
        if (peek() == '"') {
            position++;
            return plain;
        }
        var result = new StringBuilder(plain);
        for (char c = next(); c != '"'; c = next()) {
            if (c != '\\') {
                throw malformed();
            }
            result.append(escaped()).append(unescapedPart());
        }
        return result.toString();
    }

    private String unescapedPart() {
        int start = position;
        while (position < text.length() && !Json.needsEscape(text.charAt(position))) {
            position++;
        }
        return text.substring(start, position);
    }

    private char escaped() throws IOException {
        char c = next();
        return switch (c) {
            case '"', '\\', '/' -> c;
            case 'b' -> '\b';
            case 'f' -> '\f';
            case 'n' -> '\n';
            case 'r' -> '\r';
            case 't' -> '\t';
            case 'u' -> (char) HexFormat.fromHexDigits(match(CODE_UNIT));
            default -> throw malformed();
        };
    }

    private Boolean word(String word, Boolean value) throws IOException {
        if (!text.startsWith(word, position)) {
            throw malformed();
        }
        position += word.length();
        return value;
    }

    private Number number() throws IOException {
        int end = position;
        while (end < text.length() && text.charAt(end) >= '0' && text.charAt(end) <= '9') {
            end++;
        }
        int digits = end - position;
        boolean isWhole = end < text.length() && ",}]".indexOf(text.charAt(end)) >= 0;
        boolean isUsual = digits == 1 || digits > 1 && digits <= MAX_LONG_DIGITS && peek() != '0';
        if (isWhole && isUsual) {
            long value = Long.parseLong(text, position, end, 10);
            position = end;
            return value;
        }
        String word = match(NUMBER);
        try {
            return Long.valueOf(word);
        } catch (NumberFormatException notAnInteger) {
            return Double.valueOf(word);
        }
    }

    private String match(Pattern pattern) throws IOException {
        Matcher matcher = pattern.matcher(text).region(position, text.length());
        if (!matcher.lookingAt()) {
            throw malformed();
        }
        position = matcher.end();
        return matcher.group();
    }

    private void expect(char wanted) throws IOException {
        skipSpace();
        if (peek() != wanted) {
            throw malformed();
        }
        position++;
    }

    private void skipSpace() {
        while (position < text.length() && isSpace(text.charAt(position))) {
            position++;
        }
    }

    private static boolean isSpace(char c) {
        return c == ' ' || c == '\t' || c == '\r' || c == '\n';
    }

    private char next() throws IOException {
        char c = peek();
        position++;
        return c;
    }

    private char peek() throws IOException {
        if (position == text.length()) {
            throw malformed();
        }
        return text.charAt(position);
    }

    private IOException malformed() {
        return new IOException("malformed JSON at character " + position);
    }
}
