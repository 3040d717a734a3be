//! [`ReplyCollector`]: the replies to several messages that belong together.

use std::{collections::BTreeMap, sync::Arc};

use ottla_groups::{ShareCallId, ShareStateResult};
use ottla_shares::{Reply, SharePartitionKey};
use ottla_types::{ErrorCode, Offset, PartitionIndex, RequestToken, TopicId};
use parking_lot::Mutex;

use super::CoordinatorPlace;

/// Collects the replies to several messages. Its [`Receiver`] is notified when the last one has arrived.
#[derive(Debug)]
pub(crate) struct ReplyCollector {
    answers: Mutex<Answers>,
    waiting: Receiver,
}

/// The request or coordinator that waits for all replies.
#[derive(Debug)]
pub(crate) enum Receiver {
    /// A parked request.
    Request(RequestToken),
    /// A coordinator of share groups, for this call.
    GroupCoordinator(CoordinatorPlace, ShareCallId),
}

#[derive(Debug)]
struct Answers {
    missing: usize,
    states: BTreeMap<SharePartitionKey, Reply>,
    end_offsets: BTreeMap<Place, Result<Offset, ErrorCode>>,
}

type Place = (TopicId, PartitionIndex);

impl ReplyCollector {
    /// `missing` is the number of messages.
    pub(crate) fn new(missing: usize, waiting: Receiver) -> Arc<Self> {
        Arc::new(Self {
            answers: Mutex::new(Answers {
                missing,
                states: BTreeMap::new(),
                end_offsets: BTreeMap::new(),
            }),
            waiting,
        })
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.answers.lock().missing == 0
    }

    /// The share coordinator's reply for a partition.
    pub(crate) fn state(&self, key: &SharePartitionKey) -> Option<Reply> {
        self.answers.lock().states.get(key).cloned()
    }

    /// The leader's reply for a partition.
    pub(crate) fn end_offset(&self, place: Place) -> Option<Result<Offset, ErrorCode>> {
        self.answers.lock().end_offsets.get(&place).copied()
    }

    /// Stores the reply of a share coordinator. Returns whether it was the last missing one.
    pub(crate) fn add_state(&self, key: SharePartitionKey, reply: Reply) -> bool {
        let mut answers = self.answers.lock();
        answers.states.insert(key, reply);
        answers.count_one()
    }

    /// Stores the reply of a leader. Returns whether it was the last missing one.
    pub(crate) fn add_end_offset(&self, place: Place, outcome: Result<Offset, ErrorCode>) -> bool {
        let mut answers = self.answers.lock();
        answers.end_offsets.insert(place, outcome);
        answers.count_one()
    }

    pub(crate) const fn receiver(&self) -> &Receiver {
        &self.waiting
    }

    /// The error code of each share coordinator's reply.
    pub(crate) fn state_results(&self) -> Arc<[ShareStateResult]> {
        let answers = self.answers.lock();
        let results = answers.states.iter().map(|(key, reply)| ShareStateResult {
            topic_id: key.topic_id,
            partition: key.partition.0,
            error_code: reply.error_code(),
        });
        results.collect()
    }
}

impl Answers {
    /// Counts a reply, and returns whether none is missing.
    const fn count_one(&mut self) -> bool {
        self.missing = self.missing.saturating_sub(1);
        self.missing == 0
    }
}
