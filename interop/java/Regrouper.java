import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.StateRestoreListener;

/**
 * An exactly-once Streams application that counts the records of "input" by the length of their value, and writes every count
 * to "output". It has a repartition topic, and a RocksDB store with a changelog. It goes on until standard input has a line.
 */
final class Regrouper {
    private Regrouper() {}

    static void run(String properties, String protocol, String stateDirectory) throws Exception {
        Properties settings = new Properties();
        settings.putAll(Clients.settings(properties, Map.of("commit.interval.ms", 500)));
        settings.putAll(Map.of("application.id", "lengths", "group.protocol", protocol,
            "processing.guarantee", "exactly_once_v2", "state.dir", stateDirectory, "statestore.cache.max.bytes", 0,
            "repartition.purge.interval.ms", 500));
        if (protocol.equals("classic")) {
            settings.putAll(Map.of("consumer.session.timeout.ms", 10_000, "consumer.heartbeat.interval.ms", 2000));
        }
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("input", Consumed.with(Serdes.ByteArray(), Serdes.ByteArray()))
            .map((key, value) -> KeyValue.pair(String.valueOf(value == null ? 0 : value.length), ""))
            .groupByKey(Grouped.with("by-length", Serdes.String(), Serdes.String()))
            .count(Materialized.as("counts"))
            .toStream()
            .mapValues(count -> count.toString())
            .to("output", Produced.with(Serdes.String(), Serdes.String()));
        try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
            streams.setGlobalStateRestoreListener(new Restores());
            streams.start();
            System.in.read();
            if (!streams.state().isRunningOrRebalancing()) {
                throw new IllegalStateException("the application is in the state " + streams.state());
            }
        }
    }

    /** Notes the offsets from which and up to which each changelog is read. */
    private static final class Restores implements StateRestoreListener {
        @Override
        public void onRestoreStart(TopicPartition partition, String store, long start, long end) {
            Stream.note("restore", partition, start, end);
        }

        @Override
        public void onBatchRestored(TopicPartition partition, String store, long end, long count) {}

        @Override
        public void onRestoreEnd(TopicPartition partition, String store, long total) {}
    }
}
