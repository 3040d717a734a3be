//! Tests each scenario with a few hundred crash states and with disk errors, and checks that injected bugs are found.

use ottla_testkit::crash::{BUGS, Explore, Options, Progress, explore, scenarios};

/// All scenarios without a node or interleaving. Those with a node are in `power_cut.rs`.
fn scenarios_of_storage() -> Vec<Box<dyn Explore>> {
    let mut all = scenarios(1);
    all.retain(|scenario| !scenario.scenario().starts_with("node-"));
    all.retain(|scenario| !scenario.scenario().starts_with("interleaved-"));
    all
}

/// `cargo xtask crash` runs the other interleaved scenarios.
#[test]
fn a_commit_during_a_flush_or_roll_loses_no_record() {
    let all = scenarios(1);
    for name in ["interleaved-first-flush", "interleaved-roll"] {
        let scenario = all.iter().find(|it| it.scenario() == name).unwrap();
        let progress = Progress::default();
        explore(scenario.as_ref(), &Options::brief(1), &progress);
        let failures = progress.failures();
        assert!(failures.is_empty(), "{failures:#?}");
        assert!(progress.states() > 20, "{name}");
    }
}

#[test]
fn no_power_cut_breaks_a_promise_in_a_sample_of_the_scenarios() {
    check_power_cuts(scenarios_of_storage().into_iter().step_by(5));
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn no_power_cut_breaks_a_promise() {
    check_power_cuts(scenarios_of_storage());
}

fn check_power_cuts(scenarios: impl IntoIterator<Item = Box<dyn Explore>>) {
    for scenario in scenarios {
        let progress = Progress::default();
        explore(scenario.as_ref(), &Options::brief(1), &progress);
        let failures = progress.failures();
        assert!(failures.is_empty(), "{failures:#?}");
        assert!(progress.states() > 100, "{}", scenario.scenario());
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn no_disk_error_breaks_a_promise() {
    for scenario in scenarios_of_storage() {
        let progress = Progress::default();
        scenario.fail_each(&Options::brief(1), &progress);
        let failures = progress.failures();
        assert!(failures.is_empty(), "{failures:#?}");
        assert!(progress.faults() > 30, "{}", scenario.scenario());
    }
}

/// These scenarios once lost a partition after a failed sync of `partition.metadata`, a restart and a power cut.
#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn no_disk_error_before_a_restart_breaks_a_promise() {
    for (name, seed) in [("journal", 16), ("random", 17)] {
        let mut all = scenarios(seed);
        all.retain(|scenario| scenario.scenario() == name);
        let options = Options {
            fail_every: 1,
            ..Options::brief(seed)
        };
        let progress = Progress::default();
        all.iter()
            .for_each(|scenario| scenario.fail_each(&options, &progress));
        let failures = progress.failures();
        assert!(failures.is_empty(), "{failures:#?}");
        assert!(progress.faults() > 300, "{name}");
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_missing_sync_is_found() {
    let names = [
        "log-sync-skipped",
        "vote-sync-skipped",
        "journal-sync-skipped",
    ];
    for bug in BUGS.iter().filter(|bug| names.contains(&bug.name)) {
        let progress = Progress::default();
        let options = Options {
            bug: Some(*bug),
            stop_at_first: true,
            ..Options::brief(1)
        };
        for scenario in scenarios_of_storage() {
            explore(scenario.as_ref(), &options, &progress);
        }
        assert!(progress.failed() > 0, "{}", bug.name);
    }
}

#[test]
fn no_single_mistake_of_an_operator_loses_a_record() {
    let setups = ottla_testkit::world::mistakes::setups(false);
    for setup in setups.into_iter().filter(|it| it.name().starts_with("1x")) {
        let outcome = ottla_testkit::world::mistakes::enumerate(&setup.with_steps(1));
        assert_eq!(outcome.failures, [""; 0], "{}", setup.name());
        assert!(outcome.sequences > 3, "{outcome:?}");
    }
}
