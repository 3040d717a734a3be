package ottla.test;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/** A topic for {@link TestBroker#createTopic(Topic)}. It is immutable: each method returns a changed copy. */
public final class Topic {
    private final Map<String, Object> arguments;
    private final Map<String, String> configs;

    private Topic(Map<String, Object> arguments, Map<String, String> configs) {
        this.arguments = arguments;
        this.configs = configs;
    }

    /** A topic with the broker's defaults. */
    public static Topic named(String name) {
        return new Topic(Map.of("name", name), Map.of());
    }

    /** Sets the number of partitions. */
    public Topic partitions(int count) {
        return new Topic(with(arguments, "partitions", count), configs);
    }

    /** Sets the number of replicas of each partition. */
    public Topic replicationFactor(int replicas) {
        return new Topic(with(arguments, "replication_factor", replicas), configs);
    }

    /** Sets a topic setting, such as {@code cleanup.policy}. */
    public Topic config(String key, Object value) {
        return new Topic(arguments, with(configs, key, value.toString()));
    }

    Map<String, Object> arguments() {
        return with(arguments, "configs", configs);
    }

    private static <V> Map<String, V> with(Map<String, V> map, String key, V value) {
        Map<String, V> copy = new LinkedHashMap<>(map);
        copy.put(Objects.requireNonNull(key, "key"), value);
        return copy;
    }
}
