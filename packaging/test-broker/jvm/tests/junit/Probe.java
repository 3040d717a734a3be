package example;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import ottla.test.TestBroker;
import ottla.test.TestBrokerException;

/** A program for the checks that need their own environment. It runs with the broker's jar as its only library. */
final class Probe {
    private Probe() {}

    public static void main(String[] args) throws Exception {
        TestBroker.Builder builder = TestBroker.builder();
        switch (args[0]) {
            case "set" -> builder.set(args[1], args[2]);
            case "port" -> builder.ports(Integer.parseInt(args[1]));
            case "hang", "late" -> builder.timeout(Duration.ofSeconds(1));
            default -> { }
        }
        try (TestBroker broker = builder.start()) {
            use(broker, args[0]);
            System.out.println("finished");
        } catch (TestBrokerException error) {
            System.out.println("error: " + error.getMessage());
            for (Throwable other : error.getSuppressed()) {
                System.out.println("error: " + other.getMessage());
            }
        }
    }

    private static void use(TestBroker broker, String check) throws Exception {
        switch (check) {
            case "wait" -> {
                Files.createFile(Path.of("ready"));
                Thread.sleep(Long.MAX_VALUE);
            }
            case "die", "die-unnoticed" -> {
                ProcessHandle.of(broker.pid()).orElseThrow().destroyForcibly();
                if (check.equals("die")) {
                    broker.pendingFaults();
                }
            }
            case "late" -> {
                try {
                    broker.pendingFaults();
                } catch (TestBrokerException error) {
                    System.out.println("first: " + error.getMessage());
                }
                System.out.println("second: " + broker.pendingFaults());
            }
            default -> broker.describe();
        }
    }
}
