import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.StringReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;

/**
 * The clients of workloads.py: one producer, and groups of one consumer that each read all of its records.
 *
 * <p>Each line of the input has the properties of one run, separated by tabs. Those with the prefix "run." describe the load, and the
 * clients get the others. A run prints "measuring", then "measured", and then its figures as JSON. Any error ends the process.
 */
public final class Traffic {
    private static final int RECORD_BYTES = 1000;
    /** The rest of a record is zeros, so that batches compress to about a quarter. */
    private static final int RANDOM_BYTES = 250;
    private static final Duration POLL = Duration.ofMillis(100);
    private static final int PATIENCE_S = 120;

    private final Properties settings;
    private final LongAdder acknowledged = new LongAdder();
    private final LongAdder oldBytes = new LongAdder();
    /** The values of System.nanoTime() between which the run is measured. */
    private volatile long from, until;
    /** The number of all records, once the producer has finished. */
    private volatile long total = Long.MAX_VALUE;

    private Traffic(Properties settings) {
        this.settings = settings;
    }

    public static void main(String[] args) {
        try (var input = new BufferedReader(new InputStreamReader(System.in))) {
            for (String line; (line = input.readLine()) != null; ) {
                var settings = new Properties();
                settings.load(new StringReader(line.replace('\t', '\n')));
                new Traffic(settings).run();
            }
        } catch (Exception error) {
            fail(error);
        }
    }

    private void run() throws Exception {
        int groups = (int) number("run.groups");
        var ready = new CountDownLatch(groups);
        var consumers = new ArrayList<FutureTask<LongStream>>();
        for (int group = 0; group < groups; group++) {
            consumers.add(start(() -> consume(ready)));
        }
        if (!ready.await(PATIENCE_S, TimeUnit.SECONDS)) {
            throw new IllegalStateException("a consumer has no partitions");
        }
        var oldReader = start(this::readOldRecords);
        produce();
        oldReader.get(PATIENCE_S, TimeUnit.SECONDS);
        LongStream all = LongStream.empty();
        for (var consumer : consumers) {
            all = LongStream.concat(all, consumer.get(PATIENCE_S, TimeUnit.SECONDS));
        }
        long[] latencies = all.sorted().toArray();
        double[] millis = Arrays.stream(new double[] {0.5, 0.99, 0.999}).map(it -> latencies[(int) (it * latencies.length)] / 1e6).toArray();
        double seconds = number("run.seconds");
        System.out.printf(Locale.ROOT, "{\"records_per_s\": %.0f, \"p50_ms\": %.1f, \"p99_ms\": %.1f, \"p999_ms\": %.1f, \"old_mb_per_s\": %.0f}%n",
            acknowledged.sum() / seconds, millis[0], millis[1], millis[2], oldBytes.sum() / seconds / 1e6);
    }

    /** Sends records at the rate, or at full speed if it is 0. Each starts with its scheduled time, and none is skipped. */
    private void produce() throws Exception {
        String topic = settings.getProperty("run.topic");
        double rate = number("run.rate");
        var random = new Random(1);
        byte[] noise = new byte[16 << 20];
        random.nextBytes(noise);
        long sent = 0;
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.partitionsFor(topic);
            long start = System.nanoTime();
            from = start + (long) (number("run.warm.up") * 1e9);
            until = from + (long) (number("run.seconds") * 1e9);
            var announcer = start(this::announce);
            for (long due = start; due < until; due = rate > 0 ? start + (long) (sent * 1e9 / rate) : System.nanoTime()) {
                sleepUntil(due);
                var value = ByteBuffer.allocate(RECORD_BYTES).putLong(due).put(noise, random.nextInt(noise.length - RANDOM_BYTES), RANDOM_BYTES);
                producer.send(new ProducerRecord<>(topic, value.array()), (metadata, error) -> {
                    if (error != null) {
                        fail(error);
                    } else if (isMeasured(System.nanoTime())) {
                        acknowledged.increment();
                    }
                });
                sent++;
            }
            announcer.get();
        }
        total = sent;
    }

    private Void announce() {
        sleepUntil(from);
        System.out.println("measuring");
        sleepUntil(until);
        System.out.println("measured");
        return null;
    }

    /** Reads all records of this run, and returns the nanoseconds from the schedule to the arrival of the measured ones. */
    private LongStream consume(CountDownLatch ready) {
        var own = (Properties) settings.clone();
        own.put("group.id", UUID.randomUUID().toString());
        var latencies = LongStream.builder();
        try (var consumer = consumer(own)) {
            consumer.subscribe(List.of(settings.getProperty("run.topic")));
            while (consumer.assignment().isEmpty()) {
                consumer.poll(POLL);
            }
            consumer.assignment().forEach(consumer::position);
            ready.countDown();
            long received = 0;
            while (received < total) {
                var records = consumer.poll(POLL);
                long now = System.nanoTime();
                for (var record : records) {
                    long due = record.value().getLong();
                    if (isMeasured(due)) {
                        latencies.add(now - due);
                    }
                }
                received += records.count();
            }
            if (received > total) {
                throw new IllegalStateException("a consumer has got " + received + " of " + total + " records");
            }
        }
        return latencies.build();
    }

    /** Reads the topic "run.old.topic" from its beginning again and again, if the run has one. */
    private Void readOldRecords() {
        if (!settings.containsKey("run.old.topic")) {
            return null;
        }
        var partition = new TopicPartition(settings.getProperty("run.old.topic"), 0);
        try (var consumer = consumer(settings)) {
            consumer.assign(List.of(partition));
            long end = consumer.position(partition);
            while (total == Long.MAX_VALUE) {
                if (consumer.position(partition) >= end) {
                    consumer.seek(partition, 0);
                }
                var records = consumer.poll(POLL);
                if (isMeasured(System.nanoTime())) {
                    records.forEach(record -> oldBytes.add(record.serializedValueSize()));
                }
            }
        }
        return null;
    }

    private boolean isMeasured(long time) {
        return from <= time && time < until;
    }

    private double number(String key) {
        return Double.parseDouble(settings.getProperty(key));
    }

    private static KafkaConsumer<ByteBuffer, ByteBuffer> consumer(Properties settings) {
        return new KafkaConsumer<>(settings, new ByteBufferDeserializer(), new ByteBufferDeserializer());
    }

    private static void sleepUntil(long time) {
        for (long left; (left = time - System.nanoTime()) > 0; ) {
            LockSupport.parkNanos(Math.max(left, 200_000));
        }
    }

    private static <T> FutureTask<T> start(Callable<T> work) {
        var task = new FutureTask<>(work);
        new Thread(task).start();
        return task;
    }

    private static void fail(Exception error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
