import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;

/** The commands that the scenarios about cluster links add to those of {@link Mirrored}. */
final class Linked {
    private static final Duration PATIENCE = Duration.ofSeconds(120);

    private final Map<String, Object> settings;
    private final Admin admin;
    private final Map<String, KafkaConsumer<byte[], byte[]>> members = new HashMap<>();
    final Workers workers;
    private KafkaProducer<byte[], byte[]> undecided;

    Linked(Map<String, Object> settings, Admin admin) {
        this.settings = settings;
        this.admin = admin;
        workers = new Workers(settings, admin);
    }

    /** Writes records that message format 0 can hold: without headers, and without a producer id. */
    Void writePlain(String topic, int count, String codec) throws Exception {
        List<ProducerRecord<byte[], byte[]>> records = new ArrayList<>();
        for (int number = 0; number < count; number++) {
            records.add(new ProducerRecord<>(topic, Rows.utf8("k" + number), Rows.utf8(codec + number)));
        }
        try (KafkaProducer<byte[], byte[]> producer = producer(Map.of("enable.idempotence", false, "compression.type", codec))) {
            Clients.sendAll(producer, records);
        }
        return null;
    }

    /** Writes uncompressed records of one size to all partitions in turn. */
    Void writeLarge(String topic, int count, int bytes) throws Exception {
        // Several requests in flight can overtake each other while a new partition has no leader yet.
        try (KafkaProducer<byte[], byte[]> producer = producer(Map.of("max.in.flight.requests.per.connection", 1))) {
            int partitions = producer.partitionsFor(topic).size();
            Clients.sendAll(producer, IntStream.range(0, count)
                .mapToObj(number -> new ProducerRecord<>(topic, number % partitions, Rows.utf8("k" + number), new byte[bytes])).toList());
        }
        return null;
    }

    /** Writes records in a transaction that stays open until {@link #end} commits it. */
    Void begin(String topic, int count) throws Exception {
        undecided = producer(Map.of("transactional.id", "writer-of-" + topic, "transaction.timeout.ms", 900_000));
        undecided.initTransactions();
        undecided.beginTransaction();
        Clients.sendAll(undecided, Collections.nCopies(count, new ProducerRecord<>(topic, Rows.utf8("undecided"))));
        return null;
    }

    Void end() {
        undecided.commitTransaction();
        undecided.close();
        return null;
    }

    private KafkaProducer<byte[], byte[]> producer(Map<String, Object> further) {
        Map<String, Object> all = new HashMap<>(settings);
        all.putAll(further);
        return Clients.producer(all);
    }

    /** Lets a member read at least {@code count} records, or all if that is 0, and commit. It stays in its group. */
    List<String> consume(String group, String protocol, int count, List<String> topics) {
        if (protocol.equals("share")) {
            Collection<String> last = count > 0 ? List.of() : lastRows(topics);
            return workers.take(group, topics, rows -> rows.size() >= count && rows.containsAll(last));
        }
        KafkaConsumer<byte[], byte[]> member = members.computeIfAbsent(group, unused -> {
            KafkaConsumer<byte[], byte[]> created = consumer(Map.of("group.id", group, "group.protocol", protocol,
                "isolation.level", "read_committed", "max.poll.records", 70, "max.partition.fetch.bytes", 4000));
            created.subscribe(topics);
            return created;
        });
        List<String> rows = poll(member, topics, count);
        member.commitSync();
        return rows;
    }

    /** The last committed record of each partition. */
    private Collection<String> lastRows(List<String> topics) {
        Map<String, String> last = new HashMap<>();
        for (String row : dump("read_committed", topics)) {
            String[] fields = row.split("\t", 4);
            last.put(fields[0] + "-" + fields[2], row);
        }
        return last.values();
    }

    Void leave(String group) {
        if (members.containsKey(group)) {
            members.remove(group).close();
        } else {
            workers.leave(group);
        }
        return null;
    }

    /** All records of the topics at an isolation level. */
    List<String> dump(String isolation, List<String> topics) {
        try (KafkaConsumer<byte[], byte[]> reader = consumer(Map.of("isolation.level", isolation))) {
            reader.assign(partitions(reader, topics));
            return poll(reader, topics, 0);
        }
    }

    private KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> further) {
        Map<String, Object> all = new HashMap<>(settings);
        all.putAll(Map.of("allow.auto.create.topics", false, "fetch.max.wait.ms", 20));
        all.putAll(further);
        return Clients.consumer(all);
    }

    private static List<TopicPartition> partitions(KafkaConsumer<byte[], byte[]> consumer, List<String> topics) {
        return topics.stream().flatMap(topic -> consumer.partitionsFor(topic).stream())
            .map(info -> new TopicPartition(info.topic(), info.partition())).toList();
    }

    /** The topic, the timestamp and {@link Rows#line}. */
    static String row(ConsumerRecord<byte[], byte[]> record) {
        return record.topic() + "\t" + record.timestamp() + "\t" + Rows.line(record);
    }

    private static List<String> poll(KafkaConsumer<byte[], byte[]> consumer, List<String> topics, int count) {
        Map<TopicPartition, Long> ends = consumer.endOffsets(partitions(consumer, topics));
        List<String> rows = new ArrayList<>();
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (count > 0 ? rows.size() < count : !consumer.assignment().containsAll(ends.keySet())
            || ends.keySet().stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("the consumer stalls after " + rows.size() + " records, before " + ends);
            }
            for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(50))) {
                rows.add(row(record));
            }
        }
        return rows;
    }

    /** The leader epoch of each committed offset of a group; -1 for none. */
    List<Integer> committedEpochs(String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().values().stream()
            .map(offset -> offset.leaderEpoch().orElse(-1)).toList();
    }

    /** Makes another replica of each partition the preferred leader. */
    Void reassign(String topic) throws Exception {
        Map<TopicPartition, Optional<NewPartitionReassignment>> moves = new HashMap<>();
        admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().forEach(info -> {
            List<Integer> replicas = new ArrayList<>(info.replicas().stream().map(Node::id).toList());
            Collections.rotate(replicas, 1);
            moves.put(new TopicPartition(topic, info.partition()), Optional.of(new NewPartitionReassignment(replicas)));
        });
        return admin.alterPartitionReassignments(moves).all().get();
    }

    /** The log start and the high watermark of every partition, including those of the internal topics. */
    Map<String, List<Long>> ranges() throws Exception {
        Set<String> names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        Map<String, List<Long>> ranges = new TreeMap<>();
        for (OffsetSpec spec : List.of(OffsetSpec.earliest(), OffsetSpec.latest())) {
            Map<TopicPartition, OffsetSpec> wanted = new HashMap<>();
            for (TopicDescription topic : admin.describeTopics(names).allTopicNames().get().values()) {
                topic.partitions().forEach(info -> wanted.put(new TopicPartition(topic.name(), info.partition()), spec));
            }
            admin.listOffsets(wanted).all().get().forEach((partition, found) ->
                ranges.computeIfAbsent(partition.toString(), unused -> new ArrayList<>()).add(found.offset()));
        }
        return ranges;
    }

    /** Whether all transactions in the topics have their markers. */
    boolean isStable(List<String> topics) {
        try (KafkaConsumer<byte[], byte[]> all = consumer(Map.of());
            KafkaConsumer<byte[], byte[]> committed = consumer(Map.of("isolation.level", "read_committed"))) {
            List<TopicPartition> partitions = partitions(all, topics);
            return all.endOffsets(partitions).equals(committed.endOffsets(partitions));
        }
    }

    boolean isEmpty(String group) throws Exception {
        return admin.listGroups().all().get().stream()
            .anyMatch(listed -> listed.groupId().equals(group) && listed.groupState().equals(Optional.of(GroupState.EMPTY)));
    }

    List<String> groups() throws Exception {
        return admin.listGroups().all().get().stream().map(GroupListing::groupId).sorted().toList();
    }
}
