//! The faults of a run and the cluster's reactions, for the checks of failovers and their messages.

use std::{fmt, time::Duration};

use ottla_metadata::{Image, state::Partition};
use ottla_types::{BrokerId, Mono};

use super::{clients::TOPIC, outage::Outage};

/// The most entries in a message.
const MAX_SHOWN: usize = 40;

#[derive(Clone, Debug)]
pub(super) enum Change {
    Began(Outage),
    Ended(Outage),
    /// A step of a damage run.
    Step(String),
    /// The node with this index has become the active controller, in this epoch.
    Elected(usize, i32),
    Fenced(BrokerId),
    Unfenced(BrokerId),
    /// A partition of the clients' topic has a new leader or ISR.
    Partition {
        index: i32,
        leader: Option<BrokerId>,
        isr: Vec<BrokerId>,
    },
    /// A record for the partition with this index was acknowledged, after a long wait.
    Acknowledged(i32, Duration),
}

impl Change {
    /// Whether this is a decision of the cluster.
    pub(super) const fn is_decision(&self) -> bool {
        !matches!(
            self,
            Self::Began(_) | Self::Ended(_) | Self::Step(_) | Self::Acknowledged(..)
        )
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Began(outage) => write!(f, "{outage} begins"),
            Self::Ended(outage) => write!(f, "{outage} ends"),
            Self::Step(text) => f.write_str(text),
            Self::Elected(place, epoch) => {
                write!(f, "node {} is the controller of epoch {epoch}", place + 1)
            }
            Self::Fenced(id) => write!(f, "broker {id} is fenced"),
            Self::Unfenced(id) => write!(f, "broker {id} is unfenced"),
            Self::Partition { index, leader, isr } => {
                let leader = leader.unwrap_or(BrokerId::NONE);
                let isr: Vec<String> = isr.iter().map(ToString::to_string).collect();
                let isr = isr.join(",");
                write!(f, "{TOPIC}-{index} has leader {leader} and ISR {isr}")
            }
            Self::Acknowledged(index, wait) => {
                let wait = wait.as_secs_f64();
                write!(f, "{TOPIC}-{index} acknowledges after {wait:.3} s")
            }
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Timeline(Vec<(Mono, Change)>);

impl Timeline {
    pub(super) fn add(&mut self, now: Mono, change: Change) {
        tracing::info!("{change}");
        self.0.push((now, change));
    }

    /// Adds the differences between two metadata images.
    pub(super) fn compare(&mut self, now: Mono, old: &Image, new: &Image) {
        for broker in new.cluster().brokers() {
            let was_fenced = old.cluster().broker(broker.id).is_none_or(|it| it.fenced);
            match (was_fenced, broker.fenced) {
                (false, true) => self.add(now, Change::Fenced(broker.id)),
                (true, false) => self.add(now, Change::Unfenced(broker.id)),
                _ => {}
            }
        }
        let partitions = new.topics().partitions();
        for (_, index, state) in partitions.filter(|(topic, ..)| &*topic.name == TOPIC) {
            let before = old.topics().by_name(TOPIC);
            let is_same = |it: &Partition| it.leader == state.leader && it.isr == state.isr;
            if !before
                .and_then(|it| it.partition(index))
                .is_some_and(is_same)
            {
                let (index, leader, isr) = (index.0, state.leader, state.isr.clone());
                self.add(now, Change::Partition { index, leader, isr });
            }
        }
    }

    /// The entries from `start` on.
    pub(super) fn since(&self, start: Mono) -> impl Iterator<Item = (Mono, &Change)> {
        let entries = self.0.iter().map(|(time, change)| (*time, change));
        entries.filter(move |(time, _)| *time >= start)
    }

    /// The last entries from `start` on, one in each line.
    pub(super) fn show(&self, start: Mono) -> String {
        let skipped = self.since(start).count().saturating_sub(MAX_SHOWN);
        let line = |(time, change): (Mono, &Change)| {
            format!("{:9.3} {change}", time.since(Mono(0)).as_secs_f64())
        };
        let lines: Vec<String> = self.since(start).skip(skipped).map(line).collect();
        lines.join("\n")
    }
}
