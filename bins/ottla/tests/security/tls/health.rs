//! The health check on a secured cluster.

use ottla_advisor::health::{Answer, Check, Health, Monitor, Status};

use super::*;
use crate::server::binary;

fn check(connector: Connector) -> Health {
    block_on(Monitor::new(&Admin::new(connector)).check())
}

#[test]
fn the_certificate_that_a_broker_presents_is_checked() {
    let pki = Pki::new();
    pki.issue("server.pem", "server", 10 * DAY + 3600);
    let server = pki.start("SSL", &[]);
    let address = tls_address(&server);
    let health = check(connector(&address, &pki.client(None)));
    let text = "The certificate \"CN=server\" of broker 1 expires in 10 days.";
    assert!(health.to_string().contains(text), "{health}");
    assert_eq!(health.status, Status::Degraded);

    let refused = check(connector(&address, &Pki::new().client(None)));
    assert!(
        refused
            .headline()
            .starts_with("Unknown: no broker accepts this client"),
        "{refused}"
    );
}

#[test]
fn what_the_acls_hide_does_not_pass_for_healthy() {
    let pki = Pki::new();
    let (server, address) = pki.serve(
        "SSL",
        &[
            "ssl.client.auth=required",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
        ],
    );
    let bob = || {
        check(connector(
            &address,
            &pki.client(Some(pki.issue("bob", "bob", YEAR))),
        ))
    };
    let forbidden = |health: &Health| {
        Vec::from_iter(
            health
                .checks
                .iter()
                .filter(|it| it.is_forbidden)
                .map(|it| it.check),
        )
    };
    let administer = |line: &str| {
        let mut command = binary();
        let ran = command
            .args(line.split(' '))
            .args(["--bootstrap-server", server.address()])
            .output();
        assert!(ran.unwrap().status.success(), "{line}");
    };
    administer("topics --create --topic secret");
    let health = bob();
    assert_eq!(health.status, Status::Unknown, "{health}");
    assert_eq!(
        forbidden(&health),
        [
            Check::Quorum,
            Check::Disks,
            Check::Partitions,
            Check::Transactions,
            Check::Tiering,
            Check::Services
        ]
    );

    // The log directories reveal the topic that Metadata leaves out.
    administer("acls --add --allow-principal User:CN=bob --operation describe --cluster");
    let health = (0..100)
        .map(|_| bob())
        .find(|it| forbidden(it) == [Check::Partitions, Check::Transactions])
        .unwrap();
    assert!(
        health
            .to_string()
            .contains("This user may not describe 1 topic."),
        "{health}"
    );
    assert_ne!(health.can_stop(1).answer, Answer::Yes);
}

#[test]
fn the_report_on_tiered_storage_names_only_topics_that_the_user_may_describe() {
    let (pki, bucket) = (Pki::new(), TempDir::new().unwrap());
    let url = format!("ottla.tiering.url=file://{}", bucket.path().display());
    let (server, address) = pki.serve(
        "SSL",
        &[
            "ssl.client.auth=required",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
            "rlmm.config.remote.log.metadata.topic.num.partitions=1",
            &url,
        ],
    );
    let administer = |line: &str| {
        let mut command = binary();
        command
            .args(line.split(' '))
            .args(["--bootstrap-server", server.address()]);
        assert!(command.output().unwrap().status.success(), "{line}");
    };
    let bob = connector(&address, &pki.client(Some(pki.issue("bob", "bob", YEAR))));
    let partitions = ["open", "secret"].map(|it| TopicPartition::new(it, 0));
    let report = || {
        block_on(ottla_advisor::tiering::describe(
            &Admin::new(bob.clone()),
            1,
            &partitions,
        ))
    };
    for name in ["open", "secret"] {
        administer(&format!(
            "topics --create --topic {name} --config remote.storage.enable=true"
        ));
    }
    let refusal = report().unwrap_err().code();
    assert_eq!(refusal, Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
    let scrub = || block_on(Admin::new(bob.clone()).describe_scrub(1));
    assert_eq!(scrub().unwrap_err().code(), refusal);

    let allow = "acls --add --allow-principal User:CN=bob --operation describe";
    administer(&format!("{allow} --topic open"));
    administer(&format!("{allow} --cluster"));
    let mut reports = (0..500).filter_map(|_| report().ok().flatten());
    let report = reports.find(|it| it.led_partitions == 2).unwrap();
    assert_eq!(
        Vec::from_iter(report.partitions.iter().map(|it| &*it.topic)),
        ["open"]
    );
    assert!(scrub().unwrap().unwrap().damaged.is_empty());
}
