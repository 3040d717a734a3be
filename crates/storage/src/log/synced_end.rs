//! The file with the synced end of a standalone log. Recovery needs it to tell damage from an unfinished write.
//!
//! The file has one line: the version 0, the offset, and the CRC-32C of both. It is overwritten without a sync, since an older or
//! torn line only reduces the protection.

use std::{
    io::{self, IoSlice},
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_records::crc32c;
use ottla_types::{Offset, extensions::files::SYNCED_END};

use crate::{
    directory::DirectoryError,
    fs::{Access, File, FileSystem},
};

#[derive(Debug)]
pub(super) struct SyncedEnd {
    dir: PathBuf,
    offset: Offset,
    file: Option<Arc<dyn File>>,
}

impl SyncedEnd {
    pub(super) fn read(fs: &dyn FileSystem, dir: &Path) -> Result<Self, DirectoryError> {
        let path = dir.join(SYNCED_END);
        let bytes = match fs.read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            read => read.map_err(DirectoryError::io("read", &path))?,
        };
        let text = String::from_utf8_lossy(&bytes);
        let intact = text
            .rsplit_once(' ')
            .filter(|(fields, _)| line_of(fields) == text);
        let offset = match intact.map(|(fields, _)| fields.strip_prefix("0 ").map(str::parse)) {
            None => 0,
            Some(Some(Ok(offset))) => offset,
            Some(_) => {
                let found = "a version other than 0".to_owned();
                return Err(DirectoryError::UnknownFormat { path, found });
            }
        };
        Ok(Self {
            dir: dir.to_owned(),
            offset: Offset(offset),
            file: None,
        })
    }

    pub(super) const fn offset(&self) -> Offset {
        self.offset
    }

    pub(super) fn raise(
        &mut self,
        fs: &dyn FileSystem,
        offset: Offset,
    ) -> Result<(), DirectoryError> {
        if offset <= self.offset {
            return Ok(());
        }
        let (path, line) = (
            self.dir.join(SYNCED_END),
            line_of(&format!("0 {:020}", offset.0)),
        );
        let file = self
            .file
            .take()
            .map_or_else(|| fs.open(&path, Access::Create), Ok);
        file.and_then(|it| {
            self.file
                .insert(it)
                .write_at(&[IoSlice::new(line.as_bytes())], 0)
        })
        .map_err(DirectoryError::io("write", &path))?;
        self.offset = offset;
        Ok(())
    }

    /// Removes the file durably, before the log is truncated.
    pub(super) fn remove(&mut self, fs: &dyn FileSystem) -> Result<(), DirectoryError> {
        let path = self.dir.join(SYNCED_END);
        (self.offset, self.file) = (Offset(0), None);
        match fs.remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed
                .and_then(|()| fs.sync_dir(&self.dir))
                .map_err(DirectoryError::io("remove", &path)),
        }
    }
}

fn line_of(fields: &str) -> String {
    format!("{fields} {:08x}\n", crc32c(fields.as_bytes()))
}
