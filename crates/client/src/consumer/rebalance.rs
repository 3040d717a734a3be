//! Changes of the partitions that a group assigns to a consumer, under both group protocols.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::{TopicPartition, Uuid};
use tokio::time::Instant;

use super::{
    Consumer, GroupProtocol, PartitionBatches, Source, Subscription, fetcher::Positions,
    group::Group,
};
use crate::{
    ClientError,
    membership::{GroupKind, Interest, Membership, PartitionIds, Settings, Standing},
};

/// The result of [`Consumer::poll_event`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum ConsumerEvent {
    /// The next records; none if the time limit has passed.
    Records(Vec<PartitionBatches>),
    /// A rebalance has ended, and has added these partitions. The list may be empty.
    Assigned(Vec<TopicPartition>),
    /// These partitions are given up at the next poll. The consumer still owns them, so this is the
    /// moment to commit their offsets, or the transaction that holds them.
    Revoking(Vec<TopicPartition>),
    /// The group has removed the consumer, and others may be reading these partitions already.
    /// Their offsets must not be committed: abort an open transaction. The consumer joins again.
    Lost(Vec<TopicPartition>),
}

/// A consumer's membership in its group.
#[derive(Debug)]
pub(super) enum Member {
    Classic(Box<Group>),
    Incremental(Incremental),
}

/// A membership under the consumer protocol.
#[derive(Debug)]
pub(super) struct Incremental {
    membership: Membership,
    /// The id of the topic of each partition that the consumer reads.
    ids: BTreeMap<TopicPartition, Uuid>,
    /// The assignment that the consumer has adopted in full.
    adopted: Option<Arc<PartitionIds>>,
}

/// The next step towards the group's assignment.
enum Step {
    None,
    Lose,
    Revoke(Vec<TopicPartition>),
    Add(Vec<TopicPartition>),
}

impl Member {
    /// Member id and generation or epoch, once the member has an id.
    pub(super) fn identity(&self) -> Option<(String, i32)> {
        match self {
            Self::Classic(group) => group.identity(),
            Self::Incremental(member) => Some(member.membership.identity()),
        }
    }

    /// Whether the group has this member, as far as is known.
    pub(super) fn is_active(&self) -> bool {
        match self {
            Self::Classic(group) => group.is_member(),
            Self::Incremental(member) => member.membership.is_active(),
        }
    }

    pub(super) async fn leave(self) {
        match self {
            Self::Classic(group) => group.leave().await,
            Self::Incremental(member) => member.membership.leave().await,
        }
    }
}

impl Consumer {
    /// Joins the group if necessary, and takes the next step of a rebalance.
    pub(super) async fn follow_group(
        &mut self,
        deadline: Instant,
    ) -> Result<Option<ConsumerEvent>, ClientError> {
        if matches!(self.source, Source::Assigned) {
            if let Some(member) = self.member.take() {
                member.leave().await;
            }
            return Ok(None);
        }
        if !self.revoking.is_empty() {
            self.auto_commit().await;
            for partition in std::mem::take(&mut self.revoking) {
                self.positions.remove(&partition);
            }
        }
        if self.member.is_none() {
            self.member = Some(self.new_member()?);
        }
        let step = match self.protocol {
            GroupProtocol::Classic(_) => self.classic_step(deadline).await?,
            GroupProtocol::Consumer(_) => self.incremental_step()?,
        };
        Ok(match step {
            Step::None => None,
            Step::Lose => {
                let lost: Vec<_> = std::mem::take(&mut self.positions).into_keys().collect();
                (!lost.is_empty()).then_some(ConsumerEvent::Lost(lost))
            }
            Step::Revoke(partitions) => {
                self.revoking.clone_from(&partitions);
                Some(ConsumerEvent::Revoking(partitions))
            }
            Step::Add(partitions) => {
                let start = self.start();
                let added = partitions.iter().map(|it| (it.clone(), start));
                self.positions.extend(added);
                self.schedule_first_commit();
                if matches!(&self.member, Some(Member::Classic(group)) if group.is_leader()) {
                    // The assignment may rest on old partition counts, and the group may have other topics now.
                    self.watch.request_soon();
                }
                Some(ConsumerEvent::Assigned(partitions))
            }
        })
    }

    fn new_member(&self) -> Result<Member, ClientError> {
        let Some(coordinator) = self.coordinator.clone() else {
            return Err(ClientError::Argument("a subscription needs a group".into()));
        };
        Ok(match &self.protocol {
            GroupProtocol::Classic(assignors) => {
                let group = Group::new(coordinator, self.config.clone(), assignors.clone());
                Member::Classic(Box::new(group))
            }
            GroupProtocol::Consumer(assignor) => {
                let settings = Settings {
                    kind: GroupKind::Consumer,
                    instance_id: self.config.group_instance_id.clone(),
                    assignor: assignor.clone(),
                    rack: self.config.rack.clone(),
                    max_poll_interval: self.config.max_poll_interval,
                };
                Member::Incremental(Incremental {
                    membership: Membership::join(coordinator, settings, self.interest()),
                    ids: BTreeMap::new(),
                    adopted: None,
                })
            }
        })
    }

    async fn classic_step(&mut self, deadline: Instant) -> Result<Step, ClientError> {
        let topics = self.subscribed_topics();
        let Some(Member::Classic(group)) = &mut self.member else {
            return Ok(Step::None);
        };
        if let Some(step) = classic_outcome(group, &self.positions)? {
            return Ok(step);
        }
        if group.must_rejoin(&topics) {
            let owned: Vec<_> = self.positions.keys().cloned().collect();
            if !group.is_cooperative() && !owned.is_empty() {
                group.request_rejoin();
                return Ok(Step::Revoke(owned));
            }
            group.start_join(topics, owned);
        }
        group.finish_join(deadline).await?;
        Ok(classic_outcome(group, &self.positions)?.unwrap_or(Step::None))
    }

    fn incremental_step(&mut self) -> Result<Step, ClientError> {
        let interest = self.interest();
        let Some(Member::Incremental(member)) = &mut self.member else {
            return Ok(Step::None);
        };
        let target = match member.membership.poll(&interest)? {
            Standing::Joining => return Ok(Step::None),
            Standing::Lost => {
                member.adopted = None;
                member.membership.rejoin();
                return Ok(Step::Lose);
            }
            Standing::Assigned(target) => target,
        };
        if member
            .adopted
            .as_ref()
            .is_some_and(|it| Arc::ptr_eq(it, &target))
        {
            return Ok(Step::None);
        }
        member.ids.retain(|it, _| self.positions.contains_key(it));
        let (mut kept, mut revoked) = (BTreeSet::new(), Vec::new());
        for (partition, id) in &member.ids {
            if target.contains(&(*id, partition.partition.0)) {
                kept.insert((*id, partition.partition.0));
            } else {
                revoked.push(partition.clone());
            }
        }
        if !revoked.is_empty() {
            return Ok(Step::Revoke(revoked));
        }
        let metadata = self.cluster.metadata();
        let topics = metadata.topics.iter();
        let names: BTreeMap<_, _> = topics.map(|(name, topic)| (topic.id, name)).collect();
        let mut added = Vec::new();
        for &(id, index) in target.iter() {
            if let Some(name) = names.get(&id)
                && kept.insert((id, index))
            {
                let partition = TopicPartition::new(Arc::clone(name), index);
                member.ids.insert(partition.clone(), id);
                added.push(partition);
            }
        }
        added.sort();
        let is_complete = kept.len() == target.len();
        member.membership.release_except(kept);
        if is_complete {
            member.adopted = Some(target);
            return Ok(Step::Add(added));
        }
        // The names of some topics are still unknown.
        self.watch.request_soon();
        Ok(if added.is_empty() {
            Step::None
        } else {
            Step::Add(added)
        })
    }

    fn interest(&self) -> Interest {
        Interest {
            names: self.subscribed_topics().into_keys().collect(),
            regex: match &self.source {
                Source::Regex(regex) => regex.clone(),
                Source::Assigned | Source::Subscribed(_) => String::new(),
            },
        }
    }

    /// The topics that the subscription names or matches at present, with their numbers of
    /// partitions.
    fn subscribed_topics(&self) -> BTreeMap<Arc<str>, usize> {
        let metadata = self.cluster.metadata();
        match &self.source {
            Source::Subscribed(Subscription::Topics(names)) => {
                let count = |name| {
                    metadata
                        .topics
                        .get(name)
                        .map_or(0, |it| it.partitions.len())
                };
                let names = names.iter();
                names.map(|name| (Arc::clone(name), count(name))).collect()
            }
            Source::Subscribed(Subscription::Matching(accepts)) => metadata
                .topics
                .iter()
                .filter(|(name, topic)| {
                    accepts(name) && !(topic.is_internal && self.config.exclude_internal)
                })
                .map(|(name, topic)| (Arc::clone(name), topic.partitions.len()))
                .collect(),
            Source::Assigned | Source::Regex(_) => BTreeMap::new(),
        }
    }
}

/// The step that the last heartbeat or join of `group` calls for, if any.
fn classic_outcome(group: &mut Group, positions: &Positions) -> Result<Option<Step>, ClientError> {
    if group.take_expulsion()? && !positions.is_empty() {
        return Ok(Some(Step::Lose));
    }
    let Some(assigned) = group.unadopted() else {
        return Ok(None);
    };
    let revoked = positions.keys().filter(|it| !assigned.contains(it));
    let revoked: Vec<_> = revoked.cloned().collect();
    if !revoked.is_empty() {
        return Ok(Some(Step::Revoke(revoked)));
    }
    let added = assigned.iter().filter(|it| !positions.contains_key(it));
    let added = added.cloned().collect();
    group.adopted();
    Ok(Some(Step::Add(added)))
}
