package shim;

import java.io.*;
import java.net.NetworkInterface;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.*;

/**
 * Runs test classes for workers.py, one after another.
 *
 * <p>An input line has three fields: the class, its methods to run, and the cases to skip. The output has a line "start" and a line "end" for each
 * case, and then "done". The JVM exits after a class that leaves clients running.
 */
public final class Worker {
    static final Set<String> SKIPPED = ConcurrentHashMap.newKeySet();
    private static final PrintStream PARENT = new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8);

    private Worker() { }

    /** A launcher without Kafka's own filter, which leaves out the tests that are tagged as flaky. */
    static Launcher launcher() {
        return LauncherFactory.create(LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build());
    }

    static void tell(String... fields) {
        PARENT.println(String.join("\t", fields));
        // The runner was killed.
        if (PARENT.checkError()) Runtime.getRuntime().halt(1);
    }

    public static void main(String[] args) throws Exception {
        for (var device : NetworkInterface.networkInterfaces().toList()) {
            if (device.isUp() && !device.isLoopback()) throw new IllegalStateException("the tests need a namespace with only loopback, but found " + device);
        }
        var requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.setIn(InputStream.nullInputStream());
        System.setOut(System.err);
        var launcher = launcher();
        tell("ready");
        boolean isClean = true;
        for (String line; isClean && (line = requests.readLine()) != null;) {
            String[] fields = line.split("\t", -1);
            Set<String> methods = Set.of(fields[1].split(","));
            SKIPPED.clear();
            SKIPPED.addAll(List.of(fields[2].split(",")));
            PostDiscoveryFilter chosen = test -> FilterResult.includedIf(
                !(test.getSource().orElse(null) instanceof MethodSource method) || methods.contains(method.getMethodName()));
            var results = new Results();
            launcher.execute(LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(fields[0])).filters(chosen).build(), results);
            isClean = !results.hasLeftThreads && Results.clientThreads().isEmpty();
            tell("done", isClean ? "ready" : "exits");
        }
        Runtime.getRuntime().halt(0);
    }
}
