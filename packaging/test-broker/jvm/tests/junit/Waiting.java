package example;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import ottla.test.junit.TestBrokerExtension;

/** A test that waits to be killed. Surefire runs it only when it is named. */
@ExtendWith(TestBrokerExtension.class)
class Waiting {
    @Test
    void waits() throws Exception {
        Files.createFile(Path.of("ready"));
        Thread.sleep(Long.MAX_VALUE);
    }
}
