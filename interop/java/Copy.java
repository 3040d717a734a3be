import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;

/**
 * Copies a topic, each record exactly once: records and the offset up to which they were read are in one transaction.
 * Some transactions are aborted, and their records copied again. Goes on until standard input ends.
 */
final class Copy {
    private static final int ABORTED = 7;

    private Copy() {}

    static void run(String bootstrap, String from, String to, String name) throws Exception {
        run(Map.of("bootstrap.servers", bootstrap), from, to, name);
    }

    static void run(Map<String, Object> connection, String from, String to, String name) throws Exception {
        Map<String, Object> reading = new HashMap<>(connection), writing = new HashMap<>(connection);
        reading.putAll(Map.of("group.id", name, "isolation.level", "read_committed", "session.timeout.ms", 6000));
        writing.putAll(Map.of("transactional.id", name, "transaction.timeout.ms", 20_000));
        try (KafkaConsumer<byte[], byte[]> consumer = Clients.consumer(reading);
            KafkaProducer<byte[], byte[]> producer = Clients.producer(writing)) {
            producer.initTransactions();
            consumer.subscribe(List.of(from));
            for (int round = 1; System.in.available() == 0;) {
                ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofMillis(100));
                if (records.isEmpty()) {
                    continue;
                }
                round++;
                try {
                    producer.beginTransaction();
                    copy(records, producer, to);
                    producer.sendOffsetsToTransaction(ends(records), consumer.groupMetadata());
                    if (round % ABORTED == 0) {
                        throw new KafkaException("as planned");
                    }
                    producer.commitTransaction();
                    Stream.note("committed", name, records.count());
                } catch (ProducerFencedException fenced) {
                    throw fenced;
                } catch (KafkaException error) {
                    producer.abortTransaction();
                    rewind(consumer);
                    Stream.note("aborted", name, error);
                }
            }
        }
    }

    private static void copy(ConsumerRecords<byte[], byte[]> records, KafkaProducer<byte[], byte[]> producer, String to) {
        for (ConsumerRecord<byte[], byte[]> record : records) {
            producer.send(new ProducerRecord<>(to, record.partition(), record.key(), record.value()));
        }
    }

    private static Map<TopicPartition, OffsetAndMetadata> ends(ConsumerRecords<byte[], byte[]> records) {
        Map<TopicPartition, OffsetAndMetadata> ends = new HashMap<>();
        for (ConsumerRecord<byte[], byte[]> record : records) {
            ends.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
        }
        return ends;
    }

    /** Back to where the last committed transaction has ended. */
    private static void rewind(KafkaConsumer<byte[], byte[]> consumer) {
        consumer.committed(consumer.assignment()).forEach((partition, committed) -> {
            if (committed == null) {
                consumer.seekToBeginning(List.of(partition));
            } else {
                consumer.seek(partition, committed.offset());
            }
        });
    }
}
