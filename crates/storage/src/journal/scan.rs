//! Finds the intact commits of a journal after a crash, and detects damage.
//!
//! The whole file is read. A commit begins only after the previous one is synced (J5), so an intact commit
//! after an unreadable one proves damage, whereas an unreadable last commit may be due to a power cut.

use std::{collections::BTreeSet, io, path::Path};

use ottla_types::{Saturate, Uuid};

use super::{
    commit::BYTES_MAX,
    damage::Cause,
    form::{self, BLOCK, COMMITS_AT, CommitStart, Header},
    ring,
};
use crate::{directory::DirectoryError, fs::File};

/// Bytes per read.
const READ_BYTES: usize = 256 << 10;

/// The readable contents of a journal.
#[derive(Debug, Default)]
pub(super) struct Scan {
    pub(super) incarnations: Vec<Uuid>,
    /// The intact commits, oldest first.
    pub(super) commits: Vec<FoundCommit>,
    /// Number of leading commits that an unreadable part of the journal may have voided or released.
    pub(super) doubtful: usize,
    pub(super) damage: Option<Cause>,
}

/// A commit with a valid checksum.
#[derive(Clone, Copy, Debug)]
pub(super) struct FoundCommit {
    pub(super) position: u64,
    pub(super) id: Uuid,
    /// Its offset in the file.
    pub(super) at: u64,
    pub(super) len: usize,
}

impl FoundCommit {
    const fn end(&self) -> u64 {
        self.position + ring::blocks(self.len)
    }
}

/// The blocks after the headers.
#[derive(Debug, Default)]
struct Blocks {
    commits: Vec<FoundCommit>,
    /// File offsets of commits that are recognizable, but not intact.
    broken: BTreeSet<u64>,
    /// The entries of `broken` that appear to void earlier entries.
    voids: BTreeSet<u64>,
    /// Whether any byte is not zero.
    is_used: bool,
}

impl Scan {
    /// Reads the journal at `path`. Fails if its version is unknown.
    pub(super) fn of(file: &dyn File, path: &Path) -> Result<Self, DirectoryError> {
        let failed = || DirectoryError::io("read", path);
        let len = file.len().map_err(failed())?;
        let mut front = Vec::new();
        file.read_at(&mut front, 2 * BLOCK, 0).map_err(failed())?;
        if let Some(version) = form::unknown_version(&front) {
            return Err(DirectoryError::UnknownFormat {
                path: path.to_owned(),
                found: format!("version {version}"),
            });
        }
        let headers: Vec<_> = front.chunks(BLOCK).filter_map(Header::decode).collect();
        let header = headers.iter().max_by_key(|header| header.sequence);
        let blocks = Blocks::read(file, len, header).map_err(failed())?;
        let is_used = blocks.is_used;
        let mut scan = match header {
            Some(header) => Self::with_header(blocks, header),
            // The creation of the journal was interrupted.
            None if !is_used && is_zero(&front) => return Ok(Self::default()),
            None => Self::without_header(blocks.commits, len),
        };
        if header.is_some_and(|header| len < COMMITS_AT + header.capacity) {
            scan.doubt_all(Cause::Truncated);
        } else if headers.len() < 2 && !is_used && len > COMMITS_AT {
            scan.damage = Some(Cause::LastWrite);
        } else if headers.len() < 2 {
            scan.doubt_all(Cause::Header);
        }
        Ok(scan)
    }

    fn with_header(blocks: Blocks, header: &Header) -> Self {
        let capacity = header.capacity;
        let offset = |position| COMMITS_AT + position % capacity;
        let is_broken = |position| blocks.broken.contains(&offset(position));
        let mut scan = Self {
            incarnations: header.incarnations.clone(),
            ..Self::default()
        };
        let mut end = header.start;
        for (index, commit) in blocks.commits.iter().enumerate() {
            let expected = ring::place(end, ring::blocks(commit.len), capacity);
            if commit.position != expected || is_broken(end) {
                scan.damage
                    .get_or_insert_with(|| Cause::Commit(offset(end)));
                scan.doubtful = index;
            }
            end = commit.end();
        }
        // A commit that does not fit before the end of the file is written at its beginning.
        if let Some(last) = [end, 0].into_iter().find(|it| is_broken(*it)) {
            scan.damage.get_or_insert(Cause::LastWrite);
            if blocks.voids.contains(&offset(last)) {
                scan.doubtful = blocks.commits.len();
            }
        }
        scan.commits = blocks.commits;
        scan
    }

    /// Takes the last round of the ring. The id of a journal is the registration that created it.
    fn without_header(mut commits: Vec<FoundCommit>, len: u64) -> Self {
        let newest = commits.last().copied();
        let end = newest.map_or(0, |newest| newest.end());
        commits.retain(|commit| end - commit.position <= len.saturating_sub(COMMITS_AT));
        Self {
            incarnations: newest.iter().map(|newest| newest.id).collect(),
            commits,
            ..Self::default()
        }
    }

    const fn doubt_all(&mut self, cause: Cause) {
        self.damage = Some(cause);
        self.doubtful = self.commits.len();
    }
}

impl Blocks {
    fn read(file: &dyn File, len: u64, header: Option<&Header>) -> io::Result<Self> {
        let mut blocks = Self::default();
        let mut window = Window::default();
        let mut id = header.map(|header| header.id);
        let mut next = COMMITS_AT;
        while next < len {
            let at = next;
            next += BLOCK as u64;
            let block = window.read(file, at, BLOCK)?;
            blocks.is_used = blocks.is_used || !is_zero(block);
            let Some(start) = CommitStart::parse(block) else {
                continue;
            };
            let has_id = id.is_none_or(|id| id == start.id);
            let is_placed = header.is_none_or(|it| COMMITS_AT + start.position % it.capacity == at);
            if start.has_magic && has_id && is_placed && start.len <= BYTES_MAX {
                if header.is_some_and(|header| start.position < header.start) {
                    continue;
                }
                let bytes = window.read(file, at, start.len)?;
                if form::decode_commit(bytes, start.position, start.id).is_some() {
                    id = Some(start.id);
                    next = at + ring::blocks(start.len);
                    blocks.commits.push(FoundCommit {
                        position: start.position,
                        id: start.id,
                        at,
                        len: start.len,
                    });
                    continue;
                }
            }
            if start.has_magic || (id == Some(start.id) && !start.id.is_zero()) {
                blocks.broken.insert(at);
                if start.may_void {
                    blocks.voids.insert(at);
                }
            }
        }
        blocks.commits.sort_by_key(|commit| commit.position);
        Ok(blocks)
    }
}

/// A read buffer for a file.
#[derive(Debug, Default)]
pub(super) struct Window {
    at: u64,
    bytes: Vec<u8>,
}

impl Window {
    /// Returns `len` bytes at offset `at`, or fewer at the end of the file.
    pub(super) fn read(&mut self, file: &dyn File, at: u64, len: usize) -> io::Result<&[u8]> {
        if at < self.at || at + len as u64 > self.at + self.bytes.len() as u64 {
            self.bytes.clear();
            self.at = at;
            file.read_at(&mut self.bytes, len.max(READ_BYTES), at)?;
        }
        let from: usize = (at - self.at).saturate();
        let rest = self.bytes.get(from..).unwrap_or_default();
        Ok(rest.get(..len).unwrap_or(rest))
    }
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes
        .chunks(BLOCK)
        .all(|block| [0; BLOCK].starts_with(block))
}
