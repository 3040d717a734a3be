package example;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** A context without the annotation, which must also load without spring-kafka-test. */
@SpringJUnitConfig
class PlainContextTest {
    @Configuration(proxyBeanMethods = false)
    static class Empty {}

    @Test
    void noBrokerStarts(ApplicationContext context) {
        assertThat(context.containsBean("embeddedKafka")).isFalse();
    }
}
