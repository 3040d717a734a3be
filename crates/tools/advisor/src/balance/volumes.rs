//! Finds out which log directories share a volume, and how large each broker's disks are.
//!
//! Kafka's protocol names no volumes. Directories of one host count as one volume if they report the same size and
//! nearly the same free space, and if that volume is full enough to hold the logs of all of them. So equal, empty disks
//! count as one, which errs on the safe side.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{BrokerNode, admin::partitions::LogDir};
use ottla_types::{Saturate, TopicPartition};

use super::{BrokerLayout, layout::Directory};

/// The most by which the free space of a volume changes between two reports of it.
const DRIFT: u64 = 256 << 20;

/// The directories that may be on one volume.
struct Group<'a> {
    host: &'a str,
    total: u64,
    free: u64,
    /// The size of their logs.
    used: u64,
    /// Each directory as the position of its broker, and its own position there.
    members: Vec<(usize, usize)>,
}

/// The layouts of brokers that have described their directories. `is_moving` says whether a partition is being
/// reassigned; the bytes that its new replicas still lack do not count as free.
pub(super) fn broker_layouts(
    described: &[(&BrokerNode, Vec<LogDir>)],
    is_moving: impl Fn(&TopicPartition) -> bool,
) -> BTreeMap<i32, BrokerLayout> {
    let groups = groups(described);
    let mut volumes = BTreeMap::new();
    for (number, group) in groups.iter().enumerate() {
        volumes.extend(group.members.iter().map(|it| (*it, number)));
    }
    let mut pending = vec![0_u64; groups.len()];
    for (place, bytes) in pending_bytes(described, is_moving) {
        if let Some(number) = volumes.get(&place) {
            pending[*number] = pending[*number].saturating_add(bytes);
        }
    }
    let mut unmeasured = groups.len()..;
    let mut layouts = BTreeMap::new();
    for (broker, (node, directories)) in described.iter().enumerate() {
        let open = directories.iter().enumerate();
        let open = open.filter(|(_, it)| it.error.is_none() && !it.is_cordoned);
        let open = open.map(|(at, it)| {
            let number = volumes.get(&(broker, at)).copied();
            Directory {
                path: it.path.clone(),
                volume: number.or_else(|| unmeasured.next()).unwrap_or_default(),
                total_bytes: number.map(|it| groups[it].total),
                free_bytes: number.map(|it| groups[it].free.saturating_sub(pending[it])),
                replicas: it.replicas.len(),
            }
        });
        let directories: Vec<_> = open.collect();
        let distinct: BTreeMap<_, _> = directories.iter().map(|it| (it.volume, it)).collect();
        let sum = |bytes: &dyn Fn(&Directory) -> Option<u64>| {
            let mut all = distinct.values();
            all.try_fold(0_u64, |sum, it| Some(sum.saturating_add(bytes(it)?)))
        };
        let capacity = |it: &Directory| {
            let disks = likely_disks(&groups, it.volume, broker);
            Some(it.total_bytes?.saturating_mul(disks))
        };
        let layout = BrokerLayout {
            rack: node.rack.clone(),
            is_closed: directories.is_empty(),
            free_bytes: sum(&|it| it.free_bytes),
            capacity_bytes: sum(&capacity).filter(|it| *it > 0),
            directories,
        };
        layouts.insert(node.id, layout);
    }
    layouts
}

fn groups<'a>(described: &'a [(&BrokerNode, Vec<LogDir>)]) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for (broker, (node, directories)) in described.iter().enumerate() {
        for (at, directory) in directories.iter().enumerate() {
            let (Some(total), Some(free)) = (directory.total_bytes, directory.usable_bytes) else {
                continue;
            };
            let (total, free): (u64, u64) = (total.saturate(), free.saturate());
            let sizes = directory.replicas.iter().map(|it| it.size.saturate());
            let used = sizes.fold(0, u64::saturating_add);
            let same = groups.iter_mut().find(|it| {
                let occupied = total.saturating_sub(free.min(it.free));
                let logs = it.used.saturating_add(used);
                // A file system that compresses holds more than it reports. Then only equal figures are a sign.
                let can_hold = logs <= occupied.saturating_add(DRIFT) || it.free == free;
                (it.host, it.total) == (&node.host, total)
                    && it.free.abs_diff(free) <= DRIFT.min(total / 100)
                    && can_hold
            });
            match same {
                Some(group) => {
                    group.free = group.free.min(free);
                    group.used = group.used.saturating_add(used);
                    group.members.push((broker, at));
                }
                None => groups.push(Group {
                    host: &node.host,
                    total,
                    free,
                    used,
                    members: vec![(broker, at)],
                }),
            }
        }
    }
    groups
}

/// The number of disks behind the directories of `broker` in one group, for its share of the data. The directories of
/// a new broker look alike, so they count singly if another broker has several volumes of their size.
fn likely_disks(groups: &[Group<'_>], number: usize, broker: usize) -> u64 {
    let Some(group) = groups.get(number).filter(|it| it.members.len() > 1) else {
        return 1;
    };
    let mut seen = BTreeSet::new();
    let mut alike = groups.iter().filter(|it| it.total == group.total);
    let has_several = alike.any(|it| {
        let brokers = BTreeSet::from_iter(it.members.iter().map(|member| member.0));
        brokers.into_iter().any(|other| !seen.insert(other))
    });
    let own = group.members.iter().filter(|it| it.0 == broker).count();
    if has_several { own.saturate() } else { 1 }
}

/// The bytes that copies under way will still write, with the positions of their broker and directory.
fn pending_bytes(
    described: &[(&BrokerNode, Vec<LogDir>)],
    is_moving: impl Fn(&TopicPartition) -> bool,
) -> Vec<((usize, usize), u64)> {
    let logs = || {
        described.iter().enumerate().flat_map(|(broker, it)| {
            let directories = it.1.iter().enumerate();
            directories
                .flat_map(move |(at, it)| it.replicas.iter().map(move |log| ((broker, at), log)))
        })
    };
    let copies = logs().filter(|(_, log)| log.is_future || is_moving(&log.partition));
    let copies: Vec<_> = copies.collect();
    let mut sizes: BTreeMap<_, _> = copies.iter().map(|it| (&it.1.partition, 0)).collect();
    for (_, log) in logs() {
        if let Some(size) = sizes.get_mut(&log.partition) {
            *size = log.size.max(*size);
        }
    }
    let lacking = copies.iter().map(|(place, log)| {
        let full = sizes.get(&log.partition).copied().unwrap_or(0);
        (*place, full.saturating_sub(log.size).saturate())
    });
    lacking.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ottla_client::admin::partitions::ReplicaLog;

    const GIB: i64 = 1 << 30;

    /// A directory on a volume of 100 GiB, with one log. Sizes are in GiB.
    fn directory(free: i64, log: i64) -> LogDir {
        LogDir {
            path: format!("/{free}-{log}"),
            error: None,
            total_bytes: Some(100 * GIB),
            usable_bytes: Some(free * GIB),
            is_cordoned: false,
            replicas: vec![ReplicaLog {
                partition: TopicPartition::new("t", 0),
                size: log * GIB,
                offset_lag: 0,
                is_future: false,
            }],
        }
    }

    fn layouts(brokers: Vec<(&str, Vec<LogDir>)>, is_moving: bool) -> Vec<BrokerLayout> {
        let node = |(id, it): (i32, &(&str, _))| BrokerNode {
            id,
            host: it.0.to_owned(),
            port: 9092,
            rack: None,
            is_fenced: false,
        };
        let nodes: Vec<_> = (0..).zip(&brokers).map(node).collect();
        let described = nodes.iter().zip(brokers.into_iter().map(|it| it.1));
        let layouts = broker_layouts(&Vec::from_iter(described), |_| is_moving);
        layouts.into_values().collect()
    }

    /// The capacity and the free space in GiB.
    fn sizes(broker: &BrokerLayout) -> [u64; 2] {
        [broker.capacity_bytes, broker.free_bytes].map(|it| it.unwrap() >> 30)
    }

    #[test]
    fn directories_on_one_volume_count_once() {
        let shared = || vec![directory(40, 20), directory(40, 10)];
        let found = layouts(
            vec![("a", shared()), ("a", shared()), ("b", shared())],
            false,
        );
        assert!(found.iter().all(|it| sizes(it) == [100, 40]));
        let volume = |broker: usize| found[broker].directories[1].volume;
        assert!(volume(0) == volume(1) && volume(0) != volume(2));
    }

    #[test]
    fn the_empty_disks_of_a_new_broker_count_singly_only_for_its_share() {
        let old = vec![directory(40, 60), directory(70, 30)];
        let found = layouts(vec![("a", old), ("b", vec![directory(100, 0); 2])], false);
        assert_eq!(
            [sizes(&found[0]), sizes(&found[1])],
            [[200, 110], [200, 100]]
        );
    }

    #[test]
    fn the_rest_of_a_copy_under_way_is_not_free() {
        let brokers = || {
            vec![
                ("a", vec![directory(40, 60)]),
                ("b", vec![directory(90, 10)]),
            ]
        };
        assert_eq!(sizes(&layouts(brokers(), true)[1]), [100, 40]);
        assert_eq!(sizes(&layouts(brokers(), false)[1]), [100, 90]);
    }
}
