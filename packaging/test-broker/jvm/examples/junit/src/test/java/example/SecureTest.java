package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.Test;
import ottla.test.TestBroker;

class SecureTest {
    @Test
    void clientsLogInOverTls() throws Exception {
        try (TestBroker broker = TestBroker.builder().secure().topic("secrets").start()) {
            assertEquals("SASL_SSL", broker.clientProperties().get("security.protocol"));
            try (var producer = Clients.producer(broker, Map.of())) {
                producer.send(new ProducerRecord<>("secrets", "recipe")).get();
            }
            assertEquals(List.of("recipe"), Clients.consume(broker, "secrets", 1));
        }
    }
}
