use std::path::Path;

use ottla_types::{LeaderEpoch, Offset, Uuid};

use super::*;
use crate::fs::{MemoryFileSystem, enumerate_crashes};

const SEGMENT: &str = "00000000000000000000.log";

fn open(fs: &MemoryFileSystem) -> Result<(LogDirectory, Arc<KeptReplicas>), DirectoryError> {
    let handle = LogDirectory::open(Arc::new(fs.clone()), Path::new("/data"))?;
    let kept = KeptReplicas::new(Arc::new(fs.clone()), [handle.path().to_owned()]);
    kept.load(0, &mut handle.scan()?.partitions);
    Ok((handle, kept))
}

/// The rank that stands for a replica of the copy of a repartition.
const COPY_RANK: u8 = 9;

/// Creates a replica of another topic for each rank, file name and file size, the oldest first.
fn create(fs: &MemoryFileSystem, all: &[(u8, &str, usize)]) -> Vec<(PartitionDirectory, KeptFile)> {
    let (handle, _) = open(fs).unwrap();
    let created = (1..).zip(all).map(|(number, &(rank, name, len))| {
        let prefix = if rank == COPY_RANK {
            "__ottla_repartition_copy_"
        } else {
            "t"
        };
        let (topic, partition) = (
            Uuid([number; 16]),
            TopicPartition::new(format!("{prefix}{number}"), 0),
        );
        let directory = handle.create_partition(&partition, topic).unwrap();
        fs.replace(&directory.path.join(name), &vec![0; len])
            .unwrap();
        fs.sync_all();
        let file = KeptFile {
            topic,
            unique: topic,
            deleted_at: WallMs(number.into()),
            metadata_offset: Offset(number.into()),
            start: Offset(0),
            end: Offset(1),
            high_watermark: Offset(1),
            recovery_point: Offset(1),
            last_epoch: LeaderEpoch(0),
            is_intact: true,
            bytes: 0,
            rank,
            is_newer: false,
        };
        (directory, file)
    });
    created.collect()
}

/// Keeps such replicas, and loads them as a restart does.
fn kept(fs: &MemoryFileSystem, all: &[(u8, &str, usize)]) -> Arc<KeptReplicas> {
    let all = create(fs, all);
    let (handle, first) = open(fs).unwrap();
    assert!(
        first
            .keep((0, &handle), &all)
            .unwrap()
            .iter()
            .all(Result::is_ok)
    );
    drop(handle);
    let (_, loaded) = open(fs).unwrap();
    assert_eq!(loaded.footprint(0), first.footprint(0));
    loaded
}

/// The numbers of the topics that are left after a release.
fn release(kept: &KeptReplicas, bytes: u64) -> Vec<u8> {
    kept.release(&[0], Footprint::new(bytes, 0));
    Vec::from_iter(kept.deleted_until(0, WallMs(99)).iter().map(|it| it.0[0]))
}

#[test]
fn redundant_copies_go_first_and_pinned_ones_last() {
    let kept = kept(
        &MemoryFileSystem::new(),
        &[2, 0, 0, 1, u8::MAX].map(|rank| (rank, SEGMENT, 1)),
    );
    assert_eq!(kept.footprint(0), Footprint::new(20 * BLOCK, 20));
    kept.pin(Uuid([1; 16]), Mono(1));
    for left in [&[1, 2, 3, 4][..], &[1, 2, 3], &[1, 3], &[1], &[]] {
        assert_eq!(release(&kept, 1), left);
    }
    assert!(kept.footprint(0).is_zero());
}

#[test]
fn a_topic_that_cannot_fit_spares_the_older_ones() {
    let kept = kept(
        &MemoryFileSystem::new(),
        &[1, 1, 500_000].map(|len| (0, SEGMENT, len)),
    );
    assert_eq!(release(&kept, 100_000), [1, 2]);
}

#[test]
fn the_copy_of_a_repartition_is_not_reclaimable() {
    let kept = kept(
        &MemoryFileSystem::new(),
        &[COPY_RANK, 0].map(|rank| (rank, SEGMENT, 1)),
    );
    assert_eq!(release(&kept, u64::MAX), [1]);
    assert!(kept.footprint(0).is_zero());
}

#[test]
fn the_records_of_an_open_loss_are_not_reclaimable() {
    let names = ["0.log.truncated", "0.log.quarantined", "0.log.diverged"];
    let kept = kept(&MemoryFileSystem::new(), &names.map(|name| (1, name, 1)));
    assert_eq!(release(&kept, u64::MAX), [1, 2]);
    assert!(kept.footprint(0).is_zero());
    kept.review_holds(|(topic, _)| topic == Uuid([1; 16]));
    assert_eq!(kept.held_topics(0).len(), 1);
    assert_eq!(release(&kept, u64::MAX), [1]);
}

#[test]
fn a_file_without_a_rank_has_the_first() {
    let file = create(&MemoryFileSystem::new(), &[(3, SEGMENT, 1)])[0].1;
    let text = file.encode();
    let (old, _) = text.split_once("rank").unwrap();
    let old = format!("{old}crc32c {}\n", ottla_records::crc32c(old.as_bytes()));
    assert_eq!(
        KeptFile::parse(old.as_bytes()),
        Some(KeptFile { rank: 0, ..file })
    );
}

#[test]
fn the_removal_of_a_busy_directory_is_repeated() {
    for kind in [
        io::ErrorKind::DirectoryNotEmpty,
        io::ErrorKind::ResourceBusy,
    ] {
        let fs = MemoryFileSystem::new();
        let kept = kept(&fs, &[(0, SEGMENT, 1)]);
        let (handle, _) = open(&fs).unwrap();
        // The removal follows a rename and a sync.
        fs.fail_at(fs.steps() + 2, kind);
        assert!(release(&kept, 1).is_empty());
        fs.fail_at(fs.steps(), kind);
        assert!(handle.finish_deletions().unwrap().is_empty());
        assert_eq!(handle.scan().unwrap().partitions.len(), 1);
        kept.remove_busy(0).unwrap();
        assert!(handle.scan().unwrap().partitions.is_empty());
    }
}

#[test]
fn a_power_cut_in_a_batch_leaves_each_replica_current_or_kept() {
    for count in [2, KEPT_WITH_VOLUME] {
        let fs = MemoryFileSystem::new();
        let all = create(&fs, &vec![(0, SEGMENT, 1); count]);
        let run = |fs: &MemoryFileSystem| {
            drop(open(fs).and_then(|(handle, kept)| kept.keep((0, &handle), &all)))
        };
        enumerate_crashes(&fs, 2, run, |fs, point| {
            let (handle, kept) = open(fs).unwrap();
            let found = handle.scan().unwrap().partitions;
            let current = found.iter().filter(|it| it.role == Role::Current).count();
            assert_eq!(current + kept.totals(0).0, count);
            assert!(current == 0 || !point.completed);
        });
    }
}
