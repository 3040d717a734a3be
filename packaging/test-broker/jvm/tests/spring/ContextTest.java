package example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.fail;

import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import ottla.test.spring.EmbeddedOttla;
import ottla.test.spring.EmbeddedOttlaBroker;

/** The annotation with a Spring context. */
class ContextTest {
    private static final List<String> SHARED = new ArrayList<>();
    private static final List<Long> DIRTIED = new ArrayList<>();

    @Configuration(proxyBeanMethods = false)
    static class Empty {}

    @AfterAll
    static void equalAnnotationsSharedABrokerAndADirtyContextStoppedItsOwn() {
        assertThat(SHARED).hasSize(2).containsOnly(SHARED.get(0));
        assertThat(DIRTIED).singleElement().satisfies(pid -> assertThat(ProcessHandle.of(pid)).isEmpty());
    }

    @Nested
    @SpringJUnitConfig(Empty.class)
    @EmbeddedOttla(topics = "shared")
    class First {
        @Test
        void theBeanHasSpringsName(ApplicationContext context) {
            EmbeddedKafkaBroker broker = context.getBean("embeddedKafka", EmbeddedKafkaBroker.class);
            SHARED.add(broker.getBrokersAsString());

            EmbeddedOttlaBroker other = new EmbeddedOttlaBroker(1, 1);
            other.afterPropertiesSet();
            other.destroy();
            assertThat(context.getEnvironment().getProperty("spring.kafka.bootstrap-servers")).isEqualTo(broker.getBrokersAsString());
        }

        @Test
        void failsOnPurpose(@Autowired EmbeddedKafkaBroker broker) {
            broker.addTopics("topic-in-the-log");
            fail("on purpose");
        }
    }

    @Nested
    @SpringJUnitConfig(Empty.class)
    @EmbeddedOttla(topics = "shared", count = 1)
    class Second {
        @Test
        void theBrokerIsInjectedByItsClass(@Autowired EmbeddedOttlaBroker broker) {
            assertThat(broker.getTopics()).contains("shared");
            SHARED.add(broker.getBrokersAsString());
        }
    }

    @Nested
    @SpringJUnitConfig(Empty.class)
    @DirtiesContext
    @TestPropertySource(properties = {"file=broker", "hours=5"})
    @EmbeddedOttla(partitions = 4, brokerPropertiesLocation = "classpath:${file}.properties",
            brokerProperties = {"log.retention.hours=${hours}", ""}, bootstrapServersProperty = "my.servers")
    class Settings {
        @Test
        void settingsReachTheBroker(@Autowired EmbeddedOttlaBroker broker, @Autowired Environment environment) throws Exception {
            DIRTIED.add(broker.testBroker().pid());
            assertThat(environment.getProperty("my.servers")).isEqualTo(broker.getBrokersAsString()).isEqualTo(System.getProperty("my.servers"));
            try (Admin admin = Admin.create(broker.testBroker().clientProperties())) {
                ConfigResource node = new ConfigResource(ConfigResource.Type.BROKER, "1");
                Config config = admin.describeConfigs(List.of(node)).all().get().get(node);
                assertThat(List.of("message.max.bytes", "log.retention.hours", "num.partitions", "controlled.shutdown.enable"))
                        .map(key -> config.get(key).value()).containsExactly("2000000", "5", "4", "false");
            }
        }
    }
}
