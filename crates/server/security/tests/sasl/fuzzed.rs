//! The functions of the fuzz targets for SASL. None may panic.

use ottla_security::{
    jaas::{parse_file, parse_setting},
    kerberos::NameRules,
    sasl::{Client, Host as _, Mechanism, Server},
};

use super::world::{World, listener, properties};

/// The input is the value of `sasl.jaas.config`, and a JAAS file.
pub(crate) fn jaas(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    drop(parse_setting(&text));
    drop(parse_file(&text, &|name| Some(name.to_owned())));
}

/// The input is a line of rules, then a principal.
pub(crate) fn kerberos_rules(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (rules, principal) = text.split_once('\n').unwrap_or((&text, "a@R"));
    if let Ok(name) = NameRules::parse(rules, "R").and_then(|it| it.apply(principal)) {
        assert!(!name.contains('@'));
    }
}

/// The input is a token on each line. Every mechanism of a server gets them, and a SCRAM client too.
pub(crate) fn sasl(data: &[u8]) {
    let world = World::with(&[]);
    let tokens = || data.split(|byte| *byte == b'\n');
    let server = Server::new("A", &listener(), &world.host()).unwrap();
    for mechanism in server.mechanisms() {
        let mut exchange = server.exchange(mechanism).unwrap();
        let mut has_ended = false;
        for token in tokens() {
            let step = exchange.step(token, world.now(), &*world);
            assert!(!has_ended || step.is_err());
            has_ended = !step.is_ok_and(|step| step.identity.is_none());
        }
    }
    let client = properties(&[
        ("sasl.mechanism", "SCRAM-SHA-256"),
        (
            "sasl.jaas.config",
            "~.scram.ScramLoginModule required username=a password=b;",
        ),
    ]);
    let mut exchange = Client::new(&client, &world.host())
        .unwrap()
        .exchange("host");
    // No input can know the client's nonce.
    assert!(tokens().all(|token| exchange.step(token) != Ok(None)));
}

/// The input has a line each for `oauth.custom.claim.check`, `oauth.username.claim` and the introspected claims.
pub(crate) fn claim_check(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let lines = text.lines().chain(std::iter::repeat(""));
    let names = [
        "oauth.custom.claim.check",
        "oauth.username.claim",
        "http://provider",
    ];
    let world = World::with(&[]);
    let texts = names
        .into_iter()
        .zip(lines)
        .map(|(name, text)| (name.to_owned(), text.to_owned()));
    world.0.lock().unwrap().texts.extend(texts);
    let broker = properties(&[
        ("sasl.enabled.mechanisms", "OAUTHBEARER"),
        (
            "oauthbearer.sasl.jaas.config",
            "~.oauthbearer.OAuthBearerLoginModule required oauth.check.issuer=false \
             oauth.introspection.endpoint.uri='http://provider';",
        ),
        (
            "oauthbearer.sasl.server.callback.handler.class",
            "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler",
        ),
    ]);
    let Ok(server) = Server::new("A", &broker, &world.host()) else {
        return;
    };
    let mut exchange = server.exchange(Mechanism::OAuthBearer).unwrap();
    let step = exchange.step(b"n,,\x01auth=Bearer a\x01\x01", world.now(), &*world);
    assert!(
        step.unwrap()
            .identity
            .is_none_or(|it| !it.principal.name().is_empty())
    );
}
