import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509TrustManager;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/** The verdict of Apache Kafka's TLS engine on certificate chains. Each is presented in a handshake in memory. */
final class Chains {
    private Chains() {}

    /** Reads one case per line, and prints the accepted subject or the refusal. The first case is a valid chain. */
    static void run(Path cases) throws Exception {
        ObjectMapper json = new ObjectMapper();
        List<String> lines = Files.readAllLines(cases);
        JsonNode own = json.readTree(lines.get(0));
        for (String line : lines) {
            ObjectNode verdict = json.createObjectNode();
            try {
                verdict.put("subject", judge(json.readTree(line), own));
            } catch (Exception refusal) {
                verdict.put("refusal", refusal.toString());
            }
            System.out.writeBytes(json.writeValueAsBytes(verdict));
            System.out.println();
        }
    }

    private static String judge(JsonNode test, JsonNode own) throws Exception {
        boolean peerIsClient = test.get("host").isNull();
        Map<String, Object> settings = new HashMap<>(Map.of(
            "ssl.truststore.type", "PEM", "ssl.truststore.certificates", pem("CERTIFICATE", test.get("trusted"))));
        if (peerIsClient) {
            settings.put("ssl.keystore.type", "PEM");
            settings.put("ssl.keystore.key", pem("PRIVATE KEY", List.of(own.get("key"))));
            settings.put("ssl.keystore.certificate.chain", pem("CERTIFICATE", List.of(own.get("chain").get(0))));
        }
        settings = new ConfigDef().withClientSslSupport().parse(settings);
        settings.put("ssl.client.auth", "required");

        SSLContext context = SSLContext.getInstance("TLS");
        Peer peer = new Peer(test);
        context.init(new KeyManager[] {peer}, new TrustManager[] {peer}, null);
        SSLEngine other = context.createSSLEngine();
        other.setUseClientMode(peerIsClient);
        try (DefaultSslEngineFactory factory = new DefaultSslEngineFactory()) {
            factory.configure(settings);
            SSLEngine kafka = peerIsClient
                ? factory.createServerSslEngine("127.0.0.1", 1)
                : factory.createClientSslEngine(test.get("host").asText(), 1, "https");
            handshake(kafka, other);
            return kafka.getSession().getPeerPrincipal().getName();
        }
    }

    private static void handshake(SSLEngine kafka, SSLEngine other) throws Exception {
        ByteBuffer toKafka = ByteBuffer.allocate(1 << 16);
        ByteBuffer toOther = ByteBuffer.allocate(1 << 16);
        ByteBuffer data = ByteBuffer.allocate(1 << 16);
        kafka.beginHandshake();
        other.beginHandshake();
        for (int steps = 0; kafka.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING; steps++) {
            if (steps > 1000) {
                throw new AssertionError("the handshake does not end");
            }
            step(kafka, toKafka, toOther, data);
            step(other, toOther, toKafka, data);
        }
    }

    private static void step(SSLEngine engine, ByteBuffer in, ByteBuffer out, ByteBuffer data) throws Exception {
        switch (engine.getHandshakeStatus()) {
            case NEED_TASK -> engine.getDelegatedTask().run();
            case NEED_WRAP -> engine.wrap(ByteBuffer.allocate(0), out);
            case NEED_UNWRAP -> {
                engine.unwrap(in.flip(), data);
                in.compact();
            }
            default -> { }
        }
    }

    private static String pem(String label, Iterable<JsonNode> blocks) {
        StringBuilder text = new StringBuilder();
        for (JsonNode block : blocks) {
            text.append("-----BEGIN " + label + "-----\n" + block.asText() + "\n-----END " + label + "-----\n");
        }
        return text.toString();
    }

    /** A peer that sends its chain whatever the other side asks for, and trusts everyone. */
    private static final class Peer extends X509ExtendedKeyManager implements X509TrustManager {
        private final List<X509Certificate> chain = new ArrayList<>();
        private final PrivateKey key;

        /** Fails for a certificate that the JDK cannot read, as the receiving side would. */
        Peer(JsonNode test) throws Exception {
            for (JsonNode der : test.get("chain")) {
                ByteArrayInputStream bytes = new ByteArrayInputStream(Base64.getDecoder().decode(der.asText()));
                chain.add((X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(bytes));
            }
            byte[] encoded = Base64.getDecoder().decode(test.get("key").asText());
            key = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(encoded));
        }

        @Override public String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) { return "own"; }
        @Override public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) { return "own"; }
        @Override public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) { return "own"; }
        @Override public String chooseServerAlias(String type, Principal[] issuers, Socket socket) { return "own"; }
        @Override public String[] getClientAliases(String type, Principal[] issuers) { return new String[] {"own"}; }
        @Override public String[] getServerAliases(String type, Principal[] issuers) { return new String[] {"own"}; }
        @Override public X509Certificate[] getCertificateChain(String alias) { return chain.toArray(new X509Certificate[0]); }
        @Override public PrivateKey getPrivateKey(String alias) { return key; }
        @Override public void checkClientTrusted(X509Certificate[] sent, String type) { }
        @Override public void checkServerTrusted(X509Certificate[] sent, String type) { }
        @Override public X509Certificate[] getAcceptedIssuers() { return new X509Certificate[0]; }
    }
}
