import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** The writer and the readers of lab/delivery, which describes their input and output. */
final class Delayed {
    private Delayed() {}

    static void write(String bootstrap, String topic) throws IOException {
        var producer = Clients.producer(bootstrap, Map.of("transactional.id", "java", "compression.type", "zstd", "request.timeout.ms", 5000));
        producer.initTransactions();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        List<ProducerRecord<byte[], byte[]>> group = new ArrayList<>();
        for (String line; (line = input.readLine()) != null; ) {
            String[] fields = line.split(" ");
            if (fields.length > 1) {
                group.add(record(topic, fields));
                continue;
            }
            while (true) {
                try {
                    producer.beginTransaction();
                    group.forEach(producer::send);
                    producer.flush();
                    untilAnswered(line.equals("commit") ? producer::commitTransaction : producer::abortTransaction);
                    break;
                } catch (KafkaException abortable) {
                    abortable.printStackTrace();
                    untilAnswered(producer::abortTransaction);
                }
            }
            group.clear();
            System.out.println("done");
        }
    }

    /** After a timeout, the client allows only the same call. */
    private static void untilAnswered(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException timeout) {
                timeout.printStackTrace();
            }
        }
    }

    private static ProducerRecord<byte[], byte[]> record(String topic, String[] fields) {
        var record = new ProducerRecord<>(topic, Rows.utf8(fields[0]), fields[3].equals("-") ? null : Rows.utf8(fields[3]));
        if (!fields[1].equals("-")) {
            record.headers().add("ottla.deliver.id", Rows.utf8(fields[1]));
        }
        if (!fields[2].equals("-")) {
            record.headers().add("ottla.deliver.at", Rows.utf8(fields[2]));
        }
        return record;
    }

    static void read(String bootstrap, String topic, String group) {
        Supplier<ConsumerRecords<byte[], byte[]>> poll;
        if (group.equals("share")) {
            var consumer = new KafkaShareConsumer<>(Map.<String, Object>of("bootstrap.servers", bootstrap, "group.id", group),
                new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.subscribe(List.of(topic));
            poll = () -> consumer.poll(Duration.ofSeconds(1));
        } else {
            var consumer = Clients.consumer(bootstrap, Map.of("group.id", group, "group.protocol", "classic", "isolation.level", "read_committed"));
            consumer.subscribe(List.of(topic));
            poll = () -> {
                consumer.commitAsync();
                return consumer.poll(Duration.ofSeconds(1));
            };
        }
        while (true) {
            try {
                var lines = new StringBuilder();
                for (var record : poll.get()) {
                    String value = record.value() == null ? "-" : new String(record.value(), StandardCharsets.UTF_8);
                    lines.append("record %d %d %s %d\n".formatted(record.partition(), record.offset(), value, System.currentTimeMillis()));
                }
                System.out.print(lines);
            } catch (RetriableException retriable) {
                retriable.printStackTrace();
            }
        }
    }
}
