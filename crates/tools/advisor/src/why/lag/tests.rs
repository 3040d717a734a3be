use ottla_client::{
    BrokerNode,
    admin::{
        groups::{GroupDescription, GroupMember, GroupState, PartitionLag},
        quotas::{EntityType, QuotaEntity},
    },
};

use super::{explain::explain, *};
use crate::why::Cause;

fn id(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

/// A stable group with one member, and the committed and end offset of each partition.
fn group(positions: &[(i64, i64)]) -> GroupLag {
    let position = |(committed, end): &(i64, i64)| PartitionLag {
        committed: Some(*committed),
        end: Some(*end),
        lag: Some(end - committed),
        ..PartitionLag::default()
    };
    let partitions = BTreeMap::from_iter((0..).map(id).zip(positions.iter().map(position)));
    let member = GroupMember {
        client_id: "app\x1b".into(),
        host: "/10.0.0.7".into(),
        assignment: partitions.keys().cloned().collect(),
        ..GroupMember::default()
    };
    let group = GroupDescription {
        id: "-g 1".into(),
        kind: GroupKind::Consumer,
        protocol_type: "consumer".into(),
        state: GroupState::Stable,
        coordinator: BrokerNode {
            id: 1,
            host: "h".into(),
            port: 1,
            rack: None,
            is_fenced: false,
        },
        assignor: None,
        epoch: None,
        target_epoch: None,
        members: vec![member],
        topology: None,
    };
    GroupLag::new(group, partitions)
}

fn watched(before: &[(i64, i64)], now: &[(i64, i64)]) -> Facts {
    Facts::new(group(now), Some((group(before), Duration::from_secs(10))))
}

#[track_caller]
fn check(facts: &Facts, causes: &[Cause], words: &str) {
    let diagnosis = explain(facts);
    let text = diagnosis.to_string();
    assert_eq!(
        Vec::from_iter(diagnosis.findings.iter().map(|it| it.cause)),
        causes,
        "{text}"
    );
    assert!(text.contains(words) && !text.contains('\x1b'), "{text}");
}

#[test]
fn the_pause_after_a_change_of_leader_is_not_the_fault_of_the_workers() {
    let mut facts = watched(&[(5, 9)], &[(5, 9)]);
    facts.now.group.kind = GroupKind::Share;
    check(&facts, &[Cause::Stalled], "Read its log");
    facts.taken_over.insert(id(0));
    check(&facts, &[Cause::LeaderChange], "No action is needed");
}

#[test]
fn rates_tell_a_slow_group_from_one_that_recovers() {
    check(&watched(&[(5, 5)], &[(9, 9)]), &[], "has no lag");
    check(
        &watched(&[(0, 900)], &[(300, 1000)]),
        &[Cause::CatchingUp],
        "in about 35 s",
    );
    check(
        &watched(&[(90, 100)], &[(180, 200)]),
        &[Cause::KeepingUp],
        "keeps up",
    );
    // The lag of such a group rises and falls with the time of its commits.
    check(
        &watched(&[(70, 100)], &[(195, 200)]),
        &[Cause::KeepingUp],
        "",
    );
    check(
        &watched(&[(0, 900)], &[(10, 1000)]),
        &[Cause::TooSlow],
        "more consumers do not help",
    );
    let two = watched(&[(0, 900), (0, 900)], &[(10, 1000), (10, 1000)]);
    check(
        &two,
        &[Cause::TooSlow],
        "2.0 records/s, and 20.0 records/s arrive. It is too slow to catch up. Add consumers",
    );
    let unwatched = Facts::new(group(&[(0, 9)]), None);
    check(&unwatched, &[Cause::Behind], "ottla why lag -- '-g 1'");
}

#[test]
fn a_member_that_reads_one_partition_after_another_is_judged_as_a_whole() {
    let mut slow = watched(&[(0, 500); 3], &[(50, 520), (0, 520), (0, 520)]);
    let rates = "5.0 records/s, and 6.0 records/s arrive";
    check(&slow, &[Cause::TooSlow], rates);
    check(&slow, &[Cause::TooSlow], "did not advance in t-1, t-2");
    // A new group has no offsets in the partitions that it has not reached.
    for sample in [&mut slow.now, &mut slow.earlier.as_mut().unwrap().0] {
        let position = sample.partitions.get_mut(&id(2)).unwrap();
        (position.committed, position.lag) = (None, None);
    }
    slow.log_starts.insert(id(2), 0);
    check(&slow, &[Cause::TooSlow], rates);
    let fast = watched(&[(0, 500); 3], &[(500, 500), (250, 500), (0, 500)]);
    check(&fast, &[Cause::CatchingUp], "in about 10 s");
}

#[test]
fn a_fast_member_hides_neither_a_slow_nor_a_stuck_one() {
    let mut facts = watched(&[(0, 900); 3], &[(800, 900), (1, 910), (0, 900)]);
    let member = |index: i32| GroupMember {
        id: index.to_string(),
        assignment: vec![id(index)],
        ..GroupMember::default()
    };
    facts.now.group.members = (0..3).map(member).collect();
    let causes = [Cause::Stalled, Cause::TooSlow, Cause::CatchingUp];
    check(&facts, &causes, "has advanced in no partition");
}

#[test]
fn a_skip_needs_evidence_against_one_record() {
    let skips = |change: fn(&mut Facts)| {
        let mut facts = watched(&[(9, 9), (7, 50), (3, 4)], &[(20, 20), (7, 60), (4, 4)]);
        facts.earlier.as_mut().unwrap().1 = Duration::from_secs(35);
        facts.is_cluster_sound = true;
        change(&mut facts);
        let text = explain(&facts).to_string();
        let skips = text.contains("'--group=-g 1' --reset-offsets --topic t:1 --to-offset 8");
        assert!(!skips || text.contains("or add --force"), "{text}");
        skips
    };
    assert!(skips(|_| {}));
    assert!(!skips(|it| it.is_cluster_sound = false));
    assert!(!skips(|it| it.earlier.as_mut().unwrap().1 = LAG_INTERVAL));
    assert!(!skips(|it| it.now.group.members[0].id = "new".into()));
    assert!(!skips(|it| it.now = group(&[(9, 9), (7, 60)])));
    assert!(!skips(|it| it.now = group(&[(20, 20), (7, 60), (3, 4)])));
    assert!(!skips(|it| it.local_starts.extend([(id(1), 8)])));
}

#[test]
fn no_offset_is_to_be_reset_during_a_fault_of_the_cluster() {
    let mut facts = watched(&[(7, 50), (9, 5)], &[(7, 60), (9, 5)]);
    facts.cluster_fault = Some("Failing: no quorum.".to_owned());
    check(
        &facts,
        &[Cause::ClusterFault, Cause::OffsetOutOfRange],
        "no quorum",
    );
    assert!(!explain(&facts).to_string().contains("--reset-offsets"));
}

#[test]
fn the_state_of_the_group_and_its_partitions_comes_before_rates() {
    let with = |change: fn(&mut GroupLag)| {
        let mut facts = watched(&[(3, 9)], &[(3, 9)]);
        facts.log_starts.insert(id(0), 0);
        change(&mut facts.now);
        facts
    };
    check(
        &with(|it| it.group.state = GroupState::PreparingRebalance),
        &[Cause::Rebalancing],
        "--members",
    );
    check(
        &with(|it| it.group.members[0].assignment.clear()),
        &[Cause::Unassigned],
        "--delete-offsets",
    );
    check(
        &with(|it| *it = group(&[(12, 9)])),
        &[Cause::OffsetOutOfRange],
        "truncated or recreated",
    );
    let uncommitted = with(|it| {
        it.partitions.insert(
            id(0),
            PartitionLag {
                end: Some(9),
                ..PartitionLag::default()
            },
        );
    });
    check(&uncommitted, &[Cause::NoCommits], "enable.auto.commit");
    let offline = with(|it| {
        let error = Some(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE));
        it.partitions.insert(
            id(0),
            PartitionLag {
                error,
                ..PartitionLag::default()
            },
        );
    });
    check(&offline, &[Cause::NoLeader], "ottla why under-replicated");
}

#[test]
fn a_trailing_marker_is_no_stall() {
    let mut facts = watched(&[(8, 9)], &[(8, 9)]);
    let producer = ProducerState {
        producer_id: 4,
        producer_epoch: 0,
        last_sequence: 7,
        last_timestamp_ms: 0,
        coordinator_epoch: Some(0),
        transaction_start_offset: None,
    };
    facts.producers.insert(id(0), vec![producer]);
    check(&facts, &[Cause::TransactionMarker], "No action");
}

#[test]
fn only_the_quotas_of_the_slow_members_are_named() {
    let mut facts = watched(&[(0, 900)], &[(10, 1000)]);
    let quota = |client: &str| Quotas {
        entity: QuotaEntity::named(EntityType::ClientId, client),
        values: vec![("consumer_byte_rate".into(), 1024.0)],
    };
    facts.quotas.push(quota("other"));
    check(&facts, &[Cause::TooSlow], "");
    facts.quotas.push(quota("app\x1b"));
    check(
        &facts,
        &[Cause::TooSlow, Cause::Quota],
        "allows 1024 bytes/s for client-id \"app",
    );
}

#[test]
fn partitions_without_a_commit_make_the_lag_a_lower_bound() {
    let mut group = group(&[(5, 9), (0, 30), (0, 30), (0, 0)]);
    assert_eq!(group.total_text(), "64");
    for position in group.partitions.values_mut().skip(1) {
        (position.committed, position.lag) = (None, None);
    }
    assert_eq!(group.total_text(), "at least 4; 2 partitions unknown");
    let summary = explain(&Facts::new(group, None)).summary;
    let expected = "is at least 4 records behind, in 1 of 4 partitions; 2 partitions unknown.";
    assert!(summary.contains(expected), "{summary}");
}

#[test]
fn a_mirror_is_told_from_a_consumer_with_a_similar_name() {
    for (name, client, committed, cause) in [
        (
            "east-mm2",
            Some("custom-0123abcd"),
            None,
            Some(Cause::Mirror),
        ),
        (
            "custom",
            Some("east->west-0123abcd"),
            None,
            Some(Cause::Mirror),
        ),
        ("east-mm2", None, None, Some(Cause::NoMembers)),
        ("east-mm2", None, Some(3), None),
        ("east-mm2", Some("app"), None, None),
        ("billing", Some("app-0123abcd"), None, None),
    ] {
        let mut lag = group(&[(3, 9)]);
        (lag.group.id, lag.group.kind) = (name.into(), GroupKind::Classic);
        lag.partitions.get_mut(&id(0)).unwrap().committed = committed;
        match client {
            Some(client) => lag.group.members[0].client_id = client.into(),
            None => lag.group.members.clear(),
        }
        let found = lag
            .is_mirror()
            .then(|| mirror::explain(&lag).findings[0].cause);
        assert_eq!(found, cause, "{name} {client:?}");
    }
}

#[test]
fn dead_letters_may_be_why_a_share_group_stands_still() {
    let mut facts = watched(&[(5, 9)], &[(5, 20)]);
    facts.now.group.kind = GroupKind::Share;
    facts.dead_letter_topic = Some("dlq.t".into());
    check(
        &facts,
        &[Cause::Stalled, Cause::DeadLetters],
        "dead-letter topic \"dlq.t\"",
    );
}

#[test]
fn a_record_that_is_only_in_the_store_is_never_to_be_skipped() {
    let mut facts = watched(&[(7, 50)], &[(7, 60)]);
    facts.local_starts.insert(id(0), 7);
    check(&facts, &[Cause::Stalled], "offset 7");
    facts.local_starts.insert(id(0), 8);
    check(&facts, &[Cause::RemoteRead], "first local offset is 8. If");
    assert!(!explain(&facts).to_string().contains("--shift-by"));
    facts.store_troubles.insert(id(0), "No answer.".to_owned());
    check(
        &facts,
        &[Cause::RemoteRead],
        "No answer. The consumer probably waits",
    );
    facts.log_starts.insert(id(0), 0);
    facts.now.partitions.get_mut(&id(0)).unwrap().committed = None;
    check(&facts, &[Cause::RemoteRead], "Offset 0 of t-0");
}

#[test]
fn a_share_group_that_has_finished_the_records_before_an_open_transaction_waits_for_it() {
    let mut facts = watched(&[(0, 8)], &[(0, 8)]);
    facts.now.group.kind = GroupKind::Share;
    let producer = ProducerState {
        producer_id: 4,
        producer_epoch: 0,
        last_sequence: 0,
        last_timestamp_ms: 0,
        coordinator_epoch: Some(0),
        transaction_start_offset: Some(6),
    };
    facts.producers.insert(id(0), vec![producer]);
    check(&facts, &[Cause::Stalled], "Read its log");
    facts
        .now
        .partitions
        .values_mut()
        .for_each(|it| it.lag = Some(2));
    check(&facts, &[Cause::OpenTransaction], "producer 4");
}
