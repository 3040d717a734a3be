//! Settings that need a Cargo feature stop the start without it.

use ottla_broker::{Broker, Builder, SecurityProtocol};

/// The start must fail. Its error names `feature` unless that is enabled: then the settings are merely incomplete.
fn check(builder: Builder, feature: &str, is_enabled: bool) {
    let error = builder.start().unwrap_err().to_string();
    let names_it = error.contains(&format!("the Cargo feature `{feature}`"));
    assert_eq!(names_it, !is_enabled, "{error}");
}

fn sasl(mechanism: &str, jaas: &str) -> Builder {
    let key = format!(
        "listener.name.sasl_plaintext.{}.sasl.jaas.config",
        mechanism.to_lowercase()
    );
    Broker::builder()
        .security_protocol(SecurityProtocol::SaslPlaintext)
        .set("sasl.enabled.mechanisms", mechanism)
        .set(key, jaas)
}

#[test]
fn a_tls_listener_needs_tls() {
    let builder = Broker::builder().security_protocol(SecurityProtocol::Ssl);
    check(builder, "tls", cfg!(feature = "tls"));
}

#[test]
fn signed_oauth_tokens_need_tls() {
    let package = "org.apache.kafka.common.security.oauthbearer";
    let builder = sasl(
        "OAUTHBEARER",
        &format!("{package}.OAuthBearerLoginModule required;"),
    )
    .set(
        "listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class",
        format!("{package}.OAuthBearerValidatorCallbackHandler"),
    )
    .set(
        "sasl.oauthbearer.jwks.endpoint.url",
        "file:/missing/keys.json",
    )
    .set("sasl.oauthbearer.expected.audience", "kafka")
    .set("sasl.oauthbearer.expected.issuer", "provider");
    check(builder, "tls", cfg!(feature = "tls"));
}

#[test]
fn gssapi_needs_kerberos() {
    let jaas = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
                keyTab=\"/missing/kafka.keytab\" principal=\"kafka/localhost@EXAMPLE.TEST\";";
    let builder = sasl("GSSAPI", jaas).set("sasl.kerberos.service.name", "kafka");
    check(builder, "kerberos", cfg!(feature = "kerberos"));
}

#[test]
fn the_admin_listener_needs_console() {
    let builder = Broker::builder().set("ottla.admin.listener", "no port");
    check(builder, "console", cfg!(feature = "console"));
}

#[test]
#[cfg(feature = "console")]
fn the_rest_proxy_needs_rest() {
    let builder = Broker::builder().set("ottla.rest.proxy.listener", "no port");
    check(builder, "rest", cfg!(feature = "rest"));
}

#[test]
fn tiered_storage_needs_tiering() {
    let builder = Broker::builder().set("remote.log.storage.system.enable", true);
    check(builder, "tiering", cfg!(feature = "tiering"));
}
