//! Goals, and the plans that reach them.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use ottla_client::internal::reassignments::without;
use ottla_types::{
    TopicPartition,
    text::{Escaped, counted},
};

use super::PartitionLayout;
use crate::text::{listed, named};

/// The replication factor that most applications ask for.
const USUAL_REPLICAS: usize = 3;

/// What a plan is to achieve.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Goal {
    /// The brokers to empty. If there are none, the goal is an even cluster.
    pub drained: BTreeSet<i32>,
    /// The brokers that neither get nor lose replicas or preferred leaders.
    pub excluded: BTreeSet<i32>,
    /// Whether all brokers count as one rack.
    pub ignores_racks: bool,
    /// The topics that may change. If there are none, all may.
    pub topics: BTreeSet<String>,
    /// The number of replicas that each partition of `topics` is to have. Replicas are then only added or removed.
    pub replication_factor: Option<usize>,
}

impl Goal {
    /// Even disk use, traffic, replicas and leaders on all brokers.
    #[must_use]
    pub fn balance() -> Self {
        Self::default()
    }

    /// No replica on `brokers`.
    pub fn drain(brokers: impl IntoIterator<Item = i32>) -> Self {
        Self {
            drained: brokers.into_iter().collect(),
            ..Self::default()
        }
    }

    /// Leaves `brokers` as they are, unless they are drained.
    #[must_use]
    pub fn excluding(mut self, brokers: impl IntoIterator<Item = i32>) -> Self {
        self.excluded.extend(brokers);
        self
    }

    /// Sets whether all brokers count as one rack.
    #[must_use]
    pub const fn ignoring_racks(mut self, ignores_racks: bool) -> Self {
        self.ignores_racks = ignores_racks;
        self
    }

    /// Changes only `topics`. A balance then evens out the load of these topics, whatever the others add to it.
    #[must_use]
    pub fn for_topics(mut self, topics: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.topics.extend(topics.into_iter().map(Into::into));
        self
    }

    /// Sets the replication factor of the goal's [topics](Self::for_topics), or with `None` keeps it.
    #[must_use]
    pub const fn with_replication_factor(mut self, factor: Option<usize>) -> Self {
        self.replication_factor = factor;
        self
    }

    /// Whether the goal's topics include that of `partition`.
    #[must_use]
    pub fn includes(&self, partition: &TopicPartition) -> bool {
        self.topics.is_empty() || self.topics.contains(&*partition.topic)
    }

    /// The brokers that lose the replicas of all topics.
    pub(super) fn emptied(&self) -> Vec<i32> {
        let drained = self.drained.iter().copied();
        drained.filter(|_| self.topics.is_empty()).collect()
    }

    /// Whether replicas move only to even out the brokers.
    pub(super) fn is_balance(&self) -> bool {
        self.drained.is_empty() && self.replication_factor.is_none()
    }

    /// Whether the goal calls for a change of the partition, or in a balance, allows one.
    pub(super) fn concerns(&self, partition: &TopicPartition, state: &PartitionLayout) -> bool {
        let mut holders = state.replicas.iter().chain(state.removing.iter().flatten());
        self.includes(partition)
            && (self.is_balance()
                || holders.any(|id| self.drained.contains(id))
                || (self.replication_factor).is_some_and(|it| it != state.replicas.len()))
    }
}

/// The changes that take a cluster to a [`Goal`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The goal.
    pub goal: Goal,
    /// The partitions that get other replicas or another preferred leader, in order.
    pub moves: Vec<Move>,
    /// Other partitions whose preferred leader is to be elected.
    pub elections: Vec<TopicPartition>,
    /// The partitions that the goal concerns but the plan leaves alone: they are being reassigned,
    /// or have a replica on a broker that is down.
    pub skipped: Vec<TopicPartition>,
    /// The partitions that end up in fewer racks, because the remaining brokers allow no more.
    pub in_fewer_racks: Vec<TopicPartition>,
    /// The effect on each broker, by node id.
    pub brokers: BTreeMap<i32, BrokerChange>,
    /// Whether moves were left out because a disk has no room for them. A later plan may find more, since this one does
    /// not count on the space that its own moves free.
    pub lacks_space: bool,
    /// The reason why the traffic of some partitions is unknown, and counts as 0.
    pub traffic_error: Option<String>,
    /// The topics whose new replication factor is not above their `min.insync.replicas`, with that setting.
    pub tight_min_isr: BTreeMap<String, usize>,
    /// The tiered topics that get new replicas, and have a local retention shorter than their total retention. Ottla
    /// copies only their records that are not uploaded, so the sizes of their moves are upper limits.
    pub tiered: BTreeSet<String>,
    /// The partitions that a balance leaves alone, since a move would put writes or records at risk.
    pub(super) pinned: Vec<TopicPartition>,
    /// The partitions that stay where they are, because of damaged or set-aside records.
    pub(super) damaged: Vec<TopicPartition>,
    pub(super) restriction_warnings: Vec<String>,
    /// The number of running brokers that take new replicas afterwards.
    pub(super) open_brokers: usize,
    /// The partitions that refuse `acks=all` writes during their move.
    pub(super) blocked: Vec<TopicPartition>,
    /// The partitions whose partial copy could be elected during their move.
    pub(super) at_risk: Vec<TopicPartition>,
    /// Whether the ACLs hide topics or their settings.
    pub(super) is_partial_view: bool,
    /// The log directory of each new replica whose broker has several.
    pub(super) directories: BTreeMap<(TopicPartition, i32), String>,
}

impl Plan {
    /// The largest [skew](Load::skew) of any broker in percent, without its sign: now, and after the plan.
    #[must_use]
    pub fn skew_percent(&self) -> (u32, u32) {
        let largest = |load: fn(&BrokerChange) -> Load| {
            let skews = self.brokers.values().filter_map(|it| load(it).skew);
            skews.map(|it| it.percent.unsigned_abs()).max().unwrap_or(0)
        };
        (largest(|it| it.before), largest(|it| it.after))
    }

    /// Sentences about everything that an operator should know before the plan starts.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = self.restriction_warnings.clone();
        let mut name = |partitions: &[TopicPartition], what: &str| {
            if !partitions.is_empty() {
                let (count, names) = (counted(partitions.len(), "partition"), listed(partitions));
                warnings.push(format!("{count} will be {what}: {names}."));
            }
        };
        name(
            &self.skipped,
            "left alone, because of a reassignment or a broker that is down",
        );
        name(
            &self.damaged,
            "left alone, because of damaged or set-aside records, which `ottla health` lists",
        );
        name(
            &self.in_fewer_racks,
            "in fewer racks, because the remaining brokers allow no more",
        );
        name(
            &self.pinned,
            "left alone, because a move is unsafe with fewer replicas than min.insync.replicas, or with unclean elections and one replica in sync",
        );
        name(
            &self.blocked,
            "closed to acks=all writes until the copy ends, unless you first lower the topic's min.insync.replicas to its present number of replicas",
        );
        name(
            &self.at_risk,
            "truncated to the partial copy if the leader stops during the move, unless you first set the topic's unclean.leader.election.enable to false",
        );
        let single = self
            .moves
            .iter()
            .filter(|it| it.to.len() == 1 && it.from.len() > 1);
        name(
            &Vec::from_iter(single.map(|it| it.partition.clone())),
            "left with one replica, and lost if its disk fails",
        );
        for (topic, least) in &self.tight_min_isr {
            let effect = match self.goal.replication_factor == Some(*least) {
                true => {
                    "equals its new replication factor. Writes with acks=all will fail while any of its replicas is down"
                }
                false => {
                    "is more than its new replication factor. Writes with acks=all will have fewer copies than that, or fail \
                          on older Kafka brokers"
                }
            };
            warnings.push(format!(
                "The topic {topic} has min.insync.replicas={least}, which {effect}."
            ));
        }
        if !self.goal.emptied().is_empty() && self.open_brokers < USUAL_REPLICAS {
            warnings.push(format!(
                "After the drain, new topics with more than {} are refused.",
                counted(self.open_brokers, "replica")
            ));
        }
        if self.is_partial_view {
            warnings.push("The ACLs hide some topics or their settings, which the plan therefore does not take into account.".to_owned());
        }
        let is_down = |id: &&i32| self.brokers.get(id).is_some_and(|it| !it.is_running);
        if let Some(id) = self
            .goal
            .drained
            .iter()
            .find(is_down)
            .filter(|_| self.goal.topics.is_empty())
        {
            warnings.push(format!("Broker {id} is down, so it cannot be checked for topics that ACLs hide from this user."));
        }
        if self.lacks_space {
            let text =
                "Some moves were left out, because a disk has too little free space for them.";
            warnings.push(text.to_owned());
        }
        if let Some(error) = &self.traffic_error {
            let error = Escaped(error);
            warnings.push(format!(
                "The traffic of some partitions is unknown, and counts as 0 ({error})."
            ));
        }
        warnings
    }

    /// A remark on the moves of [tiered topics](Self::tiered), if there are any.
    #[must_use]
    pub fn tiering_note(&self) -> Option<String> {
        (!self.tiered.is_empty()).then(|| {
            format!(
                "For tiered topics ({}), Ottla copies only what is not uploaded yet. Their sizes are those of the \
                 local segments, and so upper limits.",
                listed(&self.tiered)
            )
        })
    }

    /// A remark on the brokers that the run closes to new replicas, if there are any. Even an
    /// [empty](Self::is_empty) plan closes them.
    #[must_use]
    pub fn closing_note(&self) -> Option<String> {
        let ids = self.goal.emptied();
        let list = Vec::from_iter(ids.iter().map(i32::to_string)).join(",");
        (!ids.is_empty()).then(|| {
            format!(
                "The drain closes {} to new replicas, until you run `ottla drain {list} --undo`.",
                named("broker", &ids)
            )
        })
    }

    /// Number of new replicas.
    #[must_use]
    pub fn replicas_to_copy(&self) -> usize {
        self.moves.iter().map(|it| it.added().len()).sum()
    }

    /// Size of all new replicas.
    #[must_use]
    pub fn bytes_to_copy(&self) -> u64 {
        self.moves.iter().map(Move::bytes_to_copy).sum()
    }

    /// Whether no replica or leader changes.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.moves.is_empty() && self.elections.is_empty()
    }
}

/// The reassignment of one partition. Replicas are node ids, the preferred leader first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    /// The partition.
    pub partition: TopicPartition,
    /// Its replicas before the move.
    pub from: Vec<i32>,
    /// Its replicas after the move.
    pub to: Vec<i32>,
    /// Size of one replica in bytes.
    pub size: u64,
}

impl Move {
    /// The brokers that get a replica. There are none if only the preferred leader changes.
    #[must_use]
    pub fn added(&self) -> Vec<i32> {
        without(&self.to, &self.from)
    }

    /// Size of all new replicas.
    #[must_use]
    pub fn bytes_to_copy(&self) -> u64 {
        self.size.saturating_mul(self.added().len() as u64)
    }
}

/// The effect of a plan on a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerChange {
    /// The broker's rack.
    pub rack: Option<String>,
    /// Whether the broker is running.
    pub is_running: bool,
    /// Size of its disks, if it reports them.
    pub capacity_bytes: Option<u64>,
    /// Its load now.
    pub before: Load,
    /// Its load after the plan.
    pub after: Load,
}

/// The share of a cluster's partitions that a broker has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// Number of replicas.
    pub replicas: usize,
    /// Number of partitions that it leads.
    pub leaders: usize,
    /// Size of its replicas.
    pub bytes: u64,
    /// Bytes per second that are written to its replicas.
    pub traffic: u64,
    /// The part of `traffic` that it takes as the leader. Consumers and followers read these bytes from it.
    pub leader_traffic: u64,
    /// The measure in which it is furthest from its fair share. A broker that takes no part in the plan has none.
    pub skew: Option<Skew>,
}

/// The difference between a broker's load and its fair share. `Display` gives a text such as `-40% disk`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Skew {
    /// The difference in percent of the fair share. An empty broker has -100.
    pub percent: i32,
    /// The measure that differs.
    pub measure: Measure,
}

/// A measure of a broker's load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measure {
    /// [`Load::bytes`], in proportion to the size of its disks.
    Disk,
    /// [`Load::traffic`].
    Traffic,
    /// [`Load::replicas`].
    Replicas,
    /// [`Load::leader_traffic`].
    LeaderTraffic,
    /// [`Load::leaders`].
    Leaders,
}

impl Measure {
    /// A stable name, such as `disk`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Traffic => "traffic",
            Self::Replicas => "replicas",
            Self::LeaderTraffic => "leader traffic",
            Self::Leaders => "leaders",
        }
    }
}

impl fmt::Display for Skew {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.percent {
            0 => f.write_str("0%"),
            percent => write!(f, "{percent:+}% {}", self.measure.name()),
        }
    }
}
