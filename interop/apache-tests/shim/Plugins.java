package shim;

import java.io.IOException;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler;

/** Replaces those Java plugins of the tests for which Ottla has settings with the same effect. Ottla refuses all others. */
final class Plugins {
    private static final String PRINCIPALS = "principal.builder.class", AUTHORIZER = "authorizer.class.name";
    private static final String STORE = "remote.log.storage.manager.class.name", METADATA = "remote.log.metadata.manager.class.name";
    private static final String SERVER_RULES = "RULE:^O=A server,CN=.*$/server/,RULE:^O=A .*,CN=super-user$/server/,";

    private Plugins() { }

    static void replace(Properties settings, String clusterId) throws IOException {
        String principals = settings.getProperty(PRINCIPALS, "");
        // Together, these two plugins of the SCRAM tests allow everything.
        if (principals.endsWith("ReturningAuthorized")) settings.keySet().removeAll(Set.of(PRINCIPALS, AUTHORIZER));
        if (principals.startsWith("kafka.api.SslEndToEndAuthorizationTest")) mapCertificates(settings, "DEFAULT");
        if (principals.startsWith("kafka.api.SslAdminIntegrationTest")) mapCertificates(settings, "RULE:^O=A .*,CN=client$/client/,RULE:^.*$/ANONYMOUS/");
        // This subclass only adds hooks, on which a few tests wait in vain.
        if (settings.getProperty(AUTHORIZER, "").endsWith("TestableStandardAuthorizer")) {
            settings.put(AUTHORIZER, "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        }
        completeOAuth(settings);
        if (settings.getProperty(STORE, "").matches(".*\\.(LocalTieredStorage|NoOpRemoteStorageManager)")) useDirectoryAsStore(settings, clusterId);
    }

    /**
     * Unlike Kafka, Ottla accepts unsigned tokens only if their handler is named, and needs a token for the inter-broker listener. A test that
     * lacks one of them goes on, but never counts as passed.
     */
    private static void completeOAuth(Properties settings) {
        if (!settings.getProperty("sasl.enabled.mechanisms", "").contains("OAUTHBEARER")) return;
        for (String listener : settings.getProperty("listeners").split(",")) {
            String prefix = "listener.name." + listener.split(":")[0].strip().toLowerCase(Locale.ROOT) + ".oauthbearer.";
            String handler = prefix + "sasl.server.callback.handler.class", jaas = prefix + "sasl.jaas.config";
            if (settings.putIfAbsent(handler, OAuthBearerUnsecuredValidatorCallbackHandler.class.getName()) == null) Results.addedSetting = handler;
            if (settings.getProperty(jaas, "").endsWith(" required ;")) {
                settings.put(jaas, settings.getProperty(jaas).replace(";", "unsecuredLoginStringClaim_sub=\"broker\";"));
                Results.addedSetting = jaas;
            }
        }
    }

    private static void mapCertificates(Properties settings, String otherRules) {
        settings.remove(PRINCIPALS);
        settings.put("ssl.principal.mapping.rules", SERVER_RULES + otherRules);
    }

    private static void useDirectoryAsStore(Properties settings, String clusterId) throws IOException {
        String prefix = settings.getProperty("remote.log.storage.manager.impl.prefix", "rsm.config.");
        settings.keySet().removeIf(key -> key.equals(STORE) || key.toString().startsWith(prefix));
        if (settings.getProperty(METADATA, "").endsWith(".NoOpRemoteLogMetadataManager")) settings.remove(METADATA);
        // The URL would turn tiered storage on.
        if (!"true".equals(settings.get("remote.log.storage.system.enable"))) return;
        settings.put("ottla.tiering.url", "file://" + Files.createDirectories(Path.of(System.getProperty("java.io.tmpdir"), "bucket-" + clusterId)));
    }
}
