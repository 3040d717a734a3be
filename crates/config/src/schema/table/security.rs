//! Authentication, TLS, SASL, delegation tokens.

use super::rows;

rows! {
    Long "connections.max.reauth.ms" = "0", Unchecked, Medium ReadOnly,
        "Time after which a SASL connection must authenticate again; 0 for never.";
    Int "sasl.server.max.receive.size" = "524288", Unchecked, Medium ReadOnly,
        "Maximum request size before a SASL login. If it is not set, `ottla.unauthenticated.request.max.bytes` applies; if both are set, the lower.";
    String "security.providers" = null, Unchecked, Low ReadOnly,
        "Java security provider classes.";
    Class "principal.builder.class" = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", Unchecked, Medium PerBroker, lacks "principals of a custom builder",
        "Class that turns an authenticated peer into a principal. Apart from the default, only Strimzi's `io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder` is built in, and it cannot be set dynamically.";
    String "ssl.client.auth" = "none", OneOf(&["required", "requested", "none"]), Medium PerBroker,
        "Whether clients must show a certificate: `required`, `requested` or `none`. SASL_SSL listeners need the listener prefix.";
    String "ssl.principal.mapping.rules" = "DEFAULT", Unchecked, Low ReadOnly,
        "Rules that turn a certificate's name into a principal name.";
    Boolean "ssl.allow.dn.changes" = "false", Unchecked, Low ReadOnly,
        "Whether a reloaded key store may carry another distinguished name.";
    Boolean "ssl.allow.san.changes" = "false", Unchecked, Low ReadOnly,
        "Whether a reloaded key store may have different subject alternative names.";
    String "ssl.protocol" = "TLSv1.3", Unchecked, Medium PerBroker,
        "Highest TLS version that the node offers to other nodes.";
    String "ssl.provider" = null, Unchecked, Medium PerBroker,
        "Java security provider for TLS. Only `SunJSSE` is accepted.";
    List "ssl.enabled.protocols" = "TLSv1.2,TLSv1.3", Items, Medium PerBroker,
        "TLS versions accepted.";
    String "ssl.keystore.type" = "JKS", Unchecked, Medium PerBroker,
        "Format of the key store: JKS, PKCS12, JCEKS or PEM.";
    String "ssl.keystore.location" = null, Unchecked, Medium PerBroker,
        "File with the node's key and certificates.";
    Password "ssl.keystore.password" = null, Unchecked, Medium PerBroker,
        "Password of the key store file.";
    Password "ssl.key.password" = null, Unchecked, Medium PerBroker,
        "Password of the private key.";
    Password "ssl.keystore.key" = null, Unchecked, Medium PerBroker,
        "Private key as inline PEM text.";
    Password "ssl.keystore.certificate.chain" = null, Unchecked, Medium PerBroker,
        "Certificate chain as inline PEM text.";
    String "ssl.truststore.type" = "JKS", Unchecked, Medium PerBroker,
        "Format of the trust store: JKS, PKCS12, JCEKS or PEM.";
    String "ssl.truststore.location" = null, Unchecked, Medium PerBroker,
        "File with the certificates that are trusted; not set for those of the operating system.";
    Password "ssl.truststore.password" = null, Unchecked, Medium PerBroker,
        "Password of the trust store file.";
    Password "ssl.truststore.certificates" = null, Unchecked, Medium PerBroker,
        "Trusted certificates as inline PEM text.";
    String "ssl.keymanager.algorithm" = "SunX509", Unchecked, Medium PerBroker,
        "Java key manager algorithm. Only the standard ones are accepted.";
    String "ssl.trustmanager.algorithm" = "PKIX", Unchecked, Medium PerBroker,
        "Java trust manager algorithm. Only the standard ones are accepted.";
    String "ssl.endpoint.identification.algorithm" = "https", Unchecked, Low PerBroker,
        "How a peer's host name is checked against its certificate; empty for not at all.";
    String "ssl.secure.random.implementation" = null, Unchecked, Low PerBroker,
        "Java random generator for TLS.";
    List "ssl.cipher.suites" = "", Items, Medium PerBroker,
        "Cipher suites accepted; empty for the library's choice.";
    Class "ssl.engine.factory.class" = null, Unchecked, Low PerBroker,
        "Class that creates TLS engines. Only Apache Kafka's default is accepted.";
    String "sasl.mechanism.inter.broker.protocol" = "GSSAPI", Unchecked, Medium PerBroker,
        "SASL mechanism between brokers.";
    List "sasl.enabled.mechanisms" = "GSSAPI", Items, Medium PerBroker,
        "SASL mechanisms clients may use.";
    Class "sasl.server.callback.handler.class" = null, Unchecked, Medium ReadOnly,
        "Class that verifies SASL credentials; needs a listener and mechanism prefix. Only Apache Kafka's own classes are accepted. Required for OAUTHBEARER.";
    List "sasl.kerberos.principal.to.local.rules" = "DEFAULT", Items, Medium PerBroker,
        "Rules that turn a Kerberos principal into a short name.";
    Password "sasl.jaas.config" = null, Unchecked, Medium PerBroker,
        "Login module and credentials of one mechanism, in JAAS form; needs a listener prefix.";
    Class "sasl.client.callback.handler.class" = null, Unchecked, Medium ReadOnly,
        "Class that supplies SASL credentials for outgoing connections.";
    Class "sasl.login.class" = null, Unchecked, Medium ReadOnly,
        "Class that performs the SASL login.";
    Class "sasl.login.callback.handler.class" = null, Unchecked, Medium ReadOnly,
        "Class that supplies credentials to the SASL login.";
    String "sasl.kerberos.service.name" = null, Unchecked, Medium PerBroker,
        "Kerberos service name of the brokers.";
    String "sasl.kerberos.kinit.cmd" = "/usr/bin/kinit", Unchecked, Medium PerBroker,
        "Path of the kinit command.";
    Double "sasl.kerberos.ticket.renew.window.factor" = "0.8", Unchecked, Medium PerBroker,
        "Fraction of a Kerberos ticket's lifetime after which it is renewed.";
    Double "sasl.kerberos.ticket.renew.jitter" = "0.05", Unchecked, Medium PerBroker,
        "Random fraction added to the renewal time of a Kerberos ticket.";
    Long "sasl.kerberos.min.time.before.relogin" = "60000", Unchecked, Medium PerBroker,
        "Minimum interval between Kerberos logins.";
    Double "sasl.login.refresh.window.factor" = "0.8", Unchecked, Medium PerBroker,
        "Fraction of an OAuth token's lifetime after which it is refreshed.";
    Double "sasl.login.refresh.window.jitter" = "0.05", Unchecked, Medium PerBroker,
        "Random fraction added to the refresh time of an OAuth token.";
    Short "sasl.login.refresh.min.period.seconds" = "60", Unchecked, Medium PerBroker,
        "Minimum interval between refreshes of an OAuth token.";
    Short "sasl.login.refresh.buffer.seconds" = "300", Unchecked, Medium PerBroker,
        "Minimum remaining lifetime at which an OAuth token is refreshed.";
    Int "sasl.login.connect.timeout.ms" = null, Unchecked, Low ReadOnly,
        "How long connecting to the identity provider may take.";
    Int "sasl.login.read.timeout.ms" = null, Unchecked, Low ReadOnly,
        "How long reading from the identity provider may take.";
    Long "sasl.login.retry.backoff.max.ms" = "10000", Unchecked, Low ReadOnly,
        "Maximum delay before the identity provider is tried again.";
    Long "sasl.login.retry.backoff.ms" = "100", Unchecked, Low ReadOnly,
        "Initial delay before the identity provider is tried again.";
    Class "sasl.oauthbearer.jwt.retriever.class" = "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", Unchecked, Medium ReadOnly,
        "Class that fetches OAuth tokens.";
    Class "sasl.oauthbearer.jwt.validator.class" = "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", Unchecked, Medium ReadOnly,
        "Class that checks OAuth tokens.";
    String "sasl.oauthbearer.scope" = null, Unchecked, Medium ReadOnly,
        "OAuth scope requested from the identity provider.";
    String "sasl.oauthbearer.client.credentials.client.id" = null, Unchecked, Medium ReadOnly,
        "OAuth client id.";
    Password "sasl.oauthbearer.client.credentials.client.secret" = null, Unchecked, Medium ReadOnly,
        "OAuth client secret.";
    String "sasl.oauthbearer.assertion.algorithm" = "RS256", OneOfIgnoringCase(&["ES256", "RS256"]), Medium ReadOnly,
        "Algorithm that signs OAuth assertions.";
    String "sasl.oauthbearer.assertion.claim.aud" = null, Unchecked, Medium ReadOnly,
        "Audience claim of OAuth assertions.";
    Int "sasl.oauthbearer.assertion.claim.exp.seconds" = "300", Between(0, 86_400), Low ReadOnly,
        "Lifetime of OAuth assertions.";
    String "sasl.oauthbearer.assertion.claim.iss" = null, Unchecked, Medium ReadOnly,
        "Issuer claim of OAuth assertions.";
    Boolean "sasl.oauthbearer.assertion.claim.jti.include" = "false", Unchecked, Medium ReadOnly,
        "Whether OAuth assertions include a unique id (the `jti` claim).";
    Int "sasl.oauthbearer.assertion.claim.nbf.seconds" = "60", Between(0, 3_600), Low ReadOnly,
        "Seconds before its creation from which an OAuth assertion is valid (the `nbf` claim).";
    String "sasl.oauthbearer.assertion.claim.sub" = null, Unchecked, Medium ReadOnly,
        "Subject claim of OAuth assertions.";
    String "sasl.oauthbearer.assertion.file" = null, Unchecked, Medium ReadOnly,
        "File with a pre-generated OAuth assertion.";
    String "sasl.oauthbearer.assertion.private.key.file" = null, Unchecked, Medium ReadOnly,
        "File with the key that signs OAuth assertions.";
    Password "sasl.oauthbearer.assertion.private.key.passphrase" = null, Unchecked, Medium ReadOnly,
        "Password of the key that signs OAuth assertions.";
    String "sasl.oauthbearer.assertion.template.file" = null, Unchecked, Medium ReadOnly,
        "File with further headers and claims of OAuth assertions.";
    String "sasl.oauthbearer.scope.claim.name" = "scope", Unchecked, Low ReadOnly,
        "Name of the OAuth token claim that holds the scope.";
    String "sasl.oauthbearer.sub.claim.name" = "sub", Unchecked, Low ReadOnly,
        "Name of the OAuth token claim that holds the subject.";
    String "sasl.oauthbearer.token.endpoint.url" = null, Unchecked, Medium ReadOnly,
        "URL from which OAuth tokens are requested.";
    String "sasl.oauthbearer.jwks.endpoint.url" = null, Unchecked, Medium ReadOnly,
        "URL of the keys (JWKS) that verify OAuth tokens.";
    Long "sasl.oauthbearer.jwks.endpoint.refresh.ms" = "3600000", Unchecked, Low ReadOnly,
        "Interval between downloads of the keys that verify OAuth tokens.";
    Long "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms" = "100", Unchecked, Low ReadOnly,
        "Initial delay before retrying a download of the keys that verify OAuth tokens.";
    Long "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms" = "10000", Unchecked, Low ReadOnly,
        "Maximum delay before retrying a download of the keys that verify OAuth tokens.";
    Int "sasl.oauthbearer.clock.skew.seconds" = "30", Unchecked, Low ReadOnly,
        "How far the clock of the identity provider may be off.";
    List "sasl.oauthbearer.expected.audience" = "", Items, High ReadOnly,
        "Audiences accepted in OAuth tokens. Required unless `sasl.oauthbearer.allow.unverified.audience` is set.";
    String "sasl.oauthbearer.expected.issuer" = null, Unchecked, High ReadOnly,
        "Issuer accepted in OAuth tokens. Required unless `sasl.oauthbearer.allow.unverified.issuer` is set.";
    Boolean "sasl.oauthbearer.allow.unverified.audience" = "false", Unchecked, Medium ReadOnly,
        "Whether a listener may start without `sasl.oauthbearer.expected.audience`. It then accepts only tokens without an audience.";
    Boolean "sasl.oauthbearer.allow.unverified.issuer" = "false", Unchecked, Medium ReadOnly,
        "Whether a listener may start without `sasl.oauthbearer.expected.issuer`. It then accepts tokens of any issuer.";
    Password "delegation.token.secret.key" = null, Unchecked, Medium ReadOnly,
        "Secret that signs delegation tokens, the same on every node; not set turns tokens off.";
    Long "delegation.token.max.lifetime.ms" = "604800000", AtLeast(1), Medium ReadOnly,
        "Maximum lifetime of a delegation token, including renewals.";
    Long "delegation.token.expiry.time.ms" = "86400000", AtLeast(1), Medium ReadOnly,
        "How long a delegation token is valid before it must be renewed.";
    Long "delegation.token.expiry.check.interval.ms" = "3600000", AtLeast(1), Low ReadOnly,
        "Interval between checks for expired delegation tokens.";
}
