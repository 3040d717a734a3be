import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** One producer or consumer of the scenario client-parity. lab/client_parity/programs.py lists the commands and events. */
final class ParityWorkload {
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(200);
    /** Every transaction with a multiple of this number is preceded by one that is aborted. */
    private static final int ABORT_EVERY = 3;
    private static final List<String> CLOSE = List.of("close");

    private final String name;
    private final Map<String, Object> settings = new HashMap<>();
    private final BlockingQueue<List<String>> commands = new LinkedBlockingQueue<>();

    private ParityWorkload(String name, List<String> properties) {
        this.name = name;
        settings.put("client.id", name);
        properties.forEach(property -> settings.put(property.split("=")[0], property.split("=")[1]));
    }

    static void run() throws Exception {
        Map<String, ParityWorkload> workers = new HashMap<>();
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            List<String> words = List.of(line.split(" "));
            String verb = words.get(1);
            if (verb.equals("producer") || verb.equals("consumer")) {
                ParityWorkload worker = new ParityWorkload(words.get(0), words.subList(2, words.size()));
                workers.put(worker.name, worker);
                new Thread(() -> worker.work(verb), worker.name).start();
            } else {
                workers.get(words.get(0)).commands.add(words.subList(1, words.size()));
            }
        }
    }

    private void work(String role) {
        try {
            if (role.equals("consumer")) {
                consume();
            } else {
                produce();
            }
        } catch (Exception error) {
            report("error", Clients.causes(error));
        }
        report("closed", "");
    }

    private void report(String event, String details) {
        System.out.println(name + " " + event + " " + details);
    }

    private void produce() throws InterruptedException {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            if (settings.containsKey("transactional.id")) {
                transact(producer);
                return;
            }
            for (List<String> order = commands.take(); !order.equals(CLOSE); order = commands.take()) {
                String number = order.get(3);
                producer.send(record(order), (written, error) ->
                    report(error == null ? "acked" : "failed", error == null ? number : number + " " + Clients.causes(error)));
            }
        }
    }

    private ProducerRecord<String, String> record(List<String> order) {
        Integer partition = order.get(2).equals("key") ? null : Integer.valueOf(order.get(2));
        return new ProducerRecord<>(order.get(1), partition, order.get(3), name + ":" + order.get(3));
    }

    /** Writes all waiting records in one transaction, and repeats it after an abortable error. */
    private void transact(KafkaProducer<String, String> producer) throws InterruptedException {
        repeat(producer::initTransactions);
        for (int turn = 0; ; turn++) {
            List<List<String>> orders = new ArrayList<>(List.of(commands.take()));
            commands.drainTo(orders);
            if (orders.contains(CLOSE)) {
                return;
            }
            if (turn % ABORT_EVERY == 0) {
                attempt(producer, orders, false);
            }
            boolean isCommitted = false;
            while (!isCommitted) {
                isCommitted = attempt(producer, orders, true);
            }
            orders.forEach(order -> report("acked", order.get(3)));
        }
    }

    /** Runs one transaction, and returns whether it was committed. After a fatal error, the abort throws. */
    private boolean attempt(KafkaProducer<String, String> producer, List<List<String>> orders, boolean commit) {
        producer.beginTransaction();
        try {
            orders.forEach(order -> producer.send(record(order)));
            if (commit) {
                repeat(producer::commitTransaction);
                return true;
            }
            producer.flush();
        } catch (KafkaException error) {
            report("aborted", Clients.causes(error));
        }
        repeat(producer::abortTransaction);
        return false;
    }

    /** Repeats a call for as long as it times out. */
    private void repeat(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                System.err.println(name + " tries again: " + error);
            }
        }
    }

    private void consume() throws InterruptedException {
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            Set<TopicPartition> owned = Set.of();
            boolean isPolling = false;
            while (true) {
                List<String> command = isPolling ? commands.poll() : commands.take();
                if (CLOSE.equals(command)) {
                    return;
                }
                if (command != null) {
                    isPolling = obey(consumer, command.get(0), command.subList(1, command.size()));
                    continue;
                }
                poll(consumer);
                Set<TopicPartition> now = Set.copyOf(consumer.assignment());
                if (!now.equals(owned)) {
                    report("owns", now.stream().map(it -> it.topic() + ":" + it.partition()).collect(Collectors.joining(" ")));
                    owned = now;
                }
            }
        }
    }

    /** Carries out a command, and returns whether the consumer is to poll. */
    private boolean obey(KafkaConsumer<String, String> consumer, String verb, List<String> arguments) {
        switch (verb) {
            case "assign" -> consumer.assign(arguments.stream().map(ParityOperator::partition).toList());
            case "subscribe" -> consumer.subscribe(arguments);
            case "pause" -> report("paused", "");
            case "resume" -> { }
            default -> throw new IllegalArgumentException(verb);
        }
        return !verb.equals("pause");
    }

    private void poll(KafkaConsumer<String, String> consumer) throws InterruptedException {
        try {
            for (ConsumerRecord<String, String> record : consumer.poll(POLL_TIMEOUT)) {
                report("read", record.topic() + ":" + record.partition() + " " + record.offset() + " " + record.value());
            }
        } catch (KafkaException error) {
            report("error", Clients.causes(error));
            Thread.sleep(POLL_TIMEOUT.toMillis());
        }
    }
}
