//! A commit that is being assembled and written.

mod voiding;

use std::{io, sync::Arc};

use ottla_types::Offset;

use super::{
    Entry,
    form::{self, BLOCK, COMMIT_HEADER},
    ring::{self, Ring},
    write_behind::WriteBehind,
};
use crate::log::{Log, Member, Unpromised};

/// The bytes of logs that are to become durable together.
pub(super) struct Commit<'l, 'o> {
    bytes: Vec<u8>,
    /// Where the commit begins in `bytes`.
    start: usize,
    waiting: Vec<Waiting<'l, 'o>>,
    /// The logs with bytes in the commit, and the end offset of each.
    members: Vec<(Arc<Member>, Offset)>,
}

/// A log that waits for the commit.
pub(super) struct Waiting<'l, 'o> {
    log: &'l Log,
    found: Unpromised,
    outcome: &'o mut Option<Offset>,
}

impl<'l, 'o> Commit<'l, 'o> {
    /// An empty commit, in the memory of the last one.
    pub(super) fn begin(ring: &mut Ring) -> Self {
        let mut bytes = std::mem::take(&mut ring.buffer);
        bytes.clear();
        // With this capacity the buffer is never reallocated.
        bytes.reserve_exact(BYTES_MAX + 2 * BLOCK);
        let start = ring::align(&mut bytes);
        bytes.resize(start + COMMIT_HEADER, 0);
        Self {
            bytes,
            start,
            waiting: Vec::new(),
            members: Vec::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.bytes.len() - self.start
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() == COMMIT_HEADER
    }

    pub(super) fn members(&self) -> &[(Arc<Member>, Offset)] {
        &self.members
    }

    /// Whether the waiting bytes of another log fit.
    pub(super) fn has_room_for(&self, found: &Unpromised, member: &Member) -> bool {
        let headers = found.pieces().len() * (ENTRY_HEADER + member.name().len());
        let bytes = usize::try_from(found.bytes()).unwrap_or(usize::MAX);
        self.len().saturating_add(headers).saturating_add(bytes) <= BYTES_MAX
    }

    /// Adds the waiting bytes of a log. If they cannot be read, the log is left out.
    pub(super) fn add(
        &mut self,
        log: &'l Log,
        member: &Arc<Member>,
        found: Unpromised,
        outcome: &'o mut Option<Offset>,
    ) {
        if !self.has_room_for(&found, member) {
            return;
        }
        let before = self.bytes.len();
        for piece in found.pieces() {
            form::encode_before_bytes(
                &mut self.bytes,
                (member.name(), member.topic_id()),
                (piece.segment(), piece.position()),
                piece.len(),
            );
            if let Err(error) = piece.read(&mut self.bytes) {
                // A concurrent truncation shortens or removes the file.
                if !matches!(
                    error.kind(),
                    io::ErrorKind::UnexpectedEof | io::ErrorKind::NotFound
                ) {
                    let path = log.dir().display();
                    tracing::warn!(
                        "Cannot read {path} for the journal: {error}. Syncing the log instead"
                    );
                }
                self.bytes.truncate(before);
                return;
            }
        }
        if self.bytes.len() > before {
            self.members.push((Arc::clone(member), found.end()));
        }
        self.waiting.push(Waiting {
            log,
            found,
            outcome,
        });
    }

    pub(super) fn add_void(&mut self, entry: &Entry<'_>) {
        entry.encode(&mut self.bytes);
    }

    /// Writes the commit, if it has an entry. Returns the logs that waited for it.
    pub(super) fn write(mut self, ring: &mut Ring) -> io::Result<Vec<Waiting<'l, 'o>>> {
        let written = if self.is_empty() {
            Ok(())
        } else {
            let position = ring.place(self.len());
            let mut header = Vec::with_capacity(COMMIT_HEADER);
            form::begin_commit(&mut header, position, ring.id());
            let place = self.bytes.get_mut(self.start..self.start + COMMIT_HEADER);
            if let Some(place) = place {
                place.copy_from_slice(&header);
            }
            form::seal(&mut self.bytes, self.start);
            let len = self.len().next_multiple_of(BLOCK);
            self.bytes.resize(self.start + len, 0);
            ring.write(position, self.bytes.get(self.start..).unwrap_or_default())
        };
        if self.bytes.len() <= KEPT_MAX {
            ring.buffer = self.bytes;
        }
        written.map(|()| self.waiting)
    }
}

impl Waiting<'_, '_> {
    /// Marks the log as durable, unless it was truncated meanwhile.
    pub(super) fn end(self, write_behind: &WriteBehind) {
        *self.outcome = self.log.promise(&self.found);
        write_behind.note(self.found.pieces());
    }
}

/// The maximum size of a commit. Logs that wait for the next one lose nothing: a disk takes about
/// as long for both halves.
pub(super) const BYTES_MAX: usize = 4 << 20;

/// The size of an entry without the name and the log's bytes.
const ENTRY_HEADER: usize = 39;

/// A larger buffer is freed after the commit.
const KEPT_MAX: usize = 1 << 20;
