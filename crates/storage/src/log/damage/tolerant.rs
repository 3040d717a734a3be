//! [`TolerantFile`]: a view of a file in which unreadable and missing bytes look like damaged ones.

use std::{
    io::{self, IoSlice},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use ottla_types::Saturate;

use crate::fs::File;

/// The replacement of a byte that cannot be read. Zeros would be taken for preallocated space.
pub(in crate::log) const FILLER: u8 = 0xff;
const SECTOR: u64 = 4096;

/// A file of which every read returns all requested bytes.
#[derive(Debug)]
pub(super) struct TolerantFile {
    /// `None` if the file does not exist.
    file: Option<Arc<dyn File>>,
    /// The content of a file that does not exist.
    content: Vec<u8>,
    has_failed: AtomicBool,
}

impl TolerantFile {
    pub(super) fn new(opened: io::Result<Arc<dyn File>>) -> io::Result<Self> {
        let file = match opened {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            opened => Some(opened?),
        };
        Ok(Self {
            file,
            content: Vec::new(),
            has_failed: AtomicBool::new(false),
        })
    }

    pub(super) const fn of(file: Arc<dyn File>) -> Self {
        Self {
            file: Some(file),
            content: Vec::new(),
            has_failed: AtomicBool::new(false),
        }
    }

    /// A file that exists only in memory.
    pub(super) const fn in_memory(content: Vec<u8>) -> Self {
        Self {
            file: None,
            content,
            has_failed: AtomicBool::new(false),
        }
    }

    /// Whether the disk has refused a read.
    pub(super) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    /// Appends exactly `len` bytes.
    fn fill(&self, to: &mut Vec<u8>, len: usize, position: u64) -> io::Result<()> {
        let start = to.len();
        let content = self.content.get(position.saturate()..).unwrap_or_default();
        to.extend(content.iter().take(len));
        let read = self
            .file
            .as_ref()
            .map_or(Ok(0), |it| it.read_at(to, len, position));
        if read.is_err() {
            to.truncate(start);
        }
        to.resize(start + len, FILLER);
        read.map(drop)
    }
}

impl File for TolerantFile {
    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        let start = to.len();
        if self.fill(to, max, offset).is_err() {
            to.truncate(start);
            let (mut at, end) = (offset, offset.saturating_add(max.saturate()));
            while at < end {
                let next = (at + 1).next_multiple_of(SECTOR).min(end);
                if let Err(error) = self.fill(to, (next - at).saturate(), at)
                    && !self.has_failed.swap(true, Ordering::Relaxed)
                {
                    tracing::debug!("A file is unreadable at byte {at}: {error}");
                }
                at = next;
            }
        }
        Ok(max)
    }

    fn len(&self) -> io::Result<u64> {
        let len = self.content.len().saturate();
        self.file.as_ref().map_or(Ok(len), |it| it.len())
    }

    fn write_at(&self, _: &[IoSlice<'_>], _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn allocate(&self, _: u64, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
