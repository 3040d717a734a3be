//! [`Verdict`]: whether an attempt has found a consistent cut (K2), and what another attempt could change.

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{ClientError, ClusterMetadata, admin::partitions::PartitionResults};
use ottla_types::{
    TopicPartition,
    system_topics::{OFFSETS_TOPIC, TRANSACTION_TOPIC, is_of_users},
};

use super::{
    ClusterCut, CutRequest, Doubt,
    brokers::partitions_of,
    reads::epoch_of,
    stamps::{Stamp, Stamps},
};

#[derive(Debug, Default)]
pub(super) struct Verdict {
    pub(super) doubt: Option<Doubt>,
    /// Whether the cluster has transaction coordinators.
    pub(super) has_transactions: bool,
    /// Whether something is unavailable that may return soon.
    pub(super) has_fault: bool,
    /// Whether a commit or an election has run during the attempt.
    pub(super) is_disturbed: bool,
    /// Whether a cut under a hold would be in doubt for all partitions too.
    pub(super) is_hold_useless: bool,
}

impl Verdict {
    pub(super) fn new(asked: &ClusterMetadata, newest: &ClusterMetadata) -> Self {
        let has_transactions = [asked, newest]
            .iter()
            .any(|it| it.topics.contains_key(TRANSACTION_TOPIC));
        Self {
            has_transactions,
            ..Self::default()
        }
    }

    /// Adds a doubt. The first one about all partitions wins; otherwise the partitions add up under the first reason.
    fn doubt(&mut self, reason: impl Into<String>, partitions: Option<&[TopicPartition]>) {
        let known = self.doubt.as_mut().map(|it| it.partitions.as_mut());
        match (known, partitions) {
            (Some(None), _) => {}
            (Some(Some(known)), Some(more)) => known.extend(more.iter().cloned()),
            _ => {
                let partitions = partitions.map(|it| BTreeSet::from_iter(it.iter().cloned()));
                self.doubt = Some(Doubt {
                    reason: reason.into(),
                    partitions,
                });
            }
        }
    }

    fn blocked(&mut self, reason: String) {
        (self.has_fault, self.is_hold_useless) = (true, true);
        self.doubt(reason, None);
    }

    fn disturbed(&mut self, reason: impl Into<String>) {
        self.is_disturbed = true;
        self.doubt(reason, None);
    }

    /// Checks that all brokers have answered. A silent one may know of elections that the others have missed.
    pub(super) fn check_brokers(&mut self, silent: &[i32]) {
        if let Some(id) = silent.first().filter(|_| self.has_transactions) {
            self.blocked(format!("broker {id} did not answer"));
        }
    }

    pub(super) fn check_stamps(
        &mut self,
        newest: &ClusterMetadata,
        before: &Stamps,
        after: &Stamps,
    ) {
        let partitions = partitions_of(newest, TRANSACTION_TOPIC);
        if self.has_transactions && partitions.is_empty() {
            self.blocked(format!("{TRANSACTION_TOPIC} could not be described"));
        }
        for it in partitions {
            let key = (it.index, it.leader_epoch);
            match (before.get(&key), after.get(&key)) {
                (_, None) => self.blocked(format!(
                    "the coordinator of {TRANSACTION_TOPIC}-{} was not available",
                    it.index
                )),
                (None, _) => self.disturbed("a transaction coordinator has moved"),
                (Some(Stamp::Reported(before)), Some(Stamp::Reported(after))) => {
                    if before.sequence != after.sequence {
                        self.disturbed("transactions were committed while the offsets were read");
                    } else if !before.unfinished.is_empty() {
                        self.is_disturbed |= before.is_draining;
                        self.has_fault |= !before.is_draining;
                        self.doubt(
                            "a commit could not write all its markers",
                            Some(&before.unfinished),
                        );
                    }
                }
                (Some(before @ Stamp::Inferred(Some(_))), Some(after)) if before == after => {}
                _ => self.blocked(format!(
                    "broker {} had active transactions, and its release cannot hold back commits",
                    it.leader
                )),
            }
        }
    }

    /// Checks that all groups and log ends were read from their current leaders. Any other value may be from another time.
    pub(super) fn check_reads(
        &mut self,
        request: &CutRequest,
        cut: &ClusterCut,
        asked: &ClusterMetadata,
        newest: &ClusterMetadata,
    ) {
        let epochs = |of| {
            partitions_of(of, OFFSETS_TOPIC)
                .iter()
                .map(|it| it.leader_epoch)
        };
        if epochs(asked).ne(epochs(newest)) {
            self.disturbed("a group coordinator has moved");
        }
        let errors = cut
            .groups
            .iter()
            .filter_map(|(key, it)| Some((key.0, it.as_ref().err()?)));
        for (is_share, error) in errors.chain(cut.listing_error.iter().map(|it| (false, it))) {
            self.has_fault |= error.is_transient();
            if self.has_transactions && !is_share {
                self.doubt("the offsets of some groups could not be read", None);
            }
        }
        for (partition, bounds) in &cut.bounds {
            let id = request.topics.get(&partition.topic).map(|it| it.0);
            let exists = newest.topics.get(&partition.topic).map(|it| it.id) == id;
            match bounds {
                Ok(it) if exists && it.leader_epoch == epoch_of(newest, partition) => {}
                Ok(_) => self.disturbed(format!("the leader of {partition} has changed")),
                Err(error) if exists => self.unread(request, partition, error),
                Err(_) => {}
            }
        }
    }

    fn unread(&mut self, request: &CutRequest, partition: &TopicPartition, error: &ClientError) {
        self.has_fault |= error.is_transient();
        if request.schema_topics.contains(&partition.topic) {
            self.doubt(
                format!("the schemas in {partition} could not be read"),
                None,
            );
        } else if self.has_transactions {
            self.doubt(
                "a log end could not be read",
                Some(std::slice::from_ref(partition)),
            );
        }
    }

    /// Checks that the partitions outside the cut are empty. Their records may be the output for group offsets in the cut.
    pub(super) fn check_unlisted(&mut self, ends: PartitionResults<i64>) {
        for (partition, end) in ends.into_iter().filter(|it| !matches!(it.1, Ok(0))) {
            self.has_fault |= end.is_err();
            self.doubt(
                format!("{partition} was created after the topics were listed"),
                None,
            );
        }
    }
}

/// The partitions of user topics that are in `metadata`, but not in `request`.
pub(super) fn unlisted(request: &CutRequest, metadata: &ClusterMetadata) -> Vec<TopicPartition> {
    let topics = metadata.topics.iter().filter(|it| is_of_users(it.0));
    let partitions = topics.flat_map(|(name, topic)| {
        let listed = request
            .topics
            .get(name)
            .filter(|it| it.0 == topic.id)
            .map_or(0, |it| it.1);
        let others = topic.partitions.iter().filter(move |it| it.index >= listed);
        others.map(|it| TopicPartition::new(Arc::clone(name), it.index))
    });
    partitions.collect()
}
