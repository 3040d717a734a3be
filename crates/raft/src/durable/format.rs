//! The bytes of a durable node's file. All numbers are big-endian.
//!
//! ```text
//! header  "RAFT-LOG", version 0 (u32), then sealed: synced length (u64), starts (u32), epoch (i32), leader (i32),
//!         voted id (i32), voted directory (16 bytes). An absent id is -1
//! frame   length (u32), then sealed: node id (i32), snapshot end (i64), snapshot epoch (i32), voter ids (i32 each)
//! frame   length (u32), then sealed: the name of the quorum (UTF-8)
//! frame   length (u32), then sealed: the application's state at the snapshot
//! frames  length (u32), then sealed: epoch (i32), 1 and the value, or 0 for the first record of a leader
//! ```
//!
//! "Sealed" bytes are followed by their CRC-32, inverted so that zeros are not valid. The header is overwritten in place, which
//! is atomic because it lies within one sector.

use ottla_types::{BrokerId, LeaderEpoch, Offset, Saturate, Uuid};

use crate::machine::{ElectionState, ReplicaKey, SnapshotId};

const MAGIC: &[u8; 8] = b"RAFT-LOG";
const VERSION: u32 = 0;
pub(super) const SEAL_BYTES: usize = 4;
const HEADER_FIELD_BYTES: usize = 40;
pub(super) const HEADER_BYTES: usize = MAGIC.len() + 4 + HEADER_FIELD_BYTES + SEAL_BYTES;
/// The length, the epoch, the kind and the checksum of a record.
const ENTRY_FRAMING_BYTES: usize = 4 + 4 + 1 + SEAL_BYTES;

/// A record of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Entry {
    pub(super) epoch: LeaderEpoch,
    /// `None` in the record with which a leader begins its epoch.
    pub(super) value: Option<Vec<u8>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Header {
    /// A length up to which the file was synced. Only a later frame can be an unfinished write.
    pub(super) synced_bytes: u64,
    pub(super) start_count: u32,
    pub(super) election: ElectionState,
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
    pub(super) sealed_state: Vec<u8>,
    pub(super) entries: Vec<Entry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    DamagedAt(usize),
    Version(u32),
}

pub(super) fn seal(bytes: &[u8]) -> Vec<u8> {
    [bytes, &(!crc32fast::hash(bytes)).to_be_bytes()].concat()
}

pub(super) fn unseal(sealed: &[u8]) -> Option<&[u8]> {
    let (bytes, crc) = sealed.split_last_chunk()?;
    (!crc32fast::hash(bytes) == u32::from_be_bytes(*crc)).then_some(bytes)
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
    pub(super) fn stored_bytes(&self) -> usize {
        ENTRY_FRAMING_BYTES + self.value.as_ref().map_or(0, Vec::len)
    }

    pub(super) fn encode(&self, file: &mut Vec<u8>) {
        let (epoch, kind) = (self.epoch.0.to_be_bytes(), u8::from(self.value.is_some()));
        let value = self.value.as_deref().unwrap_or_default();
        put_frame(file, &seal(&[&epoch[..], &[kind], value].concat()));
    }

    fn parse(mut bytes: &[u8]) -> Option<Self> {
        let epoch = LeaderEpoch(i32::from_be_bytes(take(&mut bytes)?));
        let value = match bytes {
            [0] => None,
            [1, value @ ..] => Some(value.to_vec()),
            _ => return None,
        };
        Some(Self { epoch, value })
    }
}

impl Header {
    pub(super) fn encode(&self) -> Vec<u8> {
        let election = &self.election;
        let nobody = ReplicaKey::without_directory(BrokerId::NONE);
        let voted = election.voted.unwrap_or(nobody);
        let fields = [
            &self.synced_bytes.to_be_bytes()[..],
            &self.start_count.to_be_bytes(),
            &election.epoch.0.to_be_bytes(),
            &election.leader.unwrap_or(BrokerId::NONE).0.to_be_bytes(),
            &voted.id.0.to_be_bytes(),
            &voted.directory.0,
        ];
        [&MAGIC[..], &VERSION.to_be_bytes(), &seal(&fields.concat())].concat()
    }

    fn parse(mut fields: &[u8]) -> Option<Self> {
        let fields = &mut fields;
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
        })
    }
}

impl Content {
    /// Encodes a whole file, and marks all of it as synced.
    pub(super) fn encode(&mut self) -> Vec<u8> {
        let mut identity = self.local.0.to_be_bytes().to_vec();
        identity.extend(self.snapshot.end_offset.0.to_be_bytes());
        identity.extend(self.snapshot.epoch.0.to_be_bytes());
        identity.extend(self.voters.iter().flat_map(|it| it.0.to_be_bytes()));
        let mut file = vec![0; HEADER_BYTES];
        put_frame(&mut file, &seal(&identity));
        put_frame(&mut file, &seal(self.quorum.as_bytes()));
        put_frame(&mut file, &self.sealed_state);
        self.entries.iter().for_each(|it| it.encode(&mut file));
        self.header.synced_bytes = file.len().saturate();
        file[..HEADER_BYTES].copy_from_slice(&self.header.encode());
        file
    }

    /// Returns the content of a file, and its length without an unfinished write.
    pub(super) fn parse(file: &[u8]) -> Result<(Self, usize), Unreadable> {
        let mut rest = file.strip_prefix(MAGIC).ok_or(Unreadable::DamagedAt(0))?;
        match take(&mut rest).map(u32::from_be_bytes) {
            Some(VERSION) | None => {}
            Some(version) => return Err(Unreadable::Version(version)),
        }
        let content = Self::take(&mut rest);
        let length = file.len() - rest.len();
        let whole = content.filter(|it| length >= it.header.synced_bytes.saturate());
        whole
            .map(|it| (it, length))
            .ok_or(Unreadable::DamagedAt(length))
    }

    fn take(rest: &mut &[u8]) -> Option<Self> {
        let (sealed, frames) = rest.split_at_checked(HEADER_FIELD_BYTES + SEAL_BYTES)?;
        let header = Header::parse(unseal(sealed)?)?;
        *rest = frames;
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
            sealed_state: take_frame(rest, |state| Some(seal(state)))?,
            entries: std::iter::from_fn(|| take_frame(rest, Entry::parse)).collect(),
        })
    }
}
