//! The bodies of this crate's fuzz targets.

use std::{io::IoSlice, sync::Arc};

use ottla_records::{HEADER_LEN, any_batches, crc32c, recompute_crc};
use ottla_storage::{
    Log, LogConfig, OpenState,
    broker::{
        ReplicaState,
        directory::{
            incomplete::Incomplete,
            inventory::{DirectoryHistory, ReplicaList},
            kept::KeptFile,
            scrub_state::ScrubState,
        },
        journal::{JOURNAL, Leftover},
    },
    fs::{Access, FileSystem, MemoryFileSystem},
};
use ottla_types::Offset;

/// A directory with one segment and its indexes as they may be after anything: the log opens, its
/// batches follow each other up to its end, and it opens again to the same with nothing to repair.
///
/// The first byte says whether the stop was clean (bit 0), whether checksums are corrected (bit 1)
/// and the recovery point; two bytes how long the segment is; the rest is shared among the offset
/// index, the time index and the epochs.
pub(crate) fn segment_recovery(data: &[u8]) {
    let Some(([flags, high, low], data)) = data.split_first_chunk::<3>() else {
        return;
    };
    let length = usize::from(u16::from_be_bytes([*high, *low])).min(data.len());
    let (log, rest) = data.split_at(length);
    let mut log = log.to_vec();
    if flags & 2 != 0 {
        seal(&mut log);
    }
    let third = rest.len() / 3;
    let fs = MemoryFileSystem::new();
    fs.create_dir_all(DIR.as_ref())
        .expect("nothing is in the way");
    write(&fs, "00000000000000000000.log", &log);
    write(&fs, "00000000000000000000.index", &rest[..third]);
    write(
        &fs,
        "00000000000000000000.timeindex",
        &rest[third..2 * third],
    );
    write(&fs, "leader-epoch-checkpoint", &rest[2 * third..]);

    let start = OpenState {
        clean: flags & 1 != 0,
        recovery_point: Offset(i64::from(flags >> 2)),
        ..OpenState::default()
    };
    if let Err(error) = Log::open(Arc::new(fs.fork()), DIR.into(), LogConfig::default(), start) {
        // The epochs are of an unknown version.
        assert_eq!(
            error.fault().map(|fault| fault.kind()),
            Some(std::io::ErrorKind::Unsupported)
        );
        return;
    }
    check_replica(fs.fork(), start);
    open(&fs, start);
    let end = open(&fs, OpenState::default());
    assert_eq!(
        open(&fs, OpenState::default()),
        end,
        "recovered twice, ended twice"
    );
}

/// Opens and scans the log as a replica. Whatever it offers for a repair is intact.
fn check_replica(fs: MemoryFileSystem, start: OpenState) {
    let disk: Arc<dyn FileSystem> = Arc::new(fs);
    let state = ReplicaState {
        is_tiered: false,
        committed: Offset(0),
        leader_epoch: ottla_types::LeaderEpoch(9),
        syncs: true,
        has_gaps: false,
    };
    let (log, _) = Log::open(
        Arc::clone(&disk),
        DIR.into(),
        LogConfig::default(),
        start.in_mode(ottla_storage::broker::OpenMode::Replica(
            state,
            ottla_storage::broker::Evidence::default(),
        )),
    )
    .unwrap();
    let mut check = log.repair().check_segment(Offset(0)).unwrap();
    check.step(&log, u64::MAX);
    assert!(check.is_done());
    let offer = log.repair().read_intact(Offset(0), 1 << 16).unwrap();
    assert!(any_batches(&offer.records).all(|it| it.is_ok_and(|it| it.check_crc().is_ok())));
}

/// A journal as it may be after anything: what it holds is found, and is no more than there are bytes.
///
/// The first byte says whether checksums are corrected (bit 0); another how long the header is; the
/// commits follow it.
pub(crate) fn journal(data: &[u8]) {
    let Some(([flags, length], data)) = data.split_first_chunk::<2>() else {
        return;
    };
    let (header, commits) = data.split_at(usize::from(*length).min(data.len()));
    let mut file = header.to_vec();
    file.resize(2 * BLOCK, 0);
    file.extend(commits);
    if flags & 1 != 0 {
        let mut at = 0;
        while let Some(length) = file.get_mut(at..).and_then(seal_part) {
            at = (at + length).next_multiple_of(BLOCK).max(2 * BLOCK);
        }
    }
    let fs = MemoryFileSystem::new();
    fs.create_dir_all("/data".as_ref())
        .expect("nothing is in the way");
    let path = std::path::Path::new("/data").join(JOURNAL);
    write_to(&fs, &path, &file);
    let disk: Arc<dyn FileSystem> = Arc::new(fs);
    match Leftover::find(&disk, "/data".as_ref()) {
        Ok(found) => assert!(found.expect("a journal").content().bytes <= file.len() as u64),
        Err(error) => assert!(error.is_unknown_format(), "{error}"),
    }
}

/// Corrects the checksum of a part of a journal. Returns the length of that part.
fn seal_part(bytes: &mut [u8]) -> Option<usize> {
    let length = i32::from_be_bytes(*bytes.get(8..)?.first_chunk()?);
    let length = usize::try_from(length).ok()?;
    let crc = crc32c(bytes.get(8..length)?);
    bytes[4..8].copy_from_slice(&crc.to_be_bytes());
    Some(length)
}

/// Opens the log, reads it, and gives its end.
fn open(fs: &MemoryFileSystem, start: OpenState) -> Offset {
    let disk: Arc<dyn FileSystem> = Arc::new(fs.clone());
    let (log, _) = Log::open(disk, DIR.into(), LogConfig::default(), start)
        .expect("only a disk that fails keeps a log closed");
    let end = log.log_end_offset();
    let mut offset = log.log_start_offset();
    while offset < end {
        let Ok(slice) = log.read(offset, 1 << 16, end, true) else {
            // After a clean stop nothing was checked.
            assert!(start.clean, "a recovered log cannot be read");
            break;
        };
        let last = any_batches(&slice.data).flatten().last();
        let next = last.map(|batch| match batch {
            ottla_records::AnyBatch::V2(batch) => batch.header().next_offset(),
            ottla_records::AnyBatch::Legacy(batch) => Offset(batch.header().offset().0 + 1),
        });
        match next {
            Some(next) if next > offset => offset = next,
            _ => {
                assert!(start.clean, "a recovered log has a hole at {offset:?}");
                break;
            }
        }
    }
    end
}

/// Corrects the checksums of the v2 batches, so that the code after the checksum test is reached.
fn seal(log: &mut [u8]) {
    let mut at = 0;
    while let Some(Ok(batch)) = any_batches(&log[at..]).next() {
        let size = batch.header().size_in_bytes();
        if let Some((header, payload)) = log[at..at + size].split_first_chunk_mut::<HEADER_LEN>()
            && header[16] == 2
        {
            recompute_crc(header, payload);
        }
        at += size;
    }
}

fn write(fs: &MemoryFileSystem, name: &str, bytes: &[u8]) {
    write_to(fs, &std::path::Path::new(DIR).join(name), bytes);
}

fn write_to(fs: &MemoryFileSystem, path: &std::path::Path, bytes: &[u8]) {
    let file = fs.open(path, Access::Create).expect("a name of its own");
    file.write_at(&[IoSlice::new(bytes)], 0)
        .expect("memory takes it");
}

const DIR: &str = "/data/t-0";

/// The parts of a journal begin at multiples of this.
const BLOCK: usize = 4096;

/// The text of `ottla.replicas` or a file of the same format: whatever is parsed survives being written and parsed again.
pub(crate) fn inventory(data: &[u8]) {
    segment_list(data);
    let path = std::path::Path::new("file");
    if let Ok(list) = ReplicaList::parse(path, data) {
        assert_eq!(
            ReplicaList::parse(path, list.encode().as_bytes()).unwrap(),
            list
        );
    }
    handover(data);
    if let Ok(state) = ScrubState::parse(path, data) {
        assert_eq!(
            ScrubState::parse(path, state.encode().as_bytes()).unwrap(),
            state
        );
    }
    let checksum = format!("crc32c {}", crc32c(data));
    if let Some(file) = KeptFile::parse(&[data, checksum.as_bytes()].concat()) {
        assert_eq!(KeptFile::parse(file.encode().as_bytes()), Some(file));
    }
    if let Ok(known) = Incomplete::parse(path, data) {
        assert_eq!(
            Incomplete::parse(path, known.encode().as_bytes()).unwrap(),
            known
        );
    }
    if let Ok(history) = DirectoryHistory::parse(path, data) {
        let again = DirectoryHistory::parse(path, history.encode().as_bytes());
        assert_eq!(again.unwrap(), history);
    }
}

fn handover(data: &[u8]) {
    use ottla_storage::broker::directory::inventory::handover::{read, write};
    let (fs, root) = (MemoryFileSystem::new(), std::path::Path::new("/"));
    fs.replace(&root.join("ottla.handover"), data).unwrap();
    if let Ok(entries) = read(&fs, root) {
        let fs = MemoryFileSystem::new();
        write(&fs, root, &entries).unwrap();
        assert_eq!(read(&fs, root).unwrap(), entries);
    }
}

/// Opens a log with `data` as its segment list, both as it is and as the fields of intact lines. No record is removed.
fn segment_list(data: &[u8]) {
    let fs = MemoryFileSystem::new();
    let open = || {
        Log::open(
            Arc::new(fs.clone()),
            DIR.into(),
            LogConfig::default(),
            OpenState::default(),
        )
    };
    let (log, _) = open().unwrap();
    let record = ottla_storage::RecordDraft::default();
    log.append(ottla_types::Now::default(), &[record]).unwrap();
    let size = log.size();
    drop(log);
    let mut list = Vec::new();
    for fields in String::from_utf8_lossy(data).lines().take(8) {
        let line = format!("ottla-segment 1 {fields}");
        list.extend(format!("{line} {:08x}\n", crc32c(line.as_bytes())).bytes());
    }
    list.extend(data);
    write(&fs, "09223372036854775807.index.cleaned", &list);
    match open() {
        Ok((log, _)) => assert_eq!(log.size(), size),
        Err(error) => assert_eq!(
            error.fault().unwrap().kind(),
            std::io::ErrorKind::Unsupported
        ),
    }
}
