import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Tries each login of a JSON file. lab/logins.py defines the input and the output. */
final class Logins {
    private Logins() {}

    static void run(Path file) throws Exception {
        ObjectMapper json = new ObjectMapper();
        for (JsonNode attempt : json.readTree(file.toFile())) {
            String name = attempt.get("name").asText();
            Map<String, Object> outcome;
            try {
                outcome = Map.of("name", name, "received", roundTrip(name, attempt));
            } catch (Exception error) {
                outcome = Map.of("name", name, "error", Clients.causes(error));
            }
            System.out.println(json.writeValueAsString(outcome));
        }
    }

    private static List<String> roundTrip(String name, JsonNode attempt) throws Exception {
        String topic = attempt.get("topic").asText();
        String properties = attempt.get("properties").asText();
        List<ProducerRecord<byte[], byte[]>> records = new ArrayList<>();
        attempt.get("values").forEach(value -> records.add(new ProducerRecord<>(topic, Rows.utf8(value.asText()))));
        long first;
        try (KafkaProducer<byte[], byte[]> producer = Clients.producer(Clients.settings(properties, Map.of()))) {
            // One record alone, so that a refused login fails once.
            first = producer.send(records.get(0)).get().offset();
            Clients.sendAll(producer, records.subList(1, records.size()));
        }
        List<String> received = new ArrayList<>();
        Map<String, Object> settings = Clients.settings(properties, Map.of("group.id", name, "fetch.max.wait.ms", 100));
        try (KafkaConsumer<byte[], byte[]> consumer = Clients.consumer(settings)) {
            consumer.subscribe(List.of(topic));
            Instant deadline = Instant.now().plusSeconds(60);
            while (received.size() < records.size() && Instant.now().isBefore(deadline)) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(200))) {
                    if (record.offset() >= first) {
                        received.add(new String(record.value(), StandardCharsets.UTF_8));
                    }
                }
            }
            consumer.commitSync();
        }
        return received;
    }
}
