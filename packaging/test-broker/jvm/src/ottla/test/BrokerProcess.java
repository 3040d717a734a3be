package ottla.test;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeoutException;
import ottla.test.Json.Fields;

/**
 * The child process {@code ottla test-broker} and its three pipes. Not responsible for the meaning of requests.
 *
 * <p>The child stops at the end of its input, and so with the JVM. A shutdown hook would stop it before the application's clients.
 *
 * <pre>
 * I1  only daemon threads of this class use the pipes, so a caller's wait is always limited and can be interrupted
 * I2  an answer goes to the request with its id, even if that caller has given up
 * </pre>
 */
final class BrokerProcess {
    private static final int PROTOCOL = 1;
    private static final int MAX_REQUEST_BYTES = 1 << 20;
    private static final int MAX_ERROR_CHARS = 8192;
    /** The time beyond the broker's own limit, in which its more exact error can arrive. */
    private static final Duration GRACE = Duration.ofSeconds(5);
    private static final String NEEDS_GLIBC = "The binary needs glibc and libgcc_s, at least as new as where it was built. "
            + "On Alpine or an older system, run the tests in a current Debian or Ubuntu image.";

    private final Process process;
    private final Duration timeout;
    private final ExecutorService writer = Executors.newSingleThreadExecutor(task -> daemon("stdin", task));
    private final CompletableFuture<Fields> firstLine = new CompletableFuture<>();
    private final CompletableFuture<String> errorOutput = new CompletableFuture<>();

    // The fields below are guarded by this object's lock.
    private final TreeMap<Integer, CompletableFuture<Fields>> unanswered = new TreeMap<>();
    private int lastId;
    /** The reason why no more answers will come, or null. */
    private String failure;
    private boolean failureReported;
    private boolean closed;

    BrokerProcess(Path binary, List<String> options, Duration timeout) {
        List<String> command = new ArrayList<>(List.of(binary.toString(), "test-broker"));
        command.addAll(options);
        this.timeout = timeout;
        try {
            process = new ProcessBuilder(command).start();
        } catch (IOException error) {
            // ENOENT for a file that exists means that its loader does not.
            String message = String.valueOf(error.getMessage());
            boolean lacksLoader = message.contains("error=2,") || message.contains("error: 2 ");
            throw new TestBrokerException(lacksLoader ? "This system lacks the loader of " + binary + ". " + NEEDS_GLIBC
                    : "The test broker did not start: " + message);
        }
        daemon("stderr", this::readErrors).start();
        daemon("stdout", this::readAnswers).start();
    }

    /** Waits for the first line. */
    Fields awaitStart() {
        Fields fields = await(firstLine, "the start", timeout.plus(GRACE));
        if (fields.integer("protocol") != PROTOCOL) {
            throw new TestBrokerException("The test broker speaks protocol " + fields.integer("protocol") + ", and this jar protocol "
                    + PROTOCOL + ". Use a binary and a jar of the same release.");
        }
        return fields;
    }

    /** Sends a request, and returns its successful answer. */
    Fields call(String command, Map<String, ?> arguments) {
        CompletableFuture<Fields> future = new CompletableFuture<>();
        Duration limit;
        synchronized (this) {
            if (closed) {
                throw new TestBrokerException("The test broker is closed.");
            }
            if (failure != null) {
                throw reportFailure();
            }
            byte[] line = encode(++lastId, command, arguments);
            unanswered.put(lastId, future);
            // The broker handles one request at a time, and each has the whole time limit.
            limit = timeout.multipliedBy(unanswered.values().stream().filter(other -> !other.isDone()).count()).plus(GRACE);
            writer.execute(() -> write(line));
        }
        Fields answer = await(future, command, limit);
        if (!answer.get("ok", Boolean.class)) {
            throw new TestBrokerException(command + " failed: " + answer.string("error"));
        }
        return answer;
    }

    long pid() {
        return process.pid();
    }

    /** Ends the child, also in an interrupted thread. Throws if the child has failed and no caller has been told. */
    void close() {
        if (!endInput()) {
            return;
        }
        Duration limit = timeout.plus(GRACE);
        if (!exitsWithin(limit)) {
            kill();
            throw new TestBrokerException("The test broker did not stop within " + limit.toSeconds() + " s, and was killed.");
        }
        if (process.exitValue() != 0) {
            fail(describeExit());
            synchronized (this) {
                if (!failureReported) {
                    throw reportFailure();
                }
            }
        }
    }

    /** Ends the child after a failed start, whose error the caller has. */
    void abort() {
        endInput();
        if (!exitsWithin(GRACE)) {
            kill();
        }
    }

    private synchronized boolean endInput() {
        if (closed) {
            return false;
        }
        closed = true;
        writer.execute(() -> {
            try {
                process.getOutputStream().close();
            } catch (IOException error) {
                pipeFailed(error);
            }
        });
        writer.shutdown();
        return true;
    }

    private void kill() {
        // The handle's method, since that of Process also closes the input, and waits for a blocked write.
        process.toHandle().destroyForcibly();
        exitsWithin(GRACE);
    }

    private boolean exitsWithin(Duration limit) {
        long deadline = System.nanoTime() + limit.toNanos();
        boolean interrupted = false;
        while (process.isAlive() && deadline - System.nanoTime() > 0) {
            try {
                process.waitFor((deadline - System.nanoTime()) / 1_000_000 + 1, MILLISECONDS);
            } catch (InterruptedException deferred) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        return !process.isAlive();
    }

    private static byte[] encode(int id, String command, Map<String, ?> arguments) {
        Map<String, Object> request = new LinkedHashMap<>(arguments);
        request.put("id", id);
        request.put("command", command);
        byte[] line = (Json.write(request) + "\n").getBytes(UTF_8);
        if (line.length > MAX_REQUEST_BYTES) {
            throw new TestBrokerException(command + " failed: a request has at most 1 MiB.");
        }
        return line;
    }

    private Fields await(CompletableFuture<Fields> future, String what, Duration limit) {
        try {
            return future.get(limit.toMillis(), MILLISECONDS);
        } catch (ExecutionException ended) {
            throw reportFailure();
        } catch (TimeoutException late) {
            throw new TestBrokerException("The test broker did not finish " + what + " within " + limit.toSeconds() + " s.");
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new TestBrokerException("The thread was interrupted while the test broker worked on " + what + ".", error);
        } finally {
            future.cancel(false);
        }
    }

    private void write(byte[] line) {
        try {
            process.getOutputStream().write(line);
            process.getOutputStream().flush();
        } catch (IOException error) {
            pipeFailed(error);
        }
    }

    private void readAnswers() {
        try (BufferedReader lines = process.inputReader(UTF_8)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                deliver(Json.read(line));
            }
            fail(exitsWithin(GRACE) ? describeExit() : "The test broker closed its output.");
        } catch (IOException error) {
            pipeFailed(error);
        } catch (TestBrokerException error) {
            fail(error.getMessage());
        }
    }

    private synchronized void deliver(Fields answer) {
        if (firstLine.complete(answer) || unanswered.isEmpty()) {
            return;
        }
        // An answer without an id refuses an unreadable request. Answers come in order, so that is the oldest one.
        CompletableFuture<Fields> future = unanswered.remove(answer.has("id") ? answer.integer("id") : unanswered.firstKey());
        if (future != null) {
            future.complete(answer);
        }
    }

    private void readErrors() {
        StringBuilder text = new StringBuilder();
        try (BufferedReader lines = process.errorReader(UTF_8)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                text.append(line).append('\n').delete(0, Math.max(0, text.length() - MAX_ERROR_CHARS));
            }
        } catch (IOException error) {
            text.append("(Its error output cannot be read: ").append(error.getMessage()).append(')');
        }
        errorOutput.complete(text.toString().strip());
    }

    private void pipeFailed(IOException error) {
        fail(exitsWithin(GRACE) ? describeExit() : "The pipe to the test broker failed: " + error.getMessage());
    }

    private String describeExit() {
        String errors = errorOutput.completeOnTimeout("", GRACE.toMillis(), MILLISECONDS).join();
        int code = process.exitValue();
        String ending = code > 128 ? "signal " + (code - 128) : "exit code " + code;
        String summary = (firstLine.isDone() ? "The test broker has died (" : "The test broker did not start (") + ending + ")";
        boolean lacksLibrary = errors.contains("GLIBC_") || errors.contains("shared librar") || errors.contains("Error relocating");
        return summary + (errors.isEmpty() ? "." : ": " + errors) + (lacksLibrary ? "\n" + NEEDS_GLIBC : "");
    }

    private synchronized void fail(String reason) {
        if (failure == null) {
            failure = reason;
        }
        TestBrokerException error = new TestBrokerException(failure);
        firstLine.completeExceptionally(error);
        unanswered.values().forEach(future -> future.completeExceptionally(error));
        unanswered.clear();
    }

    /** The failure as a new exception, which has the caller's stack. */
    private synchronized TestBrokerException reportFailure() {
        failureReported = true;
        return new TestBrokerException(failure);
    }

    private static Thread daemon(String pipe, Runnable task) {
        return Thread.ofPlatform().daemon().name("ottla-test-broker-" + pipe).unstarted(task);
    }
}
