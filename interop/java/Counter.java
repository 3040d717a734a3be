import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.Stores;

/** An exactly-once Streams application that counts records by key, and a producer of its input. Each runs until it is killed. */
final class Counter {
    private Counter() {}

    /** Writes every intermediate count, as text. Each start has a new state directory. */
    static void count(String bootstrap, String from, String to) throws Exception {
        Properties settings = new Properties();
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "application.id", "counter", "processing.guarantee", "exactly_once_v2",
            "replication.factor", 3, "commit.interval.ms", 50, "statestore.cache.max.bytes", 0, "num.stream.threads", 2,
            "state.dir", Files.createTempDirectory("streams").toString(), "consumer.session.timeout.ms", 10_000));
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(from, Consumed.with(Serdes.String(), Serdes.String()))
            .groupByKey()
            .count(Materialized.as(Stores.inMemoryKeyValueStore("store")))
            .toStream()
            .mapValues(count -> count.toString())
            .to(to, Produced.with(Serdes.String(), Serdes.String()));
        new KafkaStreams(builder.build(), settings).start();
        Thread.currentThread().join();
    }

    /** Writes unique values, and notes each acknowledgement. */
    static void feed(String bootstrap, String topic, String name) throws Exception {
        KafkaProducer<byte[], byte[]> producer = Clients.producer(bootstrap, Map.of("linger.ms", 10));
        for (int number = 0;; number++) {
            String key = "key-" + number % 23, value = name + "-" + number;
            producer.send(new ProducerRecord<>(topic, key.getBytes(StandardCharsets.UTF_8), value.getBytes(StandardCharsets.UTF_8))).get();
            Stream.note("acknowledged", value);
        }
    }
}
