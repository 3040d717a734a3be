package example.shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import org.springframework.test.annotation.DirtiesContext;
import ottla.test.spring.EmbeddedOttla;

@SpringBootTest
@DirtiesContext
@EmbeddedOttla(topics = {"${shop.orders}", "invoices"}, brokerProperties = "transaction.state.log.min.isr=1")
class ShopTest {
    @Autowired
    EmbeddedKafkaBroker broker;

    @Autowired
    KafkaTemplate<String, String> template;

    @Autowired
    ConsumerFactory<String, String> consumers;

    @Test
    void onlyACommittedOrderIsBilled() {
        assertThatIllegalStateException().isThrownBy(() -> template.executeInTransaction(orders -> {
            orders.send("orders", "customer", "coffee").join();
            throw new IllegalStateException("out of stock");
        }));
        template.executeInTransaction(orders -> orders.send("orders", "customer", "tea"));

        try (var consumer = consumers.createConsumer("accounting", null)) {
            broker.consumeFromAnEmbeddedTopic(consumer, "invoices");
            assertThat(KafkaTestUtils.getSingleRecord(consumer, "invoices").value()).isEqualTo("invoice for tea");
        }
    }

    @Test
    void topicsCanBeAdded() {
        broker.addTopics(new NewTopic("returns", 5, (short) 1));
        assertThat(broker.getTopics()).containsExactlyInAnyOrder("orders", "invoices", "returns");
        assertThat(broker.addTopicsWithResults("orders").get("orders"))
                .isInstanceOf(ExecutionException.class).hasCauseInstanceOf(TopicExistsException.class);
        assertThatIllegalArgumentException().isThrownBy(() -> broker.addTopics(new NewTopic("returns", 1, (short) 1)));
    }

    @Test
    void theDefaultsApply(@Value("${spring.embedded.kafka.brokers}") String addresses) {
        assertThat(addresses).isEqualTo(broker.getBrokersAsString());
        try (var consumer = consumers.createConsumer()) {
            assertThat(consumer.partitionsFor("orders")).hasSize(2);
        }
    }
}
