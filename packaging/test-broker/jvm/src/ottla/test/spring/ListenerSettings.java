package ottla.test.spring;

import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The translation of the broker settings with which Spring tests choose a port. The command refuses them as settings. */
final class ListenerSettings {
    private static final Pattern LISTENER = Pattern.compile("(?i)PLAINTEXT://(?:localhost|127\\.0\\.0\\.1):(\\d{1,5})");
    private static final Pattern PORT = Pattern.compile("(\\d{1,5})");

    private ListenerSettings() {}

    /** Removes those settings, and returns the port of each node. {@code ports} is the test's own choice, with 0 for none. */
    static int[] takePorts(Map<String, String> settings, int[] ports) {
        int[] chosen = ports.clone();
        String source = "ports";
        for (String key : List.of("listeners", "port", "advertised.listeners")) {
            String value = settings.remove(key);
            int port = value == null ? 0 : parse(key, value);
            if (port == 0) {
                continue;
            }
            String setting = key + "=" + value;
            if (chosen.length > 1) {
                throw new IllegalArgumentException(setting + " gives one port to " + chosen.length + " nodes. Use the attribute ports.");
            }
            if (chosen[0] == 0 && key.equals("advertised.listeners")) {
                throw new IllegalArgumentException(setting + " needs the same port in listeners: a node advertises its own address.");
            }
            if (chosen[0] != 0 && chosen[0] != port) {
                throw new IllegalArgumentException(setting + " conflicts with port " + chosen[0] + " of " + source + ".");
            }
            chosen[0] = port;
            source = key;
        }
        return chosen;
    }

    private static int parse(String key, String value) {
        boolean isPort = key.equals("port");
        Matcher matcher = (isPort ? PORT : LISTENER).matcher(value.strip());
        if (!matcher.matches()) {
            throw new IllegalArgumentException(key + "=" + value + (isPort ? " is not a port."
                    : " is not supported. The test broker has one listener for clients: PLAINTEXT://localhost:PORT."));
        }
        return Integer.parseInt(matcher.group(1));
    }
}
