import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** The calls of an admin client in {@link SoakAgent}. */
final class SoakAdmin {
    private SoakAdmin() {}

    static Object perform(Admin admin, String call, JsonNode request) throws Exception {
        String topic = request.path("topic").asText();
        TopicPartition partition = new TopicPartition(topic, request.path("partition").asInt());
        return switch (call) {
            case "create" -> admin.createTopics(List.of(
                new NewTopic(topic, request.get("partitions").asInt(), (short) 3).configs(SoakAgent.settings(request)))).all().get();
            case "delete" -> admin.deleteTopics(List.of(topic)).all().get();
            case "delete_records" -> admin.deleteRecords(
                Map.of(partition, RecordsToDelete.beforeOffset(request.get("offset").asLong()))).all().get();
            case "reassign" -> {
                List<Integer> replicas = new ArrayList<>();
                request.get("replicas").forEach(id -> replicas.add(id.asInt()));
                yield admin.alterPartitionReassignments(Map.of(partition, Optional.of(new NewPartitionReassignment(replicas)))).all().get();
            }
            case "configure" -> configure(admin, request);
            case "describe" -> describe(admin);
            case "offsets" -> offsets(admin, request);
            default -> throw new IllegalArgumentException(call);
        };
    }

    private static Object configure(Admin admin, JsonNode request) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.valueOf(request.get("type").asText()), request.get("name").asText());
        List<AlterConfigOp> changes = new ArrayList<>();
        SoakAgent.settings(request).forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
        return admin.incrementalAlterConfigs(Map.of(resource, changes)).all().get();
    }

    /** The topic, index, replicas and ISR of every partition. */
    private static Object describe(Admin admin) throws Exception {
        var names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        List<Object> rows = new ArrayList<>();
        admin.describeTopics(names).allTopicNames().get().forEach((name, topic) ->
            topic.partitions().forEach(it -> rows.add(List.of(name, it.partition(), ids(it.replicas()), ids(it.isr())))));
        return rows;
    }

    private static Object offsets(Admin admin, JsonNode request) throws Exception {
        OffsetSpec spec = switch (request.get("at").asText()) {
            case "start" -> OffsetSpec.earliest();
            case "local-start" -> OffsetSpec.earliestLocal();
            default -> OffsetSpec.latest();
        };
        List<TopicPartition> partitions = new ArrayList<>();
        request.get("partitions").forEach(it -> partitions.add(new TopicPartition(it.get(0).asText(), it.get(1).asInt())));
        Map<TopicPartition, OffsetSpec> wanted = new HashMap<>();
        partitions.forEach(it -> wanted.put(it, spec));
        var found = admin.listOffsets(wanted).all().get();
        return partitions.stream().map(it -> found.get(it).offset()).toList();
    }

    private static List<Integer> ids(List<Node> nodes) {
        return nodes.stream().map(Node::id).toList();
    }
}
