package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import ottla.test.Description;
import ottla.test.TestBroker;
import ottla.test.TestBrokerException;
import ottla.test.Topic;

/** Every option and request, against the real command. */
class RequestsTest {
    @Test
    void nodesStopAndLeadersMove() {
        try (TestBroker broker = TestBroker.builder().nodes(3).ports(0, 0, 0).topic("t", 1).start()) {
            assertEquals(List.of(1, 2, 3), broker.describe().nodes().stream().map(Description.Node::id).toList());
            int first = broker.leader("t", 0).orElseThrow();
            assertNotEquals(first, broker.moveLeader("t", 0));
            assertEquals(first, broker.moveLeader("t", 0, first));
            broker.createTopic(Topic.named("single").partitions(1).replicationFactor(1));
            int only = broker.leader("single", 0).orElseThrow();
            broker.stopNode(only);
            assertEquals(OptionalInt.empty(), broker.leader("single", 0));
            broker.startNode(only);
            broker.killNode(only);
            broker.startNode(only);
            assertEquals(OptionalInt.of(only), broker.leader("single", 0));
        }
    }

    @Test
    void retentionAndCompactionRunOnDemand() throws Exception {
        try (TestBroker broker = TestBroker.builder().topic("latest", 1).topicConfig("latest", "cleanup.policy", "compact").start()) {
            broker.createTopic(Topic.named("recent").partitions(1).config("retention.ms", 3_600_000));
            try (var producer = Clients.producer(broker, Map.of())) {
                producer.send(new ProducerRecord<>("latest", "key", "old")).get();
                producer.send(new ProducerRecord<>("latest", "key", "new")).get();
                producer.send(new ProducerRecord<>("recent", 0, 1000L, "key", "old")).get();
                broker.runCompaction("latest");
                broker.runRetention("recent");
                producer.send(new ProducerRecord<>("recent", "new")).get();
            }
            assertEquals(List.of("new"), Clients.consume(broker, "latest", 1));
            assertEquals(List.of("new"), Clients.consume(broker, "recent", 1));
        }
    }

    @Test
    void faultsWaitForTheirClient() throws Exception {
        try (TestBroker broker = TestBroker.builder().topic("t").start();
                var producer = Clients.producer(broker, Map.of("enable.idempotence", false))) {
            broker.failNext("Produce", "TOPIC_AUTHORIZATION_FAILED", 2, "other");
            broker.dropResponse("Produce", 3, "other");
            producer.send(new ProducerRecord<>("t", "accepted")).get();
            assertEquals(5, broker.pendingFaults());
            broker.clearFaults();
            assertEquals(0, broker.pendingFaults());
            broker.failNext("Produce", "TOPIC_AUTHORIZATION_FAILED");
            var error = assertThrows(ExecutionException.class, () -> producer.send(new ProducerRecord<>("t", "refused")).get());
            assertInstanceOf(TopicAuthorizationException.class, error.getCause());
        }
    }

    @Test
    void aResetKeepsThePortsAndTheFirstTopics() {
        try (TestBroker broker = TestBroker.builder().topic("first").start()) {
            String addresses = broker.bootstrapServers();
            broker.createTopic("later");
            broker.reset();
            assertEquals(addresses, broker.bootstrapServers());
            broker.createTopic("later");
            assertFails("first", () -> broker.createTopic("first"));
        }
    }

    @Test
    void aDirectoryKeepsItsRecords(@TempDir Path parent) throws Exception {
        Path directory = parent.resolve("a \"quoted\" name");
        TestBroker.Builder builder = TestBroker.builder().directory(directory).topic("t", 1);
        try (TestBroker broker = builder.start(); var producer = Clients.producer(broker, Map.of())) {
            assertEquals(directory, broker.describe().directory());
            producer.send(new ProducerRecord<>("t", "kept")).get();
        }
        try (TestBroker broker = builder.start()) {
            assertEquals(List.of("kept"), Clients.consume(broker, "t", 1));
        }
    }

    @Test
    void theDescriptionHasUrlsAndCredentials() throws Exception {
        try (TestBroker broker = TestBroker.builder().schemaRegistry().console().start()) {
            Description description = broker.describe();
            assertEquals(200, status(description.schemaRegistryUrl().orElseThrow().resolve("/subjects")));
            assertEquals(200, status(description.consoleUrl().orElseThrow()));
            assertEquals(broker.bootstrapServers(), description.librdkafkaProperties().get("bootstrap.servers"));
            assertEquals(description.schemaRegistryUrl(), description.nodes().get(0).schemaRegistryUrl());
            assertEquals(description.consoleUrl(), description.nodes().get(0).consoleUrl());
            assertEquals(22, description.clusterId().length());
            assertEquals(TestBroker.class.getPackage().getImplementationVersion(), description.version());
            assertTrue(description.controlSocket().map(Files::exists).orElse(true));
            assertTrue(description.security().isEmpty());
        }
        try (TestBroker broker = TestBroker.builder().secure().start()) {
            Description.Security security = broker.describe().security().orElseThrow();
            assertEquals("admin", security.username());
            assertTrue(Files.readString(security.caFile()).contains("BEGIN CERTIFICATE"));
        }
    }

    @Test
    void eachThreadGetsItsOwnAnswer() throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(8);
        try (TestBroker broker = TestBroker.builder().start()) {
            List<Callable<Void>> calls = IntStream.range(0, 32).mapToObj(i -> (Callable<Void>) () -> {
                String name = "topic-" + i + "-x";
                broker.createTopic(name, 1);
                assertFails(name, () -> broker.createTopic(name, 1));
                return null;
            }).toList();
            for (Future<Void> call : threads.invokeAll(calls)) {
                call.get();
            }
        } finally {
            threads.shutdown();
        }
    }

    @Test
    void badRequestsLeaveTheBrokerUsable() {
        try (TestBroker broker = TestBroker.builder().start()) {
            assertFails("create_topic failed", () -> broker.createTopic("\"two\"\nlines \\ \u00e9"));
            assertFails("create_topic failed", () -> broker.createTopic("half of a pair \ud800"));
            assertFails("1 MiB", () -> broker.createTopic("x".repeat(1 << 20)));
            assertFails("NO_SUCH_ERROR", () -> broker.failNext("Produce", "NO_SUCH_ERROR"));
            assertFails("fail_next failed", () -> broker.failNext("Produce", "NOT_LEADER_OR_FOLLOWER", -1));
            assertFails("stop_node failed", () -> broker.stopNode(7));
            assertEquals(0, broker.pendingFaults());
        }
        assertThrows(IllegalArgumentException.class, () -> TestBroker.builder().topic("orders:3"));
    }

    @Test
    void anInterruptedThreadStillStopsTheBroker() {
        TestBroker broker = TestBroker.builder().start();
        Path directory = broker.describe().directory();
        Thread.currentThread().interrupt();
        assertFails("interrupted", () -> broker.createTopic("t", 50));
        broker.close();
        assertTrue(Thread.interrupted());
        assertTrue(ProcessHandle.of(broker.pid()).isEmpty());
        assertFalse(Files.exists(directory));
        broker.close();
        assertFails("closed", broker::clearFaults);
    }

    private static int status(URI url) throws Exception {
        HttpURLConnection connection = (HttpURLConnection) url.toURL().openConnection();
        try {
            return connection.getResponseCode();
        } finally {
            connection.disconnect();
        }
    }

    private static void assertFails(String part, Executable request) {
        String message = assertThrows(TestBrokerException.class, request).getMessage();
        assertTrue(message.contains(part), message);
    }
}
