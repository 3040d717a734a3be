//! Values for the tests of this crate.

use std::collections::BTreeMap;

use ottla_client::admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType};
use ottla_objects::{Bucket, Segments, StoreSettings};
use ottla_records::{BatchBuilder, Offset, RecordDraft, WallMs};
use ottla_types::Uuid;
use tempfile::TempDir;

use crate::{
    BackupId,
    archive::Archive,
    state::{
        Bounds, Chunk, ChunkSet, Group, GroupOffset, Part, Partition, Quota, Settings, State, Topic,
    },
};

pub(crate) const fn id(number: u8) -> Uuid {
    Uuid([number; 16])
}

pub(crate) fn store(directory: &TempDir) -> (Bucket, Segments) {
    let url = format!("file://{}", directory.path().display());
    let settings = StoreSettings::parse(&BTreeMap::from([("url".to_owned(), url)])).unwrap();
    let bucket = Bucket::open(&settings).unwrap();
    (bucket.clone(), Segments::new(bucket, &settings))
}

pub(crate) fn archive(cluster: &str, incarnation: u8) -> (TempDir, Archive) {
    let directory = TempDir::new().unwrap();
    let archive = Archive::new(store(&directory).0, BackupId::new(cluster, id(incarnation)));
    (directory, archive)
}

/// A batch with a record for each offset and timestamp.
pub(crate) fn batch(records: &[(i64, i64)]) -> Vec<u8> {
    let mut builder = BatchBuilder::new().base_offset(Offset(records[0].0));
    for (offset, timestamp) in records {
        let record = RecordDraft::new(WallMs(*timestamp), Some(b"k"), Some(b"v"));
        builder.append_at(Offset(*offset), &record);
    }
    builder.build().unwrap()
}

pub(crate) fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    pairs.iter().map(owned).collect()
}

pub(crate) const fn part<T>(value: T) -> Part<T> {
    Part {
        read_at: 1000,
        value,
    }
}

pub(crate) fn acl(name: &str, pattern: PatternType) -> Acl {
    let resource = (ResourceType::TOPIC, name, pattern);
    let (operation, permission) = (AclOperation::READ, Permission::ALLOW);
    Acl::new(resource, ("User:alice", "*"), operation, permission)
}

/// A state in which every part has a value. The fuzz corpus has its bytes.
pub(crate) fn full_state() -> State {
    let set = ChunkSet {
        started_at: 900,
        read_at: 1000,
        compacted_at: 950,
        next_offset: 20,
        last_epoch: 2,
        checked_epoch: 3,
        may_lack_tombstones: false,
        full_size: 70,
        chunks: vec![Chunk {
            name: "0000000000900-chunk".to_owned(),
            slot: None,
            start: 5,
            end: 20,
            size: 80,
            checksum: 0xdead_beef,
            key_pair: None,
        }],
    };
    let partition = Partition {
        seen_at: 800,
        bounds: Some(part(Bounds {
            start: 5,
            end: 20,
            leader_epoch: 3,
        })),
        set: Some(set),
        ..Partition::default()
    };
    State {
        time: 1000,
        cut_ended_at: 1000,
        topics: vec![Topic {
            name: "prices".to_owned(),
            id: id(1),
            replication_factor: 3,
            is_copied: true,
            is_registry: false,
            settings: Some(part(Settings {
                own: map(&[("cleanup.policy", "compact")]),
                inherited: map(&[("retention.ms", "604800000")]),
            })),
            partitions: vec![partition],
        }],
        acls: Some(part(vec![acl("pri", PatternType::PREFIXED)])),
        quotas: Some(part(vec![Quota {
            entity: BTreeMap::from([("user".to_owned(), None)]),
            values: BTreeMap::from([("producer_byte_rate".to_owned(), 1024.0)]),
        }])),
        groups_listed_at: Some(1000),
        groups: vec![Group {
            id: "billing".to_owned(),
            is_share: false,
            offsets: part(vec![GroupOffset {
                topic: id(1),
                partition: 0,
                offset: 7,
                metadata: "m".to_owned(),
            }]),
        }],
        ..State::default()
    }
}
