import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicAuthorizationException;

/**
 * An application that writes and reads a topic, and a forbidden user who tries both, until stdin ends.
 *
 * <p>Each line of the output is an event: {@code acked VALUE}, {@code read VALUE}, {@code write-refused PARTITION},
 * {@code read-refused PARTITION} or {@code fault TEXT}. At the end, {@code stored VALUE} lists the whole topic.
 */
final class GuardedLoad {
    private static final Duration POLL = Duration.ofMillis(500);

    private final String topic;
    private volatile boolean writing = true;
    private volatile boolean reading = true;

    private interface Task {
        void run() throws Exception;
    }

    private GuardedLoad(String topic) {
        this.topic = topic;
    }

    static void run(String application, String forbidden, String topic) throws Exception {
        GuardedLoad load = new GuardedLoad(topic);
        List<Thread> writers = List.of(start(() -> load.write(application)), start(() -> load.writeForbidden(forbidden)));
        List<Thread> readers = List.of(start(() -> load.read(application)), start(() -> load.readForbidden(forbidden)));
        System.in.readAllBytes();
        load.writing = false;
        for (Thread thread : writers) {
            thread.join();
        }
        load.reading = false;
        for (Thread thread : readers) {
            thread.join();
        }
        try (KafkaConsumer<byte[], byte[]> consumer = Clients.consumer(Clients.settings(application, Map.of()))) {
            consumer.assign(load.partitions(consumer));
            load.readToEnd(consumer, "stored");
        }
    }

    private static Thread start(Task task) {
        Thread thread = new Thread(() -> {
            try {
                task.run();
            } catch (Exception error) {
                System.out.println("fault " + Clients.causes(error));
            }
        });
        thread.start();
        return thread;
    }

    private void write(String properties) throws Exception {
        try (KafkaProducer<byte[], byte[]> producer = Clients.producer(Clients.settings(properties, Map.of()))) {
            for (int number = 0; writing; number++) {
                String value = "line-" + number;
                producer.send(new ProducerRecord<>(topic, Rows.utf8(value), Rows.utf8(value)), (place, error) ->
                    System.out.println(error == null ? "acked " + value : "fault " + Clients.causes(error)));
                Thread.sleep(50);
            }
        }
    }

    private void read(String properties) throws Exception {
        Map<String, Object> settings = Clients.settings(properties, Map.of("group.id", topic + "-readers"));
        try (KafkaConsumer<byte[], byte[]> consumer = Clients.consumer(settings)) {
            consumer.subscribe(List.of(topic));
            while (reading) {
                print("read", consumer.poll(POLL));
                consumer.commitAsync();
                Thread.sleep(200);
            }
            readToEnd(consumer, "read");
        }
    }

    /** The user may describe the topic, so each request reaches the leader of its partition. */
    private void writeForbidden(String properties) throws Exception {
        Map<String, Object> settings = Clients.settings(properties, Map.of("enable.idempotence", false));
        try (KafkaProducer<byte[], byte[]> producer = Clients.producer(settings)) {
            int partitions = producer.partitionsFor(topic).size();
            for (int partition = 0; writing; partition = (partition + 1) % partitions) {
                try {
                    producer.send(new ProducerRecord<>(topic, partition, null, Rows.utf8("forbidden"))).get();
                    System.out.println("fault the forbidden user has written to partition " + partition);
                } catch (ExecutionException error) {
                    if (!(error.getCause() instanceof TopicAuthorizationException)) {
                        throw error;
                    }
                    System.out.println("write-refused " + partition);
                }
                Thread.sleep(250);
            }
        }
    }

    private void readForbidden(String properties) throws Exception {
        try (KafkaConsumer<byte[], byte[]> consumer = Clients.consumer(Clients.settings(properties, Map.of()))) {
            List<TopicPartition> partitions = partitions(consumer);
            for (int partition = 0; reading; partition = (partition + 1) % partitions.size()) {
                consumer.assign(List.of(partitions.get(partition)));
                consumer.seek(partitions.get(partition), 0);
                try {
                    if (!consumer.poll(Duration.ofSeconds(5)).isEmpty()) {
                        System.out.println("fault the forbidden user has read partition " + partition);
                    }
                } catch (TopicAuthorizationException refusal) {
                    System.out.println("read-refused " + partition);
                }
                Thread.sleep(250);
            }
        }
    }

    private List<TopicPartition> partitions(KafkaConsumer<byte[], byte[]> consumer) {
        return consumer.partitionsFor(topic).stream().map(info -> info.partition()).sorted()
            .map(partition -> new TopicPartition(topic, partition)).toList();
    }

    private void readToEnd(KafkaConsumer<byte[], byte[]> consumer, String event) {
        Map<TopicPartition, Long> ends = consumer.endOffsets(partitions(consumer));
        while (!consumer.assignment().containsAll(ends.keySet())
            || ends.entrySet().stream().anyMatch(end -> consumer.position(end.getKey()) < end.getValue())) {
            print(event, consumer.poll(POLL));
        }
    }

    private static void print(String event, Iterable<ConsumerRecord<byte[], byte[]>> records) {
        records.forEach(record -> System.out.println(event + " " + new String(record.value(), StandardCharsets.UTF_8)));
    }
}
