//! Frees the blocks of large deleted files in steps, in the background.
//!
//! A file system that discards the blocks of a whole segment at once keeps its disk from syncing for up to seconds.
//!
//! F1  a file shrinks only if it has no name and no other open description, so hard links and readers keep all of it
//! F2  no space is held back on a volume that is short of it
//! F3  each device has its own thread, so a hanging disk delays no other

use std::{
    collections::{BTreeMap, VecDeque},
    fs::{self, File},
    io,
    os::{fd::AsFd as _, unix::fs::MetadataExt as _},
    path::Path,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tracing::debug;

use super::{Background, platform};

/// The bytes that one step frees. It is a multiple of the page cache's largest unit: cutting one would zero bytes that
/// `sendfile` has queued on a socket.
const STEP: u64 = 4 << 20;
/// Smaller files are freed at once.
const MIN_BYTES: u64 = 4 * STEP;
/// The shortest pause after a step. File systems with a journal discard later, so their steps take no time.
const MIN_PAUSE: Duration = Duration::from_millis(2);
/// The most waiting files of a device, each of which holds a descriptor. The deleting thread frees further ones itself.
const MAX_WAITING: usize = 16;

/// The waiting files of each device that has a thread. The first one is shrinking.
static WAITING: Mutex<BTreeMap<u64, VecDeque<Arc<File>>>> = Mutex::new(BTreeMap::new());

/// Like [`fs::remove_file`].
pub(super) fn remove_file(path: &Path) -> io::Result<()> {
    if let Some((device, file)) = unlink(path)? {
        enqueue(device, file);
    }
    Ok(())
}

/// Removes the large files directly in a directory. Like [`fs::remove_dir_all`], it follows no symbolic link.
pub(super) fn remove_large_files(directory: &Path) -> io::Result<()> {
    if !fs::symlink_metadata(directory)?.is_dir() {
        return Ok(());
    }
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if is_large(&path)
            && let Err(error) = remove_file(&path)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(error);
        }
    }
    Ok(())
}

/// Frees the waiting files on the device of `path` at once. Returns whether that has gained space.
pub(crate) fn finish(path: &Path) -> bool {
    if WAITING.lock().is_empty() {
        return false;
    }
    let of_device = |it: fs::Metadata| WAITING.lock().get(&it.dev()).cloned();
    let files = fs::metadata(path)
        .ok()
        .and_then(of_device)
        .unwrap_or_default();
    let frees =
        |file: &&Arc<File>| file.metadata().is_ok_and(|it| it.len() > 0) && file.set_len(0).is_ok();
    files.iter().filter(frees).count() > 0
}

fn is_large(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|it| it.is_file() && it.len() >= MIN_BYTES)
}

/// Removes the name of a file. Returns its device and its last descriptor if it is large and may shrink (F1).
fn unlink(path: &Path) -> io::Result<Option<(u64, File)>> {
    let file = is_large(path).then(|| File::options().write(true).open(path));
    fs::remove_file(path)?;
    Ok(file.and_then(Result::ok).and_then(|file| {
        let metadata = file.metadata().ok()?;
        (metadata.nlink() == 0 && platform::may_shrink(&file)).then(|| (metadata.dev(), file))
    }))
}

fn enqueue(device: u64, file: File) {
    if is_short_of_space(&file) {
        return;
    }
    let mut waiting = WAITING.lock();
    if let Some(files) = waiting.get_mut(&device) {
        if files.len() < MAX_WAITING {
            return files.push_back(Arc::new(file));
        }
        drop(waiting);
        return shrink(&file);
    }
    let thread = thread::Builder::new().name("release".to_owned());
    match thread.spawn(move || shrink_all(device)) {
        Ok(_) => drop(waiting.insert(device, [Arc::new(file)].into())),
        Err(error) => debug!("A deleted file is freed at once, for lack of a thread: {error}"),
    }
}

fn shrink_all(device: u64) {
    loop {
        let mut waiting = WAITING.lock();
        let Some(file) = waiting.get(&device).and_then(VecDeque::front).cloned() else {
            waiting.remove(&device);
            return;
        };
        drop(waiting);
        shrink(&file);
        WAITING
            .lock()
            .get_mut(&device)
            .and_then(VecDeque::pop_front);
    }
}

/// Cuts the file step by step, and leaves the disk to others for half of the time. Closing it frees any rest.
#[expect(
    clippy::disallowed_methods,
    reason = "the pauses follow the speed of the real disk"
)]
fn shrink(file: &File) {
    let steps = || -> io::Result<()> {
        while let Some(last) = file.metadata()?.len().checked_sub(1)
            && !is_short_of_space(file)
        {
            Background::on(Some(file.as_fd())).give_way();
            let started = Instant::now();
            file.set_len(last / STEP * STEP)?;
            thread::sleep(started.elapsed().max(MIN_PAUSE));
        }
        Ok(())
    };
    if let Err(error) = steps() {
        debug!("The rest of a deleted file is freed at once: {error}");
    }
}

/// Whether less than a tenth of the volume is free (F2).
fn is_short_of_space(file: &File) -> bool {
    !rustix::fs::fstatvfs(file).is_ok_and(|it| it.f_bavail >= it.f_blocks / 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(path: &Path) {
        File::create(path).unwrap().set_len(MIN_BYTES + 1).unwrap();
    }

    #[test]
    fn a_file_with_another_name_or_a_reader_stays_whole() {
        let directory = tempfile::tempdir().unwrap();
        let [file, link] = ["file", "link"].map(|it| directory.path().join(it));
        create(&file);
        fs::hard_link(&file, &link).unwrap();
        assert!(unlink(&link).unwrap().is_none());
        std::os::unix::fs::symlink(&file, &link).unwrap();
        assert!(unlink(&link).unwrap().is_none());
        std::os::unix::fs::symlink(directory.path(), &link).unwrap();
        remove_large_files(&link).unwrap();
        let reader = File::open(&file).unwrap();
        assert!(unlink(&file).unwrap().is_none() && !file.exists());
        assert_eq!(reader.metadata().unwrap().len(), MIN_BYTES + 1);
    }

    #[test]
    fn an_unused_file_shrinks_to_nothing_unless_space_is_short() {
        let file = tempfile::tempfile().unwrap();
        file.set_len(MIN_BYTES + 1).unwrap();
        shrink(&file);
        assert_eq!(file.metadata().unwrap().len() > 0, is_short_of_space(&file));
    }
}
