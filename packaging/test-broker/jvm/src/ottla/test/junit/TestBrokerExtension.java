package ottla.test.junit;

import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.opentest4j.TestAbortedException;
import ottla.test.TestBroker;

/**
 * A JUnit Jupiter extension that runs a {@link TestBroker}, passes it to parameters of that type, and prints its log after a failed test.
 *
 * <p>A static {@code @RegisterExtension} field gives one broker for the class and its nested classes, as does {@code @ExtendWith}.
 * An instance field gives one for each instance of the class, which by default means for each test.
 */
public final class TestBrokerExtension implements BeforeAllCallback, AfterAllCallback, BeforeEachCallback, AfterEachCallback, ParameterResolver {
    private final TestBroker.Builder builder;
    /** The ids of the running classes and tests that use the broker. The first one starts it, and the last one stops it. */
    private final Set<String> users = new HashSet<>();
    private TestBroker broker;

    /** An extension for one node without topics. */
    public TestBrokerExtension() {
        this(TestBroker.builder());
    }

    /** An extension that starts its brokers with {@code builder}. */
    public TestBrokerExtension(TestBroker.Builder builder) {
        this.builder = Objects.requireNonNull(builder, "builder");
    }

    /** The running broker. */
    public synchronized TestBroker broker() {
        if (broker == null) {
            throw new IllegalStateException("The test broker is not running. Annotate the extension's field with @RegisterExtension, "
                    + "and make it static to use the broker in @BeforeAll or in a constructor.");
        }
        return broker;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        acquire(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        acquire(context);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        release(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        release(context);
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == TestBroker.class;
    }

    @Override
    public synchronized Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        // The constructor of a class with Lifecycle.PER_CLASS runs before beforeAll.
        if (broker == null) {
            acquire(context);
        }
        return broker;
    }

    private synchronized void acquire(ExtensionContext context) {
        if (broker == null) {
            broker = builder.start();
        }
        users.add(context.getUniqueId());
    }

    private synchronized void release(ExtensionContext context) {
        if (!users.remove(context.getUniqueId())) {
            return;
        }
        // Standard error, since Surefire and Gradle attach it to the test's report, and drop JUnit's report entries.
        if (context.getExecutionException().filter(error -> !(error instanceof TestAbortedException)).isPresent()) {
            System.err.print("The test broker's log after the failure of " + context.getDisplayName() + ":\n" + broker.logTail());
        }
        if (users.isEmpty()) {
            TestBroker unused = broker;
            broker = null;
            unused.close();
        }
    }
}
