//! Faults that the metadata does not show, and checks that could not be made.

use ottla_client::admin::partitions::ReplicaLog;

use super::*;

fn status(seen: &Observations, check: Check) -> Status {
    let checks = seen.health().checks;
    checks.iter().find(|it| it.check == check).unwrap().status
}

/// A hanging disk with one replica.
fn hanging(index: i32) -> LogDir {
    LogDir {
        error: Some(ClientError::api(ErrorCode::REQUEST_TIMED_OUT)),
        replicas: vec![ReplicaLog {
            partition: TopicPartition::new("t", index),
            size: 0,
            offset_lag: 0,
            is_future: false,
        }],
        ..disk(50 * GIB)
    }
}

#[test]
fn coordinators_are_trusted_only_if_all_are_known_to_run() {
    let mut seen = cluster();
    assert!(seen.check_coordinators().is_ok());
    seen.kill(3);
    assert!(
        seen.check_coordinators().is_err(),
        "the topic may be hidden"
    );
    seen.topology().partitions.push(Partition {
        id: TopicPartition::new("__transaction_state", 0),
        ..partition(0, &[2])
    });
    assert!(seen.check_coordinators().is_ok());
    let mut stale = seen.clone();
    stale.set_progress(1, Progress::Behind);
    assert!(stale.check_coordinators().is_err());
    seen.withdraw(2);
    assert!(seen.check_coordinators().is_err());
}

#[test]
fn a_hanging_disk_is_failing_while_a_partition_is_led_from_it() {
    let mut seen = cluster();
    seen.broker(2).directories = Ok(vec![hanging(1), disk(50 * GIB)]);
    let text = seen.expect("Failing: a disk of broker 2 hangs.", &[Cause::DiskStalled]);
    assert_contains(&text, "It still leads t-1");
    seen.broker(2).directories = Ok(vec![hanging(0), disk(50 * GIB)]);
    seen.expect("Degraded: a disk of broker 2 hangs.", &[Cause::DiskStalled]);
}

#[test]
fn a_node_cannot_stop_if_it_leaves_a_replica_on_a_bad_disk() {
    for (directories, answer) in [
        (Ok(vec![disk(0)]), Answer::No),
        (Ok(vec![hanging(0)]), Answer::No),
        (Err(timeout()), Answer::No),
        (Err(forbidden()), Answer::Unknown),
        (Ok(vec![disk(4 * GIB)]), Answer::Yes),
    ] {
        let mut seen = cluster();
        seen.broker(3).directories = directories;
        assert_eq!(seen.health().can_stop(2).answer, answer);
        assert_eq!(seen.health().can_stop(3).answer, Answer::Yes);
    }
}

#[test]
fn brokers_with_one_address_are_both_unreachable() {
    let mut seen = cluster();
    seen.broker(3).node.host = "node2".to_owned();
    let headline = "Degraded: brokers 2 and 3 advertise the same address.";
    let text = seen.expect(headline, &[Cause::BrokerUnreachable; 2]);
    assert_contains(&text, "advertised.listeners");
    assert_eq!(status(&seen, Check::Partitions), Status::Unknown);
    assert_eq!(seen.health().can_stop(2).answer, Answer::No);
    assert_eq!(seen.health().is_in_sync(3).answer, Answer::No);
    seen.fence(3);
    assert_eq!(seen.health().brokers[&2], BrokerState::Running);
}

#[test]
fn a_dead_broker_may_have_replicas_of_hidden_topics() {
    let mut seen = cluster();
    seen.topology().partitions = vec![partition(0, &[1])];
    seen.kill(2);
    let text = seen.health().to_string();
    assert_contains(&text, "It has no replicas that this user can see.");
    assert_contains(&text, "and your ACLs hide no topic");
    seen.topology = Err(timeout());
    let text = seen.health().to_string();
    assert_contains(&text, "Broker 2 is down. Start it");
    assert!(!text.contains("unregister"), "{text}");
}

#[test]
fn a_single_check_that_was_not_made_is_unknown() {
    let mut seen = cluster();
    seen.topology().omission = Some(forbidden());
    assert_eq!(status(&seen, Check::Transactions), Status::Unknown);
    assert!(seen.health().has_log_dirs());
    for id in 1..=3 {
        seen.pause(id);
    }
    assert_eq!(status(&seen, Check::Certificates), Status::Unknown);
    assert!(!seen.health().has_log_dirs());
    seen.quorum = QuorumView::Skipped(timeout());
    assert_contains(
        &seen.health().to_string(),
        "A bootstrap address has answered, but no advertised one.",
    );
}

#[test]
fn the_disks_of_a_slow_broker_are_unknown() {
    let mut seen = cluster();
    seen.broker(3).directories = Err(timeout());
    seen.broker(3).is_responsive = false;
    assert_eq!(status(&seen, Check::Disks), Status::Unknown);
    assert_eq!(seen.health().can_stop(2).answer, Answer::Unknown);
    assert!(seen.health().hangs_on_directories(3));
}

#[test]
fn a_timeout_makes_partitions_offline_only_if_the_quorum_misses_the_broker_too() {
    let mut seen = cluster();
    seen.pause(3);
    assert_eq!(seen.health().partitions.unwrap().offline, 1);
    for quorum in [quorum(&[1, 2, 3], &[]), QuorumView::Skipped(timeout())] {
        seen.quorum = quorum;
        seen.expect(
            "Unknown: broker 3 does not answer.",
            &[Cause::BrokerUnreachable],
        );
        assert_eq!(status(&seen, Check::Partitions), Status::Unknown);
        assert_eq!(seen.health().can_stop(2).answer, Answer::Unknown);
        assert_eq!(seen.health().is_in_sync(3).answer, Answer::Unknown);
    }
}

#[test]
fn brokers_behind_a_mapped_port_are_not_failing() {
    let mut seen = cluster();
    seen.broker(3).silence = Some(ClientError::Disconnected);
    seen.expect(
        "Degraded: broker 3 does not answer.",
        &[Cause::BrokerUnreachable],
    );
    for id in [1, 2] {
        seen.broker(id).silence = Some(ClientError::Disconnected);
    }
    seen.quorum = QuorumView::Skipped(ClientError::Disconnected);
    seen.topology = Err(ClientError::Disconnected);
    assert_eq!(seen.health().status, Status::Unknown);
}

#[test]
fn unread_group_offsets_are_named_and_only_a_failure_changes_the_status() {
    let mut seen = cluster();
    seen.groups.is_partial = true;
    seen.expect("Healthy.", &[]);
    assert_contains(&seen.health().checks[7].detail, "some groups not checked");
    seen.groups.omission = Some(timeout());
    seen.expect("Unknown: services could not be checked.", &[]);
}
