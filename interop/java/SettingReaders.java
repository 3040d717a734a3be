import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Files;
import java.nio.file.Path;
import java.security.URIParameter;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;
import kafka.docker.KafkaDockerWrapper$;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.utils.Utils;
import scala.jdk.javaapi.CollectionConverters;

/** Reads the inputs of the scenario "settings" with Kafka's and Java's readers. Prints as the Rust example read_sources does. */
public final class SettingReaders {
    private SettingReaders() {}

    /** Prints the system properties of this JVM whose names begin with "test.". */
    public static void main(String[] args) {
        Map<Object, Object> properties = new TreeMap<>(System.getProperties());
        properties.keySet().removeIf(name -> !name.toString().startsWith("test."));
        System.out.println(args[0] + " " + line(properties));
    }

    static void run(Path inputs, Path scratch) throws Exception {
        System.setProperty("set", "a ${b}");
        System.setProperty("empty", "");
        try (var files = Files.newDirectoryStream(inputs)) {
            for (Path file : files) {
                String result;
                try {
                    result = line(Readers.read(file, scratch));
                } catch (Exception refusal) {
                    result = "error " + hex(refusal);
                }
                System.out.println(file.getFileName() + " " + result);
            }
        }
    }

    private static String line(Map<?, ?> pairs) {
        StringBuilder line = new StringBuilder("ok");
        pairs.forEach((key, value) -> line.append(' ').append(hex(key)).append('=').append(hex(value)));
        return line.toString();
    }

    private static String hex(Object text) {
        return HexFormat.of().formatHex(String.valueOf(text).getBytes(UTF_8));
    }

    /** A class of its own, so that main runs without Kafka's libraries. */
    private static final class Readers {
        static Map<?, ?> read(Path file, Path scratch) throws Exception {
            String text = new String(Files.readAllBytes(file), UTF_8);
            Map<String, String> pairs = new TreeMap<>();
            switch (file.toString().replaceAll(".*\\.", "")) {
                case "properties" -> {
                    return Utils.loadProps(file.toString());
                }
                case "variables" -> {
                    for (String variable : text.split("\0")) {
                        String[] parts = variable.split("=", 2);
                        pairs.put(parts[0], parts[1]);
                    }
                    var variables = scala.collection.immutable.Map.from(CollectionConverters.asScala(pairs));
                    Path none = scratch.resolve("none");
                    KafkaDockerWrapper$.MODULE$.prepareServerConfigs(none, none, scratch, variables);
                    return Utils.loadProps(scratch.resolve("server.properties").toString());
                }
                case "entry" -> {
                    JaasContext context = JaasContext.loadClientContext(Map.of("sasl.jaas.config", new Password(text)));
                    flatten("KafkaServer", context.configurationEntries(), pairs);
                }
                case "jaas" -> {
                    Configuration sections = Configuration.getInstance("JavaLoginConfig", new URIParameter(file.toUri()));
                    for (String name : List.of("KafkaServer", "a.KafkaServer", "b-1.KafkaServer")) {
                        AppConfigurationEntry[] modules = sections.getAppConfigurationEntry(name);
                        flatten(name, modules == null ? List.of() : List.of(modules), pairs);
                    }
                }
                default -> throw new AssertionError(file);
            }
            return pairs;
        }

        private static void flatten(String section, List<AppConfigurationEntry> modules, Map<String, String> pairs) {
            for (int index = 0; index < modules.size(); index++) {
                String prefix = section + "/" + index;
                pairs.put(prefix, modules.get(index).getLoginModuleName());
                modules.get(index).getOptions().forEach((key, value) -> pairs.put(prefix + "/" + key, (String) value));
            }
        }
    }
}
