//! The one rule for who may write to a topic.
//!
//! A restore, a link, an undelete and a repartition each close a topic. [`TopicAccess`] combines their flags, and has the table of the
//! writers that each combination admits. The leader of a partition consults it under the append lock.

use ottla_types::{
    ProducerId, cluster_mirror::MirrorState, system_topics::FIRST_RESTORED_PRODUCER,
};

use super::{TopicConfig, tiering::local_limit};

/// The origin of a change to the log of a partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Writer {
    /// A client's Produce request.
    Producer,
    /// The batches of `ottla restore`.
    Restore,
    /// The batches that a link has prepared while the topic was in this state.
    Link(MirrorState),
    /// A transaction marker for this producer, from a coordinator or an administrator.
    Marker(ProducerId),
    /// A transaction marker for this producer, from `ottla topics --undelete`.
    UndeleteMarker(ProducerId),
    /// A DeleteRecords request.
    DeleteRecords,
    /// A link that follows the log start of its source.
    SourceRetention,
    /// The broker itself: a coordinator, or the repair of a log.
    Broker,
}

/// The reason why a topic does not admit a [`Writer`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Closed {
    /// The topic is being restored.
    Restoring,
    /// No restore of the topic is under way.
    NotRestoring,
    /// The topic is a copy of another cluster's topic.
    Copy,
    /// The topic's copy in another cluster has taken over.
    Sealed,
    /// The topic is not in the state that the link expects.
    LinkChanged,
    /// The topic is undeleted, but not open yet.
    Undeleting,
    /// No undelete of the topic is under way.
    NotUndeleting,
    /// The marker ends no transaction, and would take an offset that belongs to another cluster or to the backup.
    NoTransaction,
    /// The topic is being copied into one with another number of partitions.
    Repartitioning,
}

/// The flags that close a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicAccess {
    pub(super) is_restoring: bool,
    pub(super) is_undeleting: bool,
    pub(super) is_repartitioning: bool,
    pub(super) is_being_replaced: bool,
    pub(super) link: MirrorState,
}

impl TopicAccess {
    /// The same flags after the end of an undelete.
    #[must_use]
    pub const fn after_undelete(self) -> Self {
        Self {
            is_undeleting: false,
            ..self
        }
    }

    /// Decides whether the topic admits `writer`. `has_transaction` tells whether a producer has an open transaction in
    /// the partition.
    ///
    /// # Errors
    /// The first reason against the writer.
    #[inline]
    pub fn admit(
        self,
        writer: Writer,
        has_transaction: impl FnOnce(ProducerId) -> bool,
    ) -> Result<(), Closed> {
        use Writer::{
            Broker, DeleteRecords, Link, Marker, Producer, Restore, SourceRetention, UndeleteMarker,
        };
        let Self {
            is_restoring,
            is_undeleting,
            is_repartitioning,
            is_being_replaced,
            link,
        } = self;
        match writer {
            Producer if is_being_replaced => Err(Closed::Repartitioning),
            // The copy would keep the deleted records.
            DeleteRecords if is_repartitioning => Err(Closed::Repartitioning),
            Producer if is_restoring => Err(Closed::Restoring),
            Restore if !is_restoring => Err(Closed::NotRestoring),
            Producer | Restore if link == MirrorState::Sealed => Err(Closed::Sealed),
            Producer | Restore | DeleteRecords if link.is_copy() => Err(Closed::Copy),
            Link(state) if state != link || !link.is_copy() => Err(Closed::LinkChanged),
            SourceRetention if link != MirrorState::Copy => Err(Closed::LinkChanged),
            // A coordinator's marker may belong to a later transaction than the one that was open at the deletion.
            Producer | Marker(_) if is_undeleting => Err(Closed::Undeleting),
            // The late marker of an undelete would end a transaction that has begun since the topic was opened.
            UndeleteMarker(_) if !is_undeleting => Err(Closed::NotUndeleting),
            Marker(id) | UndeleteMarker(id) if is_restoring || link != MirrorState::Open => {
                if !has_transaction(id) {
                    Err(Closed::NoTransaction)
                } else if link.is_copy() && id.0 >= FIRST_RESTORED_PRODUCER {
                    // Only the source knows the outcome of a copied transaction.
                    Err(Closed::Copy)
                } else {
                    Ok(())
                }
            }
            Producer | Restore | Link(_) | Marker(_) | UndeleteMarker(_) | DeleteRecords
            | SourceRetention | Broker => Ok(()),
        }
    }
}

impl TopicConfig {
    /// The writers that the topic admits.
    #[doc(hidden)]
    #[must_use]
    pub const fn access(&self) -> TopicAccess {
        self.access
    }

    /// `ottla.restore.in.progress`: whether the topic is being restored from a bucket.
    #[must_use]
    pub const fn is_being_restored(&self) -> bool {
        self.access.is_restoring
    }

    /// Whether the topic is undeleted but not open yet.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_being_undeleted(&self) -> bool {
        self.access.is_undeleting
    }

    /// `ottla.mirror.state`: the topic's part in a link.
    #[doc(hidden)]
    #[must_use]
    pub const fn mirror_state(&self) -> MirrorState {
        self.access.link
    }

    /// Marks the topic as undeleted but not open yet, and suspends its retention and compaction.
    #[doc(hidden)]
    pub const fn close_for_undelete(&mut self) {
        self.access.is_undeleting = true;
        self.suspend_cleanup();
    }

    /// Whether a repartition has sealed the topic.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_being_replaced(&self) -> bool {
        self.access.is_being_replaced
    }

    pub(super) const fn suspend_cleanup(&mut self) {
        (self.retention_ms, self.retention_bytes) = (-1, -1);
        (self.min_compaction_lag_ms, self.max_compaction_lag_ms) = (i64::MAX, i64::MAX);
    }

    /// Suspends the retention of a copy whose source decides what is deleted. Its local retention stays.
    #[doc(hidden)]
    pub const fn leave_retention_to_source(&mut self) {
        if self.follows_source {
            self.local_retention_ms = local_limit(self.local_retention_ms, self.retention_ms);
            self.local_retention_bytes =
                local_limit(self.local_retention_bytes, self.retention_bytes);
            (self.retention_ms, self.retention_bytes) = (-1, -1);
        }
    }
}
