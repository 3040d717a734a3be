//! The choice of the directory id to report for one replica.
//!
//! A controller elects a replica only if its directory id is one of the broker's online directories. A broker uses
//! this rule, which Apache Kafka's controllers apply too, to keep a replica from leading:
//!
//! A1  a replica that was recreated after the loss of its directory keeps the old id as long as an election could
//!     prefer it to replicas that have records. So does an outdated copy whose disk has come back
//! A2  a replica that cannot write reports the `LOST` id, unless the partition has no other in-sync replica
//! A3  a replica whose disk or network is suspect asks for the `LOST` id only if enough in-sync replicas remain. The
//!     controller checks that again, since other brokers may withdraw at the same time
//! A4  a replica that can follow but not lead reports the `LOST` id only as the leader, and only if enough in-sync replicas
//!     remain. So disks that fill together leave a partition with a redundant ISR

use ottla_metadata::{state::Partition as PartitionRecord, withdrawal_floor};
use ottla_types::{BrokerId, Uuid};

/// The state of a replica whose log is open.
#[derive(Clone, Copy, Debug)]
pub(super) struct LocalLog {
    /// Id of its directory, or of the destination of a move that has caught up.
    pub(super) directory: Uuid,
    /// Whether its volume has only the reserve left.
    pub(super) refuses_producers: bool,
    /// Whether its disk has no space even for a follower, or has hung for long.
    pub(super) cannot_write: bool,
    /// Whether its disk hangs or is slow, or its followers cannot reach it.
    pub(super) is_suspect: bool,
    /// Whether it has damaged records, and the controller does not read the report about them.
    pub(super) is_unreadable: bool,
    pub(super) min_isr: usize,
    /// Whether the log has never had a record.
    pub(super) is_empty: bool,
    /// Whether the node has run without its directory, and has had another copy of the replica.
    pub(super) is_outdated: bool,
    /// Whether it may lack records that its leader has committed.
    pub(super) is_behind: bool,
    pub(super) allows_unclean_election: bool,
}

/// The directory id that the metadata should have for a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    Report(Uuid),
    /// The `LOST` id, if the controller agrees (A3).
    Withdraw,
    /// The id in the metadata stays.
    Keep,
    /// The id stays until the replica has caught up (A1).
    AwaitRecords,
    /// The id stays until another replica is elected (A1).
    AwaitLeader,
}

/// Chooses the id for the replica on broker `local`. `is_directory_gone` says that the metadata names a directory
/// that is not online on this broker. `log` is `None` if the log could not be created or opened.
pub(super) fn choose(
    local: BrokerId,
    record: &PartitionRecord,
    is_directory_gone: bool,
    log: Option<LocalLog>,
) -> Choice {
    let has_successor = record.leader.is_some() && record.isr.iter().any(|id| *id != local);
    let Some(log) = log.filter(|log| !(log.cannot_write && has_successor)) else {
        return if has_successor && !is_directory_gone {
            Choice::Report(Uuid::LOST_DIR)
        } else {
            Choice::Keep
        };
    };
    if is_directory_gone && record.replicas.len() > 1 {
        let is_eligible = record.eligible_leader_replicas.contains(&local);
        // Apache Kafka's controller leaves a partly copied replica eligible.
        let may_be_incomplete = log.is_empty || log.is_outdated || is_eligible;
        match record.leader {
            None if may_be_incomplete && !log.allows_unclean_election => {
                return Choice::AwaitLeader;
            }
            // The leader may be gone before the first fetch.
            Some(_) if may_be_incomplete && log.is_behind => {
                return Choice::AwaitRecords;
            }
            _ => {}
        }
    }
    let others = record.isr.iter().filter(|id| **id != local).count();
    let is_spare = has_successor && others >= withdrawal_floor(log.min_isr, record.replicas.len());
    let has_led =
        record.leader == Some(local) || record.directory_of(local) == Some(Uuid::LOST_DIR);
    if (log.is_unreadable || log.refuses_producers) && has_led && is_spare && !is_directory_gone {
        return Choice::Report(Uuid::LOST_DIR);
    }
    if log.is_suspect && is_spare && !is_directory_gone {
        return Choice::Withdraw;
    }
    Choice::Report(log.directory)
}
