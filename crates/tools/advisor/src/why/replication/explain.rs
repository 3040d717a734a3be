//! The causes of under-replicated and offline partitions, given the facts.

use std::collections::BTreeMap;

use ottla_client::{ConfigResource, PartitionMetadata};
use ottla_types::{
    TopicPartition,
    text::{counted, size},
};

use super::{Directories, Facts};
use crate::{
    health::{Check, Health, Status},
    text::listed,
    why::{Cause, Diagnosis, Finding},
};

/// The findings of a health check that say nothing about replication, or that the followers' progress replaces.
const LEFT_OUT: [Cause; 16] = [
    Cause::SingleReplica,
    Cause::ServiceFault,
    Cause::RequestsFail,
    Cause::ClockSkew,
    Cause::VoterDown,
    Cause::VoterBehind,
    Cause::UnderReplicated,
    Cause::Reassignment,
    Cause::HangingTransaction,
    Cause::DiskNearlyFull,
    Cause::CertificateExpiring,
    Cause::UploadOverdue,
    Cause::BackupOverdue,
    Cause::BackupProblem,
    Cause::Restoring,
    Cause::RecordsSetAside,
];

/// The size of each replica, by broker and partition.
type Logs<'a> = BTreeMap<(i32, &'a TopicPartition), i64>;

/// The facts, with the replicas indexed.
struct View<'a> {
    facts: &'a Facts,
    logs: Logs<'a>,
    earlier: Option<Logs<'a>>,
}

/// A replication throttle.
#[derive(Clone, Copy)]
struct Throttle {
    broker: i32,
    /// `leader` or `follower`.
    side: &'static str,
    rate: i64,
}

pub(super) fn diagnose(health: &Health, facts: &Facts) -> Diagnosis {
    let mut findings = explain(facts);
    // A follower that is throttled or fetches has a working link.
    let fetching = findings.iter().filter(|it| {
        matches!(
            it.cause,
            Cause::Throttled | Cause::CatchingUp | Cause::BlockedByDamage
        )
    });
    let fetching = Vec::from_iter(fetching.flat_map(|it| it.nodes.clone()));
    let is_refuted = |it: &Finding| {
        it.cause == Cause::BrokenLink && it.nodes.iter().any(|id| fetching.contains(id))
    };
    let causes = health.diagnosis.findings.iter();
    findings.extend(
        causes
            .filter(|it| !LEFT_OUT.contains(&it.cause) && !is_refuted(it))
            .cloned(),
    );
    findings.sort_by_key(|it| (it.cause != Cause::QuorumLost, it.cause));
    let checks = health
        .checks
        .iter()
        .filter(|it| it.check <= Check::Partitions);
    Diagnosis {
        summary: summary(health),
        findings,
        notes: checks.filter_map(|it| it.skipped.clone()).collect(),
        ..Diagnosis::default()
    }
}

fn summary(health: &Health) -> String {
    let counts = health.partitions.unwrap_or_default();
    let all = counted(counts.total, "partition");
    let mut checks = health.checks.iter();
    let is_passed = checks.any(|it| it.check == Check::Partitions && it.status == Status::Healthy);
    if is_passed && counts.under_replicated == 0 {
        return format!("No partition is under-replicated or offline ({all} checked).");
    }
    let caveat = if health.is_stale {
        " These figures may be out of date."
    } else {
        ""
    };
    format!(
        "Of {all}: {} under-replicated, {} offline.{caveat}",
        counts.under_replicated, counts.offline
    )
}

/// The reasons why the followers in `facts` are out of sync.
pub(super) fn explain(facts: &Facts) -> Vec<Finding> {
    let view = View {
        facts,
        logs: index(&facts.directories),
        earlier: facts.earlier.as_ref().map(index),
    };
    let mut causes: BTreeMap<(Cause, i32), Vec<&TopicPartition>> = BTreeMap::new();
    for (id, (partition, followers)) in &facts.partitions {
        for broker in followers {
            let cause = view.delay_of(*broker, id, partition);
            causes.entry((cause, *broker)).or_default().push(id);
        }
    }
    // Lists name only their first partitions, and those of internal topics say least.
    for all in causes.values_mut() {
        all.sort_by_key(|it| it.topic.starts_with("__"));
    }
    let causes = causes.iter();
    let findings = causes.filter_map(|((cause, broker), all)| view.finding(*cause, *broker, all));
    findings.collect()
}

fn index(directories: &Directories) -> Logs<'_> {
    let mut logs = Logs::new();
    for (broker, directories) in directories {
        for directory in directories {
            let current = directory.replicas.iter().filter(|it| !it.is_future);
            logs.extend(current.map(|it| ((*broker, &it.partition), it.size)));
        }
    }
    logs
}

impl View<'_> {
    fn setting(&self, resource: &ConfigResource, key: &str) -> Option<&str> {
        Some(self.facts.settings.get(resource)?.get(key)?.trim())
    }

    fn number<T: std::str::FromStr>(&self, resource: &ConfigResource, key: &str) -> Option<T> {
        self.setting(resource, key)?.parse().ok()
    }

    /// The reason why a healthy broker is not in the ISR of a partition that has a leader.
    fn delay_of(&self, broker: i32, id: &TopicPartition, partition: &PartitionMetadata) -> Cause {
        let reassignment = self.facts.reassignments.get(id);
        let size = |logs: &Logs<'_>| logs.get(&(broker, id)).copied();
        let tiering = self.setting(&ConfigResource::topic(&*id.topic), "remote.storage.enable");
        let needs_store = tiering.is_some_and(|it| it.eq_ignore_ascii_case("true"))
            && self.facts.directories.contains_key(&broker)
            && size(&self.logs).is_none_or(|it| it == 0);
        if self.facts.damage.is_lost(id) {
            Cause::BlockedByDamage
        } else if needs_store && self.facts.store_troubles.contains_key(&broker) {
            Cause::WaitingForStore
        } else if reassignment.is_some_and(|it| it.adding.contains(&broker)) {
            Cause::Reassignment
        } else if self.throttle(broker, id, partition).is_some() {
            Cause::Throttled
        } else {
            match self
                .earlier
                .as_ref()
                .filter(|_| self.facts.directories.contains_key(&broker))
            {
                None => Cause::Behind,
                Some(earlier) if size(earlier) != size(&self.logs) => Cause::CatchingUp,
                // A follower that has everything only waits for the leader to expand the ISR.
                Some(_) if self.missing(broker, id, partition) == Some(0) => Cause::Behind,
                Some(_) => Cause::NotFetching,
            }
        }
    }

    /// The bytes by which the follower's log is smaller than the leader's.
    fn missing(
        &self,
        broker: i32,
        id: &TopicPartition,
        partition: &PartitionMetadata,
    ) -> Option<i64> {
        let leader = self.logs.get(&(partition.leader, id))?;
        let follower = self.logs.get(&(broker, id)).map_or(0, |size| *size);
        Some((leader - follower).max(0))
    }

    /// The lowest throttle between a follower and its leader.
    fn throttle(
        &self,
        follower: i32,
        id: &TopicPartition,
        partition: &PartitionMetadata,
    ) -> Option<Throttle> {
        let sides = [("follower", follower), ("leader", partition.leader)];
        let throttles = sides.into_iter().filter_map(|(side, broker)| {
            let key = format!("{side}.replication.throttled");
            let list = self.setting(
                &ConfigResource::topic(&*id.topic),
                &format!("{key}.replicas"),
            )?;
            let entry = format!("{}:{broker}", id.partition);
            let is_listed = list
                .split(',')
                .any(|it| [&*entry, "*"].contains(&it.trim()));
            let rate = self.number(&ConfigResource::broker(broker), &format!("{key}.rate"))?;
            (is_listed && rate < i64::MAX).then_some(Throttle { broker, side, rate })
        });
        throttles.min_by_key(|it| it.rate)
    }

    fn finding(&self, cause: Cause, broker: i32, all: &[&TopicPartition]) -> Option<Finding> {
        let (names, id) = (listed(all), broker.to_string());
        let partitions = || {
            all.iter()
                .filter_map(|id| Some((*id, &self.facts.partitions.get(id)?.0)))
        };
        let missing = partitions()
            .filter_map(|(id, it)| self.missing(broker, id, it))
            .reduce(|a, b| a + b);
        let missing = missing
            .filter(|it| *it > 0)
            .map(|it| format!(" It has about {} left to copy.", size(it)));
        let missing = missing.unwrap_or_default();
        let throttle = partitions().find_map(|(id, it)| self.throttle(broker, id, it));
        let about = |text: String| Finding::new(cause, text).about([broker]);
        let show_directories = |finding: Finding| {
            finding.step(
                "Show its log directories",
                "log-dirs --describe --broker-list {}",
                &[&id],
            )
        };
        let finding = match cause {
            Cause::Reassignment => about(format!(
                "A reassignment is copying {names} to broker {broker}.{missing}"
            ))
            .step("List the reassignments", "reassign-partitions --list", &[]),
            Cause::BlockedByDamage => about(format!(
                "Broker {broker} cannot copy {names} past offsets that are lost. It stays out of sync, and a reassignment \
                 does not end, until these records are restored or deleted."
            ))
            .step("List the offsets", "health", &[]),
            Cause::WaitingForStore => about(format!(
                "Broker {broker} has copied nothing of {names}. An empty replica of a tiered topic first reads the \
                 producer state from the object store. {} It continues by itself when the store works.",
                self.facts.store_troubles.get(&broker)?
            ))
            .step("Check the store", "health", &[]),
            Cause::Throttled => about(format!(
                "Broker {broker} is out of sync in {names}, and throttled, although no reassignment adds these \
                 replicas.{missing}"
            )),
            Cause::CatchingUp => about(format!(
                "Broker {broker} is fetching {names}, but is still behind.{missing}"
            ))
            .step("Check again", "why under-replicated", &[]),
            Cause::NotFetching => show_directories(about(format!(
                "Broker {broker} is running, but its logs of {names} do not grow.{missing} Look for fetcher errors in \
                 its log, and check that it reaches the inter-broker listener of broker {}.",
                partitions().next()?.1.leader
            ))),
            _ => about(format!(
                "Broker {broker} is running, but is not yet in the ISR of {names}.{missing}"
            ))
            .step("Measure its progress", "why under-replicated", &[]),
        };
        Some(
            match throttle.filter(|_| matches!(cause, Cause::Reassignment | Cause::Throttled)) {
                Some(throttle) => throttle.explained_in(finding),
                None => finding,
            },
        )
    }
}

impl Throttle {
    fn explained_in(self, mut finding: Finding) -> Finding {
        let Self { broker, side, rate } = self;
        finding.text += &format!(
            " The {side} throttle of broker {broker} is {}/s.",
            size(rate)
        );
        finding.step(
            "Remove the throttle",
            "configs --alter --entity-type brokers --entity-name {} --delete-config {}",
            &[
                &broker.to_string(),
                &format!("{side}.replication.throttled.rate"),
            ],
        )
    }
}
