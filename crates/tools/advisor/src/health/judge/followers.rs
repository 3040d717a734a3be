//! The verdict on followers that are out of sync, and on the links between brokers that their pattern points to.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::ClientError;
use ottla_types::text::counted;

use super::{
    BrokerStates, Report,
    partitions::{names, they_are},
};
use crate::{
    health::{
        BrokerState, Status,
        observations::{Observations, Partition, Progress},
    },
    text::named,
    why::{Cause, Finding},
};

/// `lacking` has the under-replicated partitions.
pub(super) fn check(
    report: &mut Report,
    seen: &Observations,
    states: &BrokerStates,
    lacking: &[&Partition],
) {
    let (moving, lacking): (Vec<&Partition>, Vec<_>) = lacking.iter().partition(|it| {
        let is_expected = |id: &i32| it.metadata.isr.contains(id) || it.adding.contains(id);
        let mut replicas = it.metadata.replicas.iter();
        replicas.all(|id| is_expected(id) && seen.may_be_running(*id))
    });
    if !moving.is_empty() {
        let finding = Finding::new(Cause::Reassignment, moves(seen, &moving));
        let finding = finding.step("List the reassignments", "reassign-partitions --list", &[]);
        let brief = format!("{} moving", they_are(&moving));
        report.add(Status::Healthy, brief, finding);
    }
    if lacking.is_empty() {
        return;
    }
    let brief = format!("{} under-replicated", they_are(&lacking));
    let mut text = format!("{brief}: {}.", names(&lacking));
    let followers = Vec::from_iter(absences(states, &lacking).into_keys());
    let mut finding = Finding::new(Cause::UnderReplicated, String::new());
    if !followers.is_empty() {
        text += &format!(
            " Running, but out of sync: {}.",
            named("broker", &followers)
        );
        finding = finding.step("See whether they catch up", "why under-replicated", &[]);
    }
    finding.text = text;
    report.add(Status::Degraded, brief, finding.about(followers));
    if !seen.is_stale() {
        // The followers of an undeleted topic start outside the ISR, and may have to copy all of it.
        let dropped = Vec::from_iter(lacking.into_iter().filter(|it| !it.is_recovered));
        broken_links(report, seen, &absences(states, &dropped));
    }
}

/// The text about the partitions that only lack the replicas which a reassignment adds.
fn moves(seen: &Observations, moving: &[&Partition]) -> String {
    let reports = seen.brokers.keys().filter_map(|id| seen.scrub(*id));
    let lost = reports.flat_map(|it| &it.damaged).filter(|it| it.is_lost);
    let lost = BTreeSet::from_iter(lost.map(|it| (&it.topic, it.partition)));
    let (blocked, moving): (Vec<&Partition>, Vec<_>) = moving
        .iter()
        .partition(|it| lost.contains(&(&it.id.topic, it.id.partition)));
    let (held, copying): (Vec<&Partition>, Vec<_>) = moving.iter().partition(|it| {
        let mut new = it.adding.iter().filter(|id| !it.metadata.isr.contains(id));
        it.is_tiered && new.any(|id| seen.store_trouble(*id).is_some())
    });
    let mut sentences = Vec::new();
    if !blocked.is_empty() {
        sentences.push(format!("Lost offsets block the reassignment of {}. Restore or delete these records, or cancel it.", names(&blocked)));
    }
    if !copying.is_empty() {
        sentences.push(format!("A reassignment is copying {}.", names(&copying)));
    }
    if !held.is_empty() {
        sentences.push(format!(
            "{} may be waiting for the object store, which a new replica of a tiered topic needs to start: {}.",
            counted(held.len(), "move"),
            names(&held)
        ));
    }
    sentences.join(" ")
}

/// Counts the silent brokers as answering that are only behind a broken link, and returns them. A check that runs on
/// one end of that link cannot reach the other, although the rest of the cluster does.
pub(super) fn excuse_silence_on_broken_link(seen: &mut Observations) -> Vec<i32> {
    let is_excused = |id: &i32| {
        let lacks_one = |it: &Partition| {
            let (replicas, isr) = (&it.metadata.replicas, &it.metadata.isr);
            let is_missing = |other: &i32| !isr.contains(other) && !it.adding.contains(other);
            let is_running = |other: &i32| other != id && seen.is_running(*other);
            // Its leader has removed one follower, and another running one still fetches.
            it.metadata.leader == *id
                && isr.iter().any(is_running)
                && replicas
                    .iter()
                    .any(|other| is_missing(other) && is_running(other))
        };
        !seen.answers(*id)
            && seen.is_unfenced(*id)
            && seen.quorum.progress(*id) == Some(Progress::CaughtUp)
            && seen.partitions().iter().any(lacks_one)
    };
    let excused = Vec::from_iter(seen.brokers.keys().copied().filter(is_excused));
    for (_, broker) in seen.brokers.iter_mut().filter(|it| excused.contains(it.0)) {
        (broker.silence, broker.directories) = (None, Err(ClientError::Disconnected));
    }
    excused
}

/// For each running broker, the leaders whose ISRs it is missing from for no known reason.
fn absences(states: &BrokerStates, lacking: &[&Partition]) -> BTreeMap<i32, BTreeSet<i32>> {
    let mut absences = BTreeMap::<_, BTreeSet<_>>::new();
    for partition in lacking {
        for id in &partition.metadata.replicas {
            let excuses = [
                &partition.metadata.isr,
                &partition.adding,
                &partition.offline,
            ];
            let is_running = states.get(id) == Some(&BrokerState::Running);
            if is_running && !excuses.iter().any(|it| it.contains(id)) {
                absences
                    .entry(*id)
                    .or_default()
                    .insert(partition.metadata.leader);
            }
        }
    }
    absences
}

/// Reports followers that are missing from the ISRs of one leader only, while they keep up with another.
fn broken_links(report: &mut Report, seen: &Observations, absences: &BTreeMap<i32, BTreeSet<i32>>) {
    let mut by_leader = BTreeMap::<i32, Vec<i32>>::new();
    for (follower, leaders) in absences.iter().filter(|(_, it)| it.len() == 1) {
        let follows_another = seen.partitions().iter().map(|it| &it.metadata).any(|it| {
            let is_other = it.leader != *follower && !leaders.contains(&it.leader);
            is_other && seen.is_running(it.leader) && it.isr.contains(follower)
        });
        if let Some(leader) = leaders.first().filter(|_| follows_another) {
            by_leader.entry(*leader).or_default().push(*follower);
        }
    }
    for (leader, followers) in &by_leader {
        let (brief, text) = match followers.as_slice() {
            // Both directions of one link make one finding.
            [other] if other < leader && by_leader.get(other) == Some(&vec![*leader]) => continue,
            [other] => {
                let pair = named("broker", &[*leader.min(other), *leader.max(other)]);
                let text = format!(
                    "Broker {other} is out of sync only in partitions that broker {leader} leads. Unless it is \
                     throttled or has just started, this points to a broken link between {pair}. Check the network \
                     between their inter-broker listeners."
                );
                (format!("the link between {pair} seems broken"), text)
            }
            _ => {
                let text = format!(
                    "Only the partitions that broker {leader} leads have lost {}. This points to the disk or the \
                     network of broker {leader}.",
                    named("follower", followers)
                );
                let count = counted(followers.len(), "follower");
                (format!("broker {leader} has lost {count}"), text)
            }
        };
        let nodes = followers.iter().chain([leader]).copied();
        let finding = Finding::new(Cause::BrokenLink, text).about(nodes);
        let finding = finding.step("See whether they fetch", "why under-replicated", &[]);
        report.add(Status::Degraded, brief, finding);
    }
}
