//! The journal and the tasks of each log directory.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use ottla_metrics::{
    Histogram,
    catalog::{disks, logs},
};
use ottla_node::Node;
use ottla_types::Uuid;
use parking_lot::Mutex;

use super::Collector;

/// The measurements of all log directories, by directory id.
pub(crate) type DiskMetricsById = BTreeMap<Uuid, Arc<DiskMetrics>>;

/// The measurements of the threads of one log directory.
#[derive(Debug, Default)]
pub(crate) struct DiskMetrics {
    commit_delay: Histogram,
    commit_time: Histogram,
    committed_partitions: AtomicU64,
    tasks: Mutex<BTreeMap<&'static str, Histogram>>,
}

impl DiskMetrics {
    pub(crate) fn committed(&self, partitions: usize, delay: Duration, took: Duration) {
        self.commit_delay.record(delay);
        self.commit_time.record(took);
        self.committed_partitions
            .fetch_add(partitions as u64, Relaxed);
    }

    /// Records a run of the task with this value of the label `task`.
    pub(crate) fn ran(&self, task: &'static str, took: Duration) {
        self.tasks.lock().entry(task).or_default().record(took);
    }
}

pub(super) fn collect(out: &mut Collector<'_>, node: &Node, by_id: &DiskMetricsById) {
    let (scrape, directories) = (&mut *out.scrape, node.directories());
    let offline = directories.failed().count()
        + directories.unopened().len()
        + directories.mount_points().count();
    scrape.set(&logs::OFFLINE_DIRECTORIES, offline);
    let (mut strays, mut stray_bytes) = (0, 0);
    for (root, directory) in directories
        .all()
        .iter()
        .enumerate()
        .filter(|(_, it)| it.is_online())
    {
        let (path, state) = (directory.path().to_string_lossy(), directory.metrics());
        strays += state.strays;
        stray_bytes += state.stray_bytes;
        let labels = [&*path];
        let uncleanable = node.uncleanable_logs(directory.id());
        scrape.add(&logs::UNCLEANABLE, &[&format!("\"{path}\"")], uncleanable);
        scrape.add(&disks::READY, &labels, state.has_journal);
        scrape.add(&disks::USED_BYTES, &labels, state.journal_used);
        scrape.add(&disks::CAPACITY_BYTES, &labels, state.journal_capacity);
        scrape.add(&disks::WRITTEN_BYTES, &labels, state.journal_written);
        scrape.add(&disks::WRITTEN_BACK_BYTES, &labels, state.written_back);
        scrape.add(&disks::BYPASSES, &labels, state.journal_bypasses);
        let (kept, kept_bytes) = directories.kept().totals(root);
        scrape.add(&disks::KEPT_REPLICAS, &labels, kept);
        scrape.add(&disks::KEPT_BYTES, &labels, kept_bytes);
        scrape.add(
            &disks::RECLAIMED_REPLICAS,
            &labels,
            directories.kept().reclaimed(root),
        );
        let account = directory.account();
        for (metric, balance) in [
            (&disks::VOLUME_BYTES, account.map(|it| it.bytes)),
            (&disks::VOLUME_INODES, account.and_then(|it| it.inodes)),
        ] {
            let Some(it) = balance else { continue };
            for (state, value) in [
                ("total", it.total),
                ("used", it.used()),
                ("reclaimable", it.reclaimable),
                ("reserved", it.reserved),
                ("usable", it.usable()),
            ] {
                scrape.add(metric, &[&path, state], value);
            }
        }
        let Some(measured) = by_id.get(&directory.id()) else {
            continue;
        };
        scrape.add(
            &disks::COMMITTED_PARTITIONS,
            &labels,
            measured.committed_partitions.load(Relaxed),
        );
        scrape
            .series(&disks::COMMIT_DELAY)
            .add_histogram(&labels, &measured.commit_delay);
        scrape
            .series(&disks::COMMIT_TIME)
            .add_histogram(&labels, &measured.commit_time);
        let mut tasks = scrape.series(&disks::TASK_TIME);
        for (task, histogram) in &*measured.tasks.lock() {
            tasks.add_histogram(&[&path, task], histogram);
        }
    }
    scrape.set(&logs::STRAYS, strays);
    scrape.set(&logs::STRAY_BYTES, stray_bytes);
}
