//! The active controller's probe of a broker-only node whose heartbeat connection was closed.

use std::time::Duration;

use ottla_config::SecurityProtocol::{self, Plaintext, SaslPlaintext, SaslSsl, Ssl};
use ottla_interbroker::{LinkEvent, LinkOrder};
use ottla_metadata::{
    commands::{BrokerHeartbeat, RegisterBroker},
    state::{Endpoint, supported_features},
};
use ottla_protocol::{
    ApiKey, encode_response,
    messages::{ApiVersionsResponse, api_versions_response::ApiVersion},
    parse_request,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{BrokerEpoch, BrokerId, Uuid};

use super::{CLUSTER, Member};

const BROKER: BrokerId = BrokerId(7);
const FIRST_PORT: u16 = 100;

/// A controller, and a broker with listeners on consecutive ports.
struct Scene {
    controller: Member,
    uses_tls: bool,
    listeners: Vec<SecurityProtocol>,
    epoch: BrokerEpoch,
    /// Requests after the first on a connection. A node logs in before it sends these.
    later_requests: usize,
    open_connections: usize,
}

impl Scene {
    fn new(own: SecurityProtocol, listeners: &[SecurityProtocol]) -> Self {
        let protocols = format!("PLAINTEXT:PLAINTEXT,CONTROLLER:{}", own.name());
        let mut controller = Member::leader(&[
            ("listener.security.protocol.map", &protocols),
            ("sasl.enabled.mechanisms", "PLAIN"),
            ("sasl.mechanism.controller.protocol", "PLAIN"),
        ]);
        let endpoint = |(protocol, port): (&SecurityProtocol, u16)| Endpoint {
            name: protocol.name().to_owned(),
            host: "broker".to_owned(),
            port,
            security_protocol: protocol.id(),
        };
        let reply = controller.decide(MetadataCommand::RegisterBroker(RegisterBroker {
            cluster_id: CLUSTER.to_owned(),
            broker: BROKER,
            // The end marks a broker that sends heartbeats promptly.
            incarnation_id: Uuid(*b"0123456789abottl"),
            listeners: listeners.iter().zip(FIRST_PORT..).map(endpoint).collect(),
            features: supported_features(),
            rack: None,
            log_dirs: vec![Uuid([7; 16])],
            previous_broker_epoch: BrokerEpoch::NONE,
        }));
        let Some(MetadataReply::RegisteredBroker(Ok(epoch))) = reply else {
            panic!("{reply:?}");
        };
        heartbeat(&mut controller, epoch);
        Self {
            controller,
            uses_tls: own.uses_tls(),
            listeners: listeners.to_vec(),
            epoch,
            later_requests: 0,
            open_connections: 0,
        }
    }

    /// Carries out the controller's orders as the broker's listeners would.
    fn serve(&mut self, is_alive: bool) {
        let mut protocol = Plaintext;
        while !self.controller.orders.is_empty() {
            let (link, event) = match self.controller.orders.remove(0) {
                LinkOrder::Connect { link, address } => {
                    protocol = self.listeners[usize::from(address.port - FIRST_PORT)];
                    // The controller's trust store is meant for controllers, so a TLS handshake fails too.
                    if is_alive && !self.uses_tls && !protocol.uses_tls() {
                        self.open_connections += 1;
                        (link, LinkEvent::Connected)
                    } else {
                        (link, LinkEvent::Closed)
                    }
                }
                LinkOrder::Send { link, frame } => {
                    let frame = frame.to_vec().unwrap();
                    let (header, _) = parse_request(&frame[4..]).unwrap();
                    let is_first = header.correlation_id == 0;
                    self.later_requests += usize::from(!is_first);
                    if is_first || protocol == Plaintext {
                        let response = versions(header.request_api_version, header.correlation_id);
                        (link, LinkEvent::Frame(response))
                    } else {
                        (link, LinkEvent::Closed)
                    }
                }
                LinkOrder::Close { .. } => {
                    self.open_connections -= 1;
                    continue;
                }
            };
            let now = self.controller.now;
            self.controller.quorum.link_event(now, link, event);
            self.controller.turn();
        }
    }

    /// Milliseconds for which the broker stays unfenced after the loss of its heartbeat connection.
    fn grace_ms(&mut self, is_alive: bool) -> u64 {
        let step = |scene: &mut Self| {
            scene.controller.now.mono = scene.controller.now.mono + Duration::from_millis(10);
            scene.controller.turn();
            let cluster = scene.controller.quorum.image().cluster();
            cluster.broker(BROKER).unwrap().fenced
        };
        assert!(!step(self));
        self.controller
            .decide(MetadataCommand::LostContact(BROKER, self.epoch));
        self.serve(is_alive);
        (0..1000).find(|_| step(self)).unwrap() * 10
    }
}

fn heartbeat(controller: &mut Member, epoch: BrokerEpoch) {
    controller.decide(MetadataCommand::Heartbeat(BrokerHeartbeat {
        broker: BROKER,
        broker_epoch: epoch,
        metadata_offset: controller.quorum.image().position().offset,
        want_fence: false,
        want_shut_down: false,
        offline_log_dirs: Vec::new(),
        cordoned_log_dirs: None,
    }));
}

fn versions(version: i16, correlation_id: i32) -> Vec<u8> {
    let response = ApiVersionsResponse {
        api_keys: vec![ApiVersion {
            api_key: ApiKey::API_VERSIONS.0,
            max_version: 3,
            ..ApiVersion::default()
        }],
        ..ApiVersionsResponse::default()
    };
    let frame = encode_response(version, correlation_id, &response).unwrap();
    frame.to_vec().unwrap().split_off(4)
}

#[test]
fn a_live_broker_gets_the_whole_grace_period_and_no_credentials() {
    let all = [SaslPlaintext, Ssl, SaslSsl, Plaintext];
    for own in all {
        for listener in all {
            let mut scene = Scene::new(own, &[listener]);
            assert_eq!(scene.grace_ms(true), 500, "{own:?} to {listener:?}");
            let left = (scene.later_requests, scene.open_connections);
            assert_eq!(left, (0, 0), "{own:?} to {listener:?}");
        }
    }
}

#[test]
fn a_dead_broker_is_fenced_early_if_it_can_be_probed_without_tls() {
    for (own, listeners, grace_ms) in [
        (Plaintext, &[Plaintext][..], 50),
        (Plaintext, &[Ssl, SaslPlaintext], 50),
        (SaslPlaintext, &[Plaintext], 50),
        (Plaintext, &[Ssl, SaslSsl], 500),
        (Ssl, &[Plaintext, Ssl], 500),
    ] {
        let found = Scene::new(own, listeners).grace_ms(false);
        assert_eq!(found, grace_ms, "{own:?} to {listeners:?}");
    }
}

#[test]
fn a_broker_whose_heartbeat_has_timed_out_is_fenced_early_only_if_it_is_dead() {
    // The heartbeats that arrive after the delay, and before the closing is reported.
    for late in 0..4 {
        for (listener, is_alive) in [(Plaintext, true), (Ssl, true), (Plaintext, false)] {
            let mut scene = Scene::new(Plaintext, &[listener]);
            // A jump of the clock past a periodic task would count as a suspension of the controller.
            for _ in 0..60 {
                scene.controller.now.mono = scene.controller.now.mono + Duration::from_millis(100);
                scene.controller.turn();
            }
            (0..late).for_each(|_| heartbeat(&mut scene.controller, scene.epoch));
            let grace_ms = scene.grace_ms(is_alive);
            assert!(
                if is_alive {
                    grace_ms > 2900
                } else {
                    grace_ms == 50
                },
                "{late}, {listener:?}: {grace_ms}"
            );
        }
    }
}
