import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;

/** The admin client of the scenario client-parity. A layout is one word per partition, such as "2,3" for its replicas. */
final class ParityOperator {
    private final Admin admin;

    private ParityOperator(Admin admin) {
        this.admin = admin;
    }

    static void run(String bootstrap) throws Exception {
        try (Admin admin = Clients.admin(bootstrap)) {
            Administrator.serve(new ParityOperator(admin)::execute);
        }
    }

    /** Parses TOPIC:PARTITION. */
    static TopicPartition partition(String word) {
        return new TopicPartition(word.split(":")[0], Integer.parseInt(word.split(":")[1]));
    }

    private Object execute(String[] words) throws Exception {
        String name = words[1];
        List<String> rest = Arrays.asList(words).subList(2, words.length);
        return switch (words[0]) {
            case "create" -> create(name, layout(rest));
            case "delete" -> admin.deleteTopics(List.of(name)).all().get();
            case "grow" -> grow(name, Integer.parseInt(rest.get(0)), layout(rest.subList(1, rest.size())));
            case "unregister" -> admin.unregisterBroker(Integer.parseInt(name)).all().get();
            case "elect" -> admin.electLeaders(ElectionType.valueOf(name),
                rest.stream().map(ParityOperator::partition).collect(Collectors.toSet())).all().get();
            case "committed" -> committed(name);
            case "members" -> members(name);
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    private static List<List<Integer>> layout(List<String> words) {
        return words.stream().map(word -> Arrays.stream(word.split(",")).map(Integer::valueOf).toList()).toList();
    }

    /** Creates a topic, and returns its id. */
    private String create(String topic, List<List<Integer>> layout) throws Exception {
        Map<Integer, List<Integer>> replicas = new HashMap<>();
        layout.forEach(brokers -> replicas.put(replicas.size(), brokers));
        return admin.createTopics(List.of(new NewTopic(topic, replicas))).topicId(topic).get().toString();
    }

    private Void grow(String topic, int total, List<List<Integer>> added) throws Exception {
        return admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(total, added))).all().get();
    }

    /** The offsets of a group, by TOPIC:PARTITION. */
    private Map<String, Long> committed(String group) throws Exception {
        Map<String, Long> offsets = new HashMap<>();
        admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().forEach((partition, offset) ->
            offsets.put(partition.topic() + ":" + partition.partition(), offset.offset()));
        return offsets;
    }

    /** The member ids of a group's static members, by instance id. */
    private Map<String, String> members(String group) throws Exception {
        Map<String, String> members = new HashMap<>();
        admin.describeConsumerGroups(List.of(group)).all().get().get(group).members().forEach(member ->
            member.groupInstanceId().ifPresent(instance -> members.put(instance, member.consumerId())));
        return members;
    }
}
