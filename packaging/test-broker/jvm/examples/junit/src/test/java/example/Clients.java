package example;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import ottla.test.TestBroker;

/** Clients of strings for the tests. */
final class Clients {
    private Clients() {}

    static KafkaProducer<String, String> producer(TestBroker broker, Map<String, Object> settings) {
        Map<String, Object> properties = broker.clientProperties();
        properties.putAll(settings);
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    /** Reads at least {@code count} committed values as a member of a group, and commits its offsets. Gives up after a minute. */
    static List<String> consume(TestBroker broker, String topic, int count) {
        Map<String, Object> properties = broker.clientProperties();
        properties.putAll(Map.of("group.id", topic + "-readers", "auto.offset.reset", "earliest", "isolation.level", "read_committed"));
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            Instant deadline = Instant.now().plusSeconds(60);
            while (values.size() < count && Instant.now().isBefore(deadline)) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
            }
            consumer.commitSync();
        }
        return values;
    }
}
