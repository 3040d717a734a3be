//! The `lenient` archive: stored settings and a stored batch that a node refuses when they are written today.

use ottla_protocol::messages::ConsumerGroupHeartbeatRequest;
use ottla_test_wait as wait;

use super::{
    EARLIEST, Server, call, check_records,
    features::{check_prints, tool},
    list_offset, start_with, unpack,
};
use crate::server::tool::{command, finish};

/// Starts the archived node, which then applies retention without delay.
fn start() -> Server {
    let settings = [
        "log.initial.task.delay.ms=0",
        "log.retention.check.interval.ms=50",
    ];
    start_with(unpack("5fcdac0f-lenient-stopped"), &settings)
}

fn await_start_offset(server: &Server, topic: &str, offset: i64) {
    wait::until("retention has deleted the records", || {
        list_offset(server, topic, 0, EARLIEST) == offset
    });
}

#[test]
fn refused_values_that_5fcdac0f_has_stored_keep_their_effect() {
    let server = start();
    // Only the topic's own `retention.ms` deletes its records, because the cluster's default keeps all.
    await_start_offset(&server, "expiring", 3);
    // A later deletion shows that the first round of retention has ended, and has thus passed the other topics.
    let line = "produce expiring --bootstrap-server {B}";
    finish(&mut command(server.address(), line), "value-3\n").ok();
    tool(
        &server,
        "configs --alter --topic expiring --add-config retention.ms=1",
    );
    await_start_offset(&server, "expiring", 4);
    check_records(&server, ("kept", 0), "read_committed", 0..3);
    check_records(&server, ("linked", 0), "read_committed", 0..3);

    let join = ConsumerGroupHeartbeatRequest {
        group_id: "billing".into(),
        member_id: "member".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["kept".into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    };
    // The tool finds the group's coordinator, which creates `__consumer_offsets`.
    tool(
        &server,
        "consume kept --group readers --from-beginning --max-messages 1",
    );
    assert_eq!(call(&server, 1, &join, "")["heartbeatIntervalMs"], 7001);

    let subscription = "client-metrics --describe --name named-group";
    check_prints(&server, subscription, &["match=client_id=(?P<n>a)"]);
    server.stop();
}

#[test]
fn health_and_check_name_the_refused_values_that_5fcdac0f_has_stored() {
    let server = start();
    let findings = [
        "retention.ms is a setting of a topic",
        "min.insync.replica",
        "log.retention.ms has the invisible character U+00A0",
        "consumer.heartbeat.interval.ms has the invisible character U+00A0",
        "com.example.Missing",
        "client_id=(?P<n>a)",
    ];
    let health = finish(
        &mut command(server.address(), "health --bootstrap-server {B}"),
        "",
    );
    let start = crate::server::command(server.directory(), server.address());
    let check = format!("{:?}", crate::server::check(&start, &[]).1);
    for finding in findings {
        assert!(health.out.contains(finding), "{finding}\n{}", health.out);
        assert!(check.contains(finding), "{finding}\n{check}");
    }
    // The other stored mistakes do not block the correction of one.
    tool(
        &server,
        "configs --alter --broker-defaults --delete-config retention.ms",
    );
    server.stop();
}
