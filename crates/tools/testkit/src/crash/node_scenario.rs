//! Scenarios for a whole node: everything that it has acknowledged must survive a power cut.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_config::BrokerConfig;
use ottla_storage::fs::FileSystem;
use ottla_types::{Now, TopicId};

use super::{
    Disk, DiskFailed, Promises, Scenario, node_check, node_client::Client, node_scripts as scripts,
};
use crate::{Sequence, config};

/// The guarantees that the node's responses have given to clients, and the requests without a
/// response.
#[derive(Clone, Debug, Default)]
pub(super) struct NodePromise {
    pub(super) topics: BTreeMap<String, Topic>,
    pub(super) deleted: BTreeSet<TopicId>,
    pub(super) offsets: BTreeMap<(String, String, i32), Vec<i64>>,
    /// Topics with a pending request to create, change or delete them.
    pub(super) pending: BTreeSet<String>,
    pub(super) now: Now,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Topic {
    pub(super) id: TopicId,
    pub(super) retention_ms: Vec<String>,
    pub(super) partitions: Vec<Partition>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Partition {
    pub(super) acknowledged: BTreeMap<i64, String>,
    /// Values of all records that were sent. The partition may also have those without an acknowledgement.
    pub(super) sent: BTreeSet<String>,
    /// Records before this offset may be deleted.
    pub(super) start: i64,
    /// The last batch of an idempotent producer, and its base offset.
    pub(super) last: Option<(Sequence, Vec<String>, i64)>,
}

impl Partition {
    pub(super) fn acknowledge(&mut self, base_offset: i64, values: &[&str]) {
        for (offset, value) in (base_offset..).zip(values) {
            self.acknowledged.insert(offset, (*value).to_owned());
        }
    }
}

/// The settings of the node.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Setup {
    pub(super) has_two_directories: bool,
    /// Whether log directories have a journal, with the minimum size.
    pub(super) has_journals: bool,
}

pub(super) fn node_config(setup: Setup) -> BrokerConfig {
    let dirs = if setup.has_two_directories {
        "/one,/two"
    } else {
        "/data"
    };
    let journal_bytes = if setup.has_journals { "1" } else { "0" };
    config(&[
        ("log.dirs", dirs),
        ("ottla.journal.bytes", journal_bytes),
        ("metadata.log.max.record.bytes.between.snapshots", "3000"),
        ("internal.metadata.log.segment.bytes", "1500"),
        ("metadata.max.retention.bytes", "4000"),
    ])
}

/// A scenario for a node.
#[derive(Debug)]
pub(super) struct NodeScenario {
    name: &'static str,
    setup: Setup,
    script: fn(Client<'_>),
}

impl Scenario for NodeScenario {
    type Promise = NodePromise;

    fn name(&self) -> String {
        self.name.to_owned()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<NodePromise>,
        is_first: bool,
    ) -> Result<(), DiskFailed> {
        let client = Client::start(fs, promises, self.setup);
        if is_first {
            (self.script)(client);
        } else {
            scripts::continue_after_crash(client);
        }
        Ok(())
    }

    /// Disk errors are tested by [`super::node_faults::FailingDirectory`].
    fn failing_directory(&self) -> Option<&'static str> {
        None
    }

    fn check_cost(&self) -> u8 {
        if self.setup.has_journals { 24 } else { 8 }
    }

    fn check(&self, disk: &Disk, promise: &NodePromise) {
        node_check::check(disk, promise, self.setup);
    }
}

/// All scenarios for a node, except that with disk errors.
pub(super) fn scenarios() -> Vec<NodeScenario> {
    let scenario = |name, script| NodeScenario {
        name,
        setup: Setup::default(),
        script,
    };
    let with_two_directories = |name, script| NodeScenario {
        setup: Setup {
            has_two_directories: true,
            ..Setup::default()
        },
        ..scenario(name, script)
    };
    vec![
        scenario(
            "node-first-start",
            scripts::a_first_start_and_its_first_records,
        ),
        scenario(
            "node-records",
            scripts::records_of_several_partitions_and_producers,
        ),
        scenario("node-offsets", scripts::committed_offsets),
        scenario("node-deleted-records", scripts::deleted_and_expired_records),
        scenario(
            "node-recreated-topic",
            scripts::a_topic_that_takes_the_name_of_a_deleted_one,
        ),
        scenario("node-later-starts", scripts::later_starts),
        scenario(
            "node-metadata-snapshots",
            scripts::a_metadata_log_that_is_cut_behind_its_snapshots,
        ),
        with_two_directories("node-two-directories", scripts::two_log_directories),
        with_two_directories(
            "node-moved-partition",
            scripts::a_partition_that_is_moved_to_another_directory,
        ),
        scenario(
            "node-starts-cut-short",
            scripts::starts_that_are_cut_short_themselves,
        ),
        NodeScenario {
            setup: Setup {
                has_two_directories: true,
                has_journals: true,
            },
            ..scenario("node-journals", scripts::partitions_that_share_journals)
        },
    ]
}
