//! The metadata log of a single node, with files from different moments.

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

use ottla_quorum::MetadataLogError;
use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};
use ottla_testkit::{TestNode, config};
use ottla_types::Now;

use crate::{
    capture,
    metadata_damage::{LOG, open},
};

type Files = BTreeMap<String, Vec<u8>>;

const IDLE: (&str, &str) = ("metadata.max.idle.interval.ms", "500");
const SEGMENTS: (&str, &str) = ("internal.metadata.log.segment.bytes", "1000");
const SNAPSHOTS: (&str, &str) = ("metadata.log.max.record.bytes.between.snapshots", "700");
const RETENTION: (&str, &str) = ("metadata.max.retention.bytes", "1");
const LAYOUTS: [&[(&str, &str)]; 4] = [
    &[IDLE],
    &[IDLE, SEGMENTS],
    &[IDLE, SEGMENTS, SNAPSHOTS],
    &[IDLE, SEGMENTS, SNAPSHOTS, RETENTION],
];

/// A running node, and the files of its metadata log at earlier moments.
struct History {
    disk: MemoryFileSystem,
    node: TestNode,
    moments: Vec<Files>,
}

impl History {
    fn new(settings: &[(&str, &str)]) -> Self {
        let disk = MemoryFileSystem::new();
        let mut node = TestNode::start(Arc::new(disk.clone()), config(settings)).expect("a start");
        node.create_topic("t", 1, &[]);
        Self {
            disk,
            node,
            moments: Vec::new(),
        }
    }

    /// Notes moments with only no-op records between them.
    fn idle(&mut self, moments: usize) {
        for _ in 0..moments {
            self.node.advance(Duration::from_secs(4));
            self.moments.push(files(&self.disk));
        }
    }

    fn restart(&mut self, settings: &[(&str, &str)]) {
        self.disk = self.disk.fork();
        self.node =
            TestNode::start(Arc::new(self.disk.clone()), config(settings)).expect("a start");
    }

    /// A disk whose metadata log has these files.
    fn disk_with(&self, files: &Files) -> MemoryFileSystem {
        let disk = self.disk.fork();
        disk.remove_dir_all(Path::new(LOG)).expect("a directory");
        disk.create_dir_all(Path::new(LOG)).expect("a disk");
        for (name, bytes) in files {
            disk.replace(&Path::new(LOG).join(name), bytes)
                .expect("a disk");
        }
        disk
    }

    /// Checks that a voter with these files leads, has `topic`, and can start once more.
    #[track_caller]
    fn check_start(&self, files: &Files, topic: &str, case: &str) {
        let disk = self.disk_with(files);
        for _ in 0..2 {
            let mut quorum = open(disk.clone(), &[]).unwrap_or_else(|it| panic!("{case}: {it}"));
            let image = quorum.stored_image().expect("an image");
            assert!(image.topics().by_name(topic).is_some(), "{case}");
            let mut now = Now::default();
            for _ in 0..3 {
                now.mono = now.mono + Duration::from_secs(5);
                quorum.turn(now).expect("a turn");
            }
            assert!(quorum.leads().is_some(), "{case}");
        }
    }
}

fn files(disk: &MemoryFileSystem) -> Files {
    let entries = disk.read_dir(Path::new(LOG)).expect("a directory");
    let read = |name: String| {
        let bytes = disk.read(&Path::new(LOG).join(&name)).expect("a file");
        (name, bytes)
    };
    entries
        .iter()
        .map(|it| read(it.name.to_string_lossy().into_owned()))
        .collect()
}

/// The files of `below`, after those of `above` that `which` accepts were copied over them.
fn overlay(below: &Files, above: &Files, which: impl Fn(&str) -> bool) -> Files {
    let copied = above.iter().filter(|(name, _)| which(name));
    below
        .iter()
        .chain(copied)
        .map(|(name, bytes)| (name.clone(), bytes.clone()))
        .collect()
}

#[test]
fn any_mix_of_the_files_of_an_idle_node_starts() {
    let _capture = capture();
    for (layout, settings) in LAYOUTS.into_iter().enumerate() {
        let mut history = History::new(settings);
        history.idle(5);
        for (first, below) in history.moments.iter().enumerate() {
            for (second, above) in history.moments.iter().enumerate() {
                // The empty text stands for all files.
                for kind in [
                    "",
                    ".log",
                    "index",
                    ".checkpoint",
                    "log-end",
                    "epoch-checkpoint",
                ] {
                    let mixed = overlay(below, above, |name| name.ends_with(kind));
                    let case = format!("layout {layout}: *{kind} of {second} over {first}");
                    history.check_start(&mixed, "t", &case);
                }
            }
        }
    }
}

#[test]
fn a_no_op_record_may_be_cut_short() {
    let _capture = capture();
    let mut history = History::new(&[IDLE]);
    history.idle(1);
    for missing in [1, 30, 70, 100] {
        let mut files = history.moments[0].clone();
        let segment = files
            .get_mut("00000000000000000000.log")
            .expect("a segment");
        segment.truncate(segment.len() - missing);
        history.check_start(&files, "t", &format!("{missing} bytes"));
    }
}

#[test]
fn files_from_before_a_restart_do_not_prevent_a_start() {
    let _capture = capture();
    for (layout, settings) in LAYOUTS.into_iter().enumerate() {
        let mut history = History::new(settings);
        history.idle(1);
        history.restart(settings);
        history.node.create_topic("later", 1, &[]);
        history.idle(6);
        let old = &history.moments[0];
        for (moment, new) in history.moments.iter().enumerate().skip(1) {
            let case = format!("layout {layout}, moment {moment}");
            history.check_start(&overlay(old, new, |_| true), "later", &case);
            for kind in ["quorum-state", "log-end", "epoch-checkpoint"] {
                let mixed = overlay(new, old, |name| name.contains(kind));
                history.check_start(&mixed, "later", &format!("{case}, old {kind}"));
            }
        }
    }
}

#[test]
fn a_segment_that_begins_at_the_snapshot_is_kept_after_a_leftover_one() {
    let _capture = capture();
    let settings = [IDLE, SNAPSHOTS];
    let mut history = History::new(&settings);
    history.idle(1);
    history.restart(&settings);
    history.idle(3);
    // Without segments, the node begins one at its snapshot.
    let mut bare = files(&history.disk);
    bare.retain(|name, _| !name.starts_with("00000000000000000000."));
    history.disk = history.disk_with(&bare);
    history.restart(&[IDLE]);
    history.node.create_topic("later", 1, &[]);
    let mixed = overlay(&history.moments[0], &files(&history.disk), |_| true);
    history.check_start(&mixed, "later", "a leftover segment");
}

#[test]
fn a_copy_that_lacks_a_change_is_refused() {
    let _capture = capture();
    for settings in LAYOUTS {
        let mut history = History::new(settings);
        history.idle(1);
        history.node.create_topic("later", 1, &[]);
        history.idle(2);
        let is_mark = |name: &str| name == "ottla.log-end";
        let disk = history.disk_with(&overlay(&history.moments[0], &history.moments[2], is_mark));
        for _ in 0..2 {
            let outcome = open(disk.clone(), &[]).map(drop);
            assert!(
                matches!(outcome, Err(MetadataLogError::OnlyCopyDamaged { .. })),
                "{outcome:?}"
            );
        }
    }
}

#[test]
fn a_backup_over_the_directory_does_not_discard_later_changes() {
    let _capture = capture();
    let mut history = History::new(&[IDLE, SEGMENTS]);
    history.idle(1);
    // The last segment of the backup has to grow afterwards, or there is no gap.
    history.node.advance(Duration::from_secs(20));
    history.node.create_topic("later", 1, &[]);
    let mixed = overlay(&files(&history.disk), &history.moments[0], |_| true);
    match open(history.disk_with(&mixed), &[]) {
        Err(MetadataLogError::OnlyCopyDamaged { .. }) => {}
        outcome => panic!("{:?}", outcome.map(drop)),
    }
}

#[test]
fn a_running_node_replaces_the_files_that_are_deleted() {
    let _capture = capture();
    for kind in [".log", ".checkpoint", "directory"] {
        let mut history = History::new(LAYOUTS[3]);
        history.idle(5);
        let names = files(&history.disk).into_keys();
        for name in names.filter(|it| it.ends_with(kind)) {
            history
                .disk
                .remove_file(&Path::new(LOG).join(name))
                .unwrap();
        }
        if kind == "directory" {
            history.disk.remove_dir_all(Path::new(LOG)).unwrap();
        }
        history.idle(3);
        history.node.create_topic("later", 1, &[]);
        for topic in ["t", "later"] {
            history.check_start(&files(&history.disk), topic, kind);
        }
    }
}
