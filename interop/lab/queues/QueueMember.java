import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The member that history.py describes: {@code BOOTSTRAP TOPIC GROUP NAME HISTORY OUTAGE RELEASE_RATE SEED SLOW_RATE}. */
public record QueueMember(String name, FileOutputStream history, File outage, double releaseRate, Random chance, double slowRate) {
    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[2], "share.acknowledgement.mode", "explicit");
        try (var history = new FileOutputStream(args[4], true);
             var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var member = new QueueMember(args[3], history, new File(args[5]), Double.parseDouble(args[6]), new Random(Long.parseLong(args[7])),
                Double.parseDouble(args[8]));
            consumer.subscribe(List.of(args[1]));
            while (true) {
                member.poll(consumer);
            }
        }
    }

    private void poll(KafkaShareConsumer<String, String> consumer) throws IOException, InterruptedException {
        var records = consumer.poll(Duration.ofSeconds(1));
        for (var record : records) {
            note("got", record);
        }
        for (var record : records) {
            Thread.sleep(chance.nextDouble() < slowRate ? 1000 : chance.nextInt(20));
            boolean fails = outage.exists() || (record.deliveryCount().orElseThrow() < 4 && chance.nextDouble() < releaseRate);
            note(fails ? "release" : "accept", record);
            consumer.acknowledge(record, fails ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
        }
        if (!records.isEmpty() && consumer.commitSync().containsValue(Optional.empty())) {
            for (var record : records) {
                note("confirmed", record);
            }
        }
    }

    private void note(String event, ConsumerRecord<String, String> record) throws IOException {
        String line = event + " " + name + " " + record.offset() + " " + record.key() + " " + record.deliveryCount().orElseThrow() + "\n";
        history.write(line.getBytes(StandardCharsets.UTF_8));
    }
}
