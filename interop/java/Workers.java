import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** The share groups of {@link Linked}, each with at most one member. */
final class Workers {
    private static final Duration PATIENCE = Duration.ofSeconds(120);

    private final Map<String, Object> settings;
    private final Admin admin;
    private final Map<String, KafkaShareConsumer<byte[], byte[]>> members = new HashMap<>();

    Workers(Map<String, Object> settings, Admin admin) {
        this.settings = settings;
        this.admin = admin;
    }

    /**
     * Creates a group that reads committed records from offset 0 on. On a cluster without its offsets, it would skip its
     * backlog. On one without its setting, it would get aborted records.
     */
    Void create(String group, List<String> topics) throws Exception {
        AlterConfigOp change = new AlterConfigOp(new ConfigEntry("share.isolation.level", "read_committed"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(change))).all().get();
        Map<TopicPartition, Long> starts = new HashMap<>();
        admin.describeTopics(topics).allTopicNames().get().forEach((name, topic) ->
            topic.partitions().forEach(info -> starts.put(new TopicPartition(name, info.partition()), 0L)));
        return admin.alterShareGroupOffsets(group, starts).all().get();
    }

    /** Lets the member accept records until their rows are enough. It stays in its group. */
    List<String> take(String group, List<String> topics, Predicate<List<String>> isEnough) {
        KafkaShareConsumer<byte[], byte[]> member = members.computeIfAbsent(group, unused -> {
            Map<String, Object> all = new HashMap<>(settings);
            all.putAll(Map.of("group.id", group, "max.poll.records", 200, "fetch.max.wait.ms", 50));
            return new KafkaShareConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        });
        member.subscribe(topics);
        List<String> rows = new ArrayList<>();
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!isEnough.test(rows)) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("the share consumer stalls after " + rows.size() + " records");
            }
            member.poll(Duration.ofMillis(200)).forEach(record -> rows.add(Linked.row(record)));
            // Records whose acknowledgement fails are delivered again, which the scenarios allow.
            member.commitSync();
        }
        return rows;
    }

    void leave(String group) {
        members.remove(group).close();
    }

    /** The start offset of each partition. */
    Map<String, Long> starts(String group) throws Exception {
        Map<String, Long> starts = new HashMap<>();
        admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(group).get()
            .forEach((partition, info) -> starts.put(partition.toString(), info.startOffset()));
        return starts;
    }
}
