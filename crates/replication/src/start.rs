//! The validation of the states from which a leader and a follower start.

use ottla_types::{BrokerId, LeaderEpoch, Offset};

use crate::{FollowerStart, LeaderStart};

/// Why a [`LeaderStart`] or a [`FollowerStart`] cannot be right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The leader or a member of the in-sync set is missing from the replicas.
    #[error("broker {0} is not one of the replicas")]
    NotReplica(BrokerId),
    /// The in-sync set lacks the leader.
    #[error("the leader {0} is not in the in-sync set")]
    LeaderNotInSync(BrokerId),
    /// A broker id is negative, or is listed twice.
    #[error("the broker id {0} is negative, or is listed twice")]
    InvalidBroker(BrokerId),
    /// The field with this name is negative, or is outside the log.
    #[error("{0} is negative, or is outside the log")]
    OutOfRange(&'static str),
    /// The field of [`Settings`](crate::Settings) with this name is zero.
    #[error("Settings::{0} must not be zero")]
    ZeroSetting(&'static str),
    /// The log has records, but `last_epoch` is `NONE`. The leader could not tell whether the logs diverge.
    #[error("the log has records, but no last_epoch")]
    MissingEpoch,
}

impl LeaderStart {
    pub(crate) fn check(&self) -> Result<(), StartError> {
        for brokers in [&self.replicas, &self.isr] {
            for (index, broker) in brokers.iter().enumerate() {
                if *broker < BrokerId(0) || brokers[..index].contains(broker) {
                    return Err(StartError::InvalidBroker(*broker));
                }
            }
        }
        let mut members = [&self.local].into_iter().chain(&self.isr);
        if let Some(broker) = members.find(|it| !self.replicas.contains(it)) {
            return Err(StartError::NotReplica(*broker));
        }
        if !self.isr.contains(&self.local) {
            return Err(StartError::LeaderNotInSync(self.local));
        }
        if self.settings.min_insync_replicas == 0 {
            return Err(StartError::ZeroSetting("min_insync_replicas"));
        }
        if self.settings.lag_time_max.is_zero() {
            return Err(StartError::ZeroSetting("lag_time_max"));
        }
        let log = Offset(0)..=self.log_end;
        check_ranges(&[
            ("leader_epoch", self.leader_epoch >= LeaderEpoch(0)),
            ("partition_epoch", self.partition_epoch >= 0),
            ("log_end", !log.is_empty()),
            ("synced_end", log.contains(&self.synced_end)),
            ("high_watermark", log.contains(&self.high_watermark)),
        ])
    }
}

impl FollowerStart {
    pub(crate) fn check(&self) -> Result<(), StartError> {
        if self.log_start < self.log_end && self.last_epoch < LeaderEpoch(0) {
            return Err(StartError::MissingEpoch);
        }
        let log = Offset(0)..=self.log_end;
        check_ranges(&[
            ("log_end", !log.is_empty()),
            ("log_start", log.contains(&self.log_start)),
            ("synced_end", log.contains(&self.synced_end)),
            ("high_watermark", log.contains(&self.high_watermark)),
        ])
    }
}

/// `fields` has the name of each field, and whether it is in its range.
fn check_ranges(fields: &[(&'static str, bool)]) -> Result<(), StartError> {
    let wrong = fields.iter().find(|it| !it.1);
    wrong.map_or(Ok(()), |it| Err(StartError::OutOfRange(it.0)))
}
