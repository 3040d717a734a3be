//! [`CommittedEnd`]: the end of the last change of the metadata that this node has seen committed, in a file of its own.
//!
//! Raft forgets its high watermark at a restart. With the file, a node still refuses a controller that lacks committed changes.
//!
//! C1  the file never covers an uncommitted record, so a write that is lost or torn only reduces the protection
//! C2  it covers no trailing no-ops and leader changes, which a copy of the only voter may lack

use std::{io, path::PathBuf};

use ottla_records::crc32c;
use ottla_storage::fs::{Access, FileSystem};
use ottla_types::{Offset, extensions::files};
use tracing::warn;

use crate::log::{MetadataLog, damage::read_if_possible};

const FILE: &str = files::COMMITTED;
const HEADER: &str = "version 1\nend ";

#[derive(Debug)]
pub(crate) struct CommittedEnd {
    path: PathBuf,
    end: Offset,
    /// The offset of the last write, whether or not that has succeeded.
    written: Offset,
    has_failed: bool,
}

/// The text has a fixed length, so it is overwritten in place, also on a full disk.
fn encode(end: Offset) -> String {
    let text = format!("{HEADER}{:020}", end.0);
    format!("{text} {:08x}\n", crc32c(text.as_bytes()))
}

fn decode(bytes: &[u8]) -> Option<Offset> {
    let text = str::from_utf8(bytes).ok()?;
    let end = Offset(text.strip_prefix(HEADER)?.split(' ').next()?.parse().ok()?);
    text.starts_with(&encode(end)).then_some(end)
}

impl CommittedEnd {
    /// A file that is absent, damaged or of an unknown version covers nothing.
    pub(crate) fn load(fs: &dyn FileSystem, log: &MetadataLog) -> io::Result<Self> {
        let path = log.directory().join(FILE);
        let stored = read_if_possible(fs, &path)?.and_then(|it| decode(&it));
        let written = stored.unwrap_or(Offset(0));
        Ok(Self {
            path,
            end: written.min(log.end().1),
            written,
            has_failed: false,
        })
    }

    pub(crate) const fn get(&self) -> Offset {
        self.end
    }

    /// Covers the changes in `log` before `high_watermark`. The write is not synced, and a failure is logged.
    pub(crate) fn advance(
        &mut self,
        fs: &dyn FileSystem,
        log: &MetadataLog,
        high_watermark: Offset,
    ) {
        let changed = log.last_change().map_or(Offset(0), |it| it.1);
        self.end = self.end.max(changed.min(high_watermark));
        if std::mem::replace(&mut self.written, self.end) == self.end {
            return;
        }
        let text = encode(self.end);
        let file = fs.open(&self.path, Access::Create);
        let outcome = file.and_then(|it| it.write_at(&[io::IoSlice::new(text.as_bytes())], 0));
        if !std::mem::replace(&mut self.has_failed, outcome.is_err())
            && let Err(error) = outcome
        {
            warn!(
                "Cannot write {}, so after a restart this node may follow a controller with older metadata: {error}",
                self.path.display()
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_file_covers_nothing() {
        let text = encode(Offset(1234)).into_bytes();
        assert_eq!(decode(&text), Some(Offset(1234)));
        for at in 0..text.len() {
            let mut flipped = text.clone();
            flipped[at] ^= 1;
            assert_eq!((decode(&flipped), decode(&text[..at])), (None, None));
        }
    }
}
