//! The questions of a rolling restart: whether a node can stop, and whether it is back.

use std::{collections::BTreeSet, fmt};

use ottla_types::{system_topics::PROBE_TOPIC, text::counted};

use super::{
    BrokerState, Health,
    judge::reason,
    observations::{Partition, Progress, QuorumView, majority},
};
use crate::{
    text::{listed, named},
    why::{Cause, Diagnosis, Finding},
};

/// The answer to a question about a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// Everything was checked, and nothing speaks against it.
    Yes,
    /// Something speaks against it.
    No,
    /// Nothing was found that speaks against it, but something could not be checked.
    Unknown,
}

impl Answer {
    /// A stable name for scripts, such as `yes`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Yes => "yes",
            Self::No => "no",
            Self::Unknown => "unknown",
        }
    }
}

/// An [`Answer`] with its reasons. `Display` gives the text that `ottla health` prints.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeAnswer {
    /// The answer.
    pub answer: Answer,
    /// The answer in a sentence, the obstacles as findings, and what could not be checked as notes.
    pub diagnosis: Diagnosis,
}

impl fmt::Display for NodeAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.diagnosis.fmt(f)
    }
}

impl Health {
    /// Whether the quorum, and every partition with a replica on `node`, can take writes without that node.
    ///
    /// The quorum needs a majority of voters that are caught up. A partition needs `min.insync.replicas` in-sync
    /// replicas on running brokers without a full or hanging disk, and at least one. A partition with a single replica
    /// on `node` makes the answer no, and so does one whose other in-sync replicas all wait for a repair.
    #[must_use]
    pub fn can_stop(&self, node: i32) -> NodeAnswer {
        let (mut findings, mut gaps) = (Vec::new(), self.gaps(node));
        findings.extend(self.quorum_obstacle(node));
        let (mut last, mut below, mut unread) = (Vec::new(), Vec::new(), None);
        let mut damaged = Vec::new();
        let peers = self.replicas_of(node).flat_map(|it| &it.metadata.isr);
        let peers = BTreeSet::from_iter(peers.copied().filter(|id| {
            *id != node
                && (self.brokers.get(id) == Some(&BrokerState::Running)
                    || self.silence(*id).is_some())
        }));
        let (blocked, peers): (Vec<_>, Vec<_>) =
            peers.into_iter().partition(|id| self.has_blocked_disk(*id));
        gaps.extend(peers.iter().filter_map(|id| self.silence(*id)));
        gaps.extend(
            peers
                .iter()
                .filter(|id| self.is_running(**id))
                .find_map(|id| {
                    let error = self
                        .observations
                        .brokers
                        .get(id)?
                        .directories
                        .as_ref()
                        .err()?;
                    Some(format!(
                        "The disks of broker {id} were not checked: {}",
                        reason(error)
                    ))
                }),
        );
        for partition in self.replicas_of(node) {
            let stays = |id: &&i32| peers.contains(id) && !partition.offline.contains(id);
            let remaining = partition.metadata.isr.iter().filter(stays).count();
            let is_damaged = |id: &i32| self.observations.awaits_repair(*id, &partition.id);
            if remaining > 0 && partition.metadata.isr.iter().filter(stays).all(is_damaged) {
                damaged.push(&partition.id);
            }
            match partition.required_isr() {
                _ if remaining == 0 => last.push(&partition.id),
                Ok(required) if remaining < required => below.push(&partition.id),
                Ok(_) => {}
                Err(error) => unread = Some(error),
            }
        }
        let single = self
            .replicas_of(node)
            .filter(|it| it.metadata.replicas.len() == 1)
            .count();
        let lists = [
            (
                Cause::NoLeader,
                last,
                "would have no leader, since no other replica is in sync",
            ),
            (
                Cause::UnderMinIsr,
                below,
                "would have fewer in-sync replicas than min.insync.replicas",
            ),
            (
                Cause::RecordsDamaged,
                damaged,
                "would have only replicas with damaged records",
            ),
        ];
        for (cause, partitions, fate) in lists.into_iter().filter(|it| !it.1.is_empty()) {
            let count = counted(partitions.len(), "partition");
            let mut text = format!("{count} {fate}: {}.", listed(&partitions));
            if cause == Cause::NoLeader && single > 0 {
                text += &format!(
                    " There is no other replica at all for {}.",
                    counted(single, "partition")
                );
            }
            if !blocked.is_empty() {
                text += &format!(
                    " Replicas on {} do not count, because a disk is full or hangs.",
                    named("broker", &blocked)
                );
            }
            let command = "topics --describe --topic {}";
            let topic = partitions.first().map_or("", |it| &it.topic);
            findings.push(Finding::new(cause, text).step("Show the replicas", command, &[topic]));
        }
        gaps.extend(
            unread.map(|it| format!("min.insync.replicas was not checked: {}", reason(it))),
        );
        self.answer(findings, gaps, |answer| match answer {
            Answer::Yes => format!("Yes: node {node} can stop. Its partitions stay writable, and the quorum keeps a majority."),
            Answer::No => format!("No: node {node} cannot stop without an outage."),
            Answer::Unknown => format!("Unknown: it could not be checked whether node {node} can stop."),
        })
    }

    /// Whether `node` is back after a restart: caught up with the quorum and, if it is a broker, running and in the
    /// ISRs of all its replicas. Replicas that a reassignment is adding do not count.
    #[must_use]
    pub fn is_in_sync(&self, node: i32) -> NodeAnswer {
        let seen = &self.observations;
        let mut findings = Vec::from_iter(self.lost_quorum());
        let broker = self.brokers.get(&node);
        let mut gaps = self.gaps(node);
        if let Some(silence) = self.silence(node) {
            gaps.push(silence);
        } else if broker.is_some_and(|state| *state != BrokerState::Running) {
            let faults = [
                Cause::BrokerDown,
                Cause::BrokerUnreachable,
                Cause::BrokerCutOff,
            ];
            let all = self.diagnosis.findings.iter();
            let about = all.filter(|it| faults.contains(&it.cause) && it.nodes == [node]);
            findings.extend(about.map(|it| Finding::new(it.cause, it.text.clone()).about([node])));
        }
        if let QuorumView::Led {
            voters, observers, ..
        } = &seen.quorum
        {
            // A broker's own state covers its progress as an observer.
            let as_observer = observers.get(&node).filter(|_| broker.is_none());
            let fault = match voters.get(&node).or(as_observer) {
                Some(Progress::Silent) => Some((Cause::VoterDown, "does not fetch")),
                Some(Progress::Behind) => Some((Cause::VoterBehind, "has not caught up with")),
                _ => None,
            };
            findings.extend(fault.map(|(cause, fault)| {
                Finding::new(
                    cause,
                    format!("Controller {node} {fault} the metadata log."),
                )
                .about([node])
            }));
        }
        let missing = self.replicas_of(node).filter(|it| {
            let is_member = it.metadata.isr.contains(&node) && !it.offline.contains(&node);
            !is_member && !it.adding.contains(&node)
        });
        let missing = Vec::from_iter(missing.map(|it| &it.id));
        if !missing.is_empty() {
            let count = counted(missing.len(), "partition");
            let text = format!(
                "Broker {node} is not in the ISR of {count}: {}.",
                listed(missing)
            );
            let finding = Finding::new(Cause::UnderReplicated, text).about([node]);
            findings.push(finding.step("See whether it catches up", "why under-replicated", &[]));
        }
        self.answer(findings, gaps, |answer| match answer {
            Answer::Yes => format!("Yes: node {node} is in sync."),
            Answer::No => format!("No: node {node} is not in sync."),
            Answer::Unknown => {
                format!("Unknown: it could not be checked whether node {node} is in sync.")
            }
        })
    }

    /// A note about `broker`, if its state is unknown because its answer may only be late.
    fn silence(&self, broker: i32) -> Option<String> {
        let seen = &self.observations;
        (seen.is_unobserved(broker) && seen.may_be_out_of_reach(broker))
            .then(|| format!("Broker {broker} has not answered this client."))
    }

    /// Whether a disk of `broker` is full or hangs. Its replicas may stay in their ISRs until the next write.
    fn has_blocked_disk(&self, broker: i32) -> bool {
        self.diagnosis.findings.iter().any(|it| {
            matches!(it.cause, Cause::DiskFull | Cause::DiskStalled) && it.nodes.contains(&broker)
        })
    }

    fn replicas_of(&self, node: i32) -> impl Iterator<Item = &Partition> {
        let all = self.observations.partitions().iter();
        all.filter(move |it| it.metadata.replicas.contains(&node) && *it.id.topic != *PROBE_TOPIC)
    }

    fn lost_quorum(&self) -> Option<Finding> {
        let mut findings = self.diagnosis.findings.iter();
        findings.find(|it| it.cause == Cause::QuorumLost).cloned()
    }

    fn quorum_obstacle(&self, node: i32) -> Option<Finding> {
        let quorum = &self.observations.quorum;
        let (QuorumView::Led { voters, .. }, false) = (quorum, quorum.is_lost()) else {
            return self.lost_quorum();
        };
        let others = voters
            .iter()
            .filter(|(id, it)| **id != node && **it == Progress::CaughtUp);
        let (others, needed) = (others.count(), majority(voters.len()));
        (voters.contains_key(&node) && others < needed).then(|| {
            let text = format!(
                "The quorum would be lost: it needs {needed} of {}, and only {others} would be running and caught up.",
                counted(voters.len(), "voter")
            );
            let command = "metadata-quorum {connection} describe --replication";
            Finding::new(Cause::QuorumLost, text).step("Show the voters", command, &[])
        })
    }

    /// The reasons why no answer about `node` can be yes (H4).
    fn gaps(&self, node: i32) -> Vec<String> {
        let seen = &self.observations;
        let topology = match &seen.topology {
            Ok(topology) => topology,
            Err(error) => {
                return vec![format!(
                    "No broker listed the partitions: {}",
                    reason(error)
                )];
            }
        };
        let mut gaps = Vec::new();
        match &seen.quorum {
            QuorumView::Skipped(error) => {
                gaps.push(format!("The quorum was not checked: {}", reason(error)));
            }
            _ if self.is_stale => gaps.push("Leaders and ISRs may be out of date.".to_owned()),
            QuorumView::Led {
                voters, observers, ..
            } => {
                let is_controller = voters.contains_key(&node) || observers.contains_key(&node);
                if !is_controller && !self.brokers.contains_key(&node) {
                    gaps.push(format!("The cluster has no node {node}."));
                }
            }
            QuorumView::Leaderless(_) => {}
        }
        let omission = topology
            .omission
            .as_ref()
            .filter(|_| self.brokers.contains_key(&node));
        gaps.extend(omission.map(|it| format!("Some topics may be missing: {}", reason(it))));
        gaps
    }

    fn answer(
        &self,
        findings: Vec<Finding>,
        notes: Vec<String>,
        summary: impl Fn(Answer) -> String,
    ) -> NodeAnswer {
        let answer = match (findings.is_empty(), notes.is_empty()) {
            (false, _) => Answer::No,
            (true, false) => Answer::Unknown,
            (true, true) => Answer::Yes,
        };
        let diagnosis = Diagnosis {
            summary: summary(answer),
            findings,
            notes,
            connection: self.diagnosis.connection.clone(),
            verdict: None,
        };
        NodeAnswer { answer, diagnosis }
    }
}
