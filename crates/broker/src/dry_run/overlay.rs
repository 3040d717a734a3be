//! A file system that reads the machine's files, and keeps all changes in memory.
//!
//! A change fails if this process would not be permitted to make it on the machine. A file keeps the length that it had
//! when it was first opened, so the appends of a running server stay invisible.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind, IoSlice},
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_storage::fs::{Access, DirEntry, File, FileSystem, Lock, Metadata, OsFileSystem};
use ottla_types::Saturate;
use parking_lot::Mutex;

const PAGE: usize = 4096;
const PAGE_BYTES: u64 = 4096;

#[derive(Debug, Default)]
pub(super) struct Overlay {
    /// The paths that were opened or changed.
    entries: Mutex<BTreeMap<PathBuf, Entry>>,
}

#[derive(Clone, Debug)]
enum Entry {
    Gone,
    /// A file or directory of the machine, at this path.
    Real(PathBuf),
    NewDirectory,
    File(Arc<Copy>),
}

type Entries = BTreeMap<PathBuf, Entry>;

/// The entry of a path, which follows from that of its nearest known ancestor.
fn resolve(entries: &Entries, path: &Path) -> Entry {
    let mut known = path.ancestors().filter_map(|it| entries.get_key_value(it));
    match known.next() {
        None => Entry::Real(path.to_owned()),
        Some((own, entry)) if own == path => entry.clone(),
        Some((parent, Entry::Real(real))) => {
            Entry::Real(real.join(path.strip_prefix(parent).unwrap_or(path)))
        }
        Some(_) => Entry::Gone,
    }
}

fn metadata(entry: &Entry) -> io::Result<Metadata> {
    let (len, is_dir, modified_ms) = match entry {
        Entry::Gone => return Err(ErrorKind::NotFound.into()),
        Entry::Real(real) => return OsFileSystem.metadata(real),
        Entry::NewDirectory => (0, true, 0),
        Entry::File(file) => (file.len()?, false, file.modified_ms),
    };
    Ok(Metadata {
        len,
        is_dir,
        modified_ms,
    })
}

fn check_access(real: &Path, access: rustix::fs::Access) -> io::Result<()> {
    Ok(rustix::fs::access(real, access)?)
}

/// Checks that the name of `path` may be created or removed.
fn check_parent(entries: &Entries, path: &Path) -> io::Result<()> {
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    match resolve(entries, parent.unwrap_or_else(|| Path::new("."))) {
        parent if !metadata(&parent)?.is_dir => Err(ErrorKind::NotADirectory.into()),
        Entry::Real(real) => check_access(&real, rustix::fs::Access::WRITE_OK),
        _ => Ok(()),
    }
}

/// Removes and returns the entries below `path`.
fn take_below(entries: &mut Entries, path: &Path) -> Vec<(PathBuf, Entry)> {
    let below = entries.range(path.to_owned()..).map(|(it, _)| it);
    let below: Vec<PathBuf> = below
        .take_while(|it| it.starts_with(path))
        .cloned()
        .collect();
    below
        .iter()
        .filter_map(|it| entries.remove_entry(it))
        .collect()
}

impl Overlay {
    /// Keeps the current content of a small file that a running server overwrites in place.
    pub(super) fn freeze(&self, path: &Path) -> io::Result<()> {
        let bytes = self.read(path)?;
        self.open(path, Access::Read)?
            .write_at(&[IoSlice::new(&bytes)], 0)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut entries = self.entries.lock();
        metadata(&resolve(&entries, path))?;
        check_parent(&entries, path)?;
        take_below(&mut entries, path);
        entries.insert(path.to_owned(), Entry::Gone);
        Ok(())
    }
}

impl FileSystem for Overlay {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        let mut entries = self.entries.lock();
        let entry = resolve(&entries, path);
        let may_create = matches!(access, Access::Create | Access::CreateNew);
        let file = match (metadata(&entry), entry) {
            (Err(error), _) if error.kind() == ErrorKind::NotFound && may_create => {
                check_parent(&entries, path)?;
                Arc::default()
            }
            (Err(error), _) => return Err(error),
            (Ok(_), _) if access == Access::CreateNew => {
                return Err(ErrorKind::AlreadyExists.into());
            }
            (Ok(_), Entry::File(file)) => file,
            (Ok(found), Entry::Real(real)) if !found.is_dir => {
                check_access(&real, rustix::fs::Access::READ_OK)?;
                Arc::new(Copy::of(real, found))
            }
            (Ok(_), _) => return Err(ErrorKind::IsADirectory.into()),
        };
        if let Some(real) = file.real.as_ref().filter(|_| access != Access::Read) {
            check_access(real, rustix::fs::Access::WRITE_OK)?;
        }
        entries.insert(path.to_owned(), Entry::File(Arc::clone(&file)));
        Ok(file)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        match self.metadata(path) {
            Ok(found) if found.is_dir => return Ok(()),
            Ok(_) => return Err(ErrorKind::AlreadyExists.into()),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        if let Some(parent) = path.parent().filter(|it| !it.as_os_str().is_empty()) {
            self.create_dir_all(parent)?;
        }
        let mut entries = self.entries.lock();
        check_parent(&entries, path)?;
        entries.insert(path.to_owned(), Entry::NewDirectory);
        Ok(())
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let entries = self.entries.lock();
        let real = match resolve(&entries, path) {
            Entry::Real(real) => OsFileSystem.read_dir(&real)?,
            entry if metadata(&entry)?.is_dir => Vec::new(),
            _ => return Err(ErrorKind::NotADirectory.into()),
        };
        let mut all: BTreeMap<_, _> = real.into_iter().map(|it| (it.name, it.metadata)).collect();
        let below = entries.range(path.to_owned()..);
        for (child, entry) in below.take_while(|(it, _)| it.starts_with(path)) {
            let Some(name) = child.file_name().filter(|_| child.parent() == Some(path)) else {
                continue;
            };
            match entry {
                Entry::Gone => all.remove(name),
                _ => all.insert(name.to_owned(), metadata(entry)?),
            };
        }
        let all = all.into_iter();
        Ok(all
            .map(|(name, metadata)| DirEntry { name, metadata })
            .collect())
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        metadata(&resolve(&self.entries.lock(), path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut entries = self.entries.lock();
        let entry = resolve(&entries, from);
        metadata(&entry)?;
        check_parent(&entries, from)?;
        check_parent(&entries, to)?;
        let moved = take_below(&mut entries, from);
        entries.insert(from.to_owned(), Entry::Gone);
        take_below(&mut entries, to);
        for (path, entry) in moved {
            entries.extend(path.strip_prefix(from).map(|rest| (to.join(rest), entry)));
        }
        entries.insert(to.to_owned(), entry);
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.remove(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.remove(path)
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.open(path, Access::Create)?;
        Ok(Box::new(NoLock))
    }
}

#[derive(Debug)]
struct NoLock;

impl Lock for NoLock {}

/// A file of the machine, or an empty one, with its changes. It holds no descriptor.
#[derive(Debug, Default)]
struct Copy {
    real: Option<PathBuf>,
    modified_ms: i64,
    changes: Mutex<Changes>,
}

#[derive(Debug, Default)]
struct Changes {
    len: u64,
    /// The length of the part that comes from the real file, except for `pages`. The rest is zeros.
    real_len: u64,
    /// The pages that were written, by their number.
    pages: BTreeMap<u64, Vec<u8>>,
}

impl Copy {
    fn of(real: PathBuf, found: Metadata) -> Self {
        Self {
            real: Some(real),
            modified_ms: found.modified_ms,
            changes: Mutex::new(Changes {
                len: found.len,
                real_len: found.len,
                pages: BTreeMap::new(),
            }),
        }
    }

    /// `len` bytes at `offset`, without the written pages.
    fn unchanged(&self, changes: &Changes, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        let real_len = len.min(changes.real_len.saturating_sub(offset).saturate());
        if let Some(real) = self.real.as_ref().filter(|_| real_len > 0) {
            let file = OsFileSystem.open(real, Access::Read)?;
            file.read_at(&mut bytes, real_len, offset)?;
        }
        bytes.resize(len, 0);
        Ok(bytes)
    }
}

impl File for Copy {
    fn write_at(&self, parts: &[IoSlice<'_>], mut offset: u64) -> io::Result<()> {
        let mut changes = self.changes.lock();
        for part in parts {
            let mut rest: &[u8] = part;
            while !rest.is_empty() {
                let (number, start): (u64, usize) =
                    (offset / PAGE_BYTES, (offset % PAGE_BYTES).saturate());
                let (bytes, later) = rest.split_at(rest.len().min(PAGE - start));
                let mut page = match changes.pages.remove(&number) {
                    Some(page) => page,
                    None => self.unchanged(&changes, number * PAGE_BYTES, PAGE)?,
                };
                page[start..start + bytes.len()].copy_from_slice(bytes);
                changes.pages.insert(number, page);
                (offset, rest) = (offset.saturating_add(bytes.len().saturate()), later);
                changes.len = changes.len.max(offset);
            }
        }
        Ok(())
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        let changes = self.changes.lock();
        let len = max.min(changes.len.saturating_sub(offset).saturate());
        let end = offset.saturating_add(len.saturate());
        let mut bytes = self.unchanged(&changes, offset, len)?;
        for (number, page) in changes.pages.range(offset / PAGE_BYTES..=end / PAGE_BYTES) {
            let start = number * PAGE_BYTES;
            let (from, until) = (start.max(offset), end.min(start + PAGE_BYTES));
            let within = |base: u64| -> std::ops::Range<usize> {
                (from - base).saturate()..(until - base).saturate()
            };
            bytes[within(offset)].copy_from_slice(&page[within(start)]);
        }
        to.append(&mut bytes);
        Ok(len)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.changes.lock().len)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        let mut changes = self.changes.lock();
        (changes.len, changes.real_len) = (len, changes.real_len.min(len));
        changes.pages.retain(|number, _| number * PAGE_BYTES < len);
        if let Some(last) = changes.pages.get_mut(&(len / PAGE_BYTES)) {
            let kept: usize = (len % PAGE_BYTES).saturate();
            last[kept..].fill(0);
        }
        Ok(())
    }

    fn allocate(&self, _offset: u64, _len: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All paths below `root`, with the content of the files.
    fn tree(fs: &dyn FileSystem, root: &Path, path: &Path) -> Vec<(PathBuf, Option<Vec<u8>>)> {
        let mut all = Vec::new();
        for entry in fs.read_dir(&root.join(path)).unwrap() {
            let path = path.join(&entry.name);
            if entry.metadata.is_dir {
                all.extend(tree(fs, root, &path));
                all.push((path, None));
            } else {
                let bytes = fs.read(&root.join(&path)).unwrap();
                assert_eq!(u64::try_from(bytes.len()), Ok(entry.metadata.len));
                all.push((path, Some(bytes)));
            }
        }
        all
    }

    /// Applies the operation that `number` stands for, and returns what it reads.
    fn step(fs: &dyn FileSystem, root: &Path, number: u64) -> Option<Vec<u8>> {
        let pick = |shift: u32, count: u64| (number >> shift) % count;
        let directory = |shift| root.join(format!("d{}", pick(shift, 3)));
        let file = |shift| directory(shift).join(format!("f{}", pick(shift + 4, 2)));
        let (at, len) = (pick(24, 10_000), pick(40, 6000).saturate());
        let mut bytes = Vec::new();
        let outcome = match pick(60, 9) {
            0 | 1 => fs.open(&file(8), Access::Create).and_then(|it| {
                it.write_at(&[IoSlice::new(&vec![number.to_be_bytes()[1]; len])], at)
            }),
            2 => fs
                .open(&file(8), Access::Write)
                .and_then(|it| it.set_len(at)),
            3 => fs
                .open(&file(8), Access::Read)
                .and_then(|it| it.read_at(&mut bytes, len, at).map(drop)),
            4 => fs.rename(&file(8), &file(16)),
            5 => fs.remove_file(&file(8)),
            6 => fs.create_dir_all(&directory(8)),
            7 if fs.metadata(&directory(16)).is_err() => fs.rename(&directory(8), &directory(16)),
            7 => fs.open(&file(8), Access::CreateNew).map(drop),
            _ => fs.remove_dir_all(&directory(8)),
        };
        outcome.ok().map(|()| bytes)
    }

    #[test]
    fn a_frozen_file_hides_later_writes_of_a_server() {
        let (directory, overlay) = (tempfile::tempdir().unwrap(), Overlay::default());
        let path = directory.path().join("mark");
        std::fs::write(&path, "1").unwrap();
        overlay.freeze(&path).unwrap();
        std::fs::write(&path, "2").unwrap();
        assert_eq!(overlay.read(&path).unwrap(), b"1");
    }

    #[test]
    fn it_behaves_like_the_machine_and_changes_nothing() {
        let (mut number, top) = (1_u64, Path::new(""));
        for _ in 0..40 {
            let [changed, kept] = [(); 2].map(|()| tempfile::tempdir().unwrap());
            for root in [changed.path(), kept.path()] {
                for directory in ["d0", "d1"].map(|it| root.join(it)) {
                    std::fs::create_dir(&directory).unwrap();
                    let bytes = Vec::from_iter((1..=251).cycle().take(9000));
                    std::fs::write(directory.join("f0"), bytes).unwrap();
                }
            }
            let (overlay, before) = (Overlay::default(), tree(&OsFileSystem, kept.path(), top));
            for _ in 0..40 {
                number = number
                    .wrapping_mul(6_364_136_223_846_793_005)
                    .wrapping_add(1);
                let expected = step(&OsFileSystem, changed.path(), number);
                assert_eq!(step(&overlay, kept.path(), number), expected, "{number}");
            }
            let expected = tree(&OsFileSystem, changed.path(), top);
            assert_eq!(tree(&overlay, kept.path(), top), expected);
            assert_eq!(tree(&OsFileSystem, kept.path(), top), before);
        }
    }
}
