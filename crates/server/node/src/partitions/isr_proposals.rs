//! Sends this node's proposals for in-sync sets to the controller.
//!
//! Responsible for one request at a time with the proposals of all partitions that this node leads.
//! `ottla_replication` decides what to propose, and how a reply changes the leader's state.
//!
//! Spec: KIP-497 (AlterPartition).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_metadata::{
    Image, Refusal,
    commands::{AlterPartitions, IsrMember, IsrOutcome, IsrProposal as Proposal},
    state::PartitionEpoch,
};
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_replication::IsrProposal;
use ottla_types::{BrokerEpoch, ErrorCode, Now, PartitionIndex, Saturate, TopicId, text::counted};
use parking_lot::Mutex;
use tracing::warn;

use super::{Component, counters::IsrChange, output::Output, partition::Partition};

type PartitionId = (TopicId, PartitionIndex);

/// Maximum number of proposals per request.
const MAX_PER_REQUEST: usize = 5000;

/// Proposals that the controller has not answered.
#[derive(Debug, Default)]
pub(crate) struct IsrProposals {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    pending: BTreeMap<PartitionId, (IsrProposal, IsrChange)>,
    /// Proposals of the request that the controller has not answered yet.
    in_flight: BTreeMap<PartitionId, (IsrProposal, IsrChange)>,
}

impl Component<'_, IsrProposals> {
    /// Sends a proposal for the in-sync set of a partition if it should change, and wakes the requests that
    /// wait for followers. To be called after each fetch of a follower, and periodically.
    pub(crate) fn update_in_sync_set(
        &self,
        now: Now,
        partition: &Partition,
        out: &mut Vec<Output>,
    ) {
        if let Some(proposal) = partition.propose_isr(now.mono, out) {
            self.queue_proposal(partition, proposal);
            self.send_proposals(out);
        }
        self.hosted.watermark_moved(now, partition, out);
        let deletions = self.hosted.deletions.take();
        out.extend(deletions.into_iter().map(Output::Wake));
    }

    /// Adds a proposal to the next request. Call [`Self::send_proposals`] afterwards.
    pub(super) fn queue_proposal(&self, partition: &Partition, proposal: IsrProposal) {
        let id = (partition.topic_id(), partition.index());
        let change = partition.isr_change(&proposal);
        let mut state = self.own.state.lock();
        state.pending.insert(id, (proposal, change));
    }

    /// Tells the leader of a partition which replicas may be in its ISR: those in an online directory of an
    /// active broker. Also starts the periodic check for lagging followers.
    pub(super) fn update_followers(
        &self,
        now: Now,
        image: &Image,
        partition: &Partition,
        out: &mut Vec<Output>,
    ) {
        if !partition.has_followers() {
            return;
        }
        let topic = image.topics().by_id(partition.topic_id());
        let record = topic.and_then(|topic| topic.partition(partition.index()));
        let eligible_epoch = |id| {
            let broker = image.cluster().broker(id)?;
            let directory = record.and_then(|record| record.directory_of(id));
            let is_online = directory.is_none_or(|it| broker.has_online_dir(it));
            (broker.is_active() && is_online).then_some(broker.epoch)
        };
        partition.brokers_changed(eligible_epoch, out);
        self.schedule_lag_check(now, out);
    }

    /// Applies the configuration of `image` to partitions of one topic if it raises `min.insync.replicas`. To be
    /// called before they get the ISRs of that image: with the old minimum, a leader would commit records without a
    /// replica that has just become an eligible leader replica.
    ///
    /// A lower minimum must apply after the ISRs instead, since the image may also end this broker's leadership.
    pub(crate) fn raise_min_isr(
        &self,
        image: &Image,
        partitions: &[&Arc<Partition>],
        out: &mut Vec<Output>,
    ) {
        let Some(first) = partitions.first() else {
            return;
        };
        let (config, _) = self.hosted.topic_configs(image, first.topic());
        if config.min_insync_replicas > first.config().min_insync_replicas {
            self.hosted.reconfigure_topic(image, partitions, out);
        }
    }

    fn schedule_lag_check(&self, now: Now, out: &mut Vec<Output>) {
        let lag_ms: u64 = self
            .hosted
            .context
            .config()
            .replication
            .lag_time_max_ms
            .saturate();
        let next = now.mono + Duration::from_millis((lag_ms / 2).max(1));
        self.hosted.lag_check.set(next, out);
    }

    /// Proposes to remove the followers that lag behind from the ISRs of all partitions that this node leads.
    pub(super) fn remove_lagging_followers(&self, now: Now, out: &mut Vec<Output>) {
        for partition in self.hosted.map.load().iter() {
            if partition.has_followers() {
                self.update_in_sync_set(now, partition, out);
                self.schedule_lag_check(now, out);
            }
        }
    }

    /// Applies the controller's reply.
    pub(crate) fn proposals_decided(
        &self,
        now: Now,
        reply: Result<&[IsrOutcome], &Refusal>,
        out: &mut Vec<Output>,
    ) {
        let in_flight = std::mem::take(&mut self.own.state.lock().in_flight);
        let partitions = self.hosted.map.load();
        let outcomes = reply.unwrap_or_else(|refusal| {
            let (count, code) = (in_flight.len(), refusal.code);
            warn!(
                "The ISR changes of {} did not reach an active controller, or were refused: {code}. Retrying.",
                counted(count, "partition")
            );
            &[]
        });
        let outcomes = outcomes.iter().map(|it| ((it.topic_id, it.partition), it));
        let outcomes: BTreeMap<_, _> = outcomes.collect();
        for (id, (proposal, change)) in in_flight {
            let Some(partition) = partitions.by_id(id.0, id.1.0) else {
                continue;
            };
            let outcome = outcomes.get(&id);
            let outcome = outcome.map_or(Err(ErrorCode::UNKNOWN_SERVER_ERROR), |outcome| {
                outcome.outcome.as_ref().map_err(|code| *code)
            });
            match outcome {
                Ok(_) => self.hosted.counters.isr_changed(change),
                Err(_) => self.hosted.counters.failed_isr_updates.add(1),
            }
            if let Some(again) = partition.isr_decided(&proposal, outcome, out) {
                let mut state = self.own.state.lock();
                state.pending.entry(id).or_insert((again, change));
            }
            self.hosted.watermark_moved(now, partition, out);
        }
        self.send_proposals(out);
    }

    pub(super) fn send_proposals(&self, out: &mut Vec<Output>) {
        let broker_epoch = self.hosted.context.broker_epoch();
        let mut state = self.own.state.lock();
        if broker_epoch == BrokerEpoch::NONE
            || !state.in_flight.is_empty()
            || state.pending.is_empty()
        {
            return;
        }
        while state.in_flight.len() < MAX_PER_REQUEST
            && let Some((id, proposal)) = state.pending.pop_first()
        {
            state.in_flight.insert(id, proposal);
        }
        let proposal =
            |((topic_id, partition), (proposal, _)): (&PartitionId, &(IsrProposal, _))| Proposal {
                topic_id: *topic_id,
                partition: *partition,
                leader_epoch: proposal.leader_epoch,
                partition_epoch: PartitionEpoch(proposal.partition_epoch),
                isr: proposal
                    .isr
                    .iter()
                    .map(|(broker, epoch)| IsrMember {
                        broker: *broker,
                        epoch: *epoch,
                    })
                    .collect(),
                leader_recovery_state: 0,
            };
        let command = MetadataCommand::AlterPartitions(AlterPartitions {
            broker: self.hosted.context.node_id(),
            broker_epoch,
            partitions: state.in_flight.iter().map(proposal).collect(),
        });
        out.push(Output::Metadata(MetadataRequest {
            token: None,
            command,
            may_forward: true,
        }));
    }
}
