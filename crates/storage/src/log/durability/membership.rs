//! The link between a log and the journal of its directory.

use std::{fmt::Debug, sync::Arc};

use ottla_types::{Offset, Uuid};
use parking_lot::Mutex;

use crate::{fault::Fault, log::Log};

/// The range of base offsets that covers all segments of a log.
pub(crate) const EVERYTHING: (i64, i64) = (i64::MIN, i64::MAX);

/// The calls that a log makes to its journal. A trait, because the journal is built on logs.
pub(crate) trait LogJournal: Debug + Send + Sync {
    /// The position behind the last commit.
    fn end_position(&self) -> u64;

    /// Voids the member's entries for the segments with base offsets in `first..end`.
    fn void_segments(&self, member: &Member, first: i64, end: i64) -> Result<(), Fault>;
}

/// The part of a journal that is about one log.
#[derive(Debug)]
pub(crate) struct Member {
    /// The name of the log's directory.
    name: Box<str>,
    topic_id: Uuid,
    span: Mutex<Span>,
}

#[derive(Debug, Default)]
struct Span {
    /// The oldest commit with bytes that may not be synced in the log's files.
    oldest: Option<u64>,
    /// The newest commit with bytes of the log.
    newest: Option<u64>,
    /// Whether the log is in the journal's list of members.
    is_listed: bool,
    /// The position and the end offset of each commit with records after the synced end. Empty in release builds.
    unsynced: Vec<(u64, Offset)>,
}

impl Member {
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) const fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    /// Notes that the commit at `position` has records of the log up to `end`. Returns whether the log is to be listed.
    pub(crate) fn note(&self, position: u64, end: Offset) -> bool {
        let mut span = self.span.lock();
        if cfg!(debug_assertions) {
            span.unsynced.push((position, end));
        }
        span.oldest.get_or_insert(position);
        span.newest = Some(position);
        !std::mem::replace(&mut span.is_listed, true)
    }

    /// Notes that the log's bytes in all commits before `position` are synced in its own files.
    pub(crate) fn note_synced(&self, position: u64, synced_end: Offset) {
        let mut span = self.span.lock();
        let is_behind = span.newest.is_some_and(|newest| newest >= position);
        span.oldest = span
            .oldest
            .filter(|_| is_behind)
            .map(|oldest| oldest.max(position));
        span.unsynced.retain(|(_, end)| *end > synced_end);
        debug_assert!(
            (span.unsynced.first())
                .is_none_or(|(at, _)| span.oldest.is_some_and(|oldest| oldest <= *at)),
            "J2: the journal may release records of {} after its synced end {synced_end}: {span:?}",
            self.name
        );
    }

    /// Notes that the journal no longer holds anything of the log. The log must not be voided
    /// again: by then another topic may have the name of its directory.
    pub(crate) fn note_void(&self) {
        let mut span = self.span.lock();
        (span.oldest, span.newest) = (None, None);
        span.unsynced.clear();
    }

    pub(crate) fn oldest(&self) -> Option<u64> {
        self.span.lock().oldest
    }

    /// Whether the log stays listed, because some of its bytes may not be synced in its own files.
    pub(crate) fn keep_listed(&self) -> bool {
        let mut span = self.span.lock();
        span.is_listed = span.oldest.is_some();
        span.is_listed
    }

    /// Whether a start would write bytes of the log back, if the journal begins at `start`.
    pub(crate) fn may_be_written_back(&self, start: u64) -> bool {
        self.span
            .lock()
            .newest
            .is_some_and(|newest| newest >= start)
    }
}

/// Links a log to the journal of its directory.
#[derive(Debug)]
pub(crate) struct Membership {
    journal: Arc<dyn LogJournal>,
    member: Arc<Member>,
}

impl Membership {
    pub(crate) fn new(journal: Arc<dyn LogJournal>, log: &Log, topic_id: Uuid) -> Self {
        let name = log.dir().file_name().unwrap_or_default();
        Self {
            journal,
            member: Arc::new(Member {
                name: name.to_string_lossy().into(),
                topic_id,
                span: Mutex::default(),
            }),
        }
    }

    pub(crate) const fn member(&self) -> &Arc<Member> {
        &self.member
    }

    /// The current end of the journal. Read it before the end of the log.
    pub(crate) fn position(&self) -> u64 {
        self.journal.end_position()
    }

    /// Notes that the log's journal entries before `position` are synced in its own files.
    pub(crate) fn note_synced(&self, position: u64, synced_end: Offset) {
        self.member.note_synced(position, synced_end);
    }

    /// Whether some of the log's journal entries before `position` may not be synced in its own
    /// files.
    pub(crate) fn is_behind(&self, position: u64) -> bool {
        self.member.oldest().is_some_and(|oldest| oldest < position)
    }

    /// Voids the entries for the segments with base offsets in `first..end`.
    pub(crate) fn void(&self, first: i64, end: i64) -> Result<(), Fault> {
        self.journal.void_segments(&self.member, first, end)
    }
}
