//! The bytes of a durable node's file. All numbers are big-endian.
//!
//! ```text
//! header  "RAFT-LOG", version 1 (u32), then sealed: synced length (u64), starts (u32), epoch (i32), leader (i32),
//!         voted id (i32), voted directory (16 bytes), committed records (u64), standing (u8), number of witnesses (u32),
//!         16 marks, zeros up to 512 bytes. An absent id is -1. A mark is a run (u64), a generation (u32) and a step (u64)
//! cells   sealed, for each witness: voter id (i32), two marks, zeros up to 64 bytes
//! frame   length (u32), then sealed: node id (i32), snapshot end (i64), snapshot epoch (i32), voter ids (i32 each)
//! frame   length (u32), then sealed: the name of the quorum (UTF-8)
//! frame   length (u32), then sealed: number of terms (u32), the start (i64), epoch (i32) and id (u64) of each, and the
//!         application's state at the snapshot
//! frames  length (u32), then sealed: epoch (i32), then 1 and the value, or 0 and any term id (u64) for the first record of a leader
//! ```
//!
//! "Sealed" bytes are followed by their CRC-32, inverted so that zeros are not valid. The header and the cells are overwritten in
//! place, which is atomic for each because it lies within one sector.
//!
//! In version 0, the header ends after the voted directory, and there are no cells, terms or term ids.

use ottla_types::{BrokerId, LeaderEpoch, Offset, Saturate, Uuid};

use super::{
    lineage::{Lineage, Mark, Progress, RunId, Witness},
    terms::{TERM_COUNT_MAX, Term, TermStart, Terms},
};
use crate::machine::{ElectionState, ReplicaKey, SnapshotId};

const MAGIC: &[u8; 8] = b"RAFT-LOG";
pub(super) const VERSION: u32 = 1;
const SEAL_BYTES: usize = 4;
/// The fields fill the first sector, together with the magic, the version and the seal.
const HEADER_FIELD_BYTES: usize = 512 - MAGIC.len() - 4 - SEAL_BYTES;
const VERSION_0_HEADER_FIELD_BYTES: usize = 40;
/// The size of a sealed cell divides that of a sector.
const CELL_FIELD_BYTES: usize = 64 - SEAL_BYTES;
const TERM_BYTES: usize = 8 + 4 + 8;
/// The most bytes of a sealed snapshot, apart from the application's state.
pub(super) const SNAPSHOT_FRAMING_BYTES_MAX: usize = 4 + TERM_COUNT_MAX * TERM_BYTES + SEAL_BYTES;
/// The length, the epoch, the kind and the checksum of a record.
const ENTRY_FRAMING_BYTES: usize = 4 + 4 + 1 + SEAL_BYTES;

/// A record of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Entry {
    pub(super) epoch: LeaderEpoch,
    /// `None` in the record with which a leader begins its epoch.
    pub(super) value: Option<Vec<u8>>,
    /// The id of the term that this record begins; zero in a record with a value.
    #[cfg_attr(feature = "serde", serde(default))]
    pub(super) term_id: u64,
}

/// The part that a directory may take in its quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Standing {
    #[default]
    Member = 0,
    /// The directory replaces a lost one, and its node has not caught up yet.
    Joining = 1,
    /// Another voter has shown that it was wiped or reverted.
    Refused = 2,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Header {
    /// A length up to which the file was synced. Only a later frame can be an unfinished write.
    pub(super) synced_bytes: u64,
    pub(super) start_count: u32,
    pub(super) election: ElectionState,
    /// The number of records that are known to be committed, and were synced.
    pub(super) committed: u64,
    pub(super) standing: Standing,
    pub(super) lineage: Lineage,
    pub(super) witnesses: Vec<Witness>,
}

/// Everything that a file has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Content {
    pub(super) header: Header,
    pub(super) quorum: String,
    pub(super) local: BrokerId,
    pub(super) voters: Vec<BrokerId>,
    /// It ends at offset 0 if there is no snapshot.
    pub(super) snapshot: SnapshotId,
    /// The result of [`seal_snapshot`].
    pub(super) sealed_snapshot: Vec<u8>,
    pub(super) entries: Vec<Entry>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Parsed {
    pub(super) content: Content,
    /// The length of the file without an unfinished write.
    pub(super) length: usize,
    pub(super) version: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    DamagedAt(usize),
    Version(u32),
}

pub(super) fn seal(bytes: &[u8]) -> Vec<u8> {
    [bytes, &(!crc32fast::hash(bytes)).to_be_bytes()].concat()
}

fn unseal(sealed: &[u8]) -> Option<&[u8]> {
    let (bytes, crc) = sealed.split_last_chunk()?;
    (!crc32fast::hash(bytes) == u32::from_be_bytes(*crc)).then_some(bytes)
}

/// Encodes the application's `state`, with the latest of the terms that have led to it.
pub(super) fn seal_snapshot(terms: &[TermStart], state: &[u8]) -> Vec<u8> {
    let terms = &terms[terms.len().saturating_sub(TERM_COUNT_MAX)..];
    let count: u32 = terms.len().saturate();
    let mut bytes = count.to_be_bytes().to_vec();
    for TermStart { term, start } in terms {
        bytes.extend(start.0.to_be_bytes());
        bytes.extend(term.epoch.0.to_be_bytes());
        bytes.extend(term.id.to_be_bytes());
    }
    bytes.extend(state);
    seal(&bytes)
}

/// The terms and the application's state in a snapshot; `None` if it is damaged.
pub(super) fn unseal_snapshot(sealed: &[u8]) -> Option<(Terms, &[u8])> {
    split_snapshot(unseal(sealed)?)
}

fn split_snapshot(mut bytes: &[u8]) -> Option<(Terms, &[u8])> {
    let count = u32::from_be_bytes(take(&mut bytes)?);
    let terms = (0..count).map(|_| {
        let start = Offset(i64::from_be_bytes(take(&mut bytes)?));
        let epoch = LeaderEpoch(i32::from_be_bytes(take(&mut bytes)?));
        let id = u64::from_be_bytes(take(&mut bytes)?);
        let term = Term { epoch, id };
        Some(TermStart { term, start })
    });
    Some((Terms(terms.collect::<Option<_>>()?), bytes))
}

/// Converts a snapshot of version 0, in which only the last record's epoch is known.
fn upgrade_snapshot(snapshot: SnapshotId, state: &[u8]) -> Vec<u8> {
    let mut terms = Terms::default();
    if snapshot.end_offset > Offset(0) {
        let epoch = snapshot.epoch;
        terms.append(snapshot.end_offset.plus(-1), Term { epoch, id: 0 });
    }
    seal_snapshot(&terms.0, state)
}

fn put_mark(fields: &mut Vec<u8>, mark: Mark) {
    fields.extend(mark.run.0.to_be_bytes());
    fields.extend(mark.progress.generation.to_be_bytes());
    fields.extend(mark.progress.step.to_be_bytes());
}

fn take_mark(fields: &mut &[u8]) -> Option<Mark> {
    let run = RunId(u64::from_be_bytes(take(fields)?));
    let generation = u32::from_be_bytes(take(fields)?);
    let step = u64::from_be_bytes(take(fields)?);
    let progress = Progress { generation, step };
    Some(Mark { run, progress })
}

fn encode_witness(witness: &Witness) -> Vec<u8> {
    let mut fields = witness.voter.0.to_be_bytes().to_vec();
    put_mark(&mut fields, witness.met);
    put_mark(&mut fields, witness.heard);
    fields.resize(CELL_FIELD_BYTES, 0);
    seal(&fields)
}

fn take_witness(bytes: &mut &[u8]) -> Option<Witness> {
    let fields = &mut take_sealed(bytes, CELL_FIELD_BYTES)?;
    Some(Witness {
        voter: BrokerId(i32::from_be_bytes(take(fields)?)),
        met: take_mark(fields)?,
        heard: take_mark(fields)?,
    })
}

/// Takes `length` bytes and their seal. Takes nothing if they are damaged.
fn take_sealed<'a>(bytes: &mut &'a [u8], length: usize) -> Option<&'a [u8]> {
    let (sealed, rest) = bytes.split_at_checked(length + SEAL_BYTES)?;
    unseal(sealed).inspect(|_| *bytes = rest)
}

fn put_frame(file: &mut Vec<u8>, sealed: &[u8]) {
    let length: u32 = sealed.len().saturate();
    file.extend(length.to_be_bytes());
    file.extend(sealed);
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*first)
}

/// Takes the next frame and parses its content. Takes nothing if either fails.
fn take_frame<T>(bytes: &mut &[u8], parse: impl FnOnce(&[u8]) -> Option<T>) -> Option<T> {
    let mut rest = *bytes;
    let length = u32::from_be_bytes(take(&mut rest)?).saturate();
    let (sealed, rest) = rest.split_at_checked(length)?;
    let parsed = parse(unseal(sealed)?)?;
    *bytes = rest;
    Some(parsed)
}

impl Entry {
    pub(super) const fn term(&self) -> Term {
        Term {
            epoch: self.epoch,
            id: self.term_id,
        }
    }

    pub(super) fn stored_bytes(&self) -> usize {
        let id_bytes = if self.term_id == 0 {
            0
        } else {
            size_of::<u64>()
        };
        ENTRY_FRAMING_BYTES + self.value.as_ref().map_or(id_bytes, Vec::len)
    }

    pub(super) fn encode(&self, file: &mut Vec<u8>) {
        let mut fields = self.epoch.0.to_be_bytes().to_vec();
        fields.push(u8::from(self.value.is_some()));
        match &self.value {
            Some(value) => fields.extend(value),
            None if self.term_id == 0 => {}
            None => fields.extend(self.term_id.to_be_bytes()),
        }
        put_frame(file, &seal(&fields));
    }

    fn parse(mut bytes: &[u8]) -> Option<Self> {
        let epoch = LeaderEpoch(i32::from_be_bytes(take(&mut bytes)?));
        let (value, term_id) = match bytes {
            [0] => (None, 0),
            // A zero is not written, and `stored_bytes` relies on that.
            [0, id @ ..] if id != [0; 8] => (None, u64::from_be_bytes(id.try_into().ok()?)),
            [1, value @ ..] => (Some(value.to_vec()), 0),
            _ => return None,
        };
        Some(Self {
            epoch,
            value,
            term_id,
        })
    }
}

impl Header {
    /// Encodes the header and the cells.
    pub(super) fn encode(&self) -> Vec<u8> {
        let election = &self.election;
        let nobody = ReplicaKey::without_directory(BrokerId::NONE);
        let voted = election.voted.unwrap_or(nobody);
        let witness_count: u32 = self.witnesses.len().saturate();
        let mut fields = [
            &self.synced_bytes.to_be_bytes()[..],
            &self.start_count.to_be_bytes(),
            &election.epoch.0.to_be_bytes(),
            &election.leader.unwrap_or(BrokerId::NONE).0.to_be_bytes(),
            &voted.id.0.to_be_bytes(),
            &voted.directory.0,
            &self.committed.to_be_bytes(),
            &[self.standing as u8],
            &witness_count.to_be_bytes(),
        ]
        .concat();
        for mark in self.lineage.0 {
            put_mark(&mut fields, mark);
        }
        fields.resize(HEADER_FIELD_BYTES, 0);
        let mut bytes = [&MAGIC[..], &VERSION.to_be_bytes(), &seal(&fields)].concat();
        for witness in &self.witnesses {
            bytes.extend(encode_witness(witness));
        }
        bytes
    }

    fn take(rest: &mut &[u8], version: u32) -> Option<Self> {
        if version == 0 {
            return Self::take_common(&mut take_sealed(rest, VERSION_0_HEADER_FIELD_BYTES)?);
        }
        let fields = &mut take_sealed(rest, HEADER_FIELD_BYTES)?;
        let mut header = Self::take_common(fields)?;
        header.committed = u64::from_be_bytes(take(fields)?);
        let standings = [Standing::Member, Standing::Joining, Standing::Refused];
        header.standing = *standings.get(usize::from(u8::from_be_bytes(take(fields)?)))?;
        for _ in 0..u32::from_be_bytes(take(fields)?) {
            header.witnesses.push(take_witness(rest)?);
        }
        for mark in &mut header.lineage.0 {
            *mark = take_mark(fields)?;
        }
        Some(header)
    }

    /// Takes the fields that both versions have.
    fn take_common(fields: &mut &[u8]) -> Option<Self> {
        let synced_bytes = u64::from_be_bytes(take(fields)?);
        let start_count = u32::from_be_bytes(take(fields)?);
        let epoch = LeaderEpoch(i32::from_be_bytes(take(fields)?));
        let leader = BrokerId(i32::from_be_bytes(take(fields)?));
        let id = BrokerId(i32::from_be_bytes(take(fields)?));
        let directory = Uuid(take(fields)?);
        Some(Self {
            synced_bytes,
            start_count,
            election: ElectionState {
                epoch,
                leader: (leader != BrokerId::NONE).then_some(leader),
                voted: (id != BrokerId::NONE).then_some(ReplicaKey { id, directory }),
            },
            ..Self::default()
        })
    }
}

impl Content {
    pub(super) fn end(&self) -> Offset {
        self.snapshot.end_offset.plus(self.entries.len().saturate())
    }

    /// Encodes a whole file, and marks all of it as synced.
    pub(super) fn encode(&mut self) -> Vec<u8> {
        let mut identity = self.local.0.to_be_bytes().to_vec();
        identity.extend(self.snapshot.end_offset.0.to_be_bytes());
        identity.extend(self.snapshot.epoch.0.to_be_bytes());
        identity.extend(self.voters.iter().flat_map(|it| it.0.to_be_bytes()));
        let mut file = self.header.encode();
        put_frame(&mut file, &seal(&identity));
        put_frame(&mut file, &seal(self.quorum.as_bytes()));
        put_frame(&mut file, &self.sealed_snapshot);
        self.entries.iter().for_each(|it| it.encode(&mut file));
        self.header.synced_bytes = file.len().saturate();
        let header = self.header.encode();
        file[..header.len()].copy_from_slice(&header);
        file
    }

    pub(super) fn parse(file: &[u8]) -> Result<Parsed, Unreadable> {
        let mut rest = file.strip_prefix(MAGIC).ok_or(Unreadable::DamagedAt(0))?;
        let version = take(&mut rest).ok_or(Unreadable::DamagedAt(MAGIC.len()))?;
        let version = u32::from_be_bytes(version);
        if version > VERSION {
            return Err(Unreadable::Version(version));
        }
        let content = Self::take(&mut rest, version);
        let length = file.len() - rest.len();
        let is_whole = |it: &Self| {
            length >= it.header.synced_bytes.saturate()
                && it.header.committed <= it.end().0.saturate()
        };
        Ok(Parsed {
            content: content
                .filter(is_whole)
                .ok_or(Unreadable::DamagedAt(length))?,
            length,
            version,
        })
    }

    fn take(rest: &mut &[u8], version: u32) -> Option<Self> {
        let header = Header::take(rest, version)?;
        let (local, snapshot, voters) = take_frame(rest, |mut fields| {
            let local = BrokerId(i32::from_be_bytes(take(&mut fields)?));
            let end_offset = Offset(i64::from_be_bytes(take(&mut fields)?));
            let epoch = LeaderEpoch(i32::from_be_bytes(take(&mut fields)?));
            let ids = fields.as_chunks().0.iter();
            let voters = ids.map(|it| BrokerId(i32::from_be_bytes(*it))).collect();
            // No log is that long, and later offsets must not overflow.
            let is_possible = (0..i64::MAX / 2).contains(&end_offset.0);
            is_possible.then_some((local, SnapshotId { end_offset, epoch }, voters))
        })?;
        Some(Self {
            header,
            quorum: take_frame(rest, |name| String::from_utf8(name.to_vec()).ok())?,
            local,
            voters,
            snapshot,
            sealed_snapshot: take_frame(rest, |bytes| match version {
                0 => Some(upgrade_snapshot(snapshot, bytes)),
                _ => split_snapshot(bytes).map(|_| seal(bytes)),
            })?,
            entries: std::iter::from_fn(|| take_frame(rest, Entry::parse)).collect(),
        })
    }
}
