//! Offset resets: a plan is computed first, so that it can be shown before it is applied.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join4;
use ottla_types::{ErrorCode, TopicPartition};
use thiserror::Error;

use super::{
    coordinators::{left_out, take},
    kinds::GroupKind,
    offsets::CommittedOffset,
    topics::has_leader,
};
use crate::{
    Admin, ClientError, Isolation,
    admin::{OffsetQuery, partitions::PartitionResults},
};

type Offsets = BTreeMap<TopicPartition, i64>;

/// The offsets to which a group is reset.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ResetTarget {
    /// The start of each partition.
    Earliest,
    /// The end of each partition.
    Latest,
    /// The committed offset, or the end of a partition that has none.
    Current,
    /// The same offset in each partition.
    Offset(i64),
    /// The committed offset plus this number, which may be negative.
    Shift(i64),
    /// The first record whose timestamp is this or later, in ms since the Unix epoch, or the end
    /// of a partition that has no such record.
    Timestamp(i64),
    /// An offset for each partition. Partitions that are not in the map are left out of the plan.
    Offsets(BTreeMap<TopicPartition, i64>),
}

/// A request to reset offsets, for [`Admin::plan_offset_reset`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OffsetReset {
    /// Kind of the group.
    pub kind: GroupKind,
    /// Id of the group, which need not exist.
    pub group: String,
    /// The partitions to reset.
    pub partitions: Vec<TopicPartition>,
    /// The new offsets.
    pub target: ResetTarget,
    /// Whether a partition ends at its high watermark (the default) or its last stable offset.
    pub isolation: Isolation,
    /// Whether [`PlannedOffset::NONE`] is a value. [`ResetTarget::Current`] then plans it for a partition without an offset,
    /// and [`ResetTarget::Offsets`] may contain it. The default is `false`, as in Apache Kafka's tools.
    pub allows_no_offset: bool,
}

impl OffsetReset {
    /// A reset of `partitions` to `target`.
    #[must_use]
    pub fn new(
        kind: GroupKind,
        group: impl Into<String>,
        partitions: Vec<TopicPartition>,
        target: ResetTarget,
    ) -> Self {
        Self {
            kind,
            group: group.into(),
            partitions,
            target,
            isolation: Isolation::ReadUncommitted,
            allows_no_offset: false,
        }
    }
}

/// The offsets that a reset will write.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResetPlan {
    /// Kind of the group.
    pub kind: GroupKind,
    /// Id of the group.
    pub group: String,
    /// The new offset of each partition.
    pub partitions: BTreeMap<TopicPartition, PlannedOffset>,
}

/// The new offset of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlannedOffset {
    /// The group's offset before the reset, if it has one.
    pub current: Option<i64>,
    /// Start offset of the partition.
    pub start: i64,
    /// End offset of the partition.
    pub end: i64,
    /// The offset that the target names. `None` if it names none, so that the end is used.
    pub requested: Option<i64>,
    /// The new offset: the requested one, limited to the range from `start` to `end`. Only
    /// [`ResetTarget::Current`] keeps an offset outside that range.
    pub offset: i64,
}

impl PlannedOffset {
    /// The offset that stands for none. Consumers then begin where their `auto.offset.reset` says.
    pub const NONE: i64 = -1;

    /// Whether the partition has no offset, and gets none.
    pub(super) const fn stays_without_offset(&self) -> bool {
        self.current.is_none() && self.offset == Self::NONE
    }
}

/// The reason why a reset cannot be planned. The texts are those of Apache Kafka's tools.
#[derive(Clone, Debug, Error)]
#[non_exhaustive]
pub enum ResetError {
    /// The topics exist, but do not have these partitions.
    #[error("The partitions \"{}\" do not exist", list(.0))]
    UnknownPartitions(Vec<TopicPartition>),
    /// These partitions are offline.
    #[error("The partitions \"{}\" have no leader", list(.0))]
    NoLeader(Vec<TopicPartition>),
    /// [`ResetTarget::Shift`] has no offset to start from.
    #[error("Cannot shift offset for partition {0} since there is no current committed offset")]
    NoCommittedOffset(TopicPartition),
    /// A topic does not exist, or a request has failed.
    #[error(transparent)]
    Client(#[from] ClientError),
}

fn list(partitions: &[TopicPartition]) -> String {
    let names: Vec<_> = partitions.iter().map(ToString::to_string).collect();
    names.join(",")
}

impl Admin {
    /// Computes the offsets of a reset, and changes nothing.
    ///
    /// # Errors
    /// See [`ResetError`]. Partitions are reported in the order of the request.
    pub async fn plan_offset_reset(&self, reset: &OffsetReset) -> Result<ResetPlan, ResetError> {
        let partitions = &reset.partitions;
        self.check_partitions(partitions).await?;
        let look_up = |query| self.offsets_at(partitions, query, reset.isolation);
        let by_time = async {
            match reset.target {
                // Negative timestamps have special meanings in a request.
                ResetTarget::Timestamp(time) => look_up(OffsetQuery::Timestamp(time.max(0))).await,
                _ => Ok(Offsets::new()),
            }
        };
        let current = self.current_offsets(reset.kind, &reset.group);
        let (starts, ends) = (look_up(OffsetQuery::Earliest), look_up(OffsetQuery::Latest));
        let (current, starts, ends, by_time) = try_join4(current, starts, ends, by_time).await?;
        let mut planned = BTreeMap::new();
        for partition in partitions {
            let offset = |offsets: &Offsets| offsets.get(partition).copied();
            let range = offset(&starts).zip(offset(&ends));
            let range = range.ok_or_else(|| left_out(partition))?;
            let (current, by_time) = (offset(&current), offset(&by_time));
            if let Some(mut offset) = plan(&reset.target, partition, current, range, by_time)? {
                let is_none = match reset.target {
                    ResetTarget::Current => current.is_none(),
                    ResetTarget::Offsets(_) => offset.requested == Some(PlannedOffset::NONE),
                    _ => false,
                };
                if is_none && reset.allows_no_offset {
                    (offset.requested, offset.offset) =
                        (Some(PlannedOffset::NONE), PlannedOffset::NONE);
                }
                planned.insert(partition.clone(), offset);
            }
        }
        Ok(ResetPlan {
            kind: reset.kind,
            group: reset.group.clone(),
            partitions: planned,
        })
    }

    /// Writes the offsets of `plan`, and returns the result for each partition. The coordinator
    /// refuses them while the group has members.
    ///
    /// # Errors
    /// The errors of [`alter_group_offsets`](Self::alter_group_offsets) or
    /// [`alter_share_group_offsets`](Self::alter_share_group_offsets).
    pub async fn apply_offset_reset(
        &self,
        plan: &ResetPlan,
    ) -> Result<PartitionResults<()>, ClientError> {
        fn offsets<T>(plan: &ResetPlan, value: fn(i64) -> T) -> BTreeMap<TopicPartition, T> {
            let partitions = plan
                .partitions
                .iter()
                .filter(|it| !it.1.stays_without_offset());
            let offsets = partitions.map(|(key, planned)| (key.clone(), value(planned.offset)));
            offsets.collect()
        }
        if plan
            .partitions
            .values()
            .all(PlannedOffset::stays_without_offset)
        {
            return Ok(PartitionResults::new());
        }
        if plan.kind == GroupKind::Share {
            let offsets = offsets(plan, |offset| offset);
            if let Some((partition, _)) = offsets.iter().find(|it| *it.1 == PlannedOffset::NONE) {
                return Err(ClientError::Argument(
                    format!("A share group's offset in {partition} can be deleted only with those of its whole topic.").into(),
                ));
            }
            return self.alter_share_group_offsets(&plan.group, &offsets).await;
        }
        let offsets = offsets(plan, CommittedOffset::new);
        self.alter_group_offsets(&plan.group, &offsets).await
    }

    /// Checks that `partitions` exist and have leaders.
    ///
    /// # Errors
    /// [`ResetError::UnknownPartitions`], [`ResetError::NoLeader`], or [`ResetError::Client`] for
    /// a topic that does not exist.
    pub async fn check_partitions(&self, partitions: &[TopicPartition]) -> Result<(), ResetError> {
        let topics: BTreeSet<_> = partitions.iter().map(|it| &*it.topic).collect();
        let metadata = self.topic_metadata(&topics).await?;
        let (mut unknown, mut offline) = (Vec::new(), Vec::new());
        for partition in partitions {
            match has_leader(&metadata, partition)? {
                None => unknown.push(partition.clone()),
                Some(false) => offline.push(partition.clone()),
                Some(true) => {}
            }
        }
        if !unknown.is_empty() {
            return Err(ResetError::UnknownPartitions(unknown));
        }
        if !offline.is_empty() {
            return Err(ResetError::NoLeader(offline));
        }
        Ok(())
    }

    async fn current_offsets(&self, kind: GroupKind, group: &str) -> Result<Offsets, ClientError> {
        let mut groups = self.own_offsets(kind, &[group.to_owned()]).await;
        match take(&mut groups, group) {
            Ok(positions) => {
                let positions = positions.into_iter();
                let known = positions.filter_map(|(key, it)| Some((key, it.committed?)));
                Ok(known.collect())
            }
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(Offsets::new()),
            Err(error) => Err(error),
        }
    }

    /// The result of `query` in the partitions that have such an offset.
    async fn offsets_at(
        &self,
        partitions: &[TopicPartition],
        query: OffsetQuery,
        isolation: Isolation,
    ) -> Result<Offsets, ClientError> {
        let queries: Vec<_> = partitions.iter().map(|it| (it.clone(), query)).collect();
        let mut offsets = Offsets::new();
        for (partition, found) in self.partition_offsets(&queries, isolation).await {
            offsets.extend(found?.map(|found| (partition, found.offset)));
        }
        Ok(offsets)
    }
}

/// The new offset of one partition, or `None` if `target` leaves the partition out.
fn plan(
    target: &ResetTarget,
    partition: &TopicPartition,
    current: Option<i64>,
    (start, end): (i64, i64),
    by_time: Option<i64>,
) -> Result<Option<PlannedOffset>, ResetError> {
    let requested = match target {
        ResetTarget::Earliest => Some(start),
        ResetTarget::Latest => Some(end),
        ResetTarget::Current => current,
        ResetTarget::Offset(offset) => Some(*offset),
        ResetTarget::Shift(shift) => match current {
            Some(current) => Some(current.saturating_add(*shift)),
            None => return Err(ResetError::NoCommittedOffset(partition.clone())),
        },
        ResetTarget::Timestamp(_) => by_time,
        ResetTarget::Offsets(offsets) => match offsets.get(partition) {
            Some(offset) => Some(*offset),
            None => return Ok(None),
        },
    };
    let offset = match (requested, target) {
        (None, _) => end,
        // A record may have been found by its time after the end was looked up.
        (Some(offset), ResetTarget::Current | ResetTarget::Timestamp(_)) => offset,
        (Some(offset), _) => offset.min(end).max(start),
    };
    Ok(Some(PlannedOffset {
        current,
        start,
        end,
        requested,
        offset,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClientConfig, admin::groups::GroupFilter};

    fn offset(target: &ResetTarget, current: Option<i64>) -> Result<Option<i64>, String> {
        let planned = plan(
            target,
            &TopicPartition::new("t", 0),
            current,
            (10, 20),
            None,
        );
        let planned = planned.map_err(|error| error.to_string())?;
        Ok(planned.map(|planned| planned.offset))
    }

    #[test]
    fn targets_are_limited_to_the_log() {
        for (target, current, expected) in [
            (ResetTarget::Earliest, None, 10),
            (ResetTarget::Latest, None, 20),
            (ResetTarget::Current, Some(3), 3),
            (ResetTarget::Current, None, 20),
            (ResetTarget::Offset(15), None, 15),
            (ResetTarget::Offset(-1), None, 10),
            (ResetTarget::Shift(-2), Some(15), 13),
            (ResetTarget::Shift(i64::MAX), Some(15), 20),
            (ResetTarget::Timestamp(0), Some(15), 20),
        ] {
            assert_eq!(offset(&target, current), Ok(Some(expected)), "{target:?}");
        }
        assert_eq!(
            offset(&ResetTarget::Offsets(Offsets::new()), None),
            Ok(None)
        );
        assert!(offset(&ResetTarget::Shift(1), None).is_err());
    }

    /// Fails to compile if a call cannot be spawned. The futures are never polled.
    #[test]
    fn the_calls_can_be_spawned() {
        fn spawnable(_: impl Future + Send) {}
        let admin = Admin::new(ClientConfig::new("localhost:1").expect("an address"));
        let reset = OffsetReset::new(GroupKind::Share, "g", Vec::new(), ResetTarget::Latest);
        spawnable(async {
            let groups = admin.list_groups(&GroupFilter::default()).await?;
            admin.group_lags(&groups).await;
            admin.group_lags_of(GroupKind::Share, &[]).await;
            admin.delete_groups(&[]).await;
            admin.partitions_by_topic(&[]).await?;
            admin.remove_group_members("g", &[]).await?;
            admin.delete_group_offsets("g", &[]).await?;
            admin.delete_share_group_offsets("g", &[]).await?;
            let plan = admin.plan_offset_reset(&reset).await?;
            Ok::<_, ResetError>(admin.apply_offset_reset(&plan).await?)
        });
    }
}
