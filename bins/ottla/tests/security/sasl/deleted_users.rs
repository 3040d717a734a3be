//! The end of a deleted user's access: connections, delegation tokens and HTTP logins.

use std::{io::Read as _, time::Duration};

use ottla_protocol::messages::{
    ApiVersionsRequest, FetchRequest,
    fetch_request::{FetchPartition, FetchTopic},
};
use ottla_test_wait as wait;
use ottla_tls::{Settings, https_agent, ureq};
use tempfile::TempDir;

use super::{PACKAGE, peer::Peer};
use crate::{
    server::{Server, free_address, tool::run},
    shell::write,
};

/// `alice:pencil`.
const ALICE: &str = "Basic YWxpY2U6cGVuY2ls";
const LOGIN: &str = "username=alice password=pencil";

/// A node with the user alice and the topic `events`. Its inter-broker listener needs no login.
struct Site {
    server: Server,
    /// The addresses of the SASL listener, the controller, the console, the registry and the REST proxy.
    addresses: [String; 5],
    agent: ureq::Agent,
}

impl Site {
    fn start() -> Self {
        let addresses = [(); 5].map(|()| free_address().to_string());
        let [client, controller, console, registry, rest] = &addresses;
        let listeners = format!(
            "listeners=PLAINTEXT://127.0.0.1:0,CLIENT://{client},CONTROLLER://{controller}"
        );
        let jaas = format!(
            "scram-sha-256.sasl.jaas.config={PACKAGE}.scram.ScramLoginModule required username=a password=b;"
        );
        let settings = [
            &listeners,
            &format!("advertised.{listeners}"),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            &format!("controller.quorum.bootstrap.servers={controller}"),
            "sasl.enabled.mechanisms=SCRAM-SHA-256",
            "sasl.mechanism.controller.protocol=SCRAM-SHA-256",
            &format!("listener.name.client.{jaas}"),
            &format!("listener.name.controller.{jaas}"),
            "delegation.token.secret.key=secret",
            &format!("ottla.admin.listener={console}"),
            &format!("ottla.schema.registry.listener={registry}"),
            &format!("ottla.rest.proxy.listener={rest}"),
        ];
        let site = Self {
            server: Server::start_with(TempDir::new().unwrap(), &settings),
            addresses,
            agent: https_agent(&Settings::default(), Duration::from_secs(120)).unwrap(),
        };
        site.server.wait_for("Kafka Server started");
        run(
            site.server.address(),
            "topics create events --bootstrap-server {B}",
        )
        .ok();
        site.alter("alice --add-config SCRAM-SHA-256=[password=pencil]");
        site
    }

    fn alter(&self, change: &str) {
        run(
            self.server.address(),
            &format!("configs --bootstrap-server {{B}} --alter --user {change}"),
        )
        .ok();
    }

    /// Runs `ottla delegation-tokens` as the user whose password is `pencil`.
    fn tokens(&self, user: &str, arguments: &str) -> String {
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n\
             sasl.jaas.config={PACKAGE}.scram.ScramLoginModule required username={user} password=pencil;"
        );
        write(self.server.directory(), "client.properties", &text);
        let file = self.server.directory().join("client.properties");
        run(
            &self.addresses[0],
            &format!(
                "delegation-tokens --bootstrap-server {{B}} --command-config {} {arguments}",
                file.display()
            ),
        )
        .ok()
    }

    /// The JAAS options and the HMAC of a new token that alice requests.
    fn token(&self, more: &str) -> (String, String) {
        let out = self.tokens(
            "alice",
            &format!("--create --max-life-time-period -1 {more}"),
        );
        let mut row = out
            .lines()
            .rfind(|it| it.contains("=="))
            .unwrap()
            .split_whitespace();
        let (id, hmac) = (row.next().unwrap(), row.next().unwrap());
        (
            format!("username=\"{id}\" password=\"{hmac}\" tokenauth=true"),
            hmac.to_owned(),
        )
    }

    fn status(&self, site: usize, path: &str, header: (&str, &str)) -> u16 {
        let request = self
            .agent
            .get(format!("http://{}{path}", self.addresses[site]));
        let request = request
            .header(header.0, header.1)
            .config()
            .http_status_as_error(false)
            .build();
        request.call().unwrap().status().as_u16()
    }

    /// The cookie of a new console session of alice.
    fn console_session(&self) -> String {
        let url = format!("http://{}/login", self.addresses[2]);
        let form = self
            .agent
            .get(&url)
            .call()
            .unwrap()
            .body_mut()
            .read_to_string()
            .unwrap();
        let csrf = form
            .split_once("name=\"csrf\" value=\"")
            .unwrap()
            .1
            .split('"')
            .next()
            .unwrap();
        let fields = [
            ("csrf", csrf),
            ("mechanism", "SCRAM-SHA-256"),
            ("user", "alice"),
            ("password", "pencil"),
        ];
        let answer = self.agent.post(&url).send_form(fields).unwrap();
        answer.headers()["set-cookie"]
            .to_str()
            .unwrap()
            .split(';')
            .next()
            .unwrap()
            .to_owned()
    }
}

/// A connection that has logged in with these JAAS options; `None` if they are refused.
fn log_in(address: &str, options: &str) -> Option<Peer> {
    let properties = [
        ("sasl.mechanism".into(), "SCRAM-SHA-256".into()),
        (
            "sasl.jaas.config".into(),
            format!("{PACKAGE}.scram.ScramLoginModule required {options};"),
        ),
    ];
    let mut exchange = ottla_login::client(&properties.into())
        .unwrap()
        .exchange("");
    let (mut peer, mut challenge) = (
        Peer::after_handshake(address, "SCRAM-SHA-256", 1),
        String::new(),
    );
    while let Some(token) = exchange.step(challenge.as_bytes()).unwrap() {
        challenge = peer.token(&token).filter(|(code, _)| *code == 0)?.1;
    }
    Some(peer)
}

/// A fetch that waits for the first record of `events`, for longer than any test.
fn endless_fetch() -> FetchRequest<'static> {
    let partition = FetchPartition {
        partition_max_bytes: 1000,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: "events".into(),
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    FetchRequest {
        max_wait_ms: i32::MAX,
        min_bytes: 1,
        topics: vec![topic],
        ..FetchRequest::default()
    }
}

#[test]
fn connections_and_tokens_end_with_the_last_credential() {
    let site = Site::start();
    let [client, controller, ..] = &site.addresses;
    site.alter("bob --add-config SCRAM-SHA-256=[password=pencil]");
    let (own, requested) = (site.token("").0, site.token("--owner-principal User:bob").0);
    let logins = [
        (client, LOGIN),
        (controller, LOGIN),
        (client, &own),
        (client, &requested),
    ];
    let mut peers = logins.map(|(address, options)| log_in(address, options).unwrap());
    let mut bob = log_in(client, "username=bob password=pencil").unwrap();

    site.alter("alice --add-config SCRAM-SHA-256=[password=crayon]");
    site.alter("alice --add-config SCRAM-SHA-512=[password=crayon]");
    site.alter("alice --delete-config SCRAM-SHA-256");
    for peer in &mut peers {
        assert!(peer.call(0, &ApiVersionsRequest::default()).is_some());
    }

    peers[0].send(12, &endless_fetch());
    site.alter("alice --delete-config SCRAM-SHA-512");
    site.alter("alice --add-config SCRAM-SHA-256=[password=pencil]");
    assert_eq!(peers.each_mut().map(Peer::is_closed), [true; 4]);
    site.server
        .wait_for("its user \"alice\" is no longer valid");
    assert!(log_in(client, &own).is_none() && log_in(client, &requested).is_none());
    assert!(bob.is_served() && log_in(client, LOGIN).unwrap().is_served());
}

#[test]
fn the_connections_of_a_token_end_when_it_is_removed_or_expires() {
    let site = Site::start();
    let mut own = log_in(&site.addresses[0], LOGIN).unwrap();
    for period in [-1, 500] {
        let (options, hmac) = site.token("");
        let mut peer = log_in(&site.addresses[0], &options).unwrap();
        site.tokens(
            "alice",
            &format!("--expire --hmac {hmac} --expiry-time-period {period}"),
        );
        assert!(peer.is_closed());
    }
    assert!(own.is_served());
}

#[test]
fn http_logins_end_with_their_user_even_if_it_is_created_again() {
    let site = Site::start();
    let (rest, login) = (
        format!("http://{}", site.addresses[4]),
        ("Authorization", ALICE),
    );
    for is_created_again in [true, false] {
        let cookie = site.console_session();
        let create = site
            .agent
            .post(format!("{rest}/consumers/group"))
            .header(login.0, login.1);
        create
            .content_type("application/vnd.kafka.v2+json")
            .send(format!(r#"{{"name":"{is_created_again}"}}"#))
            .unwrap();
        let instance = format!("/consumers/group/instances/{is_created_again}/subscription");
        let events = site
            .agent
            .get(format!("{rest}/topics/events/events"))
            .header(login.0, login.1)
            .call()
            .unwrap();
        let statuses = || {
            [
                site.status(2, "/topics", ("Cookie", &cookie)),
                site.status(3, "/subjects", login),
                site.status(4, "/topics", login),
                site.status(4, &instance, login),
            ]
        };
        wait::until("all services answer", || statuses() == [200; 4]);

        site.alter("alice --delete-config SCRAM-SHA-256");
        let mut expected = [401; 4];
        if is_created_again {
            site.alter("alice --add-config SCRAM-SHA-256=[password=pencil]");
            expected = [401, 200, 200, 404];
        }
        wait::retry(|| {
            let found = statuses();
            (found == expected)
                .then_some(())
                .ok_or_else(|| format!("{found:?}"))
        });
        let mut text = String::new();
        events
            .into_body()
            .into_reader()
            .read_to_string(&mut text)
            .unwrap();
        assert!(text.contains("event: failure"), "{text}");
    }
}
