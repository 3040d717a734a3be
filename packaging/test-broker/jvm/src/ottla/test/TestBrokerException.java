package ottla.test;

/** A broker has not started, has refused a request, or has died. The message has the cause. */
public final class TestBrokerException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    TestBrokerException(String message) {
        super(message);
    }

    TestBrokerException(String message, Throwable cause) {
        super(message, cause);
    }
}
