import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Two members of a share group take every record of a topic, and give some back at first. */
final class Shares {
    private static final int RELEASED = 10;

    private Shares() {}

    static void run(String bootstrap, String topic, int count) throws Exception {
        String group = "queue-of-" + topic;
        try (Admin admin = Clients.admin(bootstrap)) {
            ConfigEntry earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
            Collection<AlterConfigOp> change = List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET));
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), change)).all().get();
        }
        Set<String> accepted = new TreeSet<>();
        try (KafkaShareConsumer<byte[], byte[]> left = member(bootstrap, group, topic);
            KafkaShareConsumer<byte[], byte[]> right = member(bootstrap, group, topic)) {
            for (int idle = 0; idle < 20 || accepted.size() < count && idle < 600; idle++) {
                if (take(left, accepted) + take(right, accepted) > 0) {
                    idle = 0;
                }
            }
        }
        if (accepted.size() != count) {
            throw new IllegalStateException(accepted.size() + " of " + count + " records were accepted");
        }
    }

    /** Rejects the records whose value ends with 0 and accepts the others, until standard input has data. */
    static void reject(String properties, String topic, String group) throws Exception {
        Map<String, Object> settings = Clients.settings(properties, Map.of("group.id", group, "share.acknowledgement.mode", "explicit"));
        try (KafkaShareConsumer<byte[], byte[]> member =
            new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            member.subscribe(List.of(topic));
            while (System.in.available() == 0) {
                for (ConsumerRecord<byte[], byte[]> record : member.poll(Duration.ofMillis(500))) {
                    String value = new String(record.value(), StandardCharsets.UTF_8);
                    member.acknowledge(record, value.endsWith("0") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
                    Stream.note("taken", group, value);
                }
                member.commitSync();
                Thread.sleep(200);
            }
        }
    }

    private static KafkaShareConsumer<byte[], byte[]> member(String bootstrap, String group, String topic) {
        KafkaShareConsumer<byte[], byte[]> member = new KafkaShareConsumer<>(Map.of("bootstrap.servers", bootstrap,
            "group.id", group, "share.acknowledgement.mode", "explicit"), new ByteArrayDeserializer(),
            new ByteArrayDeserializer());
        member.subscribe(List.of(topic));
        return member;
    }

    private static int take(KafkaShareConsumer<byte[], byte[]> member, Set<String> accepted) {
        int count = 0;
        for (ConsumerRecord<byte[], byte[]> record : member.poll(Duration.ofMillis(100))) {
            boolean isFirst = record.deliveryCount().orElse((short) 0) == 1;
            if (isFirst && record.offset() % RELEASED == 0) {
                member.acknowledge(record, AcknowledgeType.RELEASE);
            } else if (accepted.add(new String(record.value(), StandardCharsets.UTF_8))) {
                member.acknowledge(record, AcknowledgeType.ACCEPT);
            } else {
                throw new IllegalStateException(record + " was accepted before");
            }
            count++;
        }
        member.commitSync().forEach((place, error) -> error.ifPresent(it -> {
            throw it;
        }));
        return count;
    }
}
