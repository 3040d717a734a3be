import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** The soak's Java clients. lab/soak/agents.py describes the requests. */
final class SoakAgent {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Duration POLL = Duration.ofMillis(500);
    private final PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    private final Map<Integer, AutoCloseable> clients = new ConcurrentHashMap<>();
    private final ExecutorService threads = Executors.newCachedThreadPool();

    void run() throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            JsonNode request = JSON.readTree(line);
            threads.execute(() -> answer(request));
        }
    }

    static Map<String, String> settings(JsonNode request) {
        return JSON.convertValue(request.get("settings"), new TypeReference<Map<String, String>>() {});
    }

    private void answer(JsonNode request) {
        Map<String, Object> response = new HashMap<>(Map.of("id", request.get("id")));
        try {
            response.put("result", perform(request.get("call").asText(), request));
        } catch (Exception error) {
            response.put("error", Clients.causes(error));
        }
        out.println(JSON.valueToTree(response).toString());
    }

    @SuppressWarnings("unchecked")
    private Object perform(String call, JsonNode request) throws Exception {
        int id = request.get("client").asInt();
        AutoCloseable client = clients.get(id);
        if (call.equals("open")) {
            clients.put(id, open(request));
        } else if (call.equals("close")) {
            clients.remove(id);
            threads.submit(() -> close(client));
        } else if (client instanceof KafkaProducer) {
            return produce((KafkaProducer<byte[], byte[]>) client, call, request);
        } else if (client instanceof KafkaConsumer) {
            return consume((KafkaConsumer<byte[], byte[]>) client, call, request);
        } else if (client instanceof KafkaShareConsumer) {
            return share((KafkaShareConsumer<byte[], byte[]>) client, call, request);
        } else {
            return SoakAdmin.perform((Admin) client, call, request);
        }
        return null;
    }

    private static AutoCloseable open(JsonNode request) throws Exception {
        Map<String, Object> all = Clients.settings(request.get("properties").asText(), new HashMap<>(settings(request)));
        return switch (request.get("kind").asText()) {
            case "producer" -> Clients.producer(all);
            case "consumer" -> Clients.consumer(all);
            case "share" -> new KafkaShareConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            default -> Admin.create(all);
        };
    }

    private static Void close(AutoCloseable client) throws Exception {
        if (client instanceof KafkaProducer<?, ?> producer) {
            producer.close(Duration.ZERO);
        } else {
            client.close();
        }
        return null;
    }

    private Object produce(KafkaProducer<byte[], byte[]> producer, String call, JsonNode request) throws Exception {
        String topic = request.path("topic").asText();
        switch (call) {
            case "send" -> {
                List<ProducerRecord<byte[], byte[]>> records = new ArrayList<>();
                for (JsonNode row : request.get("records")) {
                    Integer partition = row.get(0).asInt() < 0 ? null : Integer.valueOf(row.get(0).asInt());
                    records.add(new ProducerRecord<>(topic, partition, bytes(row.get(1)), bytes(row.get(2))));
                }
                return Clients.sendAll(producer, records).stream().map(RecordMetadata::offset).toList();
            }
            case "send_offsets" -> {
                Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
                ends(request).forEach((partition, end) -> offsets.put(partition, new OffsetAndMetadata(end)));
                KafkaConsumer<?, ?> consumer = (KafkaConsumer<?, ?>) clients.get(request.get("consumer").asInt());
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            }
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            default -> throw new IllegalArgumentException(call);
        }
        return null;
    }

    private static Object consume(KafkaConsumer<byte[], byte[]> consumer, String call, JsonNode request) {
        switch (call) {
            case "subscribe" -> consumer.subscribe(List.of(request.get("topic").asText()));
            case "commit" -> consumer.commitSync();
            case "poll" -> {
                return rows(consumer.poll(POLL));
            }
            case "read" -> {
                return read(consumer, ends(request));
            }
            default -> throw new IllegalArgumentException(call);
        }
        return null;
    }

    /** Reads partitions from their starts to at least these ends. Fails after 20 seconds without a record. */
    private static List<Object> read(KafkaConsumer<byte[], byte[]> consumer, Map<TopicPartition, Long> ends) {
        consumer.assign(ends.keySet());
        consumer.seekToBeginning(ends.keySet());
        List<Object> rows = new ArrayList<>();
        ends.forEach((partition, end) -> {
            for (int idle = 0; consumer.position(partition) < end;) {
                idle = rows.addAll(rows(consumer.poll(Duration.ofMillis(100)))) ? 0 : idle + 1;
                if (idle > 200) {
                    throw new IllegalStateException(partition + " stalls at offset " + consumer.position(partition) + " of " + end);
                }
            }
        });
        consumer.unsubscribe();
        return rows;
    }

    private static Object share(KafkaShareConsumer<byte[], byte[]> consumer, String call, JsonNode request) {
        switch (call) {
            case "subscribe" -> consumer.subscribe(List.of(request.get("topic").asText()));
            case "poll" -> {
                return rows(consumer.poll(POLL));
            }
            case "commit" -> {
                return consumer.commitSync().entrySet().stream()
                    .filter(result -> result.getValue().isEmpty()).map(result -> result.getKey().partition()).toList();
            }
            default -> throw new IllegalArgumentException(call);
        }
        return null;
    }

    private static Map<TopicPartition, Long> ends(JsonNode request) {
        Map<TopicPartition, Long> ends = new HashMap<>();
        for (JsonNode end : request.get("ends")) {
            ends.put(new TopicPartition(request.get("topic").asText(), end.get(0).asInt()), end.get(1).asLong());
        }
        return ends;
    }

    private static List<Object> rows(ConsumerRecords<byte[], byte[]> records) {
        List<Object> rows = new ArrayList<>();
        records.forEach(it -> rows.add(Arrays.asList(it.partition(), it.offset(), text(it.key()), text(it.value()))));
        return rows;
    }

    private static byte[] bytes(JsonNode text) {
        return text.isNull() ? null : text.asText().getBytes(StandardCharsets.ISO_8859_1);
    }

    private static String text(byte[] bytes) {
        return bytes == null ? null : new String(bytes, StandardCharsets.ISO_8859_1);
    }
}
