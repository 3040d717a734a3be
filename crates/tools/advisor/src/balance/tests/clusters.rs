//! Layouts for the tests, and the effect of a plan on them.

use std::collections::BTreeSet;

use ottla_types::{Saturate, TopicPartition};

use crate::balance::{BrokerLayout, Layout, PartitionLayout, Plan, layout::Directory};

/// SplitMix64. A seed stands for a whole cluster, which is too large to shrink.
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (mixed ^ (mixed >> 31)) % bound
    }

    pub(super) fn id_below(&mut self, bound: i32) -> i32 {
        self.below(bound.saturate()).saturate()
    }
}

pub(super) fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

/// Broker `i` has the rack `racks[i]`. Each partition is its replicas and its size.
pub(super) fn layout(racks: &[i32], partitions: Vec<(Vec<i32>, u64)>) -> Layout {
    let brokers = racks.iter().map(|rack| BrokerLayout {
        rack: Some(rack.to_string()),
        ..BrokerLayout::default()
    });
    let partitions = (0..).zip(partitions).map(|(index, (replicas, size))| {
        let state = PartitionLayout {
            leader: replicas.first().copied(),
            replicas,
            size,
            ..PartitionLayout::default()
        };
        (partition(index), state)
    });
    Layout {
        brokers: (0..).zip(brokers).collect(),
        partitions: partitions.collect(),
        ..Layout::default()
    }
}

/// Gives a broker the directories `/0`, `/1` and so on, each on a volume with these total and free bytes.
pub(super) fn with_disks(cluster: &mut Layout, id: i32, disks: &[(u64, u64)]) {
    let broker = cluster.brokers.get_mut(&id).unwrap();
    let directories = disks.iter().enumerate().map(|(at, disk)| Directory {
        path: format!("/{at}"),
        volume: Saturate::<usize>::saturate(id) * 10 + at,
        total_bytes: Some(disk.0),
        free_bytes: Some(disk.1),
        replicas: 0,
    });
    broker.directories = directories.collect();
    broker.capacity_bytes = Some(disks.iter().map(|it| it.0).sum());
}

/// A cluster with `old` brokers that hold all data and `new` empty ones, in turn in each of `racks`.
///
/// A third of the topics is empty. The sizes of the others differ by a factor of up to 256, and so does their traffic,
/// independently. The partitions of a topic differ by a factor of up to 4.
pub(super) fn grown(
    random: &mut Random,
    partitions: usize,
    (old, new): (i32, i32),
    racks: i32,
) -> Layout {
    let mut cluster = layout(
        &Vec::from_iter((0..old + new).map(|id| id % racks)),
        Vec::new(),
    );
    while cluster.partitions.len() < partitions {
        let name = format!("t{}", cluster.partitions.len());
        let is_used = u64::from(random.below(3) > 0);
        let (size, traffic) = (
            is_used << (20 + random.below(9)),
            is_used << (10 + random.below(9)),
        );
        let (first, factor) = (random.id_below(old), old.min(2 + random.id_below(4).min(1)));
        let most = (partitions / 10).clamp(1, 60).saturate();
        for index in (0..=random.id_below(most)).take(partitions - cluster.partitions.len()) {
            let replicas: Vec<_> = (0..factor).map(|it| (first + index + it) % old).collect();
            let weight = 4 + random.below(13);
            let state = PartitionLayout {
                leader: replicas.first().copied(),
                replicas,
                size: size * weight,
                traffic: traffic * weight,
                ..PartitionLayout::default()
            };
            let key = TopicPartition::new(name.as_str(), index);
            cluster.partitions.insert(key, state);
        }
    }
    cluster
}

/// The layout after `plan`. Free space stays as it was.
pub(super) fn apply(layout: &Layout, plan: &Plan) -> Layout {
    let mut after = layout.clone();
    for change in &plan.moves {
        let state = after.partitions.get_mut(&change.partition).unwrap();
        assert_eq!(state.replicas, change.from);
        let factor = plan.goal.replication_factor.unwrap_or(change.from.len());
        assert_eq!(
            [BTreeSet::from_iter(&change.to).len(), change.to.len()],
            [factor; 2]
        );
        (state.leader, state.replicas) = (Some(change.to[0]), change.to.clone());
    }
    after
}
