//! SASL on the listeners of real processes.

mod cluster;
mod deleted_users;
mod dynamic;
pub(crate) mod peer;

use std::fs;

use ottla_protocol::messages::{ApiVersionsRequest, MetadataRequest};
use tempfile::TempDir;

use self::peer::{Peer, bearer};
use crate::{
    logins::{ADMIN_LISTENER, Logins},
    server::{self, Server, overrides},
};

const PACKAGE: &str = "org.apache.kafka.common.security";
/// `{"alg":"none"}` and `{"sub":"alice","exp":4000000000}`.
const ALICE: &str = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbGljZSIsImV4cCI6NDAwMDAwMDAwMH0.";
/// `{"sub":"alice","exp":1}`.
const ALICE_EXPIRED: &str = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbGljZSIsImV4cCI6MX0.";
/// `{"sub":"bob","exp":4000000000}`.
const BOB: &str = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJib2IiLCJleHAiOjQwMDAwMDAwMDB9.";
const INVALID_TOKEN: &str = r#"{"status":"invalid_token"}"#;

/// The settings of a node whose listener, which is named PLAINTEXT, requires SASL. `~` stands for [`PACKAGE`].
fn settings(more: &[&str]) -> Vec<String> {
    let common = [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name=PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "connection.failed.authentication.delay.ms=1",
        "listener.name.plaintext.plain.sasl.jaas.config=~.plain.PlainLoginModule required username=alice \
         password=pencil user_alice=pencil;",
        "listener.name.plaintext.oauthbearer.sasl.jaas.config=~.oauthbearer.OAuthBearerLoginModule required;",
        "listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=\
         ~.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
    ];
    common
        .iter()
        .chain(more)
        .map(|it| it.replace('~', PACKAGE))
        .collect()
}

fn start(more: &[&str]) -> Server {
    let settings = settings(more);
    let settings: Vec<&str> = settings.iter().map(String::as_str).collect();
    Server::start_with(TempDir::new().unwrap(), &settings)
}

fn assert_token_is_refused(address: &str, token: &str) {
    let mut peer = Peer::after_handshake(address, "OAUTHBEARER", 1);
    assert_eq!(
        peer.token(&bearer(token)),
        Some((0, INVALID_TOKEN.to_owned()))
    );
    assert_eq!(peer.token(b"\x01"), Some((58, INVALID_TOKEN.to_owned())));
    assert!(peer.is_closed());
}

#[test]
fn only_the_right_password_opens_a_connection() {
    let server = start(&[]);
    let mut peer = Peer::after_handshake(server.address(), "PLAIN", 1);
    let message = "Authentication failed: Invalid username or password";
    assert_eq!(
        peer.token(b"\0alice\0pencils"),
        Some((58, message.to_owned()))
    );
    assert!(peer.is_closed());
    let line = server.wait_for("Failed authentication");
    assert!(
        line.contains("\"alice\"") && !line.contains("pencil"),
        "{line}"
    );

    let mut peer = Peer::after_handshake(server.address(), "PLAIN", 0);
    peer.send_frame(b"\0alice\0pencils");
    assert!(peer.is_closed());

    let mut peer = Peer::after_handshake(server.address(), "PLAIN", 0);
    peer.send_frame(b"\0alice\0pencil");
    assert_eq!(peer.receive(), Some(Vec::new()));
    assert!(peer.is_served());
    // The session has no end, so it cannot be renewed.
    assert_eq!(peer.handshake("PLAIN", 1), Some(34));
    assert!(peer.is_served());
}

#[test]
fn steps_out_of_order_close_the_connection() {
    let server = start(&[]);
    let open = || Peer::open(server.address());
    let shaken = || Peer::after_handshake(server.address(), "PLAIN", 1);
    assert!(!open().is_served());
    assert_eq!(open().token(b"\0alice\0pencil"), None);
    assert_eq!(open().handshake("plain", 1), Some(33));
    assert_eq!(shaken().handshake("PLAIN", 1), Some(34));

    let mut peer = open();
    assert!(peer.call(0, &ApiVersionsRequest::default()).is_some());
    assert!(peer.call(0, &ApiVersionsRequest::default()).is_none());

    let mut peer = shaken();
    let refusal = peer.call(13, &MetadataRequest::default()).unwrap();
    assert_eq!(refusal["errorCode"], 34);
    assert!(peer.is_closed());

    // A second guess and a request, sent without waiting for the first refusal.
    let mut peer = shaken();
    peer.send_token(b"\0alice\0wrong");
    peer.send_token(b"\0alice\0pencil");
    peer.send(12, &MetadataRequest::default());
    assert!(peer.receive().is_some() && peer.is_closed());
}

#[test]
fn large_frames_need_a_login() {
    let server = start(&[]);
    let mut peer = Peer::open(server.address());
    peer.send_bytes(&65_537_i32.to_be_bytes());
    assert!(peer.is_closed());
    server.wait_for("announced a request of 65537 bytes");

    let mut peer = Peer::after_handshake(server.address(), "PLAIN", 1);
    assert_eq!(peer.token(b"\0alice\0pencil"), Some((0, String::new())));
    assert_eq!(peer.token(&vec![0; 100_000]).unwrap().0, 34);
}

#[test]
fn large_frames_are_refused_during_a_re_authentication() {
    let server = start(&["connections.max.reauth.ms=3600000"]);
    let renewing = || {
        let mut peer = Peer::after_handshake(server.address(), "PLAIN", 1);
        assert_eq!(peer.token(b"\0alice\0pencil"), Some((0, String::new())));
        assert_eq!(peer.handshake("PLAIN", 1), Some(0));
        peer
    };
    assert_eq!(renewing().token(&vec![0; 100_000]), None);

    let mut peer = renewing();
    assert_eq!(peer.token(b"\0alice\0pencil"), Some((0, String::new())));
    assert_eq!(peer.token(&vec![0; 100_000]).unwrap().0, 34);
}

#[test]
fn a_client_has_five_tries_to_find_a_version() {
    let server = start(&[]);
    let mut peer = Peer::open(server.address());
    // ApiVersions in version 99.
    let is_answered = |_: &u8| {
        peer.send_frame(&[0, 18, 0, 99, 0, 0, 0, 1, 0xff, 0xff, 0]);
        peer.receive().is_some()
    };
    assert_eq!((0..10).take_while(is_answered).count(), 5);
    server.wait_for("more than 5 ApiVersions requests");
}

#[test]
fn incomplete_logins_cannot_hold_much_memory_or_keep_others_out() {
    let server = start(&[
        "ottla.authentication.timeout.ms=600000",
        "sasl.server.max.receive.size=4000000",
    ]);
    let mut ordinary = Peer::after_handshake(server.address(), "PLAIN", 1);
    let _stalled = [(); 10].map(|()| {
        let mut peer = Peer::open(server.address());
        peer.send_bytes(&4_000_000_i32.to_be_bytes());
        peer.send_bytes(&vec![0; 3_999_999]);
        peer
    });
    server.wait_for("have not logged in hold too much memory");
    assert_eq!(ordinary.token(b"\0alice\0pencil"), Some((0, String::new())));
}

#[test]
fn a_stalled_login_is_closed() {
    let server = start(&["ottla.authentication.timeout.ms=1"]);
    assert!(Peer::open(server.address()).is_closed());
}

#[test]
fn an_expired_token_is_refused() {
    assert_token_is_refused(start(&[]).address(), ALICE_EXPIRED);
}

#[test]
fn a_session_ends_with_its_token_unless_the_same_user_renews_it() {
    // Within the allowed skew, a token that has just expired logs in, with a session that is over at once.
    let jaas = "listener.name.plaintext.oauthbearer.sasl.jaas.config=~.oauthbearer.OAuthBearerLoginModule required \
                unsecuredValidatorAllowableClockSkewMs='3600000';";
    let server = start(&[jaas, ADMIN_LISTENER]);
    let logins = Logins::of(&server);
    let expired = || {
        let jaas = format!(
            "{PACKAGE}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=alice \
             unsecuredLoginLifetimeSeconds='0';"
        );
        let properties = [
            ("sasl.mechanism".into(), "OAUTHBEARER".into()),
            ("sasl.jaas.config".into(), jaas),
        ];
        let client = ottla_login::client(&properties.into()).unwrap();
        let mut peer = Peer::after_handshake(server.address(), "OAUTHBEARER", 1);
        let message = client.exchange("").step(&[]).unwrap().unwrap();
        assert_eq!(peer.token(&message), Some((0, String::new())));
        peer
    };
    assert!(!expired().is_served());
    logins.expect("PLAINTEXT", [1, 0, 0, 0, 1]);

    let mut peer = expired();
    assert_eq!(peer.handshake("OAUTHBEARER", 1), Some(0));
    assert_eq!(peer.token(&bearer(ALICE)), Some((0, String::new())));
    assert!(peer.is_served());

    let mut peer = expired();
    assert_eq!(peer.handshake("OAUTHBEARER", 1), Some(0));
    let message = "Cannot change principals during re-authentication from User.alice: User.bob";
    assert_eq!(peer.token(&bearer(BOB)), Some((58, message.to_owned())));
    assert!(peer.is_closed());

    let mut peer = expired();
    assert_eq!(peer.handshake("PLAIN", 1), Some(0));
    assert_eq!(peer.token(b"\0alice\0pencil"), None);
    logins.expect("PLAINTEXT", [4, 0, 1, 2, 1]);
}

#[test]
fn logins_are_counted_by_their_outcome() {
    let server = start(&[ADMIN_LISTENER]);
    let logins = Logins::of(&server);
    logins.expect("PLAINTEXT", [0; 5]);
    let shaken = || Peer::after_handshake(server.address(), "PLAIN", 1);
    // A client that leaves, or never starts a login, has not failed one.
    drop(shaken());
    assert!(!Peer::open(server.address()).is_served());
    assert_eq!(shaken().token(b"\0alice\0pencil").unwrap().0, 0);
    logins.expect("PLAINTEXT", [1, 0, 0, 0, 0]);

    assert_eq!(shaken().token(b"\0alice\0wrong").unwrap().0, 58);
    assert_eq!(Peer::open(server.address()).handshake("X", 1), Some(33));
    assert_eq!(shaken().token(&vec![0; 100_000]), None);
    logins.expect("PLAINTEXT", [1, 3, 0, 0, 0]);
}

#[test]
fn a_listener_with_keys_refuses_an_unsigned_token() {
    let directory = TempDir::new().unwrap();
    let keys = directory.path().join("keys.json");
    // The public key of RFC 8037, A.2.
    let key = r#"{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}"#;
    fs::write(&keys, format!(r#"{{"keys":[{key}]}}"#)).unwrap();
    let url = format!("file://{}", keys.display());
    let mut command = server::command(&directory.path().join("data"), "127.0.0.1:0");
    command.args(overrides(settings(&[
        "listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=\
         ~.oauthbearer.OAuthBearerValidatorCallbackHandler",
        &format!("sasl.oauthbearer.jwks.endpoint.url={url}"),
        "sasl.oauthbearer.allow.unverified.audience=true",
        "sasl.oauthbearer.allow.unverified.issuer=true",
    ])));
    let refused = server::refused(command.env_remove("KAFKA_OPTS"));
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(
        !refused.status.success() && said.contains("allowed.urls"),
        "{said}"
    );

    command.env(
        "KAFKA_OPTS",
        format!("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={url}"),
    );
    let server = Server::spawn(command, directory);
    assert_token_is_refused(server.address(), ALICE);
    server.wait_for("its algorithm \"none\" is not accepted");
}

#[test]
fn keys_are_fetched_without_logins_and_a_fetch_that_hangs_does_not_delay_the_stop() {
    let (arrive, arrivals) = std::sync::mpsc::channel();
    let count = std::sync::atomic::AtomicUsize::new(0);
    let url = crate::mock::serve(move |_| {
        if count.fetch_add(1, std::sync::atomic::Ordering::Relaxed) > 0 {
            let (release, released) = std::sync::mpsc::channel::<()>();
            arrive.send(release).unwrap();
            released.recv().unwrap_err();
        }
        (200, r#"{"keys":[]}"#.to_owned())
    });
    let server = start(&[
        "listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=\
         io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler",
        &format!(
            "listener.name.plaintext.oauthbearer.sasl.jaas.config=~.oauthbearer.OAuthBearerLoginModule required \
             oauth.jwks.endpoint.uri='{url}' oauth.check.issuer=false oauth.jwks.refresh.seconds='1' \
             oauth.read.timeout.seconds='9999';"
        ),
    ]);
    let _held = ottla_test_wait::for_value("a second fetch", || arrivals.try_recv().ok());
    server.stop();
}
