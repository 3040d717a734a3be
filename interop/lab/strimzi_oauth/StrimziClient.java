import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.errors.SaslAuthenticationException;

/** Logs in with Strimzi's client library. Each line of the file has an address and JAAS options, and gets one of output. */
public final class StrimziClient {
    public static void main(String[] args) throws Exception {
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] fields = line.split(" ", 2);
            Map<String, Object> settings = Map.of(
                "bootstrap.servers", fields[0],
                "security.protocol", "SASL_PLAINTEXT",
                "sasl.mechanism", "OAUTHBEARER",
                "sasl.login.callback.handler.class", "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler",
                "sasl.jaas.config", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required " + fields[1] + ";");
            try (Admin admin = Admin.create(settings)) {
                System.out.println("> " + admin.createDelegationToken().delegationToken().get().tokenInfo().owner());
            } catch (ExecutionException error) {
                if (!(error.getCause() instanceof SaslAuthenticationException)) {
                    throw error;
                }
                System.out.println("> ");
            }
        }
        System.exit(0);
    }
}
