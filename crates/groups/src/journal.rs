//! The outputs of a coordinator, and its appends that are not committed yet.

use std::{collections::BTreeMap, collections::VecDeque, sync::Arc};

use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_types::{ErrorCode, Now, ProducerEpoch, ProducerId, RequestToken};
use ottla_wire::EncodeError;

use crate::{
    classic::{group::Group, member::Member},
    config::GroupConfig,
    consumer::RegexJob,
    offsets::OffsetKey,
    record::KeyValue,
    request::GroupReply,
    saved::SavedKey,
    share::ShareStateCall,
    timers::{TimerKey, Timers},
};

/// Id of an append, from [`Output::Append`] until it is committed or has failed. Later appends have greater
/// ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId(pub u64);

/// The transaction that an append belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// Producer id of the batch.
    pub producer_id: ProducerId,
    /// Producer epoch of the batch.
    pub producer_epoch: ProducerEpoch,
}

/// An action that the caller must carry out.
#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    /// Append the records, as one batch, to the coordinator's partition. Report back with
    /// `committed` once the high watermark has passed them, or `failed`.
    Append {
        /// Id of the append.
        write: WriteId,
        /// Keys and values; no value is a tombstone.
        records: Vec<KeyValue>,
        /// Set for offsets committed in a transaction: the batch carries these and the
        /// transactional bit.
        transaction: Option<Transaction>,
    },
    /// Run the job, on any thread, and hand its result to
    /// [`regexes_matched`](crate::Coordinator::regexes_matched).
    MatchRegexes(RegexJob),
    /// Send the request to the share coordinators of its partitions, and hand their answers to
    /// [`share_state_answered`](crate::Coordinator::share_state_answered).
    CallShareCoordinators(ShareStateCall),
    /// Create topics that a streams group needs, in the name of the client whose request has the token. If that
    /// fails, report it to [`internal_topics_failed`](crate::Coordinator::internal_topics_failed).
    CreateInternalTopics {
        /// Token of a request that is not answered yet.
        token: RequestToken,
        /// The group.
        group: Arc<str>,
        /// Names, numbers of partitions, and settings.
        topics: Vec<CreatableTopic<'static>>,
    },
    /// Answer a request.
    Reply {
        /// The token it came with.
        token: RequestToken,
        /// The answer.
        reply: GroupReply,
    },
}

/// The next step once an append is committed or has failed.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Continuation {
    /// Nothing.
    Nothing,
    /// The request is answered, or refused if the append has failed.
    Reply(RequestToken, GroupReply),
    /// The group becomes stable with this assignment.
    Assign {
        group: Arc<str>,
        generation: i32,
        assignment: BTreeMap<Arc<str>, Vec<u8>>,
    },
    /// A static member that came back gets its answer, and so its new id.
    Rejoin(Box<Rejoin>),
    /// The share coordinators change the state of partitions.
    CallShareCoordinators(Box<ShareStateCall>),
}

/// A static member that came back to a stable group, and has a new member id.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Rejoin {
    pub(crate) group: Arc<str>,
    pub(crate) member: Arc<str>,
    /// The member as it was before, which it becomes again if the append fails.
    pub(crate) former: Member,
    pub(crate) former_leader: Option<Arc<str>>,
    pub(crate) token: RequestToken,
}

/// Changes of groups and offsets that were made when an append was requested, and are undone if it
/// fails.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Effects {
    /// Offsets that it writes or deletes.
    pub(crate) offsets: Vec<OffsetKey>,
    /// Saved offsets whose records it writes.
    pub(crate) saved: Vec<SavedKey>,
    /// Saved offsets whose records it deletes.
    pub(crate) released: Vec<SavedKey>,
    /// The group that it creates.
    pub(crate) created: Option<Arc<str>>,
    /// Classic groups that it deletes, as they were.
    pub(crate) removed: Vec<Group>,
    /// Groups of other protocols than the classic one that it changes.
    pub(crate) changed_groups: Vec<Arc<str>>,
}

/// An append that is not committed yet.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Pending {
    pub(crate) effects: Effects,
    pub(crate) then: Continuation,
    /// Answers to requests that were decided on the state after this append, and so depend on it too.
    pub(crate) after: Vec<(RequestToken, GroupReply)>,
}

/// An append that is about to be requested.
pub(crate) struct Write {
    pub(crate) records: Result<Vec<KeyValue>, EncodeError>,
    pub(crate) transaction: Option<Transaction>,
    pub(crate) effects: Effects,
    pub(crate) then: Continuation,
}

impl Write {
    pub(crate) fn one(record: Result<KeyValue, EncodeError>, then: Continuation) -> Self {
        Self {
            records: record.map(|record| vec![record]),
            transaction: None,
            effects: Effects::default(),
            then,
        }
    }
}

/// Outputs and pending appends of one coordinator.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Journal {
    last_write: u64,
    pub(crate) pending: BTreeMap<WriteId, Pending>,
    /// Appends whose records could not be encoded.
    pub(crate) unwritable: Vec<WriteId>,
    pub(crate) outputs: VecDeque<Output>,
}

impl Journal {
    /// The id that the next append will have.
    pub(crate) fn next_write(&self) -> WriteId {
        WriteId(self.last_write + 1)
    }

    pub(crate) fn reply(&mut self, token: RequestToken, reply: GroupReply) {
        self.outputs.push_back(Output::Reply { token, reply });
    }

    /// Answers once everything appended so far is committed.
    pub(crate) fn reply_when_committed(&mut self, token: RequestToken, reply: GroupReply) {
        match self.pending.last_entry() {
            Some(mut last) => last.get_mut().after.push((token, reply)),
            None => self.reply(token, reply),
        }
    }

    pub(crate) fn append(&mut self, write: Write) -> WriteId {
        let id = self.next_write();
        self.last_write = id.0;
        match write.records {
            Ok(records) => self.outputs.push_back(Output::Append {
                write: id,
                records,
                transaction: write.transaction,
            }),
            Err(_) => self.unwritable.push(id),
        }
        let pending = Pending {
            effects: write.effects,
            then: write.then,
            after: Vec::new(),
        };
        self.pending.insert(id, pending);
        id
    }

    /// Refuses the requests that wait for `pending`.
    pub(crate) fn refuse_waiting(&mut self, pending: &mut Pending, code: ErrorCode) {
        let code = code.to_coordinator_error();
        let after = std::mem::take(&mut pending.after);
        let own = match std::mem::replace(&mut pending.then, Continuation::Nothing) {
            Continuation::Reply(token, reply) => Some((token, reply)),
            other @ (Continuation::Nothing
            | Continuation::Assign { .. }
            | Continuation::Rejoin(_)
            | Continuation::CallShareCoordinators(_)) => {
                pending.then = other;
                None
            }
        };
        for (token, mut reply) in own.into_iter().chain(after) {
            reply.refuse(code);
            self.reply(token, reply);
        }
    }
}

/// The parts of the coordinator that the methods of a group may use.
pub(crate) struct Context<'a> {
    pub(crate) now: Now,
    pub(crate) config: &'a GroupConfig,
    pub(crate) timers: &'a mut Timers,
    pub(crate) journal: &'a mut Journal,
}

impl Context<'_> {
    /// Requests an append, and starts the timer for its commit.
    pub(crate) fn append(&mut self, write: Write) -> WriteId {
        let id = self.journal.append(write);
        let deadline = self.now.mono + self.config.offset_commit_timeout;
        self.timers.set(TimerKey::Write(id), deadline);
        id
    }
}
