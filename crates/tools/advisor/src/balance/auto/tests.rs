//! The decisions of the automatic mode.

use std::{collections::BTreeSet, time::Duration};

use super::{
    AutoBalancer, Mode, Settings, View, gate,
    state::{Due, Standing, State},
};
use crate::{
    balance::{BalanceError, BrokerChange, Measure, Plan, Skew, journal::Owner},
    why::{Cause, Finding},
};

const OWNER: Owner = Owner { node: 1, epoch: 7 };
const HOUR: Duration = Duration::from_hours(1);

/// A cluster of the registered brokers 1 to 5. A new broker is filled after 10 s, and a lost one repaired after 60 s.
fn view(running: &[i32]) -> View {
    let settings = Settings {
        mode: Mode::On,
        join_delay: Some(Duration::from_secs(10)),
        repair_delay: Some(Duration::from_mins(1)),
        ..Settings::default()
    };
    let brokers = (1..=5).map(|id| (id, running.contains(&id).then_some(7)));
    View {
        node: 1,
        settings,
        brokers: brokers.collect(),
    }
}

/// The work that is due at `second`. The state passes through its record, as it does when another broker takes over.
fn step(state: &mut State, second: i64, running: &[i32], holders: &[i32]) -> Due {
    let holders = holders.iter().copied().collect();
    state.observe(&view(running), &holders, second * 1000);
    *state = State::decode(&state.encode()).unwrap();
    state.due(&view(running), second * 1000, HOUR)
}

const THREE: &[i32] = &[1, 2, 3];
const FOUR: &[i32] = &[1, 2, 3, 4];

#[test]
fn a_new_broker_is_filled_once_after_its_delay_and_a_drained_one_is_left_empty() {
    let state = &mut State::new(OWNER);
    assert_eq!(step(state, 0, THREE, THREE), Due::CheckSkew);
    assert!(matches!(step(state, 1, FOUR, THREE), Due::Wait(_)));
    assert_eq!(step(state, 11, FOUR, THREE), Due::Fill(vec![4]));
    // The first moves do not end the task.
    assert_eq!(step(state, 12, FOUR, FOUR), Due::Fill(vec![4]));
    state.settle_new_brokers();
    assert_eq!(step(state, 13, FOUR, FOUR), Due::CheckSkew);
    for (second, running) in [(14, FOUR), (15, THREE), (99, FOUR)] {
        assert_eq!(step(state, second, running, THREE), Due::CheckSkew);
    }
    assert_eq!(state.drained(&view(FOUR), &BTreeSet::from([1, 2, 3])), [4]);
}

#[test]
fn only_an_unbroken_absence_leads_to_a_repair_and_the_broker_returns_as_a_new_one() {
    let state = &mut State::new(OWNER);
    step(state, 0, THREE, FOUR);
    assert_eq!(step(state, 59, FOUR, FOUR), Due::CheckSkew);
    step(state, 60, THREE, FOUR);
    assert!(matches!(step(state, 119, THREE, FOUR), Due::Wait(_)));
    assert_eq!(step(state, 120, THREE, FOUR), Due::Repair(vec![4]));
    let just_started = state.due(&view(THREE), 120_000, Duration::from_secs(5));
    assert!(matches!(just_started, Due::Wait(_)));
    // The repair starts.
    state.holders.clear();
    assert_eq!(step(state, 130, THREE, THREE), Due::CheckSkew);
    step(state, 140, FOUR, THREE);
    assert_eq!(step(state, 150, FOUR, THREE), Due::Fill(vec![4]));
}

#[test]
fn a_broker_that_is_drained_while_it_is_new_or_down_stays_empty() {
    for running in [FOUR, THREE] {
        let state = &mut State::new(OWNER);
        step(state, 0, FOUR, THREE);
        step(state, 1, running, FOUR);
        step(state, 2, running, THREE);
        assert_eq!(step(state, 99, FOUR, THREE), Due::CheckSkew);
        assert_eq!(state.drained(&view(FOUR), &BTreeSet::from([1, 2, 3])), [4]);
    }
}

#[test]
fn no_repair_starts_with_half_of_the_brokers_down_or_just_after_another_failure() {
    let (state, all) = (&mut State::new(OWNER), &[1, 2, 3, 4, 5]);
    step(state, 0, FOUR, all);
    assert!(matches!(step(state, 60, THREE, all), Due::Wait(_)));
    assert_eq!(step(state, 120, THREE, all), Due::Repair(vec![4, 5]));
    step(state, 121, &[1, 2], FOUR);
    assert!(matches!(step(state, 999, &[1, 2], FOUR), Due::Wait(it) if it.contains("half")));
}

#[test]
fn the_state_survives_its_record_and_another_version_is_refused() {
    let state = State {
        mode: Mode::Paused,
        is_moving: true,
        activity: "a, b: 5%2C".to_owned(),
        last_run: Some((3, "Done.".to_owned())),
        skewed_since: Some(4),
        brokers: [(1, Standing::Empty), (2, Standing::New(5))].into(),
        rates_left: [((2, 1), 99)].into(),
        ..State::new(OWNER)
    };
    assert_eq!(State::decode(&state.encode()).unwrap(), state);
    for text in [
        "version:2,owner:1:7",
        "owner:1:7",
        "version:1,rate:1:2:3",
        "version:1,x",
    ] {
        let decoded = State::decode(text);
        assert!(
            matches!(decoded, Err(BalanceError::UnreadableState(_))),
            "{text}"
        );
    }
}

#[test]
fn the_first_running_broker_takes_over_only_from_an_owner_that_is_gone() {
    let held = |node, epoch| State::new(Owner { node, epoch });
    let claims = |node, mode, state: Option<State>| {
        let mut view = view(&[2, 3]);
        (view.node, view.settings.mode) = (node, mode);
        AutoBalancer::default().may_claim(&view, state.as_ref())
    };
    assert!(claims(2, Mode::On, None) && claims(2, Mode::Paused, Some(held(1, 7))));
    assert!(
        claims(2, Mode::On, Some(held(3, 6))),
        "the owner has restarted"
    );
    assert!(!claims(2, Mode::On, Some(held(3, 7))));
    assert!(!claims(3, Mode::On, None) && !claims(2, Mode::Off, None));
}

#[test]
fn only_the_consequences_of_the_lost_broker_do_not_hold_up_its_repair() {
    let is_harmless = |cause, nodes: &[i32], is_repair| {
        let finding = Finding::new(cause, String::new()).about(nodes.iter().copied());
        gate::is_harmless(&finding, &BTreeSet::from([4]), is_repair)
    };
    assert!(
        is_harmless(Cause::BrokerDown, &[4], false) && is_harmless(Cause::VoterDown, &[4], true)
    );
    assert!(is_harmless(Cause::UnderMinIsr, &[], true));
    assert!(!is_harmless(Cause::UnderReplicated, &[], false));
    assert!(!is_harmless(Cause::UnderReplicated, &[2], true));
    assert!(!is_harmless(Cause::VoterDown, &[2, 4], true));
    assert!(!is_harmless(Cause::QuorumLost, &[4], true));
    for cause in [Cause::BrokerCutOff, Cause::DiskStalled, Cause::StoreFailing] {
        assert!(is_harmless(cause, &[4], true));
        assert!(!is_harmless(cause, &[2, 4], true) && !is_harmless(cause, &[], true));
    }
    assert!(is_harmless(Cause::DeadLetters, &[2], false));
}

#[test]
fn skew_counts_only_if_the_plan_reduces_it() {
    let skewed = |before, after| {
        let (mut plan, mut broker) = (Plan::default(), BrokerChange::default());
        let measure = Measure::Disk;
        [broker.before.skew, broker.after.skew] =
            [before, after].map(|percent| Some(Skew { percent, measure }));
        plan.brokers.insert(3, broker);
        gate::skewed_broker(&plan, 20)
    };
    assert_eq!(
        skewed(-40, 3).as_deref(),
        Some("broker 3 is skewed (-40% disk)")
    );
    assert_eq!([skewed(20, 0), skewed(90, 88)], [None, None]);
}

#[test]
fn a_time_in_the_future_does_not_put_off_a_repair() {
    let state = &mut State::new(OWNER);
    step(state, 3600, THREE, FOUR);
    assert!(matches!(step(state, 0, THREE, FOUR), Due::Wait(_)));
    assert_eq!(step(state, 60, THREE, FOUR), Due::Repair(vec![4]));
}

#[test]
fn a_reopened_broker_is_filled_like_a_new_one() {
    let state = &mut State::new(OWNER);
    for (second, holders) in [(0, FOUR), (1, THREE), (50, THREE)] {
        step(state, second, FOUR, holders);
        state.forget(&[4]);
        assert_eq!(state.due(&view(FOUR), 99_000, HOUR), Due::CheckSkew);
    }
    step(state, 60, FOUR, THREE);
    assert_eq!(step(state, 70, FOUR, THREE), Due::Fill(vec![4]));
}
