package shim;

import java.io.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.utils.Utils;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.*;

/** Reports the outcome of each case of one class, limits its time, and keeps the logs of failures. */
final class Results implements TestExecutionListener {
    private static final Path LOGS = Path.of(System.getProperty("shim.logs")), CLIENT_LOG = Path.of(System.getProperty("shim.client.log"));
    private static final Timer TIMER = new Timer("junit-limit", true);
    /** The first object of a server that the case has asked for in vain. */
    static volatile String internals;
    /** A likely cause of a failure, such as a plugin in the settings. */
    static volatile String hint;
    /** A setting that Ottla needs and Kafka does not. */
    static volatile String addedSetting;
    static volatile boolean isInTest, hasServer;
    private static volatile boolean isLate;
    private static volatile String current;

    boolean hasLeftThreads;
    private boolean hasFailures;
    private Set<Node> sharedByClass = Set.of();
    private TimerTask limit;
    private long began, clientLogStart;

    static Path logs() throws IOException {
        return Files.createDirectories(LOGS.resolve(current));
    }

    static List<Thread> clientThreads() {
        return Thread.getAllStackTraces().keySet().stream()
            .filter(thread -> thread.getName().matches("kafka-.*thread.*|consumer_background_thread.*|.*StreamThread.*|DistributedHerder.*")).toList();
    }

    @Override
    public void testPlanExecutionStarted(TestPlan plan) {
        Cases.forget();
    }

    @Override
    public void dynamicTestRegistered(TestIdentifier test) {
        Cases.name(test.getUniqueId(), test.getDisplayName());
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        current = Cases.name(test.getUniqueId(), test.getDisplayName());
        internals = hint = addedSetting = null;
        isLate = false;
        Unequal.wording = null;
        began = System.currentTimeMillis();
        clientLogStart = CLIENT_LOG.toFile().length();
        if (!test.isTest()) return;
        Worker.tell("start", current);
        isInTest = true;
        sharedByClass = Set.copyOf(Node.RUNNING);
        hasServer = !sharedByClass.isEmpty() || System.getProperty("shim.ottla") == null;
        Thread runner = Thread.currentThread();
        limit = new TimerTask() {
            @Override
            public void run() {
                isLate = true;
                runner.interrupt();
            }
        };
        TIMER.schedule(limit, 1000 * Long.getLong("shim.limit"), 3000);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        current = Cases.name(test.getUniqueId(), test.getDisplayName());
        if (current.isEmpty() && result.getThrowable().isEmpty()) return;
        boolean isClass = !current.contains("#");
        if (test.isTest()) {
            limit.cancel();
            Thread.interrupted();
        }
        // A case that passes may leave its cluster to the next ones.
        if (isClass || test.isTest() && result.getThrowable().isPresent()) {
            Node.RUNNING.stream().filter(node -> isClass || !sharedByClass.contains(node)).forEach(Node::kill);
        }
        if (isClass || test.isTest() && Node.RUNNING.isEmpty()) {
            Server.forget();
            KeyPairs.reuse();
        }
        try {
            Throwable crash = test.isTest() || isClass ? Node.takeCrash() : null;
            Throwable failure = crash != null ? crash : result.getThrowable().orElse(test.isTest() ? Unequal.wording : null);
            if (failure != null) {
                boolean isAborted = result.getStatus() == TestExecutionResult.Status.ABORTED;
                keepLogs(test, failure);
                String outcome = crash != null ? "crash" : failure == Unequal.wording ? "wording" : isAborted ? "aborted"
                    : internals != null ? "internals" : isLate ? "late" : "fail";
                report(outcome, outcome.equals("internals") ? internals : summary(failure));
                return;
            }
            Path logs = logs();
            if ((test.isTest() || isClass && !hasFailures) && Node.RUNNING.stream().noneMatch(node -> node.logsInto(logs))) Utils.delete(logs.toFile());
            if (test.isTest()) report(addedSetting != null ? "setting" : hasServer ? "pass" : "no-server", Objects.toString(addedSetting, ""));
        } catch (IOException e) {
            report("fail", "the logs cannot be kept: " + e);
        }
    }

    private void report(String outcome, String note) {
        String seconds = String.format(Locale.ROOT, "%.1f", (System.currentTimeMillis() - began) / 1e3);
        Worker.tell("end", current, outcome, seconds, String.format("%.400s", note.replaceAll("[\\s\\p{Cntrl}]+", " ")));
    }

    private static String summary(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null && !(cause instanceof AssertionError)) cause = cause.getCause();
        return (hint == null ? "" : "[" + hint + "] ") + cause.getClass().getSimpleName() + ": " + cause.getMessage();
    }

    private void keepLogs(TestIdentifier test, Throwable failure) throws IOException {
        hasFailures = true;
        try (var out = new PrintWriter(logs().resolve("failure.txt").toFile())) {
            out.println(test.getDisplayName());
            failure.printStackTrace(out);
        }
        if (Files.exists(CLIENT_LOG)) {
            try (var in = Files.newInputStream(CLIENT_LOG)) {
                in.skipNBytes(clientLogStart);
                Files.write(logs().resolve("clients.log"), in.readNBytes(4 << 20));
            }
        }
        // Clients that a failed case leaves open would fail the next case's check for such threads.
        for (Thread thread : test.isTest() && sharedByClass.isEmpty() ? clientThreads() : List.<Thread>of()) {
            thread.setName("junit-left");
            hasLeftThreads = true;
        }
    }
}
