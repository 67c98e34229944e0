package lockd;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;

/** Checks the arguments of the user. Each error names its parameter. */
final class Checks {
    private Checks() { }

    static void require(boolean isTrue, String message) {
        if (!isTrue) {
            throw new IllegalArgumentException(message);
        }
    }

    static int range(String parameter, int value, int least, int most) {
        if (value < least || value > most) {
            throw new IllegalArgumentException(parameter + " must be from " + least + " to " + most + ", not " + value);
        }
        return value;
    }

    /** Returns milliseconds, rounded up, and Clock.FOREVER at most. */
    static long millis(String parameter, Duration value, long leastMs, long mostMs) {
        Objects.requireNonNull(value, parameter);
        require(!value.isNegative(), parameter + " must not be negative, but is " + value);
        long ms = value.getSeconds() < Clock.FOREVER / 1000 ? value.plusNanos(999_999).toMillis() : Clock.FOREVER;
        require(leastMs <= ms && ms <= mostMs,
                parameter + " must be from " + leastMs / 1000 + " s to " + mostMs / 1000 + " s, not " + value);
        return ms;
    }

    /** Half of a surrogate pair would be sent as "?", which is another name. */
    static String name(String parameter, String value) {
        if (Objects.requireNonNull(value, parameter).isEmpty()) {
            throw new IllegalArgumentException(parameter + " must be a name, but is empty");
        }
        for (int i = 0; i < value.length(); i += Character.charCount(value.codePointAt(i))) {
            if (Character.getType(value.codePointAt(i)) == Character.SURROGATE) {
                throw new IllegalArgumentException(parameter + " must be valid Unicode");
            }
        }
        return value;
    }

    /** Returns null for an empty text. */
    static String text(String parameter, String value, int maxBytes) {
        require(Objects.requireNonNull(value, parameter).getBytes(StandardCharsets.UTF_8).length <= maxBytes
                && value.chars().noneMatch(Character::isISOControl),
                parameter + " must have at most " + maxBytes + " bytes and no control characters");
        return value.isEmpty() ? null : name(parameter, value);
    }
}
