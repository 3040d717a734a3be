package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import ottla.test.TestBroker;
import ottla.test.junit.TestBrokerExtension;

/** The lifetime of the extension's brokers. */
class ExtensionTest {
    private static final Set<Long> PER_CLASS = new HashSet<>();
    private static final Set<Long> PER_TEST = new HashSet<>();

    @AfterAll
    static void allBrokersHaveStopped() {
        assertEquals(1, PER_CLASS.size());
        assertEquals(2, PER_TEST.size());
        PER_TEST.addAll(PER_CLASS);
        assertTrue(PER_TEST.stream().allMatch(pid -> ProcessHandle.of(pid).isEmpty()));
    }

    @Nested
    class StaticField {
        @RegisterExtension
        static final TestBrokerExtension KAFKA = new TestBrokerExtension();

        @RepeatedTest(2)
        void testsShareABroker(TestBroker broker) {
            assertSame(KAFKA.broker(), broker);
            PER_CLASS.add(broker.pid());
        }

        @AfterAll
        static void theBrokerOutlivesANestedClass(TestBroker broker) {
            assertEquals(0, broker.pendingFaults());
            PER_CLASS.add(broker.pid());
        }

        @Nested
        class Inner {
            @Test
            void aNestedClassSharesIt(TestBroker broker) {
                assertEquals(Set.of(broker.pid()), PER_CLASS);
            }
        }
    }

    @Nested
    class InstanceField {
        @RegisterExtension
        final TestBrokerExtension kafka = new TestBrokerExtension();

        @RepeatedTest(2)
        void eachTestHasItsOwnBroker() {
            assertTrue(PER_TEST.add(kafka.broker().pid()));
        }
    }

    @Nested
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    @ExtendWith(TestBrokerExtension.class)
    class Constructor {
        private final TestBroker injected;

        Constructor(TestBroker injected) {
            this.injected = injected;
        }

        @Test
        void aConstructorGetsTheBroker(TestBroker broker) {
            assertSame(injected, broker);
            assertNotEquals("", broker.describe().clusterId());
        }
    }
}
