//! Strimzi's handlers. The interop scenario `strimzi-oauth` compares them with the Java library.

use std::sync::Arc;

use ottla_security::sasl::{
    Client, ConfigError, Host as _, Mechanism, STRIMZI_PRINCIPAL_BUILDER, Server,
};
use serde_json::{Value, json};

use crate::{
    oauth::{Curve, be_quiet},
    world::{START, World, properties},
};

const KEYS: &str = "oauth.jwks.endpoint.uri='https://keys' oauth.check.issuer=false oauth.check.access.token.type=false";
const INTROSPECTION: &str =
    "oauth.introspection.endpoint.uri='https://about' oauth.check.issuer=false";

fn server_with(world: &Arc<World>, options: &str, builder: &str) -> Result<Server, ConfigError> {
    let package = "io.strimzi.kafka.oauth.server";
    let broker = properties(&[
        ("sasl.enabled.mechanisms", "OAUTHBEARER,PLAIN"),
        ("principal.builder.class", builder),
        (
            "oauthbearer.sasl.jaas.config",
            &format!("~.oauthbearer.OAuthBearerLoginModule required {options};"),
        ),
        (
            "plain.sasl.jaas.config",
            &format!("~.plain.PlainLoginModule required {options};"),
        ),
        (
            "oauthbearer.sasl.server.callback.handler.class",
            &format!("{package}.JaasServerOauthValidatorCallbackHandler"),
        ),
        (
            "plain.sasl.server.callback.handler.class",
            &format!("{package}.plain.JaasServerOauthOverPlainValidatorCallbackHandler"),
        ),
    ]);
    Server::new("A", &broker, &world.host())
}

fn server(world: &Arc<World>, options: &str) -> Result<Server, ConfigError> {
    server_with(world, options, STRIMZI_PRINCIPAL_BUILDER)
}

fn user(world: &World, server: &Server, mechanism: Mechanism, message: &str) -> Option<String> {
    let step = server
        .exchange(mechanism)
        .unwrap()
        .step(message.as_bytes(), world.now(), world);
    Some(step.ok()?.identity?.principal.name().to_owned())
}

fn bearer_user(world: &World, server: &Server, token: &str) -> Option<String> {
    user(
        world,
        server,
        Mechanism::OAuthBearer,
        &format!("n,,\x01auth=Bearer {token}\x01\x01"),
    )
}

fn publish(world: &World, url: &str, body: &Value) {
    world
        .0
        .lock()
        .unwrap()
        .texts
        .insert(url.to_owned(), body.to_string());
}

fn publish_key(world: &World, key: &Curve) {
    let mut jwk = key.jwk();
    jwk["use"] = "sig".into();
    publish(world, "https://keys", &json!({"keys": [jwk]}));
}

/// The user whom introspection gives for these claims.
fn introspected(options: &str, mut claims: Value) -> Option<String> {
    let world = World::with(&[]);
    for (name, default) in [
        ("active", json!(true)),
        ("exp", json!(START + 60)),
        ("sub", json!("id")),
    ] {
        claims
            .as_object_mut()
            .unwrap()
            .entry(name)
            .or_insert(default);
    }
    publish(&world, "https://about", &claims);
    bearer_user(
        &world,
        &server(&world, &format!("{INTROSPECTION} {options}")).unwrap(),
        "opaque",
    )
}

#[test]
fn the_user_name_follows_the_claims_and_their_prefixes() {
    let options = "oauth.username.claim=name oauth.username.prefix='u-' \
                   oauth.fallback.username.claim=\"['a.b'].mails[0]\" oauth.fallback.username.prefix='f-'";
    for (claims, expected) in [
        (
            json!({"name": "ann", "a.b": {"mails": ["m"]}}),
            Some("u-ann"),
        ),
        (json!({"name": 7}), Some("u-7")),
        (json!({"name": "", "a.b": {"mails": [" m "]}}), Some("f-m")),
        (json!({"name": null, "a.b": {"mails": ["m"]}}), None),
        (json!({}), None),
    ] {
        assert_eq!(
            introspected(options, claims.clone()).as_deref(),
            expected,
            "{claims}"
        );
    }
}

#[test]
fn a_token_must_pass_every_configured_check() {
    let options = "oauth.valid.issuer.uri=me oauth.check.audience=true oauth.client.id=kafka oauth.valid.token.type=at";
    let valid = json!({"iss": "me", "aud": "web kafka", "token_type": "at", "nbf": START + 30});
    assert_eq!(introspected(options, valid.clone()).unwrap(), "id");
    for (name, value) in [
        ("active", json!("true")),
        ("exp", json!(START - 1)),
        ("exp", json!("inf")),
        ("exp", json!((START - 1) * 1000)),
        ("nbf", json!(START + 31)),
        ("iss", json!("me/")),
        ("aud", json!(["web kafka"])),
        ("token_type", json!("id")),
        ("sub", json!("")),
    ] {
        let mut claims = valid.clone();
        claims[name] = value;
        assert_eq!(introspected(options, claims.clone()), None, "{claims}");
    }
}

#[test]
fn a_claim_check_has_the_meaning_of_jayway_jsonpath() {
    let claims = json!({"org": "a1", "n": 7, "roles": ["r", "w"], "k": "\u{212a}"});
    for (check, passes) in [
        ("@.org == 'a1' && @.n > 6 && 'r' in @.roles", true),
        ("@.org == 'b' || @.roles anyof ['w', 'x']", true),
        ("!(@.org == 'b') && @.n == 8", false),
        ("@.n == '7' && @.none == null && !@.none", true),
        ("@.roles =~ /W/i && @.org =~ /a[0-9]/", true),
        ("@.org =~ /a/", false),
        ("@.k =~ /k/i", false),
        ("@.roles subsetof ['r']", false),
        ("'x' nin @.roles", true),
        ("'x' nin @.none", false),
        ("!(@.org anyof ['b'])", false),
    ] {
        // `properties` would replace a tilde, so the JAAS entry has its octal escape.
        let check = check.replace('~', r"\176");
        let user = introspected(
            &format!("oauth.custom.claim.check=\"{check}\""),
            claims.clone(),
        );
        assert_eq!(user.is_some(), passes, "{check}");
    }
}

#[test]
fn options_that_are_not_honoured_are_refused_by_name() {
    let nested = format!(
        "oauth.custom.claim.check='{}@.a{}'",
        "(".repeat(99),
        ")".repeat(99)
    );
    for option in [
        "oauth.groups.claim=groups",
        "oauth.enable.metrics=true",
        "oauth.ssl.endpoint.identification.algorithm=''",
        "oauth.refresh.token=hush",
        "oauth.chek.audience=true",
        "oauth.check.audience=hush",
        "oauth.username.prefix=a",
        "oauth.fallback.username.claim=a",
        "oauth.username.claim='[*]'",
        "oauth.read.timeout.seconds='0'",
        "oauth.jwks.endpoint.uri='https://keys'",
        "oauth.userinfo.endpoint.uri='file:/hush'",
        "oauth.server.bearer.token.location='/none'",
        "oauth.custom.claim.check='@.a size 1'",
        "oauth.custom.claim.check='!@.a == 1'",
        "oauth.custom.claim.check='@.a&&@.b'",
        "oauth.custom.claim.check='@..a'",
        "oauth.custom.claim.check=''",
        &nested,
    ] {
        let error = server(&World::with(&[]), &format!("{INTROSPECTION} {option}"))
            .unwrap_err()
            .to_string();
        assert!(
            error.contains(option.split_once('=').unwrap().0) && !error.contains("hush"),
            "{option}: {error}"
        );
    }
    let idle = server(
        &World::with(&[]),
        &format!("{INTROSPECTION} oauth.fail.fast=false"),
    )
    .unwrap();
    assert!(idle.warnings()[0].contains("oauth.fail.fast has no effect"));
}

#[test]
fn variables_and_system_properties_take_precedence() {
    let options = format!("{INTROSPECTION} oauth.username.claim=entry");
    let all = [
        ("oauth.username.claim", "property"),
        ("$OAUTH_USERNAME_CLAIM", "variable"),
    ];
    for (skipped, expected) in ["p", "v", "e"].into_iter().enumerate() {
        let world = World::with(&all[skipped..]);
        let claims =
            json!({"active": true, "exp": START, "property": "p", "variable": "v", "entry": "e"});
        publish(&world, "https://about", &claims);
        assert_eq!(
            bearer_user(&world, &server(&world, &options).unwrap(), "t").unwrap(),
            expected
        );
    }
    assert!(server(&World::with(&[("$OAUTH_GROUPS_CLAIM", "a")]), &options).is_err());
}

#[test]
fn keys_are_refreshed_and_expire_while_the_provider_is_down() {
    let (world, old, new) = (World::with(&[]), Curve::new("old"), Curve::new("new"));
    assert!(server(&world, KEYS).unwrap_err().is_provider_failure());
    let invalid = server(&world, &format!("{KEYS} oauth.jwks.expiry.seconds=1"));
    assert!(!invalid.unwrap_err().is_provider_failure());
    let server = server(&world, &format!("{KEYS} oauth.fail.fast=false")).unwrap();
    let accepts = |seconds, key: &Curve| {
        world.0.lock().unwrap().elapsed_seconds = seconds;
        bearer_user(&world, &server, &key.token(&json!({"exp": START + 9999}))).is_some()
    };
    assert!(!accepts(0, &old));
    publish_key(&world, &old);
    assert!(
        !accepts(0, &old),
        "the pause between two fetches has not passed"
    );
    assert!(accepts(1, &old) && !accepts(1, &Curve::new("old")));
    publish_key(&world, &new);
    assert!(accepts(300, &old) && !accepts(301, &old) && accepts(301, &new));
    world.0.lock().unwrap().texts.clear();
    assert!(accepts(660, &new) && !accepts(661, &new));
}

#[test]
fn a_plain_password_is_a_client_secret_or_the_users_own_token() {
    let (world, key) = (World::with(&[]), Curve::new("a"));
    publish_key(&world, &key);
    let token = key.token(&json!({}));
    publish(&world, "https://token", &json!({"access_token": token}));
    let plain = |server: &Server, name: &str, password: &str| {
        user(
            &world,
            server,
            Mechanism::Plain,
            &format!("\0{name}\0{password}"),
        )
    };
    let tokens_only = server(&world, KEYS).unwrap();
    assert_eq!(plain(&tokens_only, "alice", &token).unwrap(), "alice");
    assert_eq!(plain(&tokens_only, "bob", &token), None);
    let mut exchange = tokens_only.exchange(Mechanism::Plain).unwrap();
    let step = exchange.step(format!("\0alice\0{token}").as_bytes(), world.now(), &*world);
    assert!(step.unwrap().expires > Some(world.now()));

    let options = format!("{KEYS} oauth.token.endpoint.uri='https://token' oauth.scope='a b'");
    let with_grant = server(&world, &options).unwrap();
    assert_eq!(
        plain(&with_grant, "bob", &format!("$accessToken:{token}")),
        None
    );
    assert_eq!(plain(&with_grant, "app", "s:1").unwrap(), "alice");
    let (header, form) = world
        .0
        .lock()
        .unwrap()
        .requests
        .pop()
        .unwrap()
        .post
        .unwrap();
    assert_eq!(
        (header.expose(), &*form),
        (
            "Basic YXBwOnMlM0Ex",
            "grant_type=client_credentials&scope=a+b"
        )
    );
    let without_builder = server_with(&world, &options, "").unwrap();
    assert_eq!(plain(&without_builder, "app", "s").unwrap(), "app");
}

#[test]
fn a_client_logs_in_with_the_options_of_strimzis_login_handler() {
    let (world, key) = (World::with(&[]), Curve::new("a"));
    publish_key(&world, &key);
    let token = key.token(&json!({}));
    publish(&world, "https://token", &json!({"access_token": token}));
    world
        .0
        .lock()
        .unwrap()
        .texts
        .insert("/token".to_owned(), token.clone());
    let client = |options: &str| {
        let properties = properties(&[
            ("sasl.mechanism", "OAUTHBEARER"),
            (
                "sasl.jaas.config",
                &format!("~.oauthbearer.OAuthBearerLoginModule required {options};"),
            ),
            (
                "sasl.login.callback.handler.class",
                "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler",
            ),
        ]);
        Client::new(&properties, &world.host())
    };
    let server = server(&world, KEYS).unwrap();
    for options in [
        "oauth.token.endpoint.uri='https://token' oauth.client.id=a oauth.client.secret=b",
        "oauth.access.token.location='/token'",
        &format!("oauth.access.token='{token}'"),
    ] {
        let identity = world.log_in(&client(options).unwrap(), &server).unwrap();
        assert_eq!(identity.principal.name(), "alice");
    }
    let error = client("oauth.token.endpoint.uri='https://token' oauth.client.id=a").unwrap_err();
    assert!(
        error.reason.starts_with("oauth.client.secret must be set"),
        "{error}"
    );
}

#[test]
fn an_outage_after_a_quiet_time_finds_current_keys() {
    let (world, old, new) = (World::with(&[]), Curve::new("old"), Curve::new("new"));
    publish_key(&world, &old);
    let server = server(&world, KEYS).unwrap();
    let works = |key: &Curve| {
        bearer_user(&world, &server, &key.token(&json!({"exp": START + 9999}))).is_some()
    };
    publish_key(&world, &new);
    assert_eq!(be_quiet(&world, &server, 1000), None);
    world.0.lock().unwrap().texts.clear();
    assert!(works(&new) && !works(&old));
    assert_eq!(be_quiet(&world, &server, 1259), Some(false));
    world.0.lock().unwrap().requests.clear();
    assert!(works(&new) && !works(&old));
    assert!(
        world.0.lock().unwrap().requests.is_empty(),
        "a login has waited for the provider"
    );
    assert_eq!(be_quiet(&world, &server, 1260), Some(true));
    assert!(!works(&new));
    publish_key(&world, &new);
    assert_eq!(be_quiet(&world, &server, 1265), None);
    assert!(works(&new));
}

#[test]
fn a_failure_of_introspection_ends_without_logins_and_a_wrong_secret_is_none() {
    let world = World::with(&[("https://about", "401"), ("https://token", "401")]);
    let server = server(
        &world,
        &format!("{INTROSPECTION} oauth.token.endpoint.uri='https://token'"),
    )
    .unwrap();
    assert_eq!(
        user(&world, &server, Mechanism::Plain, "\0app\0wrong"),
        None
    );
    assert_eq!(be_quiet(&world, &server, 100), None);
    assert_eq!(bearer_user(&world, &server, "opaque"), None);
    assert_eq!(be_quiet(&world, &server, 114), None);
    assert_eq!(be_quiet(&world, &server, 115), Some(true));
    publish(&world, "https://about", &json!({"active": false}));
    assert_eq!(be_quiet(&world, &server, 120), None);
}

#[test]
fn keys_are_read_as_strimzi_reads_them() {
    let (world, key) = (World::with(&[]), Curve::new("a"));
    let standard = key.jwk()["x"]
        .as_str()
        .unwrap()
        .replace('-', "+")
        .replace('_', "/")
        + "=\n";
    for (name, value, works) in [
        ("x", json!(standard), true),
        ("key_ops", json!(["sign"]), true),
        ("key_ops", json!(["encrypt"]), false),
    ] {
        let mut jwk = key.jwk();
        (jwk["use"], jwk[name]) = ("sig".into(), value);
        publish(&world, "https://keys", &json!({"keys": [jwk]}));
        let server = server(&world, &format!("{KEYS} oauth.fail.fast=false")).unwrap();
        assert_eq!(
            bearer_user(&world, &server, &key.token(&json!({}))).is_some(),
            works,
            "{jwk}"
        );
    }
}
