package shim;

import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;

/** Prints the test classes of the given jars that use one of Kafka's cluster harnesses, as lines of jar, class and methods. */
public final class Catalogue {
    private static final List<String> HARNESSES = List.of("kafka/common/test/ClusterInstance", "kafka/common/test/api/ClusterTe",
        "KafkaClusterTestKit", "QuorumTestHarness", "EmbeddedKafkaCluster", "EmbeddedConnect");

    private Catalogue() { }

    public static void main(String[] jars) throws Exception {
        var launcher = Worker.launcher();
        for (String path : jars) {
            try (var jar = new JarFile(path)) {
                for (String entry : jar.stream().map(JarEntry::getName).filter(name -> name.endsWith(".class")).sorted().toList()) {
                    if (!usesHarness(entry.substring(0, entry.length() - ".class".length()))) continue;
                    Class<?> type = Class.forName(entry.replace(".class", "").replace('/', '.'), false, Catalogue.class.getClassLoader());
                    // JUnit runs an inner class with its outer class.
                    if (type.getEnclosingClass() != null && !Modifier.isStatic(type.getModifiers())) continue;
                    var methods = methods(launcher.discover(LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(type)).build()));
                    if (!methods.isEmpty()) System.out.println(path + "\t" + type.getName() + "\t" + String.join(",", methods));
                }
            }
        }
    }

    /** Whether the class or a superclass names a harness. The class is not loaded, since unit tests need libraries that are missing. */
    private static boolean usesHarness(String name) throws IOException {
        if (name == null || !name.contains("kafka/")) return false;
        try (var in = ClassLoader.getSystemResourceAsStream(name + ".class")) {
            if (in == null) return false;
            byte[] code = in.readAllBytes();
            String text = new String(code, StandardCharsets.ISO_8859_1);
            return HARNESSES.stream().anyMatch(text::contains) || usesHarness(new net.bytebuddy.jar.asm.ClassReader(code).getSuperName());
        }
    }

    private static SortedSet<String> methods(TestPlan plan) {
        var names = new TreeSet<String>();
        for (var root : plan.getRoots()) {
            for (var test : plan.getDescendants(root)) {
                if (test.getSource().orElse(null) instanceof MethodSource method) names.add(method.getMethodName());
            }
        }
        return names;
    }
}
