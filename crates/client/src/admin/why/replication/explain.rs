//! The causes of under-replicated and offline partitions, given the facts.

use std::collections::BTreeMap;

use ottla_types::{
    TopicPartition,
    text::{Escaped, Quoted},
};

use super::{Directories, Facts};
use crate::{
    ConfigResource, PartitionMetadata,
    admin::{
        partitions::LogDir,
        why::{
            Cause, Diagnosis, Finding,
            text::{counted, listed, size},
        },
    },
};

/// The free space below which a volume counts as full: about one fetch response.
const FULL: i64 = 10 << 20;

/// The size and the directory of each replica, by broker and partition.
type Logs<'a> = BTreeMap<(i32, &'a TopicPartition), (i64, &'a LogDir)>;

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

pub(super) fn explain(facts: &Facts) -> Diagnosis {
    let view = View {
        facts,
        logs: index(&facts.directories),
        earlier: facts.earlier.as_ref().map(index),
    };
    let mut causes: BTreeMap<(Cause, i32), Vec<&TopicPartition>> = BTreeMap::new();
    let mut offline = Vec::new();
    for (id, partition) in &facts.partitions {
        let has_leader = facts.running.contains_key(&partition.leader);
        offline.extend((!has_leader).then_some(id));
        let behind = partition
            .replicas
            .iter()
            .filter(|it| !has_leader || !partition.isr.contains(it));
        for broker in behind {
            let cause = view.fault_of(*broker, id);
            if let Some(cause) =
                cause.or_else(|| has_leader.then(|| view.delay_of(*broker, id, partition)))
            {
                causes.entry((cause, *broker)).or_default().push(id);
            }
        }
    }
    // Lists name only their first partitions, and those of internal topics say least.
    for all in causes.values_mut().chain([&mut offline]) {
        all.sort_by_key(|it| it.topic.starts_with("__"));
    }
    let findings = causes
        .iter()
        .filter_map(|((cause, broker), all)| view.finding(*cause, *broker, all));
    let findings = findings.chain(view.no_leader(&offline));
    Diagnosis::new(view.summary(offline.len()), findings.collect())
}

fn index(directories: &Directories) -> Logs<'_> {
    let mut logs = Logs::new();
    for (broker, directories) in directories {
        for directory in directories.iter().flatten() {
            let current = directory.replicas.iter().filter(|it| !it.is_future);
            logs.extend(current.map(|it| ((*broker, &it.partition), (it.size, directory))));
        }
    }
    logs
}

impl<'a> View<'a> {
    fn summary(&self, offline: usize) -> String {
        let facts = self.facts;
        let all = counted(facts.total, "partition");
        if facts.partitions.is_empty() {
            return format!("No partition is under-replicated or offline ({all} checked).");
        }
        let led = facts
            .partitions
            .iter()
            .filter(|(_, it)| facts.running.contains_key(&it.leader));
        let refusing = led.filter(|(id, it)| {
            let least = self.number(&ConfigResource::topic(&*id.topic), "min.insync.replicas");
            least.is_some_and(|least| it.isr.len() < least)
        });
        let mut text = format!(
            "Of {all}: {} under-replicated, {offline} offline.",
            facts.partitions.len() - offline
        );
        let refusing = Vec::from_iter(refusing.map(|(id, _)| id));
        if !refusing.is_empty() {
            text += &format!(
                " Writes with acks=all fail where the ISR is below min.insync.replicas: {}.",
                listed(refusing)
            );
        }
        text
    }

    fn setting(&self, resource: &ConfigResource, key: &str) -> Option<&str> {
        Some(self.facts.settings.get(resource)?.get(key)?.trim())
    }

    fn number<T: std::str::FromStr>(&self, resource: &ConfigResource, key: &str) -> Option<T> {
        self.setting(resource, key)?.parse().ok()
    }

    fn directories(&self, broker: i32) -> impl Iterator<Item = &'a LogDir> + use<'a> {
        self.facts
            .directories
            .get(&broker)
            .into_iter()
            .flatten()
            .flatten()
    }

    /// The fault that keeps `broker` from hosting a partition.
    fn fault_of(&self, broker: i32, id: &TopicPartition) -> Option<Cause> {
        let directory = self
            .logs
            .get(&(broker, id))
            .map(|(_, directory)| *directory);
        if !self.facts.running.contains_key(&broker) {
            Some(Cause::BrokerDown)
        } else if matches!(self.facts.directories.get(&broker), Some(None)) {
            Some(Cause::BrokerUnreachable)
        } else if directory.is_none() && self.directories(broker).any(|it| it.error.is_some()) {
            Some(Cause::LogDirOffline)
        } else {
            directory.is_some_and(is_full).then_some(Cause::DiskFull)
        }
    }

    /// The reason why a healthy broker is not in the ISR of a partition that has a leader.
    fn delay_of(&self, broker: i32, id: &TopicPartition, partition: &PartitionMetadata) -> Cause {
        let reassignment = self.facts.reassignments.get(id);
        let size = |logs: &Logs<'_>| logs.get(&(broker, id)).map(|(size, _)| *size);
        if reassignment.is_some_and(|it| it.adding.contains(&broker)) {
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
        let (leader, _) = self.logs.get(&(partition.leader, id))?;
        let follower = self.logs.get(&(broker, id)).map_or(0, |(size, _)| *size);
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
                .filter_map(|id| self.facts.partitions.get_key_value(id))
        };
        let missing = partitions()
            .filter_map(|(id, it)| self.missing(broker, id, it))
            .reduce(|a, b| a + b);
        let missing = missing
            .filter(|it| *it > 0)
            .map(|it| format!(" It has about {} left to copy.", size(it)));
        let missing = missing.unwrap_or_default();
        let throttle = partitions().find_map(|(id, it)| self.throttle(broker, id, it));
        let paths = |is_meant: fn(&LogDir) -> bool| {
            listed(
                self.directories(broker)
                    .filter(|it| is_meant(it))
                    .map(|it| format!("{}", Quoted(&it.path))),
            )
        };
        let about = |text: String| Finding::new(cause, text);
        let show_directories = |finding: Finding| {
            finding.step(
                "Show its log directories",
                "log-dirs --describe --broker-list {}",
                &[&id],
            )
        };
        let finding = match cause {
            Cause::BrokerDown => {
                let finding = about(format!(
                    "Broker {broker} is down or fenced. It has replicas of {names}. Start it, or read its log if it \
                     is running."
                ))
                .step("List the partitions", "topics --describe --under-replicated-partitions", &[]);
                // A copy needs a leader, and a broker that has no replica yet.
                let running = &self.facts.running;
                match partitions().all(|(_, it)| running.contains_key(&it.leader) && it.replicas.len() <= running.len()) {
                    true => finding.step("Plan to move its replicas, if it is gone for good", "drain {}", &[&id]),
                    false => finding,
                }
            }
            Cause::BrokerUnreachable => about(format!(
                "Broker {broker} is not fenced, but does not answer at {}, and is out of sync in {names}. Check the \
                 process, its advertised.listeners and the network.",
                self.facts.running.get(&broker).map(|it| format!("{}:{}", Escaped(&it.host), it.port))?
            ))
            .step("See which brokers answer", "broker-api-versions", &[]),
            Cause::LogDirOffline => show_directories(about(format!(
                "Broker {broker} has an offline log directory, {}, and no log of {names}. Repair or replace the \
                 disk, and restart the broker.",
                paths(|it| it.error.is_some())
            ))),
            Cause::DiskFull => show_directories(about(format!(
                "Broker {broker} has no space left in {}, so it cannot append to {names}. Free space, or lower the \
                 retention of the largest topics.",
                paths(is_full)
            ))),
            Cause::Reassignment => about(format!("A reassignment is copying {names} to broker {broker}.{missing}"))
                .step("List the reassignments", "reassign-partitions --list", &[]),
            Cause::Throttled => about(format!(
                "Broker {broker} is out of sync in {names}, and throttled, although no reassignment adds these \
                 replicas.{missing}"
            )),
            Cause::CatchingUp => about(format!("Broker {broker} is fetching {names}, but is still behind.{missing}"))
                .step("Check again", "why under-replicated", &[]),
            Cause::NotFetching => show_directories(about(format!(
                "Broker {broker} is running, but its logs of {names} do not grow.{missing} Look for fetcher errors in \
                 its log, and check that it reaches the inter-broker listener of broker {}.",
                partitions().next()?.1.leader
            ))),
            _ => about(format!("Broker {broker} is running, but is not yet in the ISR of {names}.{missing}"))
                .step("Measure its progress", "why under-replicated", &[]),
        };
        Some(
            match throttle.filter(|_| matches!(cause, Cause::Reassignment | Cause::Throttled)) {
                Some(throttle) => throttle.explained_in(finding),
                None => finding,
            },
        )
    }

    fn no_leader(&self, offline: &[&TopicPartition]) -> Option<Finding> {
        let first = offline.first()?;
        let finding = Finding::new(
            Cause::NoLeader,
            format!(
                "No leader can be elected for {}: no replica that is known to have all committed records is \
                 available. These partitions recover when such a replica returns.",
                listed(offline)
            ),
        );
        let finding = finding.step(
            "Show their last replicas",
            "topics --describe --unavailable-partitions",
            &[],
        );
        let mut replicas = self.facts.partitions.get(first)?.replicas.iter();
        Some(
            match replicas.any(|broker| self.fault_of(*broker, first).is_none()) {
                true => finding.step(
                    "As a last resort, elect a replica that may have lost records",
                    "leader-election --election-type unclean --topic {} --partition {}",
                    &[&first.topic, &first.partition.to_string()],
                ),
                false => finding,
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

fn is_full(directory: &LogDir) -> bool {
    directory.usable_bytes.is_some_and(|free| free < FULL)
}
