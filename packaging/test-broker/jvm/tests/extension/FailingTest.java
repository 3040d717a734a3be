package example;

import static org.junit.jupiter.api.Assertions.fail;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import ottla.test.TestBroker;
import ottla.test.junit.TestBrokerExtension;

/** A failure whose report must have the broker's log. */
@ExtendWith(TestBrokerExtension.class)
class FailingTest {
    @Test
    void failsOnPurpose(TestBroker broker) {
        broker.createTopic("topic-in-the-log");
        fail("on purpose");
    }
}
