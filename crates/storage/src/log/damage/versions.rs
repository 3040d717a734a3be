//! Tells a flipped bit in the version of a rebuildable file from the version of a later release.

use std::{io, path::Path};

use crate::{
    fault::Fault,
    file_names::Kind,
    fs::FileSystem,
    log::{
        epochs::{self, Epochs},
        index::{Entry, TxnEntry},
        producers::snapshot,
        recovery::quarantine,
    },
};

/// Whether `found` differs from the `current` version in one bit. The next version is never taken for damage.
pub(super) const fn is_flipped(found: u8, current: u8) -> bool {
    (found ^ current).is_power_of_two() && found != current + 1
}

/// The bytes of a file with the current version, if they are valid apart from a flipped bit there.
fn corrected(path: &Path, mut bytes: Vec<u8>) -> Option<Vec<u8>> {
    let name = path.file_name()?.to_str()?;
    let mut restore = |at: usize, current| {
        Some(is_flipped(
            std::mem::replace(bytes.get_mut(at)?, current),
            current,
        ))
    };
    let is_damaged = match crate::file_names::SegmentFileName::parse(name).map(|it| it.kind) {
        None if name == epochs::FILE_NAME => restore(0, b'0')? && Epochs::parse(&bytes).is_some(),
        Some(Kind::Snapshot) => restore(1, 1)? && snapshot::decode(&bytes, 0, i64::MAX).is_some(),
        Some(Kind::TxnIndex) if bytes.len().is_multiple_of(TxnEntry::SIZE) => {
            let entries = bytes.as_chunks_mut::<{ TxnEntry::SIZE }>().0.iter_mut();
            let versions = Vec::from_iter(entries.map(|it| std::mem::take(&mut it[1])));
            match versions[..] {
                [only] => is_flipped(only, 0),
                _ => versions.iter().filter(|it| **it != 0).count() == 1,
            }
        }
        _ => false,
    };
    is_damaged.then_some(bytes)
}

/// Corrects a flipped bit in the version of a file, and keeps a copy of the original. Returns whether there was one.
pub(super) fn correct_version(fs: &dyn FileSystem, path: &Path) -> Result<bool, Fault> {
    let old = match fs.read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        read => read.map_err(|error| Fault::new("read", path, error))?,
    };
    let Some(new) = corrected(path, old.clone()) else {
        return Ok(false);
    };
    let copy = quarantine::free_name(fs, path, quarantine::SUFFIX)?;
    let replaced = fs
        .replace(&copy, &old)
        .and_then(|()| fs.replace(path, &new));
    replaced.map_err(|error| Fault::new("replace", path, error))?;
    tracing::warn!(
        "Corrected the damaged version of {}, and kept the original as {}. Check the disk",
        path.display(),
        copy.display()
    );
    Ok(true)
}
