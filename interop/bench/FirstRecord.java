import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.EmbeddedKafkaKraftBroker;
import ottla.test.spring.EmbeddedOttlaBroker;

/**
 * The JVM of first_record.py: {@code FirstRecord ottla|apache}. Starts a fixture, sends a record and reads it in a group, twice.
 *
 * <p>Each round prints the milliseconds of its phases. The second round has its classes loaded, like a later test class of a run.
 */
public final class FirstRecord {
    private static final String TOPIC = "orders";

    private FirstRecord() {}

    public static void main(String[] args) throws Exception {
        for (int round = 0; round < 2; round++) {
            System.out.println("phases" + measure(args[0].equals("ottla")));
        }
    }

    private static Phases measure(boolean ottla) throws Exception {
        Phases phases = new Phases();
        // The defaults of both annotations: one node, and two partitions.
        EmbeddedKafkaBroker broker = ottla ? new EmbeddedOttlaBroker(1, 2, TOPIC) : new EmbeddedKafkaKraftBroker(1, 2, TOPIC);
        broker.afterPropertiesSet();
        phases.end();
        String servers = broker.getBrokersAsString();
        try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers), new StringSerializer(), new StringSerializer())) {
            phases.end();
            producer.send(new ProducerRecord<>(TOPIC, "tea")).get();
            phases.end();
            consume(servers, phases);
        } finally {
            broker.destroy();
        }
        return phases;
    }

    private static void consume(String servers, Phases phases) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", "readers", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            phases.end();
            consumer.subscribe(List.of(TOPIC));
            if (consumer.poll(Duration.ofSeconds(120)).count() != 1) {
                throw new IllegalStateException("The record did not arrive.");
            }
            phases.end();
        }
    }

    private static final class Phases {
        private final StringBuilder milliseconds = new StringBuilder();
        private long start = System.nanoTime();

        void end() {
            long now = System.nanoTime();
            milliseconds.append(' ').append((now - start) / 1_000_000);
            start = now;
        }

        @Override
        public String toString() {
            return milliseconds.toString();
        }
    }
}
