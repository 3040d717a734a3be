//! The start of a controller without a voter set, or without its vote.

use std::path::Path;

use ottla_quorum::quorum_state::{self, FileVersion};
use ottla_storage::fs::{FileSystem as _, MemoryFileSystem, enumerate_crashes};
use ottla_testkit::world::Cluster;
use ottla_types::Now;

use crate::{
    capture,
    metadata_damage::{LOG, controller, disk_of_single_node, open, wait_for_recovery},
};

fn leads(disk: &MemoryFileSystem) -> bool {
    let mut quorum = open(disk.clone(), &[]).expect("a start");
    quorum.turn(Now::default()).expect("a turn");
    quorum.leads().is_some()
}

#[test]
fn a_controller_that_was_formatted_to_join_starts_no_cluster() {
    let (lines, _guard) = capture();
    let disk = MemoryFileSystem::new();
    open(disk.clone(), &[]).expect("a format");
    disk.remove_dir_all(Path::new(LOG))
        .expect("the first voters");
    assert!(!leads(&disk));
    lines.check(&["formatted to join a quorum"]);
    assert!(!leads(&disk));
}

#[test]
fn a_log_without_a_voter_set_is_led_only_by_its_only_controller() {
    let _capture = capture();
    assert!(leads(&disk_of_single_node(&[(
        "controller.quorum.voters",
        "1@localhost:9093"
    )])));
    let mut cluster = Cluster::combined(3, &[]);
    cluster.kill(1);
    assert!(!leads(cluster.disk(1)));
}

#[test]
fn the_first_start_survives_a_power_cut_at_any_step() {
    let _capture = capture();
    let run = |disk: &MemoryFileSystem| {
        drop(open(disk.clone(), &[]).and_then(|mut it| it.turn(Now::default())))
    };
    enumerate_crashes(&MemoryFileSystem::new(), 3, run, |disk, at| {
        assert!(leads(disk), "{at:?}")
    });
}

#[test]
fn a_deleted_vote_is_restored_unless_another_server_has_changed_it() {
    let _capture = capture();
    let (disk, path) = (
        disk_of_single_node(&[]),
        Path::new(LOG).join(quorum_state::FILE),
    );
    let stored = quorum_state::load(&disk, &path).expect("a vote");
    let restored = || {
        disk.remove_file(&path).expect("a file");
        open(disk.clone(), &[]).expect("a start");
        quorum_state::load(&disk, &path).expect("a disk")
    };
    assert_eq!(restored(), stored);
    quorum_state::store(&disk, &path, &stored, &FileVersion::WithDirectories).expect("a disk");
    assert_eq!(restored().voted, None);
}

#[test]
fn voters_without_their_votes_elect_a_leader() {
    let _capture = capture();
    for files in [&["quorum-state"][..], &["quorum-state", "quorum-state.tmp"]] {
        let mut cluster = Cluster::combined(3, &[]);
        cluster.create_topic("t", &[1, 2, 3], &[]);
        let all = &[1, 2, 3][..];
        for (killed, running) in [
            (&[1][..], all),
            (&[2], all),
            (&[3], all),
            (all, all),
            (all, &[1, 2]),
        ] {
            for id in killed {
                cluster.kill(*id);
                for file in files {
                    cluster
                        .disk(*id)
                        .remove_file(&Path::new(LOG).join(file))
                        .expect("a file");
                }
            }
            for id in running {
                cluster.start(*id);
            }
            wait_for_recovery(&mut cluster, running);
            let leader = controller(&cluster, running).expect("a leader");
            let epoch = cluster.node(leader).quorum().leads().expect("an epoch");
            assert_eq!(epoch.0 > 100_000, files.len() > 1 && killed == all);
        }
    }
}
