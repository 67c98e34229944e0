package lockd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class JsonTest {
    @Test
    void readsEachKindOfValue() throws IOException {
        assertEquals(Arrays.asList(Long.MAX_VALUE, -150.0, true, false, null, Json.of("a", List.of(), "b", Json.EMPTY)),
                JsonReader.read(" [9223372036854775807,-1.5E+2 ,true,\tfalse,null,{ \"a\" : [ ] ,\r\n\"b\":{ }}]\n"));
        assertEquals("\"\\/\b\f\n\r\t<🔒", JsonReader.read("\"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u003c\\uD83D\\udd12\""));
    }

    @Test
    void readsNumbersOfEachLength() throws IOException {
        assertEquals(List.of(0L, 10L, 999_999_999_999_999_999L, 1e19, 0.5, 100.0),
                JsonReader.read("[0,10,999999999999999999,10000000000000000000,0.5,1e2]"));
        assertThrows(IOException.class, () -> JsonReader.read("[01]"));
    }

    @Test
    void refusesANameThatJsonCannotCarry() {
        assertEquals("a🔒", Checks.name("ref", "a🔒"));
        for (String name : List.of("", "a\uD83D", "\uDD12a", "\uDD12\uD83D")) {
            assertThrows(IllegalArgumentException.class, () -> Checks.name("ref", name), name);
        }
    }

    @Test
    void readsWhatItWrites() throws IOException {
        String all = IntStream.range(0, 0x10100).mapToObj(Character::toString).collect(Collectors.joining());
        Json object = Json.of(all, List.of(all, 1L, Json.of("flag", true)));
        assertEquals(object, Json.parse(object.toString()));
    }

    @Test
    void refusesWhatIsNotJson() {
        for (String text : List.of("", "{", "{}{}", "[1,]", "[,1]", "[1 2]", "{\"a\":1,}", "{\"a\"}", "{a:1}", "01",
                "1.", "+1", "tru", "\"a", "\"\n\"", "\"\\x\"", "\"\\u12\"", "[".repeat(100_000))) {
            assertThrows(IOException.class, () -> JsonReader.read(text), text);
        }
    }
}
