package ottla.test;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ottla.test.Json.Fields;

/** The addresses, client settings and files of a {@link TestBroker}. */
public final class Description {
    /** A node, its address for clients as {@code host:port}, and the URLs of its own registry and console. */
    public record Node(int id, String address, Optional<URI> schemaRegistryUrl, Optional<URI> consoleUrl) {}

    /** The login of the super user, and the PEM file of the authority that has signed the nodes' certificate. */
    public record Security(String protocol, String mechanism, String username, String password, Path caFile) {}

    private final Fields fields;

    Description(Fields fields) {
        this.fields = fields;
    }

    /** The version of Ottla. */
    public String version() {
        return fields.string("version");
    }

    /** The addresses of all nodes, separated by commas. */
    public String bootstrapServers() {
        return fields.string("bootstrap_servers");
    }

    /** The id of the cluster. */
    public String clusterId() {
        return fields.string("cluster_id");
    }

    /** The nodes, whose ids count from 1. */
    public List<Node> nodes() {
        return fields.objects("nodes").stream().map(node -> new Node(node.integer("id"), node.string("address"),
                optional(node, "schema_registry_url").map(URI::create), optional(node, "console_url").map(URI::create))).toList();
    }

    /** The URL of the schema registry, with {@link TestBroker.Builder#schemaRegistry}. */
    public Optional<URI> schemaRegistryUrl() {
        return optional(fields, "schema_registry_url").map(URI::create);
    }

    /** The URL of the console, with {@link TestBroker.Builder#console}. */
    public Optional<URI> consoleUrl() {
        return optional(fields, "console_url").map(URI::create);
    }

    /** A new map with the settings that a Java client needs to connect. */
    public Map<String, String> javaProperties() {
        return fields.strings("java");
    }

    /** A new map with the settings that librdkafka needs to connect. */
    public Map<String, String> librdkafkaProperties() {
        return fields.strings("librdkafka");
    }

    /** The credentials, with {@link TestBroker.Builder#secure}. */
    public Optional<Security> security() {
        if (!fields.has("security")) {
            return Optional.empty();
        }
        Fields security = fields.get("security", Fields.class);
        return Optional.of(new Security(security.string("protocol"), security.string("mechanism"), security.string("username"),
                security.string("password"), Path.of(security.string("ca_file"))));
    }

    /** The parent of the nodes' log directories. */
    public Path directory() {
        return Path.of(fields.string("directory"));
    }

    /** The log of all nodes. */
    public Path logFile() {
        return Path.of(fields.string("log_file"));
    }

    /** A Unix socket on which other processes can send requests. Empty if the temporary directory's path is too long for one. */
    public Optional<Path> controlSocket() {
        return optional(fields, "control_socket").map(Path::of);
    }

    private static Optional<String> optional(Fields object, String name) {
        return object.has(name) ? Optional.of(object.string(name)) : Optional.empty();
    }
}
