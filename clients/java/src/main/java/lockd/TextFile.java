package lockd;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Pattern;

/** Reads files that a person may have saved, as internal/textfile does for Go. */
final class TextFile {
    private static final int MAX_BYTES = 8 << 20;
    private static final Pattern APPENDED_UTF8 = Pattern.compile("\n\0*[ -~]{8,}\r?\n");

    private TextFile() { }

    /**
     * Reads UTF-8, UTF-16 or UTF-32, without byte order marks and with line feeds as line ends. Invalid UTF-8 becomes
     * U+FFFD, because it does no harm between two certificates.
     */
    static String read(String path) throws IOException {
        try (var file = new FileInputStream(path)) {
            return decode(file.readNBytes(MAX_BYTES)).replaceAll("\r\n?", "\n").replaceAll("(?m)^\uFEFF+", "");
        } catch (CharacterCodingException e) {
            throw new IOException(path + ": the file is cut off or mixes encodings: save it as UTF-8", e);
        }
    }

    private static String decode(byte[] raw) throws CharacterCodingException {
        for (String name : List.of("UTF-32LE", "UTF-32BE", "UTF-16LE", "UTF-16BE")) {
            int width = name.startsWith("UTF-32") ? 4 : 2;
            long first = 0;
            for (int i = 0; i < width && width <= raw.length; i++) {
                first = first << 8 | raw[name.endsWith("BE") ? i : width - 1 - i] & 0xff;
            }
            if (first == 0xfeff || first > 0 && first <= 0xff) {
                if (APPENDED_UTF8.matcher(new String(raw, StandardCharsets.ISO_8859_1)).find()) {
                    throw new CharacterCodingException();
                }
                return Charset.forName(name).newDecoder().decode(ByteBuffer.wrap(raw)).toString();
            }
        }
        return new String(raw, StandardCharsets.UTF_8);
    }
}
