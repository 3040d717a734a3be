package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import ottla.test.TestBroker;
import ottla.test.junit.TestBrokerExtension;

class OrdersTest {
    @RegisterExtension
    static final TestBrokerExtension KAFKA = new TestBrokerExtension(TestBroker.builder().topic("orders", 3));

    @Test
    void aGroupReadsAnOrder(TestBroker broker) throws Exception {
        try (var producer = Clients.producer(broker, Map.of())) {
            producer.send(new ProducerRecord<>("orders", "tea")).get();
        }
        assertEquals(List.of("tea"), Clients.consume(broker, "orders", 1));
    }

    @Test
    void anAbortedPaymentIsNotRead(TestBroker broker) throws Exception {
        broker.createTopic("payments", 1);
        try (var producer = Clients.producer(broker, Map.of("transactional.id", "till"))) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("payments", "aborted")).get();
            producer.abortTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("payments", "committed"));
            producer.commitTransaction();
        }
        assertEquals(List.of("committed"), Clients.consume(broker, "payments", 1));
    }

    @Test
    void aLostResponseCausesNoDuplicate(TestBroker broker) throws Exception {
        broker.createTopic("invoices", 1);
        broker.dropResponse("Produce");
        try (var producer = Clients.producer(broker, Map.of())) {
            producer.send(new ProducerRecord<>("invoices", "first")).get();
            producer.send(new ProducerRecord<>("invoices", "second")).get();
        }
        assertEquals(0, broker.pendingFaults());
        assertEquals(List.of("first", "second"), Clients.consume(broker, "invoices", 2));
    }
}
