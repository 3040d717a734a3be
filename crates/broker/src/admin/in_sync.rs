//! Whether a node has caught up after a restart, so that the next one may be stopped.
//!
//! The answer needs no login, so it has numbers but no names of topics.

use std::sync::atomic::{AtomicBool, Ordering};

use ottla_metadata::state::Partition;
use ottla_types::{BrokerId, Uuid};

use super::{Shared, health::readiness};

/// The state of `/syncz`.
#[derive(Debug, Default)]
pub(super) struct SyncCheck {
    has_passed: AtomicBool,
}

impl SyncCheck {
    /// The reason why the node is not in sync now, if it is not.
    pub(super) fn now(&self, shared: &Shared) -> Result<(), String> {
        // A ready node has published an image, which it does only after it has caught up with the quorum's leader.
        readiness(shared)?;
        let node = shared.node().ok_or("the node is shutting down")?;
        if node.active_controller() == BrokerId::NONE {
            return Err("the node reaches no leader of the metadata quorum".to_owned());
        }
        if shared.config.identity.roles.broker {
            if node.directories().online().any(|it| it.hangs()) {
                return Err("the disk of a log directory hangs".to_owned());
            }
            let image = node.image();
            // An older image may list the previous process in the ISRs.
            let own = image.cluster().broker(node.node_id());
            let own = own.filter(|it| it.epoch == node.broker_epoch() && it.is_active());
            let own = own.ok_or("the broker has not joined the cluster")?;
            let partitions = image.topics().partitions().map(|(_, _, it)| it);
            Replicas::count(partitions, own.id, |id| own.has_online_dir(id)).check()?;
        }
        self.has_passed.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Like [`Self::now`] until that has passed once, and like `/readyz` from then on.
    pub(super) fn once(&self, shared: &Shared) -> Result<(), String> {
        match self.has_passed.load(Ordering::Relaxed) {
            true => Ok(readiness(shared)?),
            false => self.now(shared),
        }
    }
}

/// The replicas of one broker that belong in an ISR.
#[derive(Debug, Default, PartialEq, Eq)]
struct Replicas {
    total: usize,
    out_of_sync: usize,
    /// The part of `out_of_sync` whose log directory is offline.
    offline: usize,
}

impl Replicas {
    /// Skips replicas that a reassignment is adding, since no write depends on them yet, and partitions without a
    /// leader, whose ISR cannot grow. A replica in an offline directory counts even without a leader.
    fn count<'a>(
        partitions: impl Iterator<Item = &'a Partition>,
        broker: BrokerId,
        is_online: impl Fn(Uuid) -> bool,
    ) -> Self {
        let mut count = Self::default();
        for partition in partitions {
            let is_offline = (partition.directory_of(broker)).is_some_and(|it| !is_online(it));
            if (partition.leader.is_none() && !is_offline)
                || !partition.replicas.contains(&broker)
                || partition.adding_replicas.contains(&broker)
            {
                continue;
            }
            count.total += 1;
            if is_offline || !partition.isr.contains(&broker) {
                count.out_of_sync += 1;
                count.offline += usize::from(is_offline);
            }
        }
        count
    }

    fn check(&self) -> Result<(), String> {
        let (missing, total) = (self.out_of_sync, self.total);
        match (missing, self.offline) {
            (0, _) => Ok(()),
            (_, 0) => Err(format!("{missing} of {total} replicas are not in the ISR")),
            (_, offline) => Err(format!(
                "{missing} of {total} replicas are not in the ISR, {offline} of them because their log directory is \
                 offline, full or hanging"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::metadata::PartitionRecord;

    use super::*;

    /// A partition on the brokers 1 and 2.
    fn partition(leader: i32, isr: &[i32]) -> Partition {
        let record = PartitionRecord {
            replicas: vec![1, 2],
            isr: isr.to_vec(),
            leader,
            ..PartitionRecord::default()
        };
        Partition::from_record(&record).expect("a valid record")
    }

    fn check(partitions: &[Partition], broker: i32) -> Result<(), String> {
        let is_online = |id| id != Uuid::LOST_DIR;
        Replicas::count(partitions.iter(), BrokerId(broker), is_online).check()
    }

    #[test]
    fn only_the_brokers_own_replicas_count() {
        let partitions = [partition(1, &[1]), partition(1, &[1, 2])];
        assert_eq!(check(&partitions, 1), Ok(()));
        assert_eq!(check(&partitions, 3), Ok(()));
        let expected = "1 of 2 replicas are not in the ISR";
        assert_eq!(check(&partitions, 2), Err(expected.to_owned()));
    }

    #[test]
    fn new_replicas_and_partitions_without_a_leader_are_not_waited_for() {
        let mut moving = partition(1, &[1]);
        moving.adding_replicas.push(BrokerId(2));
        assert_eq!(check(&[moving, partition(-1, &[1])], 2), Ok(()));
    }

    #[test]
    fn a_replica_in_an_offline_directory_counts_without_a_leader() {
        for isr in [&[][..], &[2]] {
            let mut lost = partition(-1, isr);
            lost.directories[1] = Uuid::LOST_DIR;
            assert!(check(&[lost], 2).is_err());
        }
    }

    #[test]
    fn an_offline_log_directory_is_named_as_the_cause() {
        let mut lost = partition(1, &[1]);
        lost.directories[1] = Uuid::LOST_DIR;
        let reason = check(&[lost, partition(1, &[1])], 2).expect_err("out of sync");
        assert!(reason.starts_with("2 of 2 replicas are not in the ISR, 1 of them because"));
    }
}
