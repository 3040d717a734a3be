//! A scenario in which a topic is deleted while its records are only in the journal, and its name is used again.
//!
//! After a power cut at any step, every acknowledged record of each topic that is not purged can be read, if necessary
//! after an undelete. A purged topic leaves no directory.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use ottla_metadata::deleted;
use ottla_protocol::broker::deleted_topics::Action;
use ottla_storage::{broker::directory::partition_metadata, fs::FileSystem};
use ottla_types::{ErrorCode, Now, TopicId};

use super::{Disk, DiskFailed, Promises, Scenario};
use crate::{TestNode, batch, config};

#[derive(Clone, Debug, Default)]
pub(super) struct UndeletePromise {
    /// The acknowledged records, by topic and offset.
    records: BTreeMap<TopicId, BTreeMap<i64, String>>,
    now: Option<Now>,
}

#[derive(Debug)]
pub(super) struct UndeleteScenario;

fn start(fs: Arc<dyn FileSystem>, now: Option<Now>) -> TestNode {
    let config = config(&[
        ("ottla.journal.bytes", "1"),
        ("ottla.deleted.topic.retention.ms", "86400000"),
    ]);
    let node = match now {
        Some(now) => TestNode::start_at(fs, config, now),
        None => TestNode::start(fs, config),
    };
    node.expect("a start")
}

fn write(node: &mut TestNode, promises: &Promises<UndeletePromise>, name: &str, values: &[&str]) {
    let id = node.node().image().topics().id_of(name).expect("a topic");
    for &value in values {
        let response = node.produce(name, 0, batch(node.now().wall, &[value], None));
        assert_eq!(response.error_code, ErrorCode::NONE);
        promises.change(|promise| {
            promise.now = Some(node.now());
            promise
                .records
                .entry(id)
                .or_default()
                .insert(response.base_offset, value.to_owned());
        });
    }
}

/// Undeletes all topics that are kept, and compares their records.
fn bring_all_back(node: &mut TestNode, promise: &UndeletePromise) {
    let image = node.node().image();
    for note in deleted::notes(&image).filter(|it| it.state == deleted::State::Kept) {
        node.undelete(note.id, &format!("back-{}", note.offset));
    }
    let image = node.node().image();
    for (id, acknowledged) in &promise.records {
        let name = &image
            .topics()
            .by_id(*id)
            .expect("a topic that was not purged")
            .name;
        let (_, found) = node.read_all(name, 0);
        for (offset, value) in acknowledged {
            assert_eq!(found.get(offset), Some(value), "{name} at offset {offset}");
        }
    }
}

impl Scenario for UndeleteScenario {
    type Promise = UndeletePromise;

    fn name(&self) -> String {
        "node-undelete".to_owned()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<UndeletePromise>,
        is_first: bool,
    ) -> Result<(), DiskFailed> {
        let mut promise = UndeletePromise::default();
        promises.change(|it| promise = it.clone());
        let node = &mut start(fs, promise.now);
        if !is_first {
            bring_all_back(node, &promise);
            return Ok(());
        }
        let first = node.create_topic("t", 1, &[]).topic_id;
        write(node, promises, "t", &["a", "b"]);
        assert!(node.node().directories().all()[0].metrics().journal_used > 0);
        assert_eq!(node.delete_topic("t"), ErrorCode::NONE);
        let second = node.create_topic("t", 1, &[]).topic_id;
        write(node, promises, "t", &["of the second topic"]);
        assert_eq!(node.delete_topic("t"), ErrorCode::NONE);
        node.undelete(first, "t");
        write(node, promises, "t", &["c"]);
        promises.change(|it| drop(it.records.remove(&second)));
        assert_eq!(
            node.change_deleted(second, Action::Purge).error,
            ErrorCode::NONE
        );
        assert_eq!(node.delete_topic("t"), ErrorCode::NONE);
        node.undelete(first, "u");
        write(node, promises, "u", &["d"]);
        Ok(())
    }

    fn failing_directory(&self) -> Option<&'static str> {
        None
    }

    fn check_cost(&self) -> u8 {
        24
    }

    fn check(&self, disk: &Disk, promise: &UndeletePromise) {
        bring_all_back(&mut start(disk.file_system(), promise.now), promise);
        for entry in disk
            .file_system()
            .read_dir(Path::new("/data"))
            .expect("a directory")
        {
            let name = entry.name.to_string_lossy();
            if name.ends_with("-stray") {
                // A power cut before the first acknowledgement can leave a directory without a topic id.
                let owner = partition_metadata::read(
                    &*disk.file_system(),
                    &Path::new("/data").join(&*name),
                );
                assert_eq!(owner.expect("a disk"), None, "{name} is left");
            }
        }
    }
}
