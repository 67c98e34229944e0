package lockd;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/** Reads files that a person may have saved. */
final class TextFile {
    private static final int MAX_BYTES = 4 << 20;

    private TextFile() { }

    /** Reads UTF-8, without byte order marks and with line feeds as line ends. It throws for other text. */
    static String read(String path) throws IOException {
        try (var file = new FileInputStream(path)) {
            byte[] raw = file.readNBytes(MAX_BYTES + 1);
            if (raw.length > MAX_BYTES) {
                throw new IOException(path + " is too large: at most " + MAX_BYTES + " bytes are allowed");
            }
            String text = decode(raw).replace("\r\n", "\n").replace('\r', '\n');
            return text.replace("\uFEFF", ""); // in a bundle of CAs, each part may begin with a mark
        } catch (CharacterCodingException e) {
            throw new IOException(path + ": the text is not valid; save the file as UTF-8", e);
        }
    }

    private static String decode(byte[] raw) throws CharacterCodingException {
        String text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(raw)).toString();
        if (text.contains("\0")) { // UTF-16 and UTF-32 without a byte order mark can be valid UTF-8
            throw new CharacterCodingException();
        }
        return text;
    }
}
