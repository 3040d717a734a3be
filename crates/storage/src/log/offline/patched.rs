//! [`Patched`]: a segment as it will be once the journal is written back.

use std::{
    io::{self, IoSlice},
    sync::Arc,
};

use ottla_types::Saturate;

use crate::fs::File;

/// Bytes of a segment that are in the journal.
#[derive(Clone, Debug)]
pub(crate) struct Extent {
    /// The base offset of the segment.
    pub(crate) segment: i64,
    /// The position in the segment.
    pub(crate) position: u64,
    pub(crate) len: u64,
    pub(crate) journal: Arc<dyn File>,
    /// The position in the journal.
    pub(crate) at: u64,
}

impl Extent {
    pub(super) const fn end(&self) -> u64 {
        self.position + self.len
    }
}

/// A read-only file, of which some parts come from the journal.
#[derive(Debug)]
pub(super) struct Patched {
    /// `None` if the segment has no file.
    pub(super) file: Option<Arc<dyn File>>,
    /// In the order of their positions.
    pub(super) extents: Vec<Extent>,
}

impl File for Patched {
    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        let end = offset.saturating_add(max.saturate());
        let mut at = offset;
        while at < end {
            let next = self
                .extents
                .get(self.extents.partition_point(|it| it.end() <= at));
            let read = match (next, &self.file) {
                (Some(it), _) if it.position <= at => {
                    let len = (it.end().min(end) - at).saturate();
                    it.journal.read_at(to, len, it.at + at - it.position)?
                }
                (_, Some(file)) => {
                    let until = next.map_or(end, |it| it.position.min(end));
                    file.read_at(to, (until - at).saturate(), at)?
                }
                (_, None) => 0,
            };
            if read == 0 {
                break;
            }
            at = at.saturating_add(read.saturate());
        }
        Ok((at - offset).saturate())
    }

    fn len(&self) -> io::Result<u64> {
        let stored = self.file.as_ref().map_or(Ok(0), |it| it.len())?;
        Ok(self.extents.last().map_or(0, Extent::end).max(stored))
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
