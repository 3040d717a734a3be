//! The advice for a drain that leaves fewer brokers than some topics have replicas.

use std::{collections::BTreeSet, fmt};

use ottla_types::{
    system_topics::{Protection, SystemTopic},
    text::{abridged, counted},
};

use super::{Goal, Layout, planner::MAX_TOPIC_BYTES};

/// The most topics that a sentence names.
const NAMED: usize = 5;

/// The topics that have more replicas than there are brokers to hold them.
#[derive(Clone, Debug, thiserror::Error)]
pub struct Shortage {
    /// The number of brokers that keep a replica or can take one.
    pub brokers: usize,
    topics: BTreeSet<String>,
    /// The topics among them whose `min.insync.replicas` would need all remaining brokers, or more.
    without_spare: BTreeSet<String>,
}

impl Shortage {
    /// `blocked` is a topic for which only `brokers` are left.
    pub(super) fn of(layout: &Layout, goal: &Goal, blocked: &str, brokers: usize) -> Self {
        let mut shortage = Self {
            brokers,
            topics: BTreeSet::from([blocked.to_owned()]),
            without_spare: BTreeSet::new(),
        };
        for (partition, state) in &layout.partitions {
            let is_disposable = SystemTopic::named(&partition.topic)
                .is_some_and(|it| it.protection == Protection::Disposable);
            if goal.concerns(partition, state) && state.replicas.len() > brokers && !is_disposable {
                shortage.topics.insert(partition.topic.to_string());
                if state.min_isr >= brokers.max(2) {
                    shortage.without_spare.insert(partition.topic.to_string());
                }
            }
        }
        shortage
    }

    /// The topics whose replication factor has to be lowered, as far as they fit into one plan.
    pub fn first_topics(&self) -> Vec<&str> {
        let mut bytes = 0;
        let fitting = self.topics.iter().take_while(|it| {
            bytes += it.len() + 1;
            bytes <= MAX_TOPIC_BYTES
        });
        fitting.map(String::as_str).collect()
    }
}

impl fmt::Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let brokers = self.brokers;
        write!(
            f,
            "Only {} would be left, which is too few for the replicas of {}: {}. Add a broker first, or reopen a drained or \
             cordoned one.",
            counted(brokers, "broker"),
            counted(self.topics.len(), "topic"),
            abridged(&self.topics, NAMED),
        )?;
        if brokers == 0 {
            return Ok(());
        }
        let first = self.first_topics();
        write!(
            f,
            " Otherwise lower the replication factor with `ottla balance --topics {} --replication-factor {brokers} --execute`",
            first.join(",")
        )?;
        if first.len() < self.topics.len() {
            f.write_str(", and repeat that for the topics that the next drain names")?;
        }
        write!(
            f,
            ". After the drain, new topics with more than {} are refused.",
            counted(brokers, "replica")
        )?;
        if !self.without_spare.is_empty() {
            write!(
                f,
                " Unless you also lower min.insync.replicas of {}, writes with acks=all then fail while any broker is down.",
                abridged(&self.without_spare, NAMED)
            )?;
        }
        Ok(())
    }
}
