//! Impossible start states, and responses from before a start.

use std::panic::catch_unwind;

use super::*;

fn start_with(log: LogState) -> RaftStart {
    RaftStart {
        now: Mono(0),
        local: key(1),
        voters: [1, 2, 3].map(key).into(),
        voter_changes: Vec::new(),
        election: leader_is(2),
        log,
        timing: Timing::default(),
        seed: 3,
    }
}

const fn snapshot(end: i64, epoch: i32) -> SnapshotId {
    SnapshotId {
        end_offset: Offset(end),
        epoch: LeaderEpoch(epoch),
    }
}

fn log(
    offsets: std::ops::Range<i64>,
    epochs: &[[i32; 2]],
    snapshot: Option<SnapshotId>,
) -> LogState {
    let epochs = epochs.iter().map(|[epoch, start]| EpochStart {
        epoch: LeaderEpoch(*epoch),
        start: Offset(i64::from(*start)),
    });
    LogState {
        start: Offset(offsets.start),
        end: Offset(offsets.end),
        epochs: epochs.collect(),
        oldest_snapshot: snapshot,
        latest_snapshot: snapshot,
    }
}

#[test]
fn a_log_that_could_lose_records_is_refused_by_all_constructors() {
    let states = [
        log(0..5, &[], None),
        log(5..5, &[], None),
        log(5..8, &[], Some(snapshot(5, 2))),
        log(0..5, &[[2, 3]], None),
        log(0..5, &[[3, 0], [2, 3]], None),
        log(0..5, &[[1, 0], [2, 3], [3, 2]], None),
        log(0..5, &[[1, 0], [2, 6]], None),
        log(0..0, &[], Some(snapshot(5, 2))),
        log(5..8, &[[1, 5]], Some(snapshot(5, 2))),
        LogState {
            start: Offset(5),
            ..LogState::default()
        },
    ];
    for start in states.map(start_with) {
        assert!(Raft::try_new(start.clone()).is_err(), "{start:?}");
        assert!(catch_unwind(|| Raft::new(start)).is_err());
    }
}

#[test]
fn other_mistakes_are_refused_only_by_try_new() {
    let mistakes: [fn(&mut RaftStart); 9] = [
        |it| it.log = log(5..8, &[[2, 5]], None),
        |it| it.log = log(0..5, &[[1, 0], [2, 5]], None),
        |it| it.election = ElectionState::default(),
        |it| it.local = key(-1),
        |it| it.voters.push(key(2)),
        |it| it.voter_changes.push((Offset(10), vec![key(1)])),
        |it| it.voter_changes.push((Offset(3), Vec::new())),
        |it| it.timing.request_timeout = Duration::ZERO,
        |it| it.timing.fetch_timeout = it.timing.fetch_max_wait,
    ];
    assert!(Raft::try_new(start_with(log_of(10))).is_ok());
    for mistake in mistakes {
        let mut start = start_with(log_of(10));
        mistake(&mut start);
        assert!(Raft::try_new(start.clone()).is_err(), "{start:?}");
        assert!(!Raft::new(start).is_halted());
    }
}

#[test]
fn a_log_state_is_built_from_the_epochs_of_its_records() {
    let build = |snapshot, epochs: &[i32]| {
        LogState::from_epochs(snapshot, epochs.iter().copied().map(LeaderEpoch))
    };
    let after = Some(snapshot(5, 2));
    assert_eq!(build(None, &[]), Ok(LogState::default()));
    assert_eq!(
        build(after, &[2, 2, 4]),
        Ok(log(5..8, &[[2, 5], [4, 7]], after))
    );
    for epochs in [&[3, 2][..], &[1], &[1, 2]] {
        assert!(matches!(
            build(after, epochs),
            Err(StartError::MisplacedEpoch(_))
        ));
    }
}

#[test]
fn a_voter_that_is_listed_twice_counts_once() {
    let election = ElectionState::new(LeaderEpoch(EPOCH));
    let mut node = Node::new(&[1, 1, 2], election, log_of(10));
    node.wait_until_it_asks();
    node.answer_votes(2);
    node.answer_votes(2);
    assert!(node.raft.is_leader());
    assert_eq!(node.raft.high_watermark(), None);
}

#[test]
fn a_voter_with_records_but_without_its_election_state_does_not_vote() {
    let mut node = Node::new(&[1, 2, 3], ElectionState::default(), log_of(10));
    assert!(!node.ask_vote(vote(4, 2, 3, 10)).1);
}

#[test]
fn a_new_seed_or_a_changed_state_gives_other_request_ids() {
    let first = |change: fn(&mut RaftStart)| {
        let mut start = start_with(log_of(10));
        change(&mut start);
        let mut raft = Raft::new(start);
        std::iter::from_fn(|| raft.poll_output()).find_map(|output| match output {
            Output::Send { id, .. } => Some(id.0),
            _ => None,
        })
    };
    let unchanged = first(|_| {}).unwrap();
    for other in [first(|it| it.seed += 1), first(|it| it.log = log_of(11))] {
        assert!(other.unwrap().abs_diff(unchanged) > 1 << 32);
    }
}

#[test]
fn a_late_response_with_a_matching_id_discards_no_record_of_the_current_leader() {
    let (epoch, end) = (LeaderEpoch(3), Offset(4));
    for (diverging, snapshot) in [
        (Some(EpochEnd { epoch, end }), None),
        (None, Some(snapshot(4, 3))),
    ] {
        let mut node = Node::new(
            &[1, 2, 3],
            leader_is(2),
            log(0..10, &[[3, 0], [EPOCH, 4]], None),
        );
        node.answer_fetch(FetchResponse {
            diverging,
            snapshot,
            ..node.empty_answer()
        });
        node.take();
        node.pass(Duration::from_millis(20));
        let next = node.sent_to(2);
        assert!(matches!(next, Some((_, Request::Fetch(it))) if it.offset == Offset(10)));
    }
}

#[test]
fn a_fetch_response_to_another_request_commits_nothing() {
    let mut node = Node::follower();
    node.answer_fetch(FetchResponse {
        snapshot: Some(snapshot(4, 4)),
        ..node.empty_answer()
    });
    let (id, _) = node.sent_to(2).unwrap();
    let response = Response::Fetch(FetchResponse {
        high_watermark: Offset(10),
        ..node.empty_answer()
    });
    node.give(Input::Response { id, response });
    assert_eq!(node.raft.high_watermark(), None);
}

#[test]
fn a_peer_that_names_the_highest_epoch_fails_no_assertion() {
    let mut node = Node::unattached();
    assert_eq!(node.ask_vote(vote(i32::MAX, 2, 3, 10)), GRANTED);
    node.wait_until_it_asks();
    node.answer_votes(3);
    assert_eq!(node.raft.voted_for(), Some(BrokerId(1)));
}

#[test]
fn epochs_that_are_left_over_from_before_the_snapshot_do_not_lower_the_vote() {
    let stale = log(5..5, &[[1, 5]], Some(snapshot(5, 3)));
    let mut node = Node::new(&[1, 2, 3], ElectionState::new(LeaderEpoch(EPOCH)), stale);
    assert_eq!(node.ask_vote(vote(EPOCH, 2, 2, 9)), DENIED);
}
