//! The verdict on constructed observations.

mod blind_spots;
mod outline;
mod properties;
mod scrub;
mod services;
mod tiering;

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{
    BrokerNode, ClientError, PartitionMetadata,
    admin::{
        cluster::{Quorum, QuorumReplica},
        partitions::LogDir,
        transactions::{HangingTransaction, ProducerState},
    },
};
use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::{
    Answer, BrokerState, Check, Expiring, Health, Status,
    judge::judge,
    observations::{
        Broker, Groups, Observations, Partition, Progress, QuorumView, Topology, Transactions,
    },
};
use crate::why::Cause;

const NOW_MS: i64 = 1_800_000_000_000;
const GIB: i64 = 1 << 30;

fn timeout() -> ClientError {
    ClientError::Timeout("The request timed out.".into())
}

fn forbidden() -> ClientError {
    ClientError::api(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
}

fn disk(free: i64) -> LogDir {
    LogDir {
        path: "/data".into(),
        error: None,
        total_bytes: Some(100 * GIB),
        usable_bytes: Some(free),
        is_cordoned: false,
        replicas: Vec::new(),
    }
}

fn broker(id: i32) -> Broker {
    Broker {
        node: BrokerNode {
            id,
            host: format!("node{id}"),
            port: 9092,
            rack: None,
            is_fenced: false,
        },
        silence: None,
        is_responsive: true,
        directories: Ok(vec![disk(50 * GIB)]),
        tiering: Ok(None),
        scrub: Ok(None),
        services: Ok(None),
    }
}

/// A partition that its first replica leads, with `min.insync.replicas=2`.
fn partition(index: i32, replicas: &[i32]) -> Partition {
    Partition {
        id: TopicPartition::new("t", index),
        metadata: PartitionMetadata {
            index,
            error: ErrorCode::NONE,
            leader: replicas[0],
            leader_epoch: 0,
            replicas: replicas.to_vec(),
            isr: replicas.to_vec(),
        },
        offline: Vec::new(),
        adding: Vec::new(),
        min_isr: Ok(2),
        is_tiered: false,
        is_being_restored: false,
        is_recovered: false,
    }
}

/// A quorum that its first voter leads.
fn quorum(voters: &[i32], observers: &[i32]) -> QuorumView {
    let replica = |id: &i32| QuorumReplica {
        id: *id,
        directory_id: None,
        log_end_offset: 100,
        last_fetch_ms: Some(NOW_MS),
        last_caught_up_ms: Some(NOW_MS),
        endpoints: Vec::new(),
    };
    let caught_up = |ids: &[i32]| ids.iter().map(|id| (*id, Progress::CaughtUp)).collect();
    QuorumView::Led {
        quorum: Box::new(Quorum {
            leader: replica(&voters[0]),
            leader_epoch: 1,
            high_watermark: 100,
            voters: voters.iter().map(replica).collect(),
            observers: observers.iter().map(replica).collect(),
            received_at_ms: NOW_MS,
        }),
        voters: caught_up(voters),
        observers: caught_up(observers),
    }
}

/// Three healthy nodes that are brokers and voters. Each leads one partition.
fn cluster() -> Observations {
    Observations {
        at_ms: NOW_MS,
        bootstrap: "node1:9092".to_owned(),
        brokers: [1, 2, 3].map(|id| (id, broker(id))).into(),
        quorum: quorum(&[1, 2, 3], &[]),
        topology: Ok(Topology {
            source: 1,
            unfenced: [1, 2, 3].into(),
            partitions: vec![
                partition(0, &[1, 2, 3]),
                partition(1, &[2, 3, 1]),
                partition(2, &[3, 1, 2]),
            ],
            omission: None,
        }),
        transactions: Transactions::default(),
        groups: Groups::default(),
        expiring: Vec::new(),
        probe: None,
    }
}

impl Observations {
    fn topology(&mut self) -> &mut Topology {
        self.topology.as_mut().unwrap()
    }

    fn broker(&mut self, id: i32) -> &mut Broker {
        self.brokers.get_mut(&id).unwrap()
    }

    fn set_progress(&mut self, id: i32, progress: Progress) {
        if let QuorumView::Led {
            voters, observers, ..
        } = &mut self.quorum
        {
            let entries = voters
                .get_mut(&id)
                .into_iter()
                .chain(observers.get_mut(&id));
            entries.for_each(|it| *it = progress);
        }
    }

    /// The node is silent, and the controller has not reacted yet.
    fn pause(&mut self, id: i32) {
        self.broker(id).silence = Some(timeout());
        self.broker(id).directories = Err(ClientError::Disconnected);
        self.set_progress(id, Progress::Silent);
    }

    /// Takes the broker's replicas out of their ISRs, and elects other leaders.
    fn withdraw(&mut self, id: i32) {
        for it in &mut self.topology().partitions {
            it.offline
                .extend(it.metadata.replicas.iter().find(|it| **it == id));
            it.metadata.isr.retain(|it| *it != id);
            it.metadata.leader = it.metadata.isr.first().copied().unwrap_or(-1);
        }
    }

    fn fence(&mut self, id: i32) {
        self.broker(id).node.is_fenced = true;
        self.topology().unfenced.remove(&id);
        self.withdraw(id);
    }

    fn kill(&mut self, id: i32) {
        self.pause(id);
        self.fence(id);
    }

    fn health(&self) -> Health {
        judge(self.clone(), Instant::now())
    }

    /// Checks the headline and the causes, and returns the text.
    #[track_caller]
    fn expect(&self, headline: &str, causes: &[Cause]) -> String {
        let health = self.health();
        let found = Vec::from_iter(health.diagnosis.findings.iter().map(|it| it.cause));
        assert_eq!((health.headline(), &*found), (headline, causes), "{health}");
        health.to_string()
    }
}

#[track_caller]
fn assert_contains(text: &str, words: &str) {
    assert!(text.contains(words), "{text}");
}

#[test]
fn a_healthy_cluster_has_nothing_else_to_say() {
    assert_eq!(cluster().expect("Healthy.", &[]), "Healthy.");
}

#[test]
fn a_dead_broker_is_named_before_its_consequences() {
    let mut seen = cluster();
    seen.kill(2);
    let causes = [Cause::BrokerDown, Cause::VoterDown, Cause::UnderReplicated];
    let text = seen.expect("Degraded: broker 2 is down.", &causes);
    assert_contains(
        &text,
        "--under-replicated-partitions --bootstrap-server node1:9092",
    );
    assert!(!text.contains("drain"), "no broker could take the replicas");
    seen.brokers.insert(4, broker(4));
    seen.topology().unfenced.insert(4);
    seen.quorum = quorum(&[1], &[3, 4]);
    assert_contains(&seen.health().to_string(), "ottla drain 2");
}

#[test]
fn a_lost_quorum_overrides_metadata_that_looks_healthy() {
    let mut seen = cluster();
    seen.pause(2);
    seen.pause(3);
    let causes = [
        Cause::QuorumLost,
        Cause::BrokerUnreachable,
        Cause::BrokerUnreachable,
        Cause::DeadLeader,
        Cause::UnderMinIsr,
        Cause::UnderReplicated,
    ];
    // The leader has not resigned yet.
    seen.expect("Failing: the metadata quorum has no leader.", &causes);
    seen.quorum = QuorumView::Leaderless([1, 2, 3].map(|id| (id, None)).into());
    let text = seen.expect("Failing: the metadata quorum has no leader.", &causes);
    assert_contains(&text, "It needs 2 of the voters 1, 2 and 3.");
    assert_contains(&text, "No answer came from voters 2 and 3.");
    assert_contains(&text, "Leaders and ISRs may be out of date.");
    let counts = seen.health().partitions.unwrap();
    assert_eq!(
        (
            counts.offline,
            counts.under_replicated,
            counts.under_min_isr
        ),
        (2, 1, 1)
    );
}

#[test]
fn voters_that_were_not_asked_are_not_called_silent() {
    let mut seen = cluster();
    seen.pause(3);
    seen.quorum = QuorumView::Leaderless([7, 8, 9].map(|id| (id, None)).into());
    let text = seen.health().to_string();
    assert_contains(&text, "the voters 7, 8 and 9. Leaders");
}

#[test]
fn a_dead_dedicated_voter_is_reported_with_the_remaining_margin() {
    let mut seen = cluster();
    seen.quorum = quorum(&[7, 8, 9], &[1, 2, 3]);
    seen.set_progress(9, Progress::Silent);
    let text = seen.expect("Degraded: 2 of 3 voters answer.", &[Cause::VoterDown]);
    assert_contains(
        &text,
        "One more failure stops the cluster. The leader has not heard from voter 9",
    );
    let answers = [1, 7, 8, 9, 10].map(|id| seen.health().can_stop(id).answer);
    assert_eq!(
        answers,
        [
            Answer::Yes,
            Answer::No,
            Answer::No,
            Answer::Yes,
            Answer::Unknown
        ]
    );
    let answers = [1, 8, 9, 10].map(|id| seen.health().is_in_sync(id).answer);
    assert_eq!(
        answers,
        [Answer::Yes, Answer::Yes, Answer::No, Answer::Unknown]
    );

    seen.set_progress(9, Progress::Behind);
    seen.expect("Degraded: voter 9 is behind.", &[Cause::VoterBehind]);
    assert_eq!(seen.health().can_stop(8).answer, Answer::No);
    seen.quorum = quorum(&[5, 6, 7, 8, 9], &[1, 2, 3]);
    seen.set_progress(9, Progress::Silent);
    assert_contains(
        &seen.health().to_string(),
        "The quorum survives 1 more failure.",
    );
}

#[test]
fn a_broker_that_answers_without_contact_to_the_quorum_is_cut_off() {
    let mut seen = cluster();
    seen.set_progress(3, Progress::Silent);
    let causes = [Cause::BrokerCutOff, Cause::VoterDown];
    seen.expect("Degraded: broker 3 is cut off from the quorum.", &causes);
    assert_eq!(seen.health().brokers[&3], BrokerState::CutOff);
    assert!(!seen.health().is_stale);
    seen.topology().source = 3;
    assert!(seen.health().is_stale);
}

#[test]
fn faults_of_disks_are_told_apart() {
    let failed = LogDir {
        error: Some(ClientError::api(ErrorCode::KAFKA_STORAGE_ERROR)),
        ..disk(0)
    };
    for (directories, fault, cause) in [
        (
            Ok(vec![failed, disk(50 * GIB)]),
            "has failed",
            Cause::LogDirOffline,
        ),
        (Ok(vec![disk(0)]), "is full", Cause::DiskFull),
        (Ok(vec![disk(100 << 20)]), "is full", Cause::DiskFull),
        (
            Ok(vec![disk(50 * GIB)]),
            "hangs or is too slow",
            Cause::DiskStalled,
        ),
        (Err(timeout()), "hangs", Cause::DiskStalled),
    ] {
        let mut seen = cluster();
        seen.broker(2).directories = directories;
        seen.withdraw(2);
        let headline = format!("Degraded: a disk of broker 2 {fault}.");
        seen.expect(&headline, &[cause, Cause::UnderReplicated]);
    }
    let mut seen = cluster();
    seen.broker(2).directories = Ok(vec![disk(4 * GIB)]);
    seen.expect(
        "Degraded: a disk of broker 2 is nearly full.",
        &[Cause::DiskNearlyFull],
    );
    seen.broker(2).directories = Ok(vec![disk(0)]);
    seen.expect(
        "Failing: a disk of broker 2 is full.",
        &[Cause::DiskFull, Cause::WritesFail],
    );
}

#[test]
fn a_follower_that_copies_an_undeleted_topic_points_to_no_link() {
    let mut seen = cluster();
    let partition = &mut seen.topology().partitions[0];
    (partition.metadata.isr, partition.is_recovered) = (vec![1, 2], true);
    seen.expect(
        "Degraded: 1 partition is under-replicated.",
        &[Cause::UnderReplicated],
    );
}

#[test]
fn a_follower_that_only_one_leader_has_dropped_points_to_their_link() {
    let mut seen = cluster();
    let causes = [Cause::BrokenLink, Cause::UnderReplicated];
    seen.topology().partitions[0].metadata.isr = vec![1, 2];
    seen.expect(
        "Degraded: the link between brokers 1 and 3 seems broken.",
        &causes,
    );
    seen.topology().partitions[2].metadata.isr = vec![3, 2];
    seen.expect(
        "Degraded: the link between brokers 1 and 3 seems broken.",
        &causes,
    );

    let mut seen = cluster();
    seen.topology().partitions[0].metadata.isr = vec![1];
    let causes = [
        Cause::BrokenLink,
        Cause::UnderMinIsr,
        Cause::UnderReplicated,
    ];
    seen.expect("Failing: broker 1 has lost 2 followers.", &causes);

    let mut seen = cluster();
    seen.topology().partitions[0].metadata.isr = vec![1, 2];
    seen.topology().partitions[1].metadata.isr = vec![2, 1];
    seen.expect(
        "Degraded: 2 partitions are under-replicated.",
        &[Cause::UnderReplicated],
    );
}

#[test]
fn a_replica_that_a_reassignment_adds_is_no_fault() {
    let mut seen = cluster();
    seen.topology().partitions[0].metadata.isr = vec![1, 2];
    seen.topology().partitions[0].adding = vec![3];
    seen.expect("Healthy.", &[Cause::Reassignment]);
    assert_eq!(seen.health().is_in_sync(3).answer, Answer::Yes);
    assert_eq!(seen.health().can_stop(2).answer, Answer::No);
}

#[test]
fn an_unclean_election_is_offered_only_if_a_replica_can_win_it() {
    let mut seen = cluster();
    seen.topology().partitions = vec![partition(0, &[2, 3])];
    seen.withdraw(2);
    seen.withdraw(3);
    let text = seen.expect(
        "Failing: all replicas of 1 partition are lost.",
        &[Cause::ReplicasLost],
    );
    assert_contains(&text, "the disks of brokers 2 and 3 were replaced");
    assert_contains(&text, "ottla backup list --server-config");
    assert_contains(
        &text,
        "--entity-name t --add-config unclean.leader.election.enable=true",
    );
    assert!(!text.contains("leader-election"), "{text}");

    seen.topology().partitions[0].offline = vec![2];
    let text = seen.expect("Failing: 1 partition is offline.", &[Cause::NoLeader]);
    assert_contains(
        &text,
        "leader-election --election-type unclean --topic t --partition 0",
    );

    seen.kill(3);
    let text = seen.health().to_string();
    assert!(
        text.contains("Start broker 3 first") && !text.contains("leader-election"),
        "{text}"
    );
}

#[test]
fn a_hanging_transaction_comes_with_the_command_that_aborts_it() {
    let mut seen = cluster();
    seen.transactions.age = Duration::from_secs(30);
    seen.transactions.hanging.push(HangingTransaction {
        partition: TopicPartition::new("t", 1),
        producer: ProducerState {
            producer_id: 7,
            producer_epoch: 0,
            last_sequence: 0,
            last_timestamp_ms: 0,
            coordinator_epoch: None,
            transaction_start_offset: Some(42),
        },
        idle: Duration::from_secs(3600),
    });
    let text = seen.expect(
        "Degraded: 1 transaction hangs.",
        &[Cause::HangingTransaction],
    );
    let command = "ottla transactions --bootstrap-server node1:9092 abort --topic t --partition 1 --start-offset 42";
    assert_contains(&text, command);
    let ages = BTreeMap::from_iter(
        seen.health()
            .checks
            .iter()
            .map(|it| (it.check, it.age.as_secs())),
    );
    assert_eq!((ages[&Check::Transactions], ages[&Check::Quorum]), (30, 0));
}

#[test]
fn certificates_are_reported_from_thirty_days_before_their_end() {
    let ending =
        |owner, days: i64| Expiring::certificate(owner, "CN=a\nb", NOW_MS / 1000 + days * 86_400);
    let mut seen = cluster();
    seen.expiring = vec![ending("broker 1", 30)];
    seen.expect("Healthy.", &[]);
    seen.expiring = vec![ending("broker 1", 29), ending("broker 2", 29)];
    let cause = Cause::CertificateExpiring;
    let text = seen.expect("Degraded: a certificate expires in 29 days.", &[cause]);
    assert_contains(
        &text,
        r#"The certificate "CN=a\nb" of broker 1 and broker 2"#,
    );
    seen.expiring = vec![
        Expiring::warning("node 1", "A list expires."),
        ending("broker 1", -1),
    ];
    let text = seen.expect("Degraded: a certificate has expired.", &[cause, cause]);
    assert_contains(&text, "A list expires. This concerns node 1.");
}

#[test]
fn a_refused_check_is_named_and_leaves_the_status_unknown() {
    let mut seen = cluster();
    seen.quorum = QuorumView::Skipped(forbidden());
    let text = seen.expect("Unknown: quorum and partitions could not be checked.", &[]);
    assert_contains(
        &text,
        "Note: The quorum was not checked: Cluster authorization failed.",
    );
    assert!(seen.health().checks[0].is_forbidden);

    seen.brokers.clear();
    seen.topology = Err(timeout());
    seen.expect(
        "Unknown: no broker answers at node1:9092.",
        &[Cause::NoBroker],
    );
    assert!(
        seen.health()
            .checks
            .iter()
            .all(|it| it.status == Status::Unknown)
    );
    assert_eq!(seen.health().can_stop(1).answer, Answer::Unknown);
}

#[test]
fn a_node_can_stop_only_while_the_others_suffice() {
    let mut seen = cluster();
    assert_eq!(seen.health().can_stop(1).answer, Answer::Yes);
    seen.topology().partitions.push(partition(3, &[1]));
    assert_contains(
        &seen.health().can_stop(1).to_string(),
        "1 partition would have no leader",
    );
    assert_eq!(seen.health().can_stop(2).answer, Answer::Yes);
    seen.topology().partitions[0].min_isr = Err(forbidden());
    assert_eq!(seen.health().can_stop(2).answer, Answer::Unknown);

    let mut seen = cluster();
    seen.pause(3);
    let text = seen.health().can_stop(2).to_string();
    assert_contains(&text, "it needs 2 of 3 voters, and only 1 would be running");
    assert_contains(
        &text,
        "3 partitions would have fewer in-sync replicas than min.insync.replicas",
    );
    assert_eq!(seen.health().can_stop(3).answer, Answer::Yes);
    assert_eq!(seen.health().is_in_sync(3).answer, Answer::No);
}

#[test]
fn a_check_on_one_end_of_a_broken_link_names_the_link() {
    let mut seen = cluster();
    seen.broker(3).silence = Some(timeout());
    seen.broker(3).directories = Err(timeout());
    assert_eq!(
        seen.health().headline(),
        "Unknown: broker 3 does not answer."
    );
    seen.topology().partitions[1].metadata.isr = vec![2, 1];
    seen.topology().partitions[2].metadata.isr = vec![3, 1];
    let causes = [Cause::BrokenLink, Cause::UnderReplicated];
    let text = seen.expect(
        "Degraded: the link between brokers 2 and 3 seems broken.",
        &causes,
    );
    assert_contains(&text, "Broker 3 does not answer here");
    assert_eq!(seen.health().brokers[&3], BrokerState::Unreachable);
}

#[test]
fn a_timeout_may_mean_that_either_side_is_cut_off() {
    let mut seen = cluster();
    seen.kill(2);
    assert_contains(&seen.health().to_string(), "running but cut off");
    seen.pause(3);
    seen.quorum = QuorumView::Leaderless(BTreeMap::new());
    assert_contains(
        &seen.health().to_string(),
        "that one may be cut off instead",
    );
}
