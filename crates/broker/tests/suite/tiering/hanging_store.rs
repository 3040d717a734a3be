//! An S3 endpoint that accepts connections and never answers.

use std::net::TcpListener;

use super::support::{Tiered, eventually};

const COPIERS_IDLE: &str = "kafka_log_remote_remotelogmanager_remotelogmanagertasksavgidlepercent";

#[test]
fn a_broker_starts_serves_and_stops_while_its_store_hangs() {
    let store = TcpListener::bind("127.0.0.1:0").unwrap();
    store.set_nonblocking(true).unwrap();
    let endpoint = format!("http://{}", store.local_addr().unwrap());
    let mut tiered = Tiered::start(1, |builder| {
        builder
            .set("ottla.tiering.url", "s3://bucket/prefix/")
            .set("rsm.config.storage.s3.endpoint.url", endpoint)
            .set("rsm.config.storage.s3.region", "us-east-1")
            .set("rsm.config.storage.s3.path.style.access.enabled", true)
            .set("rsm.config.storage.aws.access.key.id", "test")
            .set("rsm.config.storage.aws.secret.access.key", "test")
            // A stop that waited for the call would never end.
            .set("rsm.config.storage.s3.api.call.timeout", 86_400_000)
            .set("rsm.config.storage.s3.api.call.attempt.timeout", 86_400_000)
    });
    tiered.produce(10);
    let mut connections = Vec::new();
    let mut await_upload = |tiered: &Tiered| {
        eventually("an upload that hangs", || {
            connections.extend(store.accept().ok());
            !connections.is_empty() && tiered.samples(1).sum(COPIERS_IDLE) < 1.0
        });
    };
    await_upload(&tiered);
    tiered.assert_readable_from(0);
    tiered.cluster.restart().unwrap();
    await_upload(&tiered);
    tiered.assert_readable_from(0);
    assert_eq!(tiered.first_local_segment(1), Some(0));
    tiered.cluster.stop().unwrap();
}
