//! The verdict on leaders and ISRs.

use std::collections::BTreeSet;

use ottla_types::{
    system_topics::{PROBE_TOPIC, is_kafka_internal},
    text::{by_count, counted},
};

use super::{BrokerStates, Report, disks::is_full, followers};
use crate::{
    health::{
        PartitionCounts, PartitionState, Status,
        observations::{Observations, Partition, QuorumView},
    },
    text::{enumerated, listed, named},
    why::{Cause, Finding},
};

pub(super) fn counts(seen: &Observations) -> Option<PartitionCounts> {
    let mut counts = PartitionCounts::default();
    for partition in &seen.topology.as_ref().ok()?.partitions {
        counts.total += 1;
        match seen.state_of(partition) {
            PartitionState::InSync => {}
            PartitionState::Offline => counts.offline += 1,
            PartitionState::UnderReplicated => {
                counts.under_replicated += 1;
                counts.under_min_isr += usize::from(is_under_min_isr(seen, partition));
            }
        }
    }
    Some(counts)
}

fn is_under_min_isr(seen: &Observations, partition: &Partition) -> bool {
    let working = partition
        .metadata
        .isr
        .iter()
        .filter(|id| seen.may_be_running(**id));
    partition
        .required_isr()
        .is_ok_and(|it| working.count() < it)
}

pub(super) fn check(seen: &Observations, states: &BrokerStates) -> Report {
    let mut report = Report::default();
    let topology = match &seen.topology {
        Ok(topology) => topology,
        Err(error) => {
            report.skip("The partitions were not checked", error);
            return report;
        }
    };
    if let Some(error) = &topology.omission {
        report.skip("Some topics may be missing", error);
    }
    if seen.is_stale() {
        let why = match seen.quorum {
            QuorumView::Skipped(_) => "whose contact with the quorum could not be checked",
            _ => "which does not follow a working quorum",
        };
        let others = report.skipped.take().map(|it| format!(" {it}"));
        report.skipped = Some(format!(
            "Leaders and ISRs may be out of date. They come from broker {}, {why}.{}",
            topology.source,
            others.unwrap_or_default()
        ));
    }
    if (states.keys()).any(|id| seen.is_unfenced(*id) && seen.shares_address_with(*id).is_some()) {
        let text = "The partitions of brokers that share an address may be unreachable.";
        report.skipped.get_or_insert_with(|| text.to_owned());
    }
    let unobserved = Vec::from_iter(states.keys().copied().filter(|id| seen.is_unobserved(*id)));
    if !unobserved.is_empty() {
        let brokers = named("broker", &unobserved);
        report.skipped.get_or_insert_with(|| {
            format!("The partitions of {brokers} were checked only in the metadata.")
        });
    }
    let in_state = |state| {
        let all = topology.partitions.iter();
        Vec::from_iter(all.filter(|it| seen.state_of(it) == state))
    };
    let offline = in_state(PartitionState::Offline);
    let lacking = in_state(PartitionState::UnderReplicated);
    report.detail = format!(
        "{}: {} under-replicated, {} offline",
        counted(topology.partitions.len(), "partition"),
        lacking.len(),
        offline.len()
    );
    check_offline(&mut report, seen, offline);
    check_writes(&mut report, seen, &lacking);
    check_restores(&mut report, seen);
    check_single_replicas(&mut report, seen, states);
    followers::check(&mut report, seen, states, &lacking);
    report
}

/// A restore is deliberate, and may concern one new topic of a working cluster, so the status is only degraded.
fn check_restores(report: &mut Report, seen: &Observations) {
    let closed = seen.partitions().iter().filter(|it| it.is_being_restored);
    let topics = BTreeSet::from_iter(closed.map(|it| &*it.id.topic));
    let state = match topics.len() {
        0 => return,
        1 => "is being restored and refuses",
        _ => "are being restored and refuse",
    };
    let brief = format!("{} {state} writes", counted(topics.len(), "topic"));
    let text = format!(
        "{brief}: {}. If `ottla restore` has stopped, run the same command again.",
        listed(topics)
    );
    report.add(
        Status::Degraded,
        brief,
        Finding::new(Cause::Restoring, text),
    );
}

/// Notes the topics with a single replica on a cluster of several brokers. That can be a choice, so the status stays healthy.
fn check_single_replicas(report: &mut Report, seen: &Observations, states: &BrokerStates) {
    let single = seen
        .partitions()
        .iter()
        .filter(|it| it.metadata.replicas.len() == 1);
    let mut topics = BTreeSet::from_iter(single.map(|it| &*it.id.topic));
    topics.remove(PROBE_TOPIC);
    if topics.is_empty() || states.len() < 2 {
        return;
    }
    let verb = by_count(topics.len(), "has", "have");
    let brief = format!("{} {verb} only one replica", counted(topics.len(), "topic"));
    let text = format!(
        "{brief}, so one failed disk loses records: {}. To add replicas, run `ottla balance --topics NAME \
         --replication-factor {} --execute`.",
        listed(topics),
        states.len().min(3)
    );
    report.add(
        Status::Healthy,
        brief,
        Finding::new(Cause::SingleReplica, text),
    );
}

/// The first names of `partitions`.
pub(super) fn names(partitions: &[&Partition]) -> String {
    listed(partitions.iter().map(|it| &it.id))
}

/// `1 partition is` or `2 partitions are`.
pub(super) fn they_are(partitions: &[&Partition]) -> String {
    let verb = by_count(partitions.len(), "is", "are");
    format!("{} {verb}", counted(partitions.len(), "partition"))
}

fn check_offline(report: &mut Report, seen: &Observations, offline: Vec<&Partition>) {
    let (led, leaderless): (Vec<_>, Vec<_>) =
        offline.into_iter().partition(|it| it.metadata.leader >= 0);
    let (lost, waiting): (Vec<_>, Vec<_>) = leaderless.into_iter().partition(|it| {
        let replicas = &it.metadata.replicas;
        !replicas.is_empty() && replicas.iter().all(|id| is_lost(seen, it, *id))
    });
    if let Some(finding) = all_replicas_lost(&lost) {
        let brief = format!(
            "all replicas of {} are lost",
            counted(lost.len(), "partition")
        );
        report.add(Status::Failing, brief, finding);
    }
    if !waiting.is_empty() {
        let brief = format!("{} offline", they_are(&waiting));
        report.add(Status::Failing, brief, no_leader(seen, &waiting));
    }
    if !led.is_empty() {
        let leaders = BTreeSet::from_iter(led.iter().map(|it| it.metadata.leader));
        let leaders = Vec::from_iter(leaders);
        let text = format!(
            "{} offline, because the metadata names a leader that does not answer ({}): {}.",
            they_are(&led),
            named("broker", &leaders),
            names(&led)
        );
        let finding = Finding::new(Cause::DeadLeader, text).about(leaders);
        report.add(
            Status::Failing,
            format!("{} offline", they_are(&led)),
            finding,
        );
    }
}

/// Whether the replica is offline although its broker runs and has no failed disk. Then its log is gone.
fn is_lost(seen: &Observations, partition: &Partition, broker: i32) -> bool {
    let directories = seen.directories(broker);
    seen.is_running(broker)
        && partition.offline.contains(&broker)
        && !directories.is_empty()
        && directories.iter().all(|it| it.error.is_none())
}

fn all_replicas_lost(lost: &[&Partition]) -> Option<Finding> {
    let brokers = BTreeSet::from_iter(lost.iter().flat_map(|it| &it.metadata.replicas));
    let brokers = Vec::from_iter(brokers.into_iter().copied());
    let mut text = format!(
        "All replicas of {} are lost: the disks of {} were replaced, or the logs were deleted. An election cannot \
         help. To keep the records, stop a broker and restore its old disk. If the cluster has a backup, \
         `ottla backup list --server-config server.properties` shows the points that `ottla restore` can bring back.",
        names(lost),
        named("broker", &brokers)
    );
    lost.first()?;
    if lost.iter().any(|it| it.metadata.replicas.len() == 1) {
        text += " The broker's log says how to give up a partition that has only one replica.";
    }
    let finding = Finding::new(Cause::ReplicasLost, text).about(brokers);
    Some(match lost.iter().find(|it| it.metadata.replicas.len() > 1) {
        Some(first) => finding.step(
            "Or give up the records, and start empty (remove the setting afterwards)",
            "configs --alter --entity-type topics --entity-name {} --add-config unclean.leader.election.enable=true",
            &[&first.id.topic],
        ),
        None => finding,
    })
}

fn no_leader(seen: &Observations, offline: &[&Partition]) -> Finding {
    let mut text = format!(
        "{} offline: {}. No replica that is known to have all committed records is available.",
        they_are(offline),
        names(offline)
    );
    let replicas = || {
        let all = offline.iter();
        all.flat_map(|it| it.metadata.replicas.iter().map(move |id| (*it, *id)))
    };
    let brokers = |is_meant: &dyn Fn(&Partition, i32) -> bool| {
        let meant = replicas().filter(|(it, id)| is_meant(it, *id));
        Vec::from_iter(BTreeSet::from_iter(meant.map(|(_, id)| id)))
    };
    let emptied = brokers(&|it, id| is_lost(seen, it, id));
    if !emptied.is_empty() {
        let emptied = named("broker", &emptied);
        text += &format!(" The copies on {emptied} are lost, as after the replacement of a disk.");
    }
    let absent = brokers(&|_, id| !seen.may_be_running(id));
    if !absent.is_empty() {
        text += &format!(" Start {} first.", named("broker", &absent));
    }
    let finding = Finding::new(Cause::NoLeader, text).step(
        "Show their last replicas",
        "topics --describe --unavailable-partitions",
        &[],
    );
    let mut electable = replicas().filter(|_| !seen.quorum.is_lost());
    match electable.find(|(it, id)| seen.is_running(*id) && !it.offline.contains(id)) {
        Some((partition, _)) => finding.step(
            "As a last resort, elect a replica that may have lost records",
            "leader-election --election-type unclean --topic {} --partition {}",
            &[&partition.id.topic, &partition.id.partition.to_string()],
        ),
        None => finding,
    }
}

/// Only the controller can remove a dead follower from an ISR.
fn is_stuck(seen: &Observations, partition: &Partition) -> bool {
    seen.quorum.is_lost() && !partition.metadata.isr.iter().all(|id| seen.is_running(*id))
}

/// The coordinators may use the reserve of a volume.
fn lacks_space(seen: &Observations, partition: &Partition) -> bool {
    let leader = partition.metadata.leader;
    !is_kafka_internal(&partition.id.topic) && seen.is_running(leader) && is_full(seen, leader)
}

/// A sentence on the offline partitions and one on those that refuse writes, whatever their causes. Each names its topics.
pub(in crate::health) fn effects(seen: &Observations) -> Vec<String> {
    let all = seen.partitions().iter();
    let (offline, led): (Vec<_>, Vec<_>) =
        all.partition(|it| seen.state_of(it) == PartitionState::Offline);
    let lacks_replicas = |it: &Partition| {
        seen.state_of(it) == PartitionState::UnderReplicated
            && (is_under_min_isr(seen, it) || is_stuck(seen, it))
    };
    let refusing = Vec::from_iter(
        led.into_iter()
            .filter(|it| lacks_replicas(it) || lacks_space(seen, it)),
    );
    let mut sentences = Vec::new();
    if !offline.is_empty() {
        sentences.push(format!(
            "{} offline, in {}.",
            they_are(&offline),
            topics(&offline)
        ));
    }
    if !refusing.is_empty() {
        let (writes, lack) = match refusing.iter().all(|it| lacks_space(seen, it)) {
            true => ("Writes", " for lack of space"),
            false => ("Writes with acks=all", ""),
        };
        let count = counted(
            refusing.len(),
            if offline.is_empty() {
                "partition"
            } else {
                "more partition"
            },
        );
        sentences.push(format!(
            "{writes} fail in {count}{lack}, in {}.",
            topics(&refusing)
        ));
    }
    sentences
}

/// The topics of `partitions`, those of users first.
fn topics(partitions: &[&Partition]) -> String {
    let names = partitions
        .iter()
        .map(|it| (it.id.topic.starts_with("__"), &*it.id.topic));
    enumerated(BTreeSet::from_iter(names).into_iter().map(|it| it.1))
}

/// Reports the partitions that have a running leader, but take no writes.
fn check_writes(report: &mut Report, seen: &Observations, lacking: &[&Partition]) {
    if let Some(error) = lacking.iter().find_map(|it| it.required_isr().err()) {
        report.skip("min.insync.replicas was not checked", error);
    }
    let mut add = |cause, refusing: Vec<&Partition>, why: &str, lack: &str| {
        if !refusing.is_empty() {
            let count = counted(refusing.len(), "partition");
            let text = format!(
                "Writes with acks=all fail in {count}, {why}: {}.",
                names(&refusing)
            );
            let brief = format!("writes fail in {count}{lack}");
            report.add(Status::Failing, brief, Finding::new(cause, text));
        }
    };
    let (below, others): (Vec<&Partition>, Vec<_>) =
        lacking.iter().partition(|it| is_under_min_isr(seen, it));
    let why = "where fewer replicas than min.insync.replicas are in sync";
    add(Cause::UnderMinIsr, below, why, "");
    let stuck = others.into_iter().filter(|it| is_stuck(seen, it)).collect();
    let why = "whose ISR cannot shrink without the quorum";
    add(Cause::WritesFail, stuck, why, " for lack of a quorum");
    let full = seen.partitions().iter().filter(|it| lacks_space(seen, it));
    add(
        Cause::WritesFail,
        full.collect(),
        "whose leader has no space left",
        " for lack of space",
    );
}
