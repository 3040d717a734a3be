import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The driver of the Java client. lab/matrix/driver.py defines the input and the output. */
public final class Driver {
    private static final Scanner INPUT = new Scanner(System.in);

    public static void main(String[] arguments) {
        try {
            while (INPUT.hasNextLine()) {
                var job = new HashMap<String, String>();
                for (String word : INPUT.nextLine().split(" ")) {
                    job.put(word.split("=")[0], word.split("=")[1]);
                }
                System.out.println("{\"started\":true}");
                if (job.get("mode").equals("produce")) produce(job);
                else consume(job);
                System.out.println("{\"idle\":true}");
            }
        } catch (RuntimeException error) {
            System.out.println("{\"fatal\":" + quoted(error) + "}");
            System.exit(1);
        }
    }

    private static Properties connection(Map<String, String> job) {
        var config = new Properties();
        config.put("bootstrap.servers", job.get("bootstrap"));
        if (job.containsKey("user")) {
            String user = quoted(job.get("user"));
            config.put("security.protocol", "SASL_PLAINTEXT");
            config.put("sasl.mechanism", "PLAIN");
            config.put("sasl.jaas.config", PlainLoginModule.class.getName() + " required username=" + user + " password=" + user + ";");
            config.put("sasl.client.callback.handler.class", Login.class);
        }
        return config;
    }

    /** Replaces the client's own handler, which calls Subject.getSubject. That method always throws in Java 25. */
    public static final class Login implements AuthenticateCallbackHandler {
        private Map<String, ?> options;

        @Override
        public void configure(Map<String, ?> config, String mechanism, List<AppConfigurationEntry> entries) {
            options = entries.getFirst().getOptions();
        }

        @Override
        public void handle(Callback[] callbacks) {
            for (Callback callback : callbacks) {
                if (callback instanceof NameCallback name) name.setName((String) options.get("username"));
                if (callback instanceof PasswordCallback password) password.setPassword(((String) options.get("password")).toCharArray());
            }
        }

        @Override
        public void close() { }
    }

    private static void produce(Map<String, String> job) {
        var config = connection(job);
        if (!job.containsKey("default_acks")) config.put("acks", "all");
        if (job.containsKey("idempotent")) config.put("enable.idempotence", "true");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (String line = INPUT.nextLine(); !line.isEmpty(); line = INPUT.nextLine()) {
                for (String word : line.split(" ")) {
                    String name = word.split("=")[0];
                    String value = name + " " + "x".repeat(Integer.parseInt(word.split("=")[1]));
                    producer.send(new ProducerRecord<>(job.get("topic"), name, value), (metadata, error) -> settle(name, error));
                }
            }
        }
    }

    private static void settle(String name, Exception error) {
        if (error == null) System.out.println("{\"acked\":" + quoted(name) + "}");
        else System.out.println("{\"failed\":" + quoted(name) + ",\"error\":" + quoted(error) + "}");
    }

    private static void consume(Map<String, String> job) {
        var config = connection(job);
        config.put("auto.offset.reset", "earliest");
        if (job.containsKey("committed")) config.put("isolation.level", "read_committed");
        if (job.containsKey("group")) config.put("group.id", job.get("group"));
        if (job.containsKey("min_bytes")) {
            config.put("fetch.min.bytes", job.get("min_bytes"));
            config.put("fetch.max.wait.ms", job.get("max_wait_ms"));
        }
        if (job.containsKey("protocol")) config.put("group.protocol", job.get("protocol"));
        if (job.containsKey("static")) config.put("group.instance.id", UUID.randomUUID().toString());
        if (job.containsKey("commits")) config.put("enable.auto.commit", "false");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
             var producer = "transactional".equals(job.get("commits")) ? transactionalProducer(job) : null) {
            if (job.containsKey("group")) consumer.subscribe(List.of(job.get("topic")));
            else consumer.assign(List.of(new TopicPartition(job.get("topic"), 0)));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                for (var record : records) {
                    String value = Objects.requireNonNullElse(record.value(), "");
                    System.out.printf("{\"partition\":%d,\"offset\":%d,\"name\":%s,\"size\":%d,\"time\":%d}%n",
                            record.partition(), record.offset(), quoted(value.split(" ", 2)[0]), value.length(), record.timestamp());
                    if (value.startsWith("last")) return;
                }
                if (job.containsKey("commits") && !records.isEmpty()) commitLate(consumer, producer, records);
            }
        }
    }

    private static KafkaProducer<String, String> transactionalProducer(Map<String, String> job) {
        var config = connection(job);
        config.put("transactional.id", UUID.randomUUID().toString());
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    /** Works on a poll for a second, and then commits it, in a transaction if there is a producer. */
    private static void commitLate(KafkaConsumer<?, ?> consumer, KafkaProducer<?, ?> producer, ConsumerRecords<?, ?> records) {
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        records.forEach(it -> offsets.put(new TopicPartition(it.topic(), it.partition()), new OffsetAndMetadata(it.offset() + 1)));
        LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
        try {
            if (producer == null) {
                consumer.commitSync(offsets);
                return;
            }
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            producer.commitTransaction();
        } catch (CommitFailedException | RebalanceInProgressException refused) {
            // The next poll continues with the new assignment.
            if (producer != null) producer.abortTransaction();
        }
    }

    private static String quoted(Object text) {
        return '"' + text.toString().replaceAll("[\"\\\\\\p{Cntrl}]", " ") + '"';
    }
}
