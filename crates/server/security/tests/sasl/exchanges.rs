//! Logins with passwords and delegation tokens, and the lookup of a listener's settings.

use std::{sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_security::{
    Authentication,
    sasl::{
        Client, Host as _, Mechanism, Server,
        scram::{Hash, delegation_token_hmac},
    },
};

use crate::world::{World, listener, properties};

fn client(world: &Arc<World>, mechanism: &str, module: &str, options: &str) -> Client {
    let jaas = format!("~.{module}LoginModule required {options};");
    let properties = properties(&[("sasl.mechanism", mechanism), ("sasl.jaas.config", &jaas)]);
    Client::new(&properties, &world.host()).unwrap()
}

#[test]
fn only_the_right_password_logs_in_and_none_is_shown() {
    let world = World::with(&[]);
    let server = Server::new("A", &listener(), &world.host()).unwrap();
    for (mechanism, module, user) in [
        ("PLAIN", "plain.Plain", "alice"),
        ("SCRAM-SHA-256", "scram.Scram", "a=b,c"),
        ("SCRAM-SHA-512", "scram.Scram", "a=b,c"),
    ] {
        let log_in = |user, password| {
            let client = client(
                &world,
                mechanism,
                module,
                &format!("username='{user}' password={password}"),
            );
            let result = world.log_in(&client, &server);
            let shown = format!("{client:?} {server:?} {result:?}");
            assert!(
                !shown.contains("pencil") && !shown.contains("token-key"),
                "{shown}"
            );
            result
        };
        assert_eq!(log_in(user, "pencil").unwrap().principal.name(), user);
        let (wrong, unknown) = (log_in(user, "pencils"), log_in("nobody", "pencil"));
        assert_eq!(wrong.unwrap_err().message, unknown.unwrap_err().message);
    }
}

#[test]
fn a_scram_client_may_repeat_its_own_nonce_and_add_nothing_else() {
    use aws_lc_rs::{digest, hmac};
    let world = World::with(&[]);
    let server = Server::new("A", &listener(), &world.host()).unwrap();
    let sign = |key: &[u8], text: &str| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes())
    };
    // In `form`, `%` stands for the nonce of the server's challenge.
    let logs_in = |form: &str, password: &[u8]| {
        let mut exchange = server.exchange(Mechanism::Scram(Hash::Sha256)).unwrap();
        let mut send = |text: String| exchange.step(text.as_bytes(), world.now(), &*world);
        let first = "n=a=3Db=2Cc,r=own";
        let challenge = send(format!("n,,{first}")).unwrap().token.unwrap();
        let challenge = String::from_utf8(challenge).unwrap();
        let nonce = &challenge[2..challenge.find(',').unwrap()];
        let last = format!("c=biws,r={}", form.replace('%', nonce));
        let salted = Hash::Sha256.salted_password(password, b"salt", 4096);
        let key = sign(&salted, "Client Key");
        let stored = digest::digest(&digest::SHA256, key.as_ref());
        let signature = sign(stored.as_ref(), &format!("{first},{challenge},{last}"));
        let pairs = key.as_ref().iter().zip(signature.as_ref());
        let proof = STANDARD.encode(Vec::from_iter(pairs.map(|(a, b)| a ^ b)));
        send(format!("{last},p={proof}")).is_ok_and(|step| step.identity.is_some())
    };
    assert!(logs_in("%", b"pencil") && logs_in("own%", b"pencil"));
    assert!(!logs_in("own%", b"pen"));
    for form in ["x%", "ow%", "ownown%", "%own", "own", "ownown"] {
        assert!(!logs_in(form, b"pencil"), "{form}");
    }
}

#[test]
fn an_unknown_scram_user_gets_a_stable_salt_of_its_own() {
    let world = World::with(&[]);
    let server = Server::new("A", &listener(), &world.host()).unwrap();
    let salt = |user: &str| {
        let mut exchange = server.exchange(Mechanism::Scram(Hash::Sha256)).unwrap();
        let step = exchange.step(format!("n,,n={user},r=x").as_bytes(), world.now(), &*world);
        let challenge = String::from_utf8(step.unwrap().token.unwrap()).unwrap();
        challenge.split_once(",s=").unwrap().1.to_owned()
    };
    assert_eq!(salt("nobody"), salt("nobody"));
    assert_ne!(salt("nobody"), salt("somebody"));
}

#[test]
fn a_delegation_token_logs_in_as_its_owner_until_it_expires() {
    let world = World::with(&[]);
    let server = Server::new("A", &listener(), &world.host()).unwrap();
    let log_in = |key: &[u8], is_token: bool| {
        let hmac = STANDARD.encode(delegation_token_hmac(key, "id"));
        let options = format!("username=id password='{hmac}' tokenauth={is_token}");
        world.log_in(
            &client(&world, "SCRAM-SHA-256", "scram.Scram", &options),
            &server,
        )
    };
    let identity = log_in(b"token-key", true).unwrap();
    assert_eq!(identity.principal.as_str(), "User:owner");
    assert_eq!(
        identity.authentication,
        Authentication::DelegationToken(Mechanism::Scram(Hash::Sha256))
    );
    assert!(log_in(b"token-key", false).is_err() && log_in(b"other", true).is_err());
    world.0.lock().unwrap().elapsed_seconds = 60;
    assert!(log_in(b"token-key", true).is_err());
}

#[test]
fn an_unsigned_token_needs_the_required_scope() {
    let world = World::with(&[]);
    let server = Server::new("A", &listener(), &world.host()).unwrap();
    let log_in = |scope: &str| {
        let options =
            format!("unsecuredLoginStringClaim_sub=bob unsecuredLoginListClaim_scope='{scope}'");
        world.log_in(
            &client(&world, "OAUTHBEARER", "oauthbearer.OAuthBearer", &options),
            &server,
        )
    };
    assert_eq!(log_in("|a|kafka").unwrap().principal.name(), "bob");
    let expected = r#"{"status":"insufficient_scope", "scope":"[kafka]"}"#;
    assert_eq!(log_in("|a").unwrap_err().message.unwrap(), expected);
}

#[test]
fn the_most_specific_setting_or_section_counts() {
    let file =
        "KafkaServer { ~.plain.PlainLoginModule required username=all password=x user_all=x; };
        b.KafkaServer { ~.plain.PlainLoginModule required username=b password=x user_b=x; };";
    let world = World::with(&[
        ("java.security.auth.login.config", "/jaas"),
        ("/jaas", file),
    ]);
    let broker = properties(&[
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("mechanism", "PLAIN"),
        ("sasl.jaas.config", "ignored"),
        (
            "listener.name.c.plain.sasl.jaas.config",
            "~.plain.PlainLoginModule required username=c password=x user_c=x;",
        ),
        ("connections.max.reauth.ms", "1"),
        ("listener.name.b.connections.max.reauth.ms", "2"),
        ("listener.name.c.connections.max.reauth.ms", "2"),
        ("listener.name.c.plain.connections.max.reauth.ms", "3"),
    ]);
    for (name, user, ms) in [("A", "all", 1), ("B", "b", 2), ("C", "c", 3)] {
        let server = Server::new(name, &broker, &world.host()).unwrap();
        let client = Client::of_node(name, "mechanism", &broker, &world.host()).unwrap();
        assert_eq!(
            world.log_in(&client, &server).unwrap().principal.name(),
            user
        );
        let limit = server.exchange(Mechanism::Plain).unwrap().max_session();
        assert_eq!(limit, Some(Duration::from_millis(ms)));
        assert!(server.warnings()[0].starts_with("sasl.jaas.config has no effect"));
    }
}

#[test]
fn settings_that_cannot_be_honoured_are_refused_by_their_key() {
    for (key, value) in [
        ("listener.name.a.sasl.enabled.mechanisms", "DIGEST-MD5"),
        (
            "listener.name.a.plain.sasl.jaas.config",
            "com.example.LdapLoginModule required;",
        ),
        ("listener.name.a.plain.sasl.jaas.config", ""),
        (
            "listener.name.a.plain.sasl.server.callback.handler.class",
            "com.example.Handler",
        ),
        (
            "listener.name.a.plain.sasl.login.class",
            "com.example.Login",
        ),
        ("listener.name.a.plain.connections.max.reauth.ms", "soon"),
        (
            "listener.name.a.oauthbearer.sasl.login.callback.handler.class",
            "com.example.Handler",
        ),
        (
            "listener.name.a.oauthbearer.sasl.server.callback.handler.class",
            "",
        ),
    ] {
        let mut broker = listener();
        broker.insert(key.to_owned(), value.to_owned());
        let error = Server::new("A", &broker, &World::with(&[]).host()).unwrap_err();
        assert_eq!(error.key, key, "{error}");
    }
}
