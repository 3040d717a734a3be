package example.shop;

import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** An application that writes an invoice for each order, in one transaction with the order's offset. */
@SpringBootApplication
class Shop {
    private final KafkaTemplate<String, String> template;

    Shop(KafkaTemplate<String, String> template) {
        this.template = template;
    }

    @KafkaListener(topics = "${shop.orders}")
    void bill(String order) {
        template.send("invoices", "customer", "invoice for " + order);
    }
}
