use ottla_config::Sources;
use ottla_metadata::{Image, MetadataVersion};
use ottla_protocol::metadata::{
    FeatureLevelRecord, MetadataRecord, NoOpRecord, RemoveDelegationTokenRecord,
};
use ottla_records::control::ControlType;
use ottla_storage::fs::MemoryFileSystem;
use ottla_types::Mono;

use super::{voter_sets::note_control, *};
use crate::features;

fn at(days: i64) -> Now {
    Now {
        mono: Mono(0),
        wall: WallMs(days * 86_400_000),
    }
}

fn open() -> (MetadataLog, Image) {
    let sources = Sources {
        default_log_dir: "/data".to_owned(),
        ..Sources::default()
    };
    let limits = sources.load().unwrap().config.metadata_log;
    let fs = Arc::new(MemoryFileSystem::new());
    (
        MetadataLog::open(fs, Path::new("/data/log"), &limits, at(0)).unwrap(),
        Image::default(),
    )
}

fn commit(
    log: &mut MetadataLog,
    image: &mut Image,
    now: Now,
    record: MetadataRecord<'static>,
) -> Result<(), MetadataLogError> {
    let end = log.append(
        now,
        LeaderEpoch(1),
        &[VersionedRecord { record, version: 0 }],
    )?;
    log.replay(image, end)
}

#[test]
fn unsupported_feature_levels_are_refused() {
    let (mut log, mut image) = open();
    let mut set = |name: &'static str, feature_level| {
        let record = FeatureLevelRecord {
            name: name.into(),
            feature_level,
            ..FeatureLevelRecord::default()
        };
        commit(
            &mut log,
            &mut image,
            at(0),
            MetadataRecord::FeatureLevelRecord(record),
        )?;
        features::check_image(&image)
    };
    for name in ["group.version", "future.version"] {
        assert!(set(name, 99).unwrap_err().to_string().contains(name));
        set(name, 0).unwrap();
    }
    set(MetadataVersion::FEATURE, MetadataVersion::LATEST.0).unwrap();
    assert!(set(MetadataVersion::FEATURE, MetadataVersion::LATEST.0 + 1).is_err());
}

#[test]
fn unusable_control_records_are_refused() {
    let note = |kind, value: &[u8]| note_control(&mut Vec::new(), kind, value, Offset(1));
    note(ControlType::KraftVersion, &[0, 0, 0, 1, 0]).unwrap();
    assert!(note(ControlType::KraftVersion, &[0, 0, 0, 2, 0]).is_err());
    assert!(note(ControlType::KraftVoters, &[0]).is_err());
}

#[test]
fn a_delegation_token_that_is_gone_can_be_removed() {
    let (mut log, mut image) = open();
    let record =
        MetadataRecord::RemoveDelegationTokenRecord(RemoveDelegationTokenRecord::default());
    commit(&mut log, &mut image, at(0), record).unwrap();
    assert_eq!(image.position().offset, Offset(0));
}

#[test]
fn truncated_records_are_set_aside_until_the_log_start_passes_them() {
    let (mut log, mut image) = open();
    for _ in 0..3 {
        let record = MetadataRecord::NoOpRecord(NoOpRecord::default());
        log.append(
            at(0),
            LeaderEpoch(1),
            &[VersionedRecord { record, version: 0 }],
        )
        .unwrap();
    }
    let set_aside = |log: &MetadataLog| -> u64 {
        let files = log.fs.read_dir(&log.directory).unwrap().into_iter();
        files
            .filter(|it| it.name.to_string_lossy().ends_with(".diverged"))
            .map(|it| it.metadata.len)
            .sum()
    };
    let size = log.log.size();
    assert_eq!(log.truncate(at(0), Offset(1)).unwrap(), Offset(1));
    for day in [8, 9] {
        let record = MetadataRecord::NoOpRecord(NoOpRecord::default());
        commit(&mut log, &mut image, at(day), record).unwrap();
        assert!(log.snapshot_if_due(at(day), &image).unwrap());
    }
    log.snapshot_if_due(at(10), &image).unwrap();
    assert_eq!(set_aside(&log), size / 3 * 2);
    log.snapshot_if_due(at(20), &image).unwrap();
    assert_eq!(set_aside(&log), 0);
}

#[test]
fn snapshots_expire_after_a_week_except_the_newest() {
    let (mut log, mut image) = open();
    for day in [1, 3, 5] {
        commit(
            &mut log,
            &mut image,
            at(day),
            MetadataRecord::NoOpRecord(NoOpRecord::default()),
        )
        .unwrap();
        assert!(log.snapshot_if_due(at(day), &image).unwrap());
    }
    for (day, snapshots, start) in [(7, 3, 0), (9, 2, 2), (99, 1, 3)] {
        log.snapshot_if_due(at(day), &image).unwrap();
        assert_eq!(
            (log.snapshots.len(), log.state().start),
            (snapshots, Offset(start))
        );
    }
}

#[test]
fn a_downgrade_is_followed_by_a_snapshot() {
    let (mut log, mut image) = open();
    let mut set = |levels: &[i16]| {
        for &feature_level in levels {
            let record = FeatureLevelRecord {
                name: "share.version".into(),
                feature_level,
                ..FeatureLevelRecord::default()
            };
            commit(
                &mut log,
                &mut image,
                at(0),
                MetadataRecord::FeatureLevelRecord(record),
            )
            .unwrap();
        }
        log.snapshot_if_due(at(0), &image).unwrap();
        log.snapshots.len()
    };
    assert_eq!(
        [&[2][..], &[1], &[], &[2, 1], &[2]].map(&mut set),
        [0, 1, 1, 2, 2]
    );
}
