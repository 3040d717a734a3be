package ottla.test.spring;

import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.TestExecutionListener;

/** The hook that prints the broker's log after a failed test with a Spring context. It is listed in spring.factories. */
final class FailureLogListener implements TestExecutionListener {
    @Override
    public void afterTestMethod(TestContext test) {
        if (test.getTestException() != null && test.hasApplicationContext()
                && TestContextAnnotationUtils.hasAnnotation(test.getTestClass(), EmbeddedOttla.class)
                && test.getApplicationContext().getBean(EmbeddedKafkaBroker.BEAN_NAME) instanceof EmbeddedOttlaBroker broker) {
            broker.printLogAfter(test.getTestMethod().getName(), test.getTestException());
        }
    }
}
