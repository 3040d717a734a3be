import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;

/**
 * A producer and a member of a group at the client's defaults. They go on until standard input ends, whatever happens to
 * the brokers, and print what they do and are told, as crates/tools/testkit/src/history/notes.rs reads it.
 */
final class Stream {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final int PAUSE_MS = 2;
    /** Lines are printed whole, whichever thread prints them. */
    private static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);

    private Stream() {}

    static void send(String bootstrap, String topic, int partitions, String name) throws Exception {
        try (KafkaProducer<byte[], byte[]> producer = Clients.producer(bootstrap, Map.of())) {
            for (int number = 0; System.in.available() == 0; number++) {
                String value = name + "-" + number;
                int partition = number % partitions;
                note("send", name, partition, value);
                producer.send(new ProducerRecord<>(topic, partition, null, Rows.utf8(value)), (metadata, error) -> {
                    if (error == null) {
                        note("acknowledged", value, metadata.offset());
                    } else {
                        note("failed", value, error);
                    }
                });
                Thread.sleep(PAUSE_MS);
            }
        }
    }

    static void follow(String bootstrap, String topic, String group, String name) throws Exception {
        try (KafkaConsumer<byte[], byte[]> consumer = Clients.consumer(bootstrap, Map.of("group.id", group))) {
            consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
                @Override
                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    partitions.forEach(place -> note("seek", name, place.partition(), consumer.position(place)));
                }

                @Override
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
            });
            while (System.in.available() == 0) {
                ConsumerRecords<byte[], byte[]> records = consumer.poll(POLL);
                Map<TopicPartition, OffsetAndMetadata> ends = new HashMap<>();
                for (ConsumerRecord<byte[], byte[]> record : records) {
                    String value = new String(record.value(), StandardCharsets.UTF_8);
                    note("read", name, record.partition(), record.offset(), value);
                    ends.put(new TopicPartition(topic, record.partition()), new OffsetAndMetadata(record.offset() + 1));
                }
                if (!ends.isEmpty()) {
                    commit(consumer, group, ends);
                }
            }
        }
    }

    private static void commit(KafkaConsumer<?, ?> consumer, String group, Map<TopicPartition, OffsetAndMetadata> ends) {
        ends.forEach((place, end) -> note("commit", group, place.partition(), end.offset()));
        try {
            consumer.commitSync(ends);
        } catch (CommitFailedException | RebalanceInProgressException moved) {
            // the next owner of these partitions reads the records again
            return;
        }
        ends.forEach((place, end) -> note("committed", group, place.partition(), end.offset()));
    }

    static void note(String what, Object... fields) {
        StringBuilder line = new StringBuilder().append(System.nanoTime()).append('\t').append(what);
        for (Object field : fields) {
            line.append('\t').append(field);
        }
        OUT.println(line);
    }
}
