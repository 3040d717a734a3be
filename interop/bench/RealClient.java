import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.stream.IntStream;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;

/** The Java client of the headline loads. lab/bench/real_clients.py describes its input and output. */
public final class RealClient {
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));

    private final Properties run = new Properties(), settings = new Properties();

    private RealClient(String line) {
        for (String pair : line.split("\t")) {
            String[] parts = pair.split("=", 2);
            (parts[0].startsWith("run.") ? run : settings).put(parts[0], parts[1]);
        }
    }

    public static void main(String[] args) {
        try {
            byte[][] values = Arrays.stream(INPUT.readLine().split("\t")).map(it -> it.getBytes(StandardCharsets.UTF_8)).toArray(byte[][]::new);
            for (String line; (line = INPUT.readLine()) != null; ) {
                var client = new RealClient(line);
                if (client.run.get("run.action").equals("write")) {
                    client.write(values);
                } else {
                    client.read();
                }
            }
        } catch (Exception error) {
            fail(error);
        }
    }

    private void write(byte[][] values) throws IOException {
        String topic = run.getProperty("run.topic");
        long turn = number("run.turn"), partitions = number("run.partitions"), least = number("run.records"), records = 0, bytes = 0;
        awaitLeaders(topic);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.partitionsFor(topic);
            long end = awaitStart();
            while (records < least || System.nanoTime() - end < 0) {
                int partition = (int) (records / turn % partitions);
                for (long last = records + turn; records < last; records++) {
                    byte[] value = values[(int) (records % values.length)];
                    bytes += value.length;
                    producer.send(new ProducerRecord<>(topic, partition, null, value), (metadata, error) -> {
                        if (error != null) {
                            fail(error);
                        }
                    });
                }
            }
            producer.flush();
        }
        System.out.println(records + " " + bytes);
    }

    /** If a new leader refuses a producer's first batch and accepts its second, the first one is out of order until it expires. */
    private void awaitLeaders(String topic) {
        try (var consumer = new KafkaConsumer<>(settings, new ByteBufferDeserializer(), new ByteBufferDeserializer())) {
            consumer.endOffsets(partitionsOf(topic));
        }
    }

    private List<TopicPartition> partitionsOf(String topic) {
        return IntStream.range(0, (int) number("run.partitions")).mapToObj(it -> new TopicPartition(topic, it)).toList();
    }

    private void read() throws IOException {
        var partitions = partitionsOf(run.getProperty("run.topic"));
        long wanted = number("run.records"), wantedBytes = number("run.bytes"), passes = 0;
        try (var consumer = new KafkaConsumer<>(settings, new ByteBufferDeserializer(), new ByteBufferDeserializer())) {
            consumer.assign(partitions);
            consumer.endOffsets(partitions);
            for (long end = awaitStart(); System.nanoTime() - end < 0; passes++) {
                partitions.forEach(it -> consumer.seek(it, 0));
                long records = 0, bytes = 0;
                while (records < wanted) {
                    var polled = consumer.poll(PATIENCE);
                    if (polled.isEmpty()) {
                        break;
                    }
                    records += polled.count();
                    for (var record : polled) {
                        bytes += record.value().remaining();
                    }
                }
                if (records != wanted || bytes != wantedBytes) {
                    throw new IOException("read %d records of %d bytes, but %d of %d were written".formatted(records, bytes, wanted, wantedBytes));
                }
            }
        }
        System.out.println(passes * wanted + " " + passes * wantedBytes);
    }

    /** Returns the value of System.nanoTime() at which the run's seconds are over. */
    private long awaitStart() throws IOException {
        System.out.println("ready");
        if (INPUT.readLine() == null) {
            Runtime.getRuntime().halt(0);
        }
        return System.nanoTime() + (long) (Double.parseDouble(run.getProperty("run.seconds")) * 1e9);
    }

    private long number(String key) {
        return Long.parseLong(run.getProperty(key));
    }

    private static void fail(Exception error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
