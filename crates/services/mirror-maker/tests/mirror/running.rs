//! Starting, observing and stopping a mirror.

use ottla_broker::{Broker, SecurityProtocol};
use ottla_mirror_maker::MirrorError;

use crate::harness::{Clusters, stop, until, until_status};

#[tokio::test(flavor = "multi_thread")]
async fn an_unreachable_cluster_is_reported_until_it_returns() {
    let mut clusters = Clusters::start(&[]);
    clusters.a.kill_node(1).unwrap();
    let mirror = clusters
        .mirror("A->B.enabled = true\nadmin.timeout.ms = 300\nemit.heartbeats.enabled = false");
    let source = || mirror.status().clusters.remove(0);

    let names_cause = |error: &String| error.contains("could not be established");
    until("the cause", async || source().error.filter(names_cause)).await;
    assert!(!source().is_reachable);

    clusters.a.start_node(1).unwrap();
    until("the source", async || source().is_reachable.then_some(())).await;
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_password_ends_the_mirror_with_an_error() {
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    let secured = Broker::builder()
        .security_protocol(SecurityProtocol::SaslPlaintext)
        .set("sasl.enabled.mechanisms", "PLAIN")
        .set(
            "listener.name.sasl_plaintext.plain.sasl.jaas.config",
            format!(r#"{module} user_mirror="right";"#),
        );
    let clusters = Clusters::of(Broker::builder(), secured);
    let mirror = |password: &str| {
        clusters.mirror(&format!(
            r#"A->B.enabled = true
               B.security.protocol = SASL_PLAINTEXT
               B.sasl.mechanism = PLAIN
               B.sasl.jaas.config = {module} username="mirror" password="{password}";"#
        ))
    };

    let mut refused = mirror("wrong");
    let error = refused.failed().await;
    assert!(
        matches!(&error, MirrorError::Authentication { cluster, .. } if cluster == "B"),
        "{error}"
    );
    stop(refused).await;

    let accepted = mirror("right");
    until_status(&accepted, "a heartbeat", |it| it.counts.heartbeats > 0).await;
    stop(accepted).await;
}
