package ottla.test;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/** The JSON of the command's protocol. A library is avoided, since its version could conflict with the application's. */
final class Json {
    /** A JSON object. Its getters throw {@link TestBrokerException} for a missing field or a wrong type. */
    record Fields(Map<String, Object> values) {
        /** Whether the field is present and not null. */
        boolean has(String name) {
            return values.get(name) != null;
        }

        <T> T get(String name, Class<T> type) {
            return cast(name, values.get(name), type);
        }

        String string(String name) {
            return get(name, String.class);
        }

        int integer(String name) {
            return get(name, Number.class).intValue();
        }

        List<Fields> objects(String name) {
            List<Fields> objects = new ArrayList<>();
            for (Object element : get(name, List.class)) {
                objects.add(cast(name, element, Fields.class));
            }
            return objects;
        }

        Map<String, String> strings(String name) {
            Map<String, String> strings = new LinkedHashMap<>();
            get(name, Fields.class).values.forEach((key, value) -> strings.put(key, cast(key, value, String.class)));
            return strings;
        }

        private static <T> T cast(String name, Object value, Class<T> type) {
            if (!type.isInstance(value)) {
                throw new TestBrokerException("The test broker's answer has no valid field '" + name + "'.");
            }
            return type.cast(value);
        }
    }

    private final String text;
    private int position;

    private Json(String text) {
        this.text = text;
    }

    /** Encodes a string, a number, or a map of such values, on one line. */
    static String write(Object value) {
        if (value instanceof Map<?, ?> map) {
            StringJoiner fields = new StringJoiner(",", "{", "}");
            map.forEach((key, field) -> fields.add(write(key) + ":" + write(field)));
            return fields.toString();
        }
        if (value instanceof Number) {
            return value.toString();
        }
        StringBuilder quoted = new StringBuilder("\"");
        for (char c : ((String) value).toCharArray()) {
            quoted.append(c < ' ' || c == '"' || c == '\\' ? String.format("\\u%04x", (int) c) : String.valueOf(c));
        }
        return quoted.append('"').toString();
    }

    /** Decodes a line that holds one object. */
    static Fields read(String line) {
        Json parser = new Json(line);
        try {
            Fields fields = parser.object();
            if (!line.substring(parser.position).isBlank()) {
                throw new IllegalArgumentException("text follows the object");
            }
            return fields;
        } catch (IllegalArgumentException | IndexOutOfBoundsException error) {
            throw new TestBrokerException("The test broker printed a line that is not a JSON object: " + line, error);
        }
    }

    private Object value() {
        return switch (peek()) {
            case '{' -> object();
            case '[' -> array();
            case '"' -> string();
            default -> literal();
        };
    }

    private Fields object() {
        Map<String, Object> values = new LinkedHashMap<>();
        expect('{');
        if (!skip('}')) {
            do {
                String name = string();
                expect(':');
                values.put(name, value());
            } while (skip(','));
            expect('}');
        }
        return new Fields(values);
    }

    private List<Object> array() {
        List<Object> values = new ArrayList<>();
        expect('[');
        if (!skip(']')) {
            do {
                values.add(value());
            } while (skip(','));
            expect(']');
        }
        return values;
    }

    private String string() {
        expect('"');
        StringBuilder value = new StringBuilder();
        for (char c = text.charAt(position++); c != '"'; c = text.charAt(position++)) {
            value.append(c == '\\' ? escape() : c);
        }
        return value.toString();
    }

    private char escape() {
        char kind = text.charAt(position++);
        if (kind != 'u') {
            return "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(kind));
        }
        position += 4;
        return (char) Integer.parseInt(text, position - 4, position, 16);
    }

    private Object literal() {
        int start = position;
        while (",]}".indexOf(text.charAt(position)) < 0) {
            position++;
        }
        String word = text.substring(start, position).strip();
        return switch (word) {
            case "null" -> null;
            case "true", "false" -> Boolean.valueOf(word);
            default -> Double.valueOf(word);
        };
    }

    private char peek() {
        while (Character.isWhitespace(text.charAt(position))) {
            position++;
        }
        return text.charAt(position);
    }

    private boolean skip(char c) {
        boolean found = peek() == c;
        if (found) {
            position++;
        }
        return found;
    }

    private void expect(char c) {
        if (!skip(c)) {
            throw new IllegalArgumentException("expected " + c + " at position " + position);
        }
    }
}
