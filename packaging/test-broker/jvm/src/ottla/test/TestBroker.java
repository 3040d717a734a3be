package ottla.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.StringJoiner;
import ottla.test.Json.Fields;

/**
 * A throwaway Kafka cluster in a child process, which ends with {@link #close} or with the JVM.
 *
 * <pre>{@code
 * try (TestBroker broker = TestBroker.builder().topic("orders", 3).start()) {
 *     var producer = new KafkaProducer<>(broker.clientProperties(), new StringSerializer(), new StringSerializer());
 * }
 * }</pre>
 *
 * <p>Any thread may call the methods. A request returns when it has taken effect, or throws {@link TestBrokerException}.
 */
public final class TestBroker implements AutoCloseable {
    private static final int LOG_TAIL_BYTES = 64 * 1024;

    private final BrokerProcess process;
    private volatile Description description;

    private TestBroker(BrokerProcess process) {
        this.process = process;
        this.description = new Description(process.awaitStart());
    }

    /** A builder for one node on a free port, with a temporary directory. */
    public static Builder builder() {
        return new Builder();
    }

    /** The addresses of all nodes, separated by commas. */
    public String bootstrapServers() {
        return description.bootstrapServers();
    }

    /** A new, modifiable map with all settings that a Java client needs to connect. */
    public Map<String, Object> clientProperties() {
        return new LinkedHashMap<>(description.javaProperties());
    }

    /** Asks the broker for its nodes, URLs, credentials and files. */
    public Description describe() {
        Description current = new Description(process.call("describe", Map.of()));
        description = current;
        return current;
    }

    /** The id of the child process. */
    public long pid() {
        return process.pid();
    }

    /** The last 64 KiB of the nodes' log, or the reason why it cannot be read. {@link #close} removes the log. */
    public String logTail() {
        try (RandomAccessFile file = new RandomAccessFile(description.logFile().toFile(), "r")) {
            long length = file.length();
            byte[] tail = new byte[(int) Math.min(length, LOG_TAIL_BYTES)];
            file.seek(length - tail.length);
            file.readFully(tail);
            String text = new String(tail, UTF_8);
            return length > tail.length ? text.substring(text.indexOf('\n') + 1) : text;
        } catch (IOException error) {
            return "The log cannot be read: " + error.getMessage() + "\n";
        }
    }

    /** Creates a topic with {@code num.partitions} partitions. An existing topic is an error. */
    public void createTopic(String name) {
        createTopic(Topic.named(name));
    }

    /** Creates a topic. An existing topic is an error. */
    public void createTopic(String name, int partitions) {
        createTopic(Topic.named(name).partitions(partitions));
    }

    /** Creates a topic. An existing topic is an error. */
    public void createTopic(Topic topic) {
        process.call("create_topic", topic.arguments());
    }

    /** Stops a node cleanly. If a majority remains, the others have taken over when this returns. */
    public void stopNode(int node) {
        process.call("stop_node", Map.of("node", node));
    }

    /** Halts a node as if its process had been killed. The others have yet to notice when this returns. */
    public void killNode(int node) {
        process.call("kill_node", Map.of("node", node));
    }

    /** Starts a node at its old address. With a majority running, it is in sync when this returns. */
    public void startNode(int node) {
        process.call("start_node", Map.of("node", node));
    }

    /** The node that leads a partition, if any does. */
    public OptionalInt leader(String topic, int partition) {
        Fields answer = process.call("leader", Map.of("topic", topic, "partition", partition));
        return answer.has("leader") ? OptionalInt.of(answer.integer("leader")) : OptionalInt.empty();
    }

    /** Makes another in-sync replica the leader and the preferred replica, and returns its id. */
    public int moveLeader(String topic, int partition) {
        return process.call("move_leader", Map.of("topic", topic, "partition", partition)).integer("leader");
    }

    /** Makes {@code node} the leader and the preferred replica, and returns its id. */
    public int moveLeader(String topic, int partition, int node) {
        return process.call("move_leader", Map.of("topic", topic, "partition", partition, "node", node)).integer("leader");
    }

    /** Closes the topic's segments, and deletes those beyond {@code retention.ms} or {@code retention.bytes}. */
    public void runRetention(String topic) {
        process.call("run_retention", Map.of("topic", topic));
    }

    /** Closes the topic's segments, and compacts them whatever the dirty ratio. */
    public void runCompaction(String topic) {
        process.call("run_compaction", Map.of("topic", topic));
    }

    /** Refuses the next request of an API such as {@code Produce} with an error such as {@code NOT_LEADER_OR_FOLLOWER}. */
    public void failNext(String api, String error) {
        failNext(api, error, 1);
    }

    /** Refuses the next {@code count} requests of an API with an error. */
    public void failNext(String api, String error, int count) {
        process.call("fail_next", Map.of("api", api, "error", error, "count", count));
    }

    /** Refuses the next {@code count} requests of an API that have this {@code client.id}. */
    public void failNext(String api, String error, int count, String clientId) {
        process.call("fail_next", Map.of("api", api, "error", error, "count", count, "client_id", clientId));
    }

    /** Carries out the next request of an API, and closes its connection in place of the response. */
    public void dropResponse(String api) {
        dropResponse(api, 1);
    }

    /** Drops the responses to the next {@code count} requests of an API. */
    public void dropResponse(String api, int count) {
        process.call("drop_response", Map.of("api", api, "count", count));
    }

    /** Drops the responses to the next {@code count} requests of an API that have this {@code client.id}. */
    public void dropResponse(String api, int count, String clientId) {
        process.call("drop_response", Map.of("api", api, "count", count, "client_id", clientId));
    }

    /** The number of requests that {@code failNext} and {@code dropResponse} still wait for. */
    public int pendingFaults() {
        return process.call("pending_faults", Map.of()).integer("pending");
    }

    /** Removes all pending faults. */
    public void clearFaults() {
        process.call("clear_faults", Map.of());
    }

    /** Returns the cluster to its state after the start, on the same ports. Create new clients afterwards. */
    public void reset() {
        process.call("reset", Map.of());
        describe();
    }

    /** Stops the cluster, and removes its temporary files. Throws if it has failed, unless a request has reported that. */
    @Override
    public void close() {
        process.close();
    }

    /** The options of a {@link TestBroker}. One builder can start many brokers. */
    public static final class Builder {
        /** The value of each option that is given once, or null for a flag. */
        private final Map<String, Object> single = new LinkedHashMap<>();
        private final List<String> repeated = new ArrayList<>();
        private Duration timeout = Duration.ofSeconds(60);

        private Builder() {}

        /** Sets the number of nodes, from 1 (the default) to 9. Their ids count from 1. */
        public Builder nodes(int count) {
            return option("--nodes", count);
        }

        /** Creates a topic with {@code num.partitions} partitions. */
        public Builder topic(String name) {
            repeated.add("--topic=" + without(':', name));
            return this;
        }

        /** Creates a topic. */
        public Builder topic(String name, int partitions) {
            repeated.add("--topic=" + without(':', name) + ":" + partitions);
            return this;
        }

        /** Sets a setting, such as {@code cleanup.policy}, of a topic that this builder creates. */
        public Builder topicConfig(String topic, String key, Object value) {
            return setting("--topic-config=" + without(':', topic) + ":" + without('=', key) + "=", value);
        }

        /** Sets a broker setting on all nodes. Unknown keys, node ids, roles, listeners, voters and directories fail the start. */
        public Builder set(String key, Object value) {
            return setting("--set=" + without('=', key) + "=", value);
        }

        /** A later call replaces the value, whereas the command refuses a key with two values. */
        private Builder setting(String prefix, Object value) {
            String option = prefix + value.toString();
            repeated.removeIf(earlier -> earlier.startsWith(prefix));
            repeated.add(option);
            return this;
        }

        /** Sets the port for clients, one for each node. 0, the default, is any free port. */
        public Builder ports(int... ports) {
            StringJoiner list = new StringJoiner(",");
            for (int port : ports) {
                list.add(Integer.toString(port));
            }
            return option("--port", list.toString());
        }

        /** Keeps the data below {@code directory}, with synced writes. A later start continues with it, and a reset is refused. */
        public Builder directory(Path directory) {
            return option("--dir", directory.toAbsolutePath());
        }

        /** Serves the schema registry on a free port. */
        public Builder schemaRegistry() {
            return option("--schema-registry", null);
        }

        /** Serves the console on a free port. */
        public Builder console() {
            return option("--console", null);
        }

        /** Requires {@code SASL_SSL} with SCRAM-SHA-512, and applies ACLs. {@link TestBroker#clientProperties} has a super user. */
        public Builder secure() {
            return option("--secure", null);
        }

        /** Sets the time limit of the start and of each request, rounded up to seconds. The default is 60 seconds. */
        public Builder timeout(Duration limit) {
            if (limit.isNegative() || limit.isZero() || limit.compareTo(Duration.ofDays(365)) > 0) {
                throw new IllegalArgumentException("The timeout must be positive and at most a year, not " + limit + ".");
            }
            timeout = Duration.ofSeconds(limit.plusNanos(999_999_999).toSeconds());
            return option("--timeout", timeout.toSeconds());
        }

        /** Starts a cluster. Returns when the topics have leaders and groups can commit. */
        public TestBroker start() {
            List<String> options = new ArrayList<>(repeated);
            single.forEach((name, value) -> options.add(value == null ? name : name + "=" + value));
            BrokerProcess process = new BrokerProcess(Binary.locate(), options, timeout);
            try {
                return new TestBroker(process);
            } catch (RuntimeException error) {
                process.abort();
                throw error;
            }
        }

        private Builder option(String name, Object value) {
            single.put(name, value);
            return this;
        }

        /** Refuses a name that the command would split at {@code separator}. */
        private static String without(char separator, String name) {
            if (name.indexOf(separator) >= 0) {
                throw new IllegalArgumentException("The name '" + name + "' must not contain '" + separator + "'.");
            }
            return name;
        }
    }
}
