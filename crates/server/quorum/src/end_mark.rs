//! [`EndMark`]: the end of a controller's metadata log, in a file of its own.
//!
//! A log that was shortened, or whose last batch is damaged, looks like one after a power cut. The mark tells them apart.
//!
//! K1  the mark covers a record before any message that acknowledges it leaves this node
//! K2  the mark is lowered before a truncation, so a log that ends before its mark has lost records
//! K3  the file has two slots, of which the higher counts, so a torn write leaves the previous mark
//! K4  as an exception to K1, the mark of the only voter stays behind trailing no-ops and leader changes. An idle node writes
//!     those all the time, so a copy of its files has a mark that its log reaches

use std::{
    io::{self, IoSlice},
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_raft::machine::{EpochEnd, LostRecords};
use ottla_records::crc32c;
use ottla_storage::fs::{Access, File, FileSystem};
use ottla_types::{LeaderEpoch, Offset, extensions::files};
use tracing::warn;

use crate::{METADATA_DIRECTORY, log::damage::read_if_possible};

/// Name of the file, in the directory of the metadata log.
pub(crate) const FILE: &str = files::LOG_END;
const VERSION: &str = "version 1\n";
/// Each slot has a disk block of its own.
const SLOT_BYTES: u16 = 4096;

/// The epoch of a log's last record, and the offset after it. Ordered as in an election.
pub(crate) type LogEnd = (LeaderEpoch, Offset);

/// The end of a log that has lost an unknown number of records.
pub(crate) const UNKNOWN_END: LogEnd = (LeaderEpoch(i32::MAX), Offset(i64::MAX));

/// The content of a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    pub(crate) end: LogEnd,
    /// The number of voters; 0 if it is unknown or changing, or if this node is not one of them.
    pub(crate) voters: usize,
}

impl Mark {
    fn encode(self) -> Vec<u8> {
        let (epoch, end) = self.end;
        let text = format!("{VERSION}{} {} {}", epoch.0, end.0, self.voters);
        let mut slot = vec![b' '; SLOT_BYTES.into()];
        let text = format!("{text} {:08x}\n", crc32c(text.as_bytes()));
        slot.splice(..text.len(), text.bytes());
        slot
    }

    fn decode(slot: &[u8]) -> Option<Self> {
        let mut fields = str::from_utf8(slot).ok()?.strip_prefix(VERSION)?.split(' ');
        let mark = Self {
            end: (
                LeaderEpoch(fields.next()?.parse().ok()?),
                Offset(fields.next()?.parse().ok()?),
            ),
            voters: fields.next()?.parse().ok()?,
        };
        (mark.encode() == slot).then_some(mark)
    }
}

/// The file, and the mark in it.
#[derive(Debug)]
pub(crate) struct EndMark {
    fs: Arc<dyn FileSystem>,
    path: PathBuf,
    /// `None` until this process has written the file.
    file: Option<Arc<dyn File>>,
    mark: Option<Mark>,
    next_slot: u64,
}

impl EndMark {
    pub(crate) fn load(fs: &Arc<dyn FileSystem>, directory: &Path) -> io::Result<Self> {
        let path = directory.join(FILE);
        let found = read(&**fs, &path)?;
        Ok(Self {
            fs: Arc::clone(fs),
            path,
            file: None,
            mark: found.map(|(mark, _)| mark),
            next_slot: found.map_or(0, |(_, slot)| slot ^ 1),
        })
    }

    pub(crate) const fn get(&self) -> Option<Mark> {
        self.mark
    }

    /// The loss of a log that ends at `end`, if that is before the mark.
    pub(crate) fn lost_after(&self, end: LogEnd) -> Option<LostRecords> {
        let mark = self.mark.filter(|it| it.end > end)?;
        let (epoch, end) = mark.end;
        let mut lost = LostRecords::before(EpochEnd { epoch, end });
        lost.are_others_complete = mark.voters == 2;
        Some(lost)
    }

    /// Stores a mark durably. Only the creation of the file needs disk space.
    pub(crate) fn set(&mut self, mark: Mark) -> io::Result<()> {
        let slots = match self.mark {
            None => {
                self.fs.replace(&self.path, &mark.encode().repeat(2))?;
                0
            }
            // The mark of a killed process may not be synced.
            Some(former) if former == mark => u8::from(self.file.is_none()),
            Some(former) if former.end < mark.end => 1,
            Some(_) => 2,
        };
        let file = match &mut self.file {
            Some(file) => file,
            closed => closed.insert(self.fs.open(&self.path, Access::Write)?),
        };
        for _ in 0..slots {
            file.write_at(
                &[IoSlice::new(&mark.encode())],
                self.next_slot * u64::from(SLOT_BYTES),
            )?;
            file.sync_data()?;
            self.next_slot ^= 1;
        }
        self.mark = Some(mark);
        Ok(())
    }
}

/// The mark, and its slot.
fn read(fs: &dyn FileSystem, path: &Path) -> io::Result<Option<(Mark, u64)>> {
    let Some(bytes) = read_if_possible(fs, path)? else {
        return Ok(None);
    };
    let slots = bytes
        .chunks(SLOT_BYTES.into())
        .zip(0..2)
        .filter_map(|(bytes, slot)| Some((Mark::decode(bytes)?, slot)));
    let mark = slots.max_by_key(|(it, _)| it.end);
    if mark.is_none() {
        let path = path.display();
        if bytes.starts_with(b"version ")
            && bytes.contains(&b'\n')
            && !bytes.starts_with(VERSION.as_bytes())
        {
            let message = format!("{path} has an unknown version. Run the release that wrote it");
            return Err(io::Error::new(io::ErrorKind::Unsupported, message));
        }
        warn!("{path} is damaged, and is not used.");
    }
    Ok(mark)
}

/// Whether the metadata log in the log directory `directory` has had records, even if they are lost.
///
/// # Errors
/// When the file with its end cannot be opened, or has an unknown version.
pub fn had_metadata_records(fs: &dyn FileSystem, directory: &Path) -> io::Result<bool> {
    let mark = read(fs, &directory.join(METADATA_DIRECTORY).join(FILE))?;
    Ok(mark.is_some_and(|(it, _)| it.end.1 > Offset(0)))
}
