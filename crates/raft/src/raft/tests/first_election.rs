use super::*;

fn empty(voters: &[i32], has_peers: bool) -> Node {
    let first = FirstElection::Guarded { has_peers };
    Node::started(voters, ElectionState::default(), LogState::default(), first)
}

/// Lets `seconds` pass, in which `granting` grant every vote and `rejecting` reject it. Returns whether the node leads.
fn run(node: &mut Node, seconds: u64, granting: &[i32], rejecting: &[i32]) -> bool {
    run_with(node, seconds, granting, rejecting, ErrorCode::NONE)
}

/// Like [`run`], where a rejection has the code `error`.
fn run_with(
    node: &mut Node,
    seconds: u64,
    granting: &[i32],
    rejecting: &[i32],
    error: ErrorCode,
) -> bool {
    for _ in 0..seconds * 10 {
        node.pass(Duration::from_millis(100));
        for order in node.take() {
            let Output::Send { id, to, request } = order else {
                continue;
            };
            let is_among =
                |ids: &[i32]| ids.iter().any(|it| to == Destination::Node(BrokerId(*it)));
            let (granted, rejected) = (is_among(granting), is_among(rejecting));
            node.give(
                if matches!(request, Request::Vote(_)) && (granted || rejected) {
                    let outcome = node
                        .raft
                        .outcome(if granted { ErrorCode::NONE } else { error });
                    let response = Response::Vote { outcome, granted };
                    Input::Response { id, response }
                } else {
                    Input::RequestFailed { id }
                },
            );
        }
        if node.raft.is_leader() {
            return true;
        }
    }
    false
}

#[test]
fn all_voters_of_a_new_quorum_begin_at_once() {
    let mut node = empty(&[1, 2, 3], true);
    node.raft.await_all_voters();
    assert!(run(&mut node, 3, &[2, 3], &[]));
}

#[test]
fn a_majority_begins_after_it_has_waited_for_the_others() {
    let mut node = empty(&[1, 2, 3], true);
    assert!(!run(&mut node, 60, &[], &[]));
    assert!(!run(&mut node, 10, &[2], &[]));
    assert!(run(&mut node, 10, &[2], &[]));
}

#[test]
fn a_majority_that_must_await_all_voters_never_begins() {
    let mut node = empty(&[1, 2, 3], true);
    node.raft.await_all_voters();
    assert!(!run(&mut node, 120, &[2], &[]));
    assert!(node.raft.awaits_all_voters());
}

#[test]
fn a_voter_that_has_rejected_the_empty_log_is_awaited() {
    let mut node = empty(&[1, 2, 3], true);
    assert!(!run(&mut node, 5, &[2], &[3]));
    assert!(!run(&mut node, 120, &[2], &[]));
    assert!(run(&mut node, 5, &[2, 3], &[]));
}

#[test]
fn a_voter_with_a_replaced_disk_counts_as_absent() {
    let mut node = empty(&[1, 2, 3], true);
    let error = ErrorCode::INVALID_VOTER_KEY;
    assert!(!run_with(&mut node, 10, &[2], &[3], error));
    assert!(run_with(&mut node, 10, &[2], &[3], error));
}

#[test]
fn an_observer_with_a_log_keeps_all_voters_from_beginning_another() {
    let mut node = empty(&[1, 2, 3], true);
    for _ in 0..20 {
        node.ask_fetch(7, 50, 0);
        assert!(!run(&mut node, 2, &[2, 3], &[]));
        assert_eq!(node.ask_vote(pre_vote(0, 2, 0, 0)), DENIED);
    }
    assert_eq!(node.raft.holder_of_existing_log(), Some(BrokerId(7)));
    assert!(run(&mut node, 15, &[2, 3], &[]));
}

#[test]
fn a_voter_with_a_log_gets_the_vote() {
    let mut node = empty(&[1, 2, 3], true);
    assert_eq!(node.ask_vote(pre_vote(4, 3, 4, 50)), GRANTED);
    assert_eq!(node.ask_vote(vote(5, 3, 4, 50)), GRANTED);
}

#[test]
fn the_only_voter_waits_only_if_it_may_have_peers() {
    assert!(empty(&[1], false).raft.is_leader());
    let mut node = empty(&[1], true);
    assert!(!node.raft.is_leader());
    assert!(run(&mut node, 2, &[], &[]));
}

#[test]
fn the_only_voter_gives_way_to_an_observer_with_a_log() {
    let mut node = empty(&[1], true);
    node.ask_fetch(7, 50, 0);
    assert!(!run(&mut node, 60, &[], &[]));
    assert!(node.raft.would_begin_second_log());
}

#[test]
fn the_only_voter_gives_way_to_the_quorum_of_its_bootstrap_servers() {
    let mut node = empty(&[1], true);
    let id = node.take().into_iter().find_map(|it| match it {
        Output::Send { id, to, .. } => (to == Destination::Bootstrap).then_some(id),
        _ => None,
    });
    let outcome = Outcome {
        error: ErrorCode::FENCED_LEADER_EPOCH,
        leader: Some(BrokerId(2)),
        epoch: LeaderEpoch(EPOCH),
    };
    let response = Response::Fetch(FetchResponse {
        outcome,
        ..node.empty_answer()
    });
    let id = id.expect("a fetch");
    node.give(Input::Response { id, response });
    assert!(!run(&mut node, 60, &[], &[]));
    assert!(node.raft.would_begin_second_log() && node.persisted.is_empty());
}
