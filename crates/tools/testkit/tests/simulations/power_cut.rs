//! Power cuts at every step of the file system of a node: everything that it has acknowledged must be there after the
//! next start.

use ottla_testkit::crash::{Options, Progress, explore, scenarios};

/// Tests the scenario with this name. It continues from one of `recrash_every` states, with a second power cut.
fn cut(name: &str, recrash_every: u64) {
    let all = scenarios(1);
    let life = all.iter().find(|life| life.scenario() == name);
    let options = Options {
        recrash_every,
        ..Options::brief(1)
    };
    let progress = Progress::default();
    explore(life.expect("a life").as_ref(), &options, &progress);
    let failures = progress.failures();
    assert!(failures.is_empty(), "{failures:#?}");
    assert!(progress.states() > 100, "{}", progress.states());
}

/// For tests without a second power cut.
const NONE: u64 = u64::MAX / 256;

#[test]
fn a_first_start_and_its_first_records() {
    cut("node-first-start", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn records_of_several_partitions_and_producers() {
    cut("node-records", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn committed_offsets() {
    cut("node-offsets", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn deleted_and_expired_records() {
    cut("node-deleted-records", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_topic_that_takes_the_name_of_a_deleted_one() {
    cut("node-recreated-topic", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn later_starts() {
    cut("node-later-starts", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_metadata_log_that_is_cut_behind_its_snapshots() {
    cut("node-metadata-snapshots", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn two_log_directories() {
    cut("node-two-directories", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_partition_that_is_moved_to_another_directory() {
    cut("node-moved-partition", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn partitions_that_share_journals() {
    cut("node-journals", NONE);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn starts_that_are_cut_short_themselves() {
    cut("node-starts-cut-short", 20);
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_deleted_topic_comes_back() {
    cut("node-undelete", NONE);
}
