import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Utils;

/** The official clients, set up as this suite uses them. */
final class Clients {
    private Clients() {}

    static Admin admin(String bootstrap) {
        return Admin.create(Map.of("bootstrap.servers", bootstrap));
    }

    static KafkaProducer<byte[], byte[]> producer(String bootstrap, Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.put("bootstrap.servers", bootstrap);
        all.putIfAbsent("acks", "all");
        return new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer());
    }

    static KafkaConsumer<byte[], byte[]> consumer(String bootstrap, Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.put("bootstrap.servers", bootstrap);
        all.put("enable.auto.commit", false);
        all.putIfAbsent("auto.offset.reset", "earliest");
        return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    /** The settings in a properties file, which include {@code bootstrap.servers}, and further ones. */
    static Map<String, Object> settings(String file, Map<String, Object> further) throws IOException {
        Map<String, Object> all = new HashMap<>(Utils.propsToMap(Utils.loadProps(file)));
        all.putAll(further);
        return all;
    }

    static KafkaProducer<byte[], byte[]> producer(Map<String, Object> settings) {
        return producer((String) settings.get("bootstrap.servers"), settings);
    }

    static KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> settings) {
        return consumer((String) settings.get("bootstrap.servers"), settings);
    }

    /** The class and message of an exception and of all its causes, in one line. */
    static String causes(Throwable error) {
        return error.toString().replace('\n', ' ') + (error.getCause() == null ? "" : " < " + causes(error.getCause()));
    }

    static void createTopic(Admin admin, String topic, int partitions, Map<String, String> settings) throws Exception {
        createTopic(admin, new NewTopic(topic, partitions, (short) 1).configs(settings));
    }

    /**
     * Creates a topic, and waits until its leaders answer. Before that, Apache Kafka can refuse a producer's first batch and
     * accept its second, after which the first can never be written.
     */
    static void createTopic(Admin admin, NewTopic topic) throws Exception {
        admin.createTopics(List.of(topic)).all().get();
        Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
        for (int index = 0; index < topic.numPartitions(); index++) {
            ends.put(new TopicPartition(topic.name(), index), OffsetSpec.latest());
        }
        Instant deadline = Instant.now().plusSeconds(60);
        while (true) {
            try {
                admin.listOffsets(ends).all().get();
                return;
            } catch (ExecutionException error) {
                if (!(error.getCause() instanceof UnknownTopicOrPartitionException) || Instant.now().isAfter(deadline)) {
                    throw error;
                }
            }
        }
    }

    /** Sends all and tells where they went; fails when one of them is not acknowledged. */
    static List<RecordMetadata> sendAll(KafkaProducer<byte[], byte[]> producer,
        Iterable<ProducerRecord<byte[], byte[]>> records) throws Exception {
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        for (ProducerRecord<byte[], byte[]> record : records) {
            sent.add(producer.send(record));
        }
        producer.flush();
        List<RecordMetadata> places = new ArrayList<>();
        for (Future<RecordMetadata> one : sent) {
            places.add(one.get());
        }
        return places;
    }
}
