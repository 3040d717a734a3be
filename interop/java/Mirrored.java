import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.connect.mirror.Heartbeat;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/**
 * Apache's clients for one cluster of a mirroring scenario. A command is its name, the cluster's client properties file,
 * and its arguments. The commands of {@link Administrator} are included.
 */
final class Mirrored {
    private static final Duration PATIENCE = Duration.ofSeconds(120);
    private static final List<String> DESCRIBING = List.of("topics", "ranges", "reassign", "settle");

    private final Map<String, Object> settings;
    private final Admin admin;
    private final KafkaConsumer<byte[], byte[]> reader;
    private final Numbered writer;
    private final Linked linked;

    private Mirrored(String properties) throws Exception {
        settings = Clients.settings(properties, Map.of("default.api.timeout.ms", (int) PATIENCE.toMillis()));
        admin = Admin.create(settings);
        reader = consumer(Map.of());
        writer = new Numbered(settings);
        linked = new Linked(settings, admin);
    }

    static void run() throws Exception {
        Map<String, Mirrored> clusters = new HashMap<>();
        Administrator.serve(words -> {
            if (!clusters.containsKey(words[1])) {
                clusters.put(words[1], new Mirrored(words[1]));
            }
            Mirrored cluster = words[0].equals("close") ? clusters.remove(words[1]) : clusters.get(words[1]);
            return cluster.executePatiently(words[0], Arrays.asList(words).subList(2, words.length));
        });
    }

    /** Repeats a command that describes topics while the broker that it asks has not heard of a new one. */
    private Object executePatiently(String command, List<String> args) throws Exception {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (true) {
            try {
                return execute(command, args);
            } catch (ExecutionException error) {
                boolean isEarly = DESCRIBING.contains(command) && error.getCause() instanceof UnknownTopicOrPartitionException;
                if (!isEarly || System.nanoTime() > deadline) {
                    throw error;
                }
                Thread.sleep(100);
            }
        }
    }

    private Object execute(String command, List<String> args) throws Exception {
        String name = args.isEmpty() ? "" : args.get(0);
        List<String> rest = args.subList(Math.min(1, args.size()), args.size());
        return switch (command) {
            case "create" -> create(name, Integer.parseInt(rest.get(0)), Short.parseShort(rest.get(1)), rest.subList(2, rest.size()));
            case "grow" -> admin.createPartitions(Map.of(name, NewPartitions.increaseTo(Integer.parseInt(rest.get(0))))).all().get();
            case "configure" -> configure(name, rest);
            case "topics" -> topics();
            case "acls" -> admin.describeAcls(AclBindingFilter.ANY).values().get().stream().map(Object::toString).sorted().toList();
            case "write" -> writer.write(args);
            case "read" -> read(name, rest);
            case "commit" -> commit(name, rest.get(0), rest.subList(1, rest.size()));
            case "committed" -> offsets(admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get());
            case "translate" -> offsets(RemoteClusterUtils.translateOffsets(settings, name, rest.get(0), PATIENCE));
            case "upstream" -> upstream();
            case "resume" -> resume(name, rest.get(0));
            case "write-plain" -> linked.writePlain(name, Integer.parseInt(rest.get(0)), rest.get(1));
            case "write-large" -> linked.writeLarge(name, Integer.parseInt(rest.get(0)), Integer.parseInt(rest.get(1)));
            case "begin" -> linked.begin(name, Integer.parseInt(rest.get(0)));
            case "end" -> linked.end();
            case "create-share-group" -> linked.workers.create(name, rest);
            case "share-starts" -> linked.workers.starts(name);
            case "consume" -> linked.consume(name, rest.get(0), Integer.parseInt(rest.get(1)), rest.subList(2, rest.size()));
            case "leave" -> linked.leave(name);
            case "dump" -> linked.dump(name, rest);
            case "committed-epochs" -> linked.committedEpochs(name);
            case "reassign" -> linked.reassign(name);
            case "ranges" -> linked.ranges();
            case "is-stable" -> linked.isStable(args);
            case "is-empty" -> linked.isEmpty(name);
            case "brokers" -> admin.describeCluster().nodes().get().size();
            case "groups" -> linked.groups();
            case "close" -> close();
            default -> {
                List<String> words = new ArrayList<>(args);
                words.add(0, command);
                yield new Administrator(admin).execute(words.toArray(String[]::new));
            }
        };
    }

    private Void close() {
        admin.close(Duration.ZERO);
        writer.close();
        reader.close();
        return null;
    }

    private KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> further) {
        Map<String, Object> all = new HashMap<>(settings);
        all.putAll(Map.of("isolation.level", "read_committed", "allow.auto.create.topics", false, "fetch.max.wait.ms", 20));
        all.putAll(further);
        return Clients.consumer(all);
    }

    private Void create(String topic, int partitions, short replicas, List<String> pairs) throws Exception {
        Map<String, String> configs = new HashMap<>();
        pairs.forEach(pair -> configs.put(pair.split("=", 2)[0], pair.split("=", 2)[1]));
        Clients.createTopic(admin, new NewTopic(topic, partitions, replicas).configs(configs));
        return null;
    }

    /** Sets each {@code key=value}, and deletes each key that has no value. */
    private Void configure(String topic, List<String> pairs) throws Exception {
        List<AlterConfigOp> changes = pairs.stream().map(pair -> pair.split("=", 2)).map(pair -> pair.length == 2
            ? new AlterConfigOp(new ConfigEntry(pair[0], pair[1]), AlterConfigOp.OpType.SET)
            : new AlterConfigOp(new ConfigEntry(pair[0], null), AlterConfigOp.OpType.DELETE)).toList();
        return admin.incrementalAlterConfigs(Map.of(resource(topic), changes)).all().get();
    }

    private static ConfigResource resource(String topic) {
        return new ConfigResource(ConfigResource.Type.TOPIC, topic);
    }

    /** The number of partitions, the replication factor and the topic-level settings of each topic. */
    private Map<String, Map<String, String>> topics() throws Exception {
        Map<String, TopicDescription> described = admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get();
        var configs = admin.describeConfigs(described.keySet().stream().map(Mirrored::resource).toList()).all().get();
        Map<String, Map<String, String>> topics = new TreeMap<>();
        described.forEach((name, topic) -> {
            Map<String, String> facts = new TreeMap<>();
            facts.put("partitions", String.valueOf(topic.partitions().size()));
            facts.put("replicas", String.valueOf(topic.partitions().get(0).replicas().size()));
            configs.get(resource(name)).entries().stream()
                .filter(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG)
                .forEach(entry -> facts.put(entry.name(), entry.value()));
            topics.put(name, facts);
        });
        return topics;
    }

    /** The committed records from one offset per partition on, as the timestamp followed by {@link Rows#line}. */
    private List<String> read(String topic, List<String> starts) {
        List<String> rows = new ArrayList<>();
        for (ConsumerRecord<byte[], byte[]> record : records(topic, starts)) {
            rows.add(row(record));
        }
        return rows;
    }

    private static String row(ConsumerRecord<byte[], byte[]> record) {
        return record.timestamp() + "\t" + Rows.line(record);
    }

    private List<ConsumerRecord<byte[], byte[]>> records(String topic, List<String> starts) {
        List<TopicPartition> partitions = new ArrayList<>();
        for (int index = 0; index < starts.size(); index++) {
            partitions.add(new TopicPartition(topic, index));
        }
        reader.assign(partitions);
        partitions.forEach(partition -> reader.seek(partition, Long.parseLong(starts.get(partition.partition()))));
        return drain(reader, partitions);
    }

    private static List<ConsumerRecord<byte[], byte[]>> drain(KafkaConsumer<byte[], byte[]> consumer, List<TopicPartition> partitions) {
        List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
        Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("the reader has not reached " + ends);
            }
            consumer.poll(Duration.ofMillis(50)).forEach(records::add);
        }
        return records;
    }

    /** The records that a group gets from its committed offsets on. Fails for a partition that has none. */
    private List<String> resume(String group, String topic) {
        try (KafkaConsumer<byte[], byte[]> member = consumer(Map.of("group.id", group, "auto.offset.reset", "none"))) {
            List<TopicPartition> partitions = member.partitionsFor(topic).stream()
                .map(info -> new TopicPartition(topic, info.partition())).toList();
            member.assign(partitions);
            return drain(member, partitions).stream().map(Mirrored::row).toList();
        }
    }

    private Void commit(String group, String topic, List<String> offsets) throws Exception {
        Map<TopicPartition, OffsetAndMetadata> committed = new HashMap<>();
        for (int index = 0; index < offsets.size(); index++) {
            committed.put(new TopicPartition(topic, index), new OffsetAndMetadata(Long.parseLong(offsets.get(index)), "note"));
        }
        return admin.alterConsumerGroupOffsets(group, committed).all().get();
    }

    /** Topic, partition, offset and metadata of each entry. */
    private static List<List<Object>> offsets(Map<TopicPartition, OffsetAndMetadata> offsets) {
        return offsets.entrySet().stream().map(entry -> List.<Object>of(entry.getKey().topic(), entry.getKey().partition(),
            entry.getValue().offset(), entry.getValue().metadata())).toList();
    }

    /** The results of {@link RemoteClusterUtils}, and the flows whose heartbeats each heartbeat topic holds. */
    private Map<String, Object> upstream() throws Exception {
        Map<String, Integer> hops = new TreeMap<>();
        for (String alias : RemoteClusterUtils.upstreamClusters(settings)) {
            hops.put(alias, RemoteClusterUtils.replicationHops(settings, alias));
        }
        Map<String, TreeSet<String>> heartbeats = new TreeMap<>();
        for (String topic : RemoteClusterUtils.heartbeatTopics(settings)) {
            heartbeats.put(topic, new TreeSet<>(records(topic, List.of("0")).stream().map(Heartbeat::deserializeRecord)
                .map(heartbeat -> heartbeat.sourceClusterAlias() + "->" + heartbeat.targetClusterAlias()).toList()));
        }
        return Map.of("hops", hops, "heartbeats", heartbeats, "checkpoints", new TreeSet<>(RemoteClusterUtils.checkpointTopics(settings)));
    }
}
