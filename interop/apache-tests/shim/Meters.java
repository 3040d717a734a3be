package shim;

import com.yammer.metrics.core.*;
import java.util.*;
import java.util.function.DoubleSupplier;
import org.apache.kafka.common.metrics.Measurable;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/** Offers those Prometheus metrics of the nodes that tests read, as the Java objects of Kafka's two metrics libraries. */
final class Meters {
    private static final String LOGINS = "kafka_server_socketservermetrics_";
    private static final List<String> LOGIN_COUNTS = List.of("successful-authentication-total", "failed-authentication-total",
        "successful-reauthentication-total", "failed-reauthentication-total", "expired-connections-killed-count");

    private Meters() { }

    /** The metrics of logins and quotas. */
    static Metrics of(Node node) {
        var metrics = new Metrics();
        for (String name : LOGIN_COUNTS) {
            metrics.addMetric(metrics.metricName(name, "socket-server-metrics"), live(() -> total(List.of(node), LOGINS + name.replace('-', '_'))));
        }
        for (String quota : List.of("Produce", "Fetch", "Request")) {
            for (String name : List.of("throttle-time", "byte-rate", "request-time")) {
                String family = ("kafka_server_" + quota + "_" + name).toLowerCase(Locale.ROOT).replace('-', '_');
                for (Sample sample : node.samples(family)) {
                    var tags = Map.of("user", encoded(sample.labels().getOrDefault("user", "")),
                        "client-id", sample.labels().getOrDefault("client_id", ""));
                    // The mean of no throttles is 0 in Prometheus, and NaN in Java.
                    metrics.addMetric(metrics.metricName(name, quota, tags), live(() -> node.samples(family).stream()
                        .filter(now -> now.labels().equals(sample.labels()) && now.value() > 0).mapToDouble(Sample::value).findAny().orElse(Double.NaN)));
                }
            }
        }
        return metrics;
    }

    /** Adds the metrics that all nodes of a JVM share. Harnesses remove them after each test. */
    static void register() throws Exception {
        add("kafka.network", "SocketServer", "ExpiredConnectionsKilledCount", "", new Gauge<Double>() {
            @Override
            public Double value() { return total(Node.RUNNING, "kafka_network_socketserver_expiredconnectionskilledcount"); }
        });
        add("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec", "", View.of(Meter.class, new Shared() {
            public long count() { return (long) total(Node.RUNNING, "kafka_controller_controllerstats_uncleanleaderelectionspersec"); }
        }));
        // The tests only ask whether any request was throttled.
        for (var request : Map.of("Produce", "produce", "FetchConsumer", "fetch").entrySet()) {
            add("kafka.network", "RequestMetrics", "ThrottleTimeMs", ",request=" + request.getKey(), View.of(Histogram.class, new Shared() {
                public double max() { return total(Node.RUNNING, "kafka_server_" + request.getValue() + "_throttle_time"); }
            }));
        }
    }

    private static class Shared {
        public void stop() { }
        public void processWith(Object processor, Object name, Object context) { }
    }

    @SuppressWarnings("unchecked")
    private static void add(String group, String type, String name, String tags, Metric metric) throws ReflectiveOperationException {
        var field = MetricsRegistry.class.getDeclaredField("metrics");
        field.setAccessible(true);
        var key = new MetricName(group, type, name, null, group + ":type=" + type + ",name=" + name + tags);
        ((Map<MetricName, Metric>) field.get(KafkaYammerMetrics.defaultRegistry())).put(key, metric);
    }

    /** A user's name as Kafka's metrics spell it. */
    private static String encoded(String user) {
        return java.net.URLEncoder.encode(user, java.nio.charset.StandardCharsets.UTF_8).replace("*", "%2A").replace("+", "%20");
    }

    private static Measurable live(DoubleSupplier value) {
        return (config, now) -> value.getAsDouble();
    }

    /** The sum of all series of a family. A test that expects 0 must not pass because the family is missing. */
    private static double total(Collection<Node> nodes, String family) {
        var samples = nodes.stream().flatMap(node -> node.samples(family).stream()).toList();
        if (samples.isEmpty()) throw View.internals("the metric " + family);
        return samples.stream().mapToDouble(Sample::value).sum();
    }
}
