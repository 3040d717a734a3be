//! Checks of consumer groups: committed offsets, the owners of partitions, and whether a group reaches the end of each
//! partition.

use std::collections::BTreeMap;

use ottla_types::TopicPartition;

use super::Checker;
use crate::history::{Anomaly, Event, History, Stuck};

/// The committed offset of a group for a partition.
#[derive(Debug)]
struct GroupOffset {
    /// -1 if there is none.
    committed: i64,
    /// Offsets whose commit has no response yet, the oldest first, with their transactions.
    pending: Vec<(i64, Option<u32>)>,
    /// Whether the group must reach the end of the partition.
    is_subscribed: bool,
}

impl Default for GroupOffset {
    fn default() -> Self {
        Self {
            committed: -1,
            pending: Vec::new(),
            is_subscribed: false,
        }
    }
}

impl GroupOffset {
    /// Sets the committed offset. Commits that were sent before it can no longer take effect.
    fn set_committed(&mut self, offset: i64) {
        self.committed = offset;
        if let Some(key) = self
            .pending
            .iter()
            .position(|(pending, _)| *pending == offset)
        {
            self.pending.drain(..=key);
        }
    }

    fn end(&mut self, transaction: u32, commits: bool) {
        let of_transaction = self
            .pending
            .iter()
            .rev()
            .find(|it| it.1 == Some(transaction));
        if let Some((offset, _)) = of_transaction.filter(|_| commits) {
            self.committed = *offset;
        }
        self.pending.retain(|it| it.1 != Some(transaction));
    }
}

type GroupOffsets<'a> = BTreeMap<(u32, &'a TopicPartition), GroupOffset>;

impl<'a> Checker<'a> {
    pub(super) fn check_groups(&mut self, history: &'a History) {
        let mut offsets = GroupOffsets::new();
        let mut owners = BTreeMap::new();
        for (_, event) in &history.events {
            match event {
                Event::Subscribe { group, partition } => {
                    let offset = offsets.entry((*group, partition)).or_default();
                    offset.is_subscribed = true;
                }
                Event::Assigned {
                    group,
                    generation,
                    member,
                    partition,
                } => {
                    let key = (*group, *generation, partition);
                    let owner = *owners.entry(key).or_insert(*member);
                    if owner != *member {
                        self.anomalies.insert(Anomaly::TwoOwners {
                            partition: partition.clone(),
                            group: *group,
                            generation: *generation,
                            members: [owner.min(*member), owner.max(*member)],
                        });
                    }
                }
                Event::Commit {
                    group,
                    partition,
                    offset,
                    transaction,
                } => {
                    let state = offsets.entry((*group, partition)).or_default();
                    state.pending.push((*offset, *transaction));
                }
                Event::Committed {
                    group,
                    partition,
                    offset,
                } => {
                    let state = offsets.entry((*group, partition)).or_default();
                    state.set_committed(*offset);
                }
                Event::OffsetFetched {
                    group,
                    partition,
                    offset,
                } => {
                    let state = offsets.entry((*group, partition)).or_default();
                    self.check_fetched_offset((*group, partition), *offset, state);
                }
                Event::Ended { transaction } => {
                    let commits = self.is_committing(*transaction);
                    for offset in offsets.values_mut() {
                        offset.end(*transaction, commits);
                    }
                }
                _ => {}
            }
        }
        if history.peace.is_some() {
            self.check_progress(&offsets);
        }
    }

    pub(super) fn is_committing(&self, transaction: u32) -> bool {
        let ending = self.transaction_ends.get(&transaction);
        ending.is_some_and(|ending| ending.commits)
    }

    /// Checks that a fetched offset is the last committed one, or that of a later commit without a response.
    fn check_fetched_offset(
        &mut self,
        (group, partition): (u32, &TopicPartition),
        offset: i64,
        state: &mut GroupOffset,
    ) {
        let may_be_committed =
            |transaction: Option<u32>| transaction.is_none_or(|it| self.is_committing(it));
        let mut pending = state.pending.iter();
        let is_valid =
            offset == state.committed || pending.any(|it| it.0 == offset && may_be_committed(it.1));
        if is_valid {
            return state.set_committed(offset);
        }
        let committed = state.committed;
        let partition = partition.clone();
        self.anomalies.insert(if offset < committed {
            Anomaly::GroupWentBack {
                partition,
                group,
                committed,
                offset,
            }
        } else {
            Anomaly::InventedOffset {
                partition,
                group,
                offset,
            }
        });
    }

    /// Checks that each group has read all of its partitions.
    fn check_progress(&mut self, offsets: &GroupOffsets<'_>) {
        for ((group, partition), offset) in offsets {
            let Some(contents) = self.contents.get(partition) else {
                continue;
            };
            let mut rest = contents
                .records
                .range(offset.committed.max(contents.start)..);
            if offset.is_subscribed && rest.any(|(_, record)| !record.is_aborted) {
                self.anomalies.insert(Anomaly::Stuck {
                    partition: (*partition).clone(),
                    what: Stuck::Group(*group),
                });
            }
        }
    }
}
