//! Signed tokens, the refresh of keys, and the tokens of clients.

use std::sync::Arc;

use aws_lc_rs::{
    hmac,
    rand::SystemRandom,
    rsa::KeySize,
    signature::{
        ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair,
    },
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use ottla_security::sasl::{Client, ConfigError, Host as _, Mechanism, Server};
use serde_json::{Value, json};

use crate::{
    recording,
    world::{START, World, properties},
};

const ALLOWED: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
const URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const WAIVERS: [(&str, &str); 2] = [
    ("sasl.oauthbearer.allow.unverified.audience", "true"),
    ("sasl.oauthbearer.allow.unverified.issuer", "true"),
];

fn encode(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// A token of `alice` for a minute. A null in `changes` removes a claim.
fn token(header: &Value, changes: &Value, sign: impl Fn(&[u8]) -> Vec<u8>) -> String {
    let mut claims = json!({"sub": "alice", "iat": START, "exp": START + 60});
    let all = claims.as_object_mut().unwrap();
    all.extend(changes.as_object().unwrap().clone());
    all.retain(|_, value| !value.is_null());
    let signed = format!(
        "{}.{}",
        encode(header.to_string()),
        encode(claims.to_string())
    );
    format!("{signed}.{}", encode(sign(signed.as_bytes())))
}

pub(crate) struct Curve(EcdsaKeyPair, &'static str);

impl Curve {
    pub(crate) fn new(id: &'static str) -> Self {
        Self(
            EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap(),
            id,
        )
    }

    pub(crate) fn jwk(&self) -> Value {
        let (x, y) = self.0.public_key().as_ref()[1..].split_at(32);
        json!({"kty": "EC", "kid": self.1, "crv": "P-256", "x": encode(x), "y": encode(y)})
    }

    pub(crate) fn token(&self, changes: &Value) -> String {
        let sign = |signed: &[u8]| {
            self.0
                .sign(&SystemRandom::new(), signed)
                .unwrap()
                .as_ref()
                .to_vec()
        };
        token(&json!({"alg": "ES256", "kid": self.1}), changes, sign)
    }
}

fn server(world: &Arc<World>, settings: &[&[(&str, &str)]]) -> Result<Server, ConfigError> {
    let mut broker = properties(&[
        ("sasl.enabled.mechanisms", "OAUTHBEARER"),
        (
            "listener.name.a.oauthbearer.sasl.jaas.config",
            "~.oauthbearer.OAuthBearerLoginModule required;",
        ),
        (
            "listener.name.a.oauthbearer.sasl.server.callback.handler.class",
            "~.oauthbearer.OAuthBearerValidatorCallbackHandler",
        ),
    ]);
    broker.extend(properties(&settings.concat()));
    Server::new("A", &broker, &world.host())
}

fn accepts(world: &World, server: &Server, token: &str) -> bool {
    let message = format!("n,,\x01auth=Bearer {token}\x01\x01");
    let mut exchange = server.exchange(Mechanism::OAuthBearer).unwrap();
    let step = exchange
        .step(message.as_bytes(), world.now(), world)
        .unwrap();
    match &step.identity {
        Some(identity) => assert_eq!(identity.principal.name(), "alice"),
        None => assert_eq!(step.token.unwrap(), br#"{"status":"invalid_token"}"#),
    }
    step.identity.is_some()
}

/// The token of a case in `tokens.jsonl`.
fn recorded_token(case: &str, is_strict: bool, rsa: &RsaKeyPair, curve: &Curve) -> String {
    let sign = |signed: &[u8]| {
        let mut signature = vec![0; rsa.public_modulus_len()];
        rsa.sign(
            &RSA_PKCS1_SHA256,
            &SystemRandom::new(),
            signed,
            &mut signature,
        )
        .unwrap();
        signature
    };
    let (header, none) = (json!({"alg": "RS256", "kid": "r1"}), json!({}));
    let changes = match case {
        "ES256" => return curve.token(&none),
        "RS256 without kid" => return token(&json!({"alg": "RS256"}), &none, sign),
        "RS256, unknown kid" => return token(&json!({"alg": "RS256", "kid": "zz"}), &none, sign),
        "alg none" => return token(&json!({"alg": "none", "kid": "r1"}), &none, |_| Vec::new()),
        "HS256 with the public key as secret" => {
            let key = hmac::Key::new(hmac::HMAC_SHA256, rsa.public_key().as_ref());
            let sign = |signed: &[u8]| hmac::sign(&key, signed).as_ref().to_vec();
            return token(&json!({"alg": "HS256", "kid": "r1"}), &none, sign);
        }
        "RS256, signature of another token" => return token(&header, &none, |_| sign(b"other")),
        "four parts" => return token(&header, &none, sign) + ".x",
        "RS256" if is_strict => json!({"aud": "kafka", "iss": "https://issuer"}),
        "RS256" => none,
        "expired 20 s ago" => json!({"iat": START - 100, "exp": START - 20}),
        "expired 40 s ago" => json!({"iat": START - 100, "exp": START - 40}),
        "issued in 10 minutes" => json!({"iat": START + 600, "exp": START + 900}),
        "nbf in 10 minutes" => json!({"nbf": START + 600}),
        "no exp" | "no iat" | "no sub" => json!({&case[3..]: null}),
        "blank sub" => json!({"sub": " "}),
        "scope as text" => json!({"scope": "a b"}),
        "scope as list" => json!({"scope": ["a", "b"]}),
        "aud present though none is expected" => json!({"aud": "other"}),
        "no aud" => json!({"iss": "https://issuer"}),
        "other aud" => json!({"aud": "x", "iss": "https://issuer"}),
        "aud list with one match" => json!({"aud": ["x", "kafka2"], "iss": "https://issuer"}),
        "no iss" => json!({"aud": "kafka"}),
        "iss with a trailing slash" => json!({"aud": "kafka", "iss": "https://issuer/"}),
        _ => panic!("there is no token for the case {case}"),
    };
    token(&header, &changes, sign)
}

#[test]
fn tokens_are_judged_as_recorded() {
    let (rsa, curve) = (
        RsaKeyPair::generate(KeySize::Rsa2048).unwrap(),
        Curve::new("e1"),
    );
    let public = rsa.public_key();
    let n = encode(public.modulus().big_endian_without_leading_zero());
    let keys = json!({"keys": [{"kty": "RSA", "kid": "r1", "use": "sig", "n": n, "e": "AQAB"}, curve.jwk()]});
    let file = ("/jwks", &*keys.to_string());
    let (world, url) = (
        World::with(&[file, (ALLOWED, "file:///jwks")]),
        [(URL, "file:///jwks")],
    );
    let expectations = [
        ("sasl.oauthbearer.expected.audience", "kafka, kafka2"),
        ("sasl.oauthbearer.expected.issuer", "https://issuer"),
    ];
    let lax = server(&world, &[&url, &WAIVERS]).unwrap();
    let strict = server(&world, &[&url, &expectations]).unwrap();
    for half in expectations {
        assert!(
            server(&world, &[&url, &[half]])
                .unwrap_err()
                .key
                .contains(".expected.")
        );
    }
    for line in recording("tokens.jsonl") {
        let is_strict = line["validator"].as_str().unwrap().starts_with("audience");
        let is_accepted = match line["case"].as_str().unwrap() {
            "no JWKS address" => server(&world, &[&WAIVERS]).is_ok(),
            "JWKS file, allowed-urls property unset" => {
                server(&World::with(&[file]), &[&url, &WAIVERS]).is_ok()
            }
            "JWKS file, allowed" => server(&world, &[&url, &WAIVERS]).is_ok(),
            "JWKS file that is not on the list" => {
                server(&world, &[&[(URL, "file:/jwks")], &WAIVERS]).is_ok()
            }
            case => {
                let token = recorded_token(case, is_strict, &rsa, &curve);
                accepts(&world, if is_strict { &strict } else { &lax }, &token)
            }
        };
        assert_eq!(
            is_accepted,
            line["result"] == "accepted" || line["result"] == "ok",
            "{line}"
        );
    }
}

#[test]
fn a_failure_of_the_provider_is_told_from_an_invalid_setting() {
    let url = "https://provider/keys";
    for (known, is_provider_failure) in [
        (&[(ALLOWED, url)][..], true),
        (&[(ALLOWED, url), (url, r#"{"keys": []}"#)], true),
        (&[(ALLOWED, "https://other/keys")], false),
    ] {
        let error = server(&World::with(known), &[&[(URL, url)], &WAIVERS]).unwrap_err();
        assert_eq!(error.is_provider_failure(), is_provider_failure, "{error}");
    }
}

#[test]
fn keys_are_refreshed_but_clients_cannot_flood_the_provider() {
    let (url, old, new) = (
        "https://provider/keys",
        Curve::new("old"),
        Curve::new("new"),
    );
    let set = |key: &Curve| json!({"keys": [key.jwk()]}).to_string();
    let world = World::with(&[(ALLOWED, url), (url, &set(&old))]);
    let server = server(&world, &[&[(URL, url)], &WAIVERS]).unwrap();
    let at = |seconds, published: String, key: &Curve| {
        let mut outside = world.0.lock().unwrap();
        outside.elapsed_seconds = seconds;
        outside.texts.insert(url.to_owned(), published);
        drop(outside);
        let is_accepted = accepts(&world, &server, &key.token(&json!({"exp": START + 99_999})));
        (is_accepted, world.0.lock().unwrap().requests.len())
    };
    assert_eq!(at(0, set(&old), &old), (true, 1));
    assert_eq!(at(1, set(&old), &new), (false, 2));
    assert_eq!(at(2, set(&new), &new), (false, 2));
    assert_eq!(at(11, set(&new), &new), (true, 3));
    // The keys are outdated and the provider is broken; later it has withdrawn the key.
    assert_eq!(at(4000, "<html>".to_owned(), &new), (true, 4));
    assert_eq!(at(4010, set(&old), &new), (false, 5));
}

fn client(world: &Arc<World>, url: &str) -> Client {
    let properties = properties(&[
        ("sasl.mechanism", "OAUTHBEARER"),
        (
            "sasl.jaas.config",
            "~.oauthbearer.OAuthBearerLoginModule required clientId=app extension_pool=p;",
        ),
        (
            "sasl.login.callback.handler.class",
            "~.oauthbearer.OAuthBearerLoginCallbackHandler",
        ),
        ("sasl.oauthbearer.token.endpoint.url", url),
        (
            "sasl.oauthbearer.client.credentials.client.secret",
            "pencil",
        ),
        ("sasl.oauthbearer.scope", "a b"),
    ]);
    Client::new(&properties, &world.host()).unwrap()
}

#[test]
fn a_client_shares_its_token_until_that_is_old() {
    let url = "https://provider/token";
    let world = World::with(&[
        (ALLOWED, url),
        (url, r#"{"access_token": "first", "expires_in": 100}"#),
    ]);
    let client = client(&world, url);
    let at = |seconds| {
        world.0.lock().unwrap().elapsed_seconds = seconds;
        let message = client.exchange("host").step(&[]).map(Option::unwrap).ok();
        (message, world.0.lock().unwrap().requests.len())
    };
    let first = Some(b"n,,\x01auth=Bearer first\x01pool=p\x01\x01".to_vec());
    assert_eq!((at(0), at(79)), ((first.clone(), 1), (first.clone(), 1)));
    let (authorization, form) = world.0.lock().unwrap().requests[0].post.clone().unwrap();
    assert_eq!(authorization.expose(), "Basic YXBwOnBlbmNpbA==");
    assert_eq!(form, "grant_type=client_credentials&scope=a+b");
    let shown = format!("{client:?}");
    assert!(!shown.contains("YXBwOnBlbmNpbA") && !shown.contains("pencil"));
    world.0.lock().unwrap().texts.remove(url);
    assert_eq!((at(86), at(100)), ((first, 2), (None, 3)));
}

#[test]
fn a_token_file_is_read_at_each_login() {
    let world = World::with(&[(ALLOWED, "file:/token"), ("/token", "first")]);
    let client = client(&world, "file:/token");
    world
        .0
        .lock()
        .unwrap()
        .texts
        .insert("/token".into(), "second\r\n".into());
    let message = client.exchange("host").step(&[]).unwrap().unwrap();
    assert_eq!(message, b"n,,\x01auth=Bearer second\x01pool=p\x01\x01");
}

/// Lets the time pass up to `seconds`, with a node's timer and without logins. Returns whether the first lasting failure
/// refuses clients.
pub(crate) fn be_quiet(world: &World, server: &Server, seconds: i64) -> Option<bool> {
    let providers = server.providers();
    while world.now().0 < (START + seconds) * 1000 {
        world.0.lock().unwrap().elapsed_seconds += 1;
        let due = providers.iter().filter(|it| it.is_due(world.now()));
        due.for_each(|it| it.poll(world.now()));
    }
    providers
        .iter()
        .find_map(|it| Some(it.failure(world.now())?.refuses_clients))
}

#[test]
fn the_timer_withdraws_keys_and_keeps_the_others_through_an_outage() {
    let (url, old, new) = ("https://keys?hush", Curve::new("old"), Curve::new("new"));
    let set = |key: &Curve| json!({"keys": [key.jwk()]}).to_string();
    let world = World::with(&[(ALLOWED, url), (url, &set(&old))]);
    let server = server(&world, &[&[(URL, url)], &WAIVERS]).unwrap();
    let publish = |text| world.0.lock().unwrap().texts.insert(url.to_owned(), text);
    let works = |key: &Curve| accepts(&world, &server, &key.token(&json!({"exp": START + 9999})));
    publish(set(&new));
    assert_eq!(be_quiet(&world, &server, 3600), None);
    assert_eq!(world.0.lock().unwrap().requests.len(), 2);
    publish(String::new());
    assert_eq!(be_quiet(&world, &server, 7260), Some(false));
    assert!(works(&new) && !works(&old));
    let failure = server.providers()[0].failure(world.now()).unwrap();
    assert_eq!(
        (failure.lasted.as_secs(), &*failure.error),
        (60, "https://keys is not a JSON Web Key Set")
    );
    publish(set(&new));
    assert_eq!(be_quiet(&world, &server, 7265), None);
}
