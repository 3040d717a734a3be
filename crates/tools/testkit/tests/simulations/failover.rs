//! Failover runs, as with `ottla-sim --kind failover`, but for few seeds.

use std::time::Duration;

use ottla_testkit::world::{
    FAULTS, Fault, Report,
    failover::{Kind, run},
};

#[test]
fn writes_resume_within_three_seconds_of_a_single_fault() {
    // With seeds 3 and 5, the victim is the active controller.
    for (seed, fault) in [
        (3, Fault::Vanished),
        (5, Fault::LostLink),
        (9, Fault::HangingDataDisk),
        (11, Fault::SlowDataDisk),
    ] {
        let report = run(seed, Kind::SingleFault, Some(fault));
        let (wait, _) = report.longest_waits[&(Kind::SingleFault, fault)];
        assert!(wait <= Duration::from_secs(3), "{}: {wait:?}", fault.name());
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_flapping_broker_is_kept_out_for_longer_each_time() {
    let seen = run(1, Kind::Flapping, Some(Fault::Paused)).seen;
    assert!(seen.faults > 2 && seen.records > 0, "{seen:?}");
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_surviving_replica_stays_online_after_a_lost_quorum() {
    // With an even seed, the brokers send frequent heartbeats.
    for seed in [2, 3] {
        assert!(run(seed, Kind::LostQuorum, None).seen.faults >= 2);
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn no_invariant_is_violated_by_any_fault() {
    let mut total = Report::default();
    for seed in 1..=46 {
        println!("seed {seed}");
        total.add(&run(seed, Kind::of_seed(seed), None));
    }
    for (name, fault) in FAULTS {
        let has_run = total
            .longest_waits
            .contains_key(&(Kind::SingleFault, *fault));
        assert!(has_run, "no seed has {name}");
    }
}

#[test]
fn a_slow_but_healthy_cluster_does_not_fail_over() {
    // Both have round trips of 100 ms. The second has no writes.
    assert!(run(3, Kind::Slow, None).seen.records > 0);
    assert_eq!(run(12, Kind::Slow, None).seen.records, 0);
}

/// This also shows that the faults have an effect, and that the writers measure it.
#[test]
fn writes_wait_for_kafkas_timeouts_if_the_operator_asks_for_them() {
    for (kind, fault) in [
        (Kind::Disabled, Fault::HangingDataDisk),
        (Kind::ExplicitTimeouts, Fault::Isolated),
    ] {
        let (wait, _) = run(1, kind, Some(fault)).longest_waits[&(kind, fault)];
        assert!(wait > Duration::from_secs(6), "{}: {wait:?}", fault.name());
    }
}

#[test]
fn a_failover_run_is_determined_by_its_seed() {
    let report = || run(3, Kind::SingleFault, Some(Fault::Killed));
    assert_eq!(report(), report());
}
