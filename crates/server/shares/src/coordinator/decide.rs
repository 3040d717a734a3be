//! The outcome of a request to a share coordinator. The first check that fails gives the error code, so their order
//! is that of Apache Kafka.

use ottla_types::{ErrorCode, LeaderEpoch, Now, Offset, PartitionIndex};

use super::{
    Coordinator, Entry,
    state::{Change, ShareState, Update},
};
use crate::request::{Call, Reply, Request, StateSummary};

/// The summary of a share partition that has no state.
const NEVER_INITIALIZED: StateSummary = StateSummary {
    state_epoch: 0,
    leader_epoch: LeaderEpoch(0),
    start_offset: Offset::NONE,
    delivery_complete_count: -1,
};

impl Coordinator {
    /// Decides how a request changes the state of its share partition, and the reply to send once that is
    /// committed.
    pub(super) fn decide(
        &self,
        now: Now,
        call: Call,
        request: &Request,
    ) -> Result<(Option<Change>, Reply), ErrorCode> {
        let entry = self.entries.get(request.key());
        let current = entry.and_then(Entry::current);
        let initialized = current.ok_or(ErrorCode::INVALID_REQUEST);
        let check_partition = || {
            let known = call.partition_exists.then_some(());
            known.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        };
        match request {
            Request::Initialize {
                key,
                state_epoch,
                start_offset,
            } => {
                if key.partition < PartitionIndex(0) {
                    return Err(ErrorCode::INVALID_REQUEST);
                }
                let next = ShareState::initialize(current, now.wall, *state_epoch, *start_offset)?;
                check_partition()?;
                Ok((Some(Change::Snapshot(next)), Reply::Done))
            }
            Request::Read { leader_epoch, .. } => {
                let current = initialized?;
                current.check_leader(*leader_epoch)?;
                check_partition()?;
                let update = current.lead(*leader_epoch);
                let change = update.map(|update| self.change(now, current, update));
                Ok((change, Reply::State(current.stored())))
            }
            Request::Write { state, .. } => {
                let current = initialized?;
                let update = current.write(state)?;
                check_partition()?;
                Ok((Some(self.change(now, current, update)), Reply::Done))
            }
            Request::Delete { .. } => {
                check_partition()?;
                Ok((current.map(|_| Change::Delete), Reply::Done))
            }
            Request::Summary { .. } => {
                check_partition()?;
                let committed = entry.and_then(|entry| entry.committed.as_ref());
                let summary = committed.map_or(NEVER_INITIALIZED, |state| state.summary);
                Ok((None, Reply::Summary(summary)))
            }
        }
    }

    /// An update, or a snapshot if there were enough updates.
    fn change(&self, now: Now, current: &ShareState, update: Update) -> Change {
        if current.updates >= self.config.updates_per_snapshot {
            Change::Snapshot(current.clone().snapshot(now.wall, &update))
        } else {
            Change::Update(update)
        }
    }
}
