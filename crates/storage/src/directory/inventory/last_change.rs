//! The file `ottla.last-change` in a log directory: the time of the latest change of settings that the broker has applied.

use std::path::Path;

use ottla_types::{WallMs, extensions::files, rollback::parse_time};

use super::{HEADER, for_each_entry, replace};
use crate::{
    directory::{self, DirectoryError},
    fs::FileSystem,
};

/// Reads the file of a log directory, if there is one.
///
/// # Errors
/// When the disk fails, or the version is unknown.
pub fn read(fs: &dyn FileSystem, log_dir: &Path) -> Result<Option<WallMs>, DirectoryError> {
    let path = log_dir.join(files::LAST_CHANGE);
    let bytes = directory::read(fs, &path)?.unwrap_or_default();
    let mut time = None;
    for_each_entry(&path, &bytes, |words| {
        // A damaged time would look like a lost change, so it stands twice.
        if let ["changed", first, second] = words
            && first == second
        {
            time = parse_time(first);
        }
    })?;
    Ok(time)
}

/// Replaces the file of a log directory, durably.
///
/// # Errors
/// When the disk fails.
pub fn write(fs: &dyn FileSystem, log_dir: &Path, time: WallMs) -> Result<(), DirectoryError> {
    let text = format!("{HEADER}changed {time} {time}\n");
    replace(fs, &log_dir.join(files::LAST_CHANGE), &text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fs::MemoryFileSystem;

    #[test]
    fn a_damaged_file_has_no_other_time() {
        let (fs, directory, time) = (MemoryFileSystem::new(), Path::new("/data"), WallMs(1234));
        fs.create_dir_all(directory).unwrap();
        assert_eq!(read(&fs, directory).unwrap(), None);
        write(&fs, directory, time).unwrap();
        assert_eq!(read(&fs, directory).unwrap(), Some(time));
        let path = directory.join(files::LAST_CHANGE);
        let intact = fs.read(&path).unwrap();
        for bit in 8 * HEADER.len()..8 * intact.len() {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            fs.replace(&path, &bytes).unwrap();
            assert!(read(&fs, directory).unwrap().is_none_or(|it| it == time));
        }
        fs.replace(&path, b"version 2\n").unwrap();
        assert!(read(&fs, directory).unwrap_err().is_unknown_format());
    }
}
