use super::*;

#[test]
fn a_follower_appends_syncs_and_fetches_on() {
    let mut node = Node::follower();
    let answer = FetchResponse {
        records_from: Some(Offset(10)),
        high_watermark: Offset(11),
        ..node.empty_answer()
    };
    node.answer_fetch(answer);
    let append = node.take().into_iter().find_map(|order| match order {
        Output::AppendFetched { id, at, max_epoch } => Some((id, at, max_epoch)),
        _ => None,
    });
    assert!(matches!(append, Some((_, Offset(10), LeaderEpoch(5)))));
    assert_eq!(node.raft.high_watermark(), Some(Offset(10)));
    let (end, epoch) = (Offset(13), LeaderEpoch(5));
    node.give(Input::Appended { end, epoch });
    assert_eq!(node.raft.high_watermark(), Some(Offset(11)));
    let Some((_, Request::Fetch(next))) = node.sent_to(2) else {
        panic!("no fetch");
    };
    assert_eq!((next.offset, next.last_epoch), (Offset(13), LeaderEpoch(5)));
}

#[test]
fn damaged_records_are_fetched_again_after_a_pause() {
    let mut node = Node::follower();
    let answer = FetchResponse {
        records_from: Some(Offset(10)),
        ..node.empty_answer()
    };
    let (id, _) = node.sent_to(2).unwrap();
    node.answer_fetch(answer);
    node.take();
    node.give(Input::AppendRefused { id });
    assert_eq!(node.sent_to(2), None);
    node.pass(Duration::from_millis(20));
    assert!(matches!(node.sent_to(2), Some((_, Request::Fetch(_)))));
}

#[test]
fn a_diverging_follower_truncates_but_never_what_is_committed() {
    let mut node = Node::follower();
    let answer = |node: &Node, end| FetchResponse {
        diverging: Some(EpochEnd {
            epoch: LeaderEpoch(3),
            end: Offset(end),
        }),
        ..node.empty_answer()
    };
    let diverging = answer(&node, 8);
    node.answer_fetch(diverging);
    assert!(node.take().contains(&Output::Truncate { to: Offset(8) }));
    node.give(Input::Truncated { end: Offset(8) });
    let committed = FetchResponse {
        high_watermark: Offset(8),
        ..node.empty_answer()
    };
    node.answer_fetch(committed);
    assert_eq!(node.raft.high_watermark(), Some(Offset(8)));
    let diverging = answer(&node, 7);
    node.answer_fetch(diverging);
    let fault = Fault::TruncationBelowHighWatermark {
        to: Offset(7),
        high_watermark: Offset(8),
    };
    assert_eq!(node.take().last(), Some(&Output::Fault(fault)));
    assert!(node.raft.is_halted());
    assert_eq!(node.raft.next_deadline(), None);
}

#[test]
fn a_follower_far_behind_loads_a_snapshot() {
    let mut node = Node::follower();
    let snapshot = SnapshotId {
        end_offset: Offset(50),
        epoch: LeaderEpoch(4),
    };
    let answer = FetchResponse {
        snapshot: Some(snapshot),
        ..node.empty_answer()
    };
    node.answer_fetch(answer);
    for (position, length) in [(0, 60), (60, 40)] {
        let (id, request) = node.sent_to(2).unwrap();
        assert!(
            matches!(&request, Request::FetchSnapshot(part) if part.position == position),
            "{request:?}"
        );
        let part = FetchSnapshotResponse {
            outcome: node.raft.outcome(ErrorCode::NONE),
            snapshot,
            size: 100,
            position,
            length,
        };
        node.take();
        node.give(Input::Response {
            id,
            response: Response::FetchSnapshot(part),
        });
        assert_eq!(
            node.take(),
            [Output::StoreSnapshotPart {
                id,
                snapshot,
                position
            }]
        );
        let position = position + length;
        node.give(Input::SnapshotPartStored { snapshot, position });
    }
    assert_eq!(node.take(), [Output::InstallSnapshot { snapshot }]);
    node.give(Input::SnapshotInstalled {
        snapshot,
        voters: None,
    });
    assert_eq!(node.raft.high_watermark(), Some(Offset(50)));
    let Some((_, Request::Fetch(next))) = node.sent_to(2) else {
        panic!("no fetch");
    };
    assert_eq!((next.offset, next.last_epoch), (Offset(50), LeaderEpoch(4)));
}

#[test]
fn a_leader_that_is_announced_is_followed() {
    let begin = |epoch, leader| {
        Request::BeginQuorumEpoch(BeginQuorumEpochRequest {
            leader: BrokerId(leader),
            epoch: LeaderEpoch(epoch),
            voter: None,
        })
    };
    let error = |answer: Option<Response>| answer.unwrap().outcome().error;
    let mut node = Node::unattached();
    assert_eq!(error(node.ask(begin(4, 2))), ErrorCode::FENCED_LEADER_EPOCH);
    assert_eq!(error(node.ask(begin(5, 2))), ErrorCode::NONE);
    assert_eq!(node.raft.leader(), Some(BrokerId(2)));
    assert!(matches!(node.sent_to(2), Some((_, Request::Fetch(_)))));
    // Two leaders of one epoch cannot be: the first stands, the operator is told.
    assert_eq!(
        error(node.ask(begin(5, 3))),
        ErrorCode::UNKNOWN_SERVER_ERROR
    );
    assert_eq!(node.raft.leader(), Some(BrokerId(2)));
    let faults = node.take().into_iter();
    assert_eq!(
        faults
            .filter(|order| matches!(order, Output::Fault(_)))
            .count(),
        1
    );
}

#[test]
fn an_observer_finds_the_leader_and_never_asks_for_votes() {
    let mut node = Node::new(
        &[2, 3],
        ElectionState::new(LeaderEpoch(0)),
        LogState::default(),
    );
    let asked = if node.sent_to(2).is_some() { 2 } else { 3 };
    let (id, request) = node.sent_to(asked).unwrap();
    assert!(matches!(request, Request::Fetch(_)));
    node.take();
    let outcome = Outcome {
        error: ErrorCode::FENCED_LEADER_EPOCH,
        leader: Some(BrokerId(2)),
        epoch: LeaderEpoch(7),
    };
    let refused = FetchResponse {
        outcome,
        ..node.empty_answer()
    };
    node.give(Input::Response {
        id,
        response: Response::Fetch(refused),
    });
    assert_eq!(node.raft.leader(), Some(BrokerId(2)));
    for _ in 0..100 {
        node.pass(Duration::from_millis(100));
        assert_eq!(node.raft.epoch(), LeaderEpoch(7));
    }
    let orders = node.take();
    let all_fetch = orders.iter().all(|order| match order {
        Output::Send { request, .. } => matches!(request, Request::Fetch(_)),
        _ => true,
    });
    assert!(all_fetch);

    let lost = Node::new(&[], ElectionState::default(), LogState::default());
    assert!(matches!(
        lost.orders.last(),
        Some(Output::Send {
            to: Destination::Bootstrap,
            ..
        })
    ));
}

#[test]
fn a_high_watermark_from_before_the_epoch_of_the_leader_is_not_caught_up_with() {
    let mut node = Node::follower();
    let stale = FetchResponse {
        records_from: Some(Offset(10)),
        high_watermark: Offset(4),
        ..node.empty_answer()
    };
    node.answer_fetch(stale);
    let (end, epoch) = (Offset(11), LeaderEpoch(EPOCH));
    node.give(Input::Appended { end, epoch });
    assert!(!node.raft.is_caught_up());
    let current = FetchResponse {
        high_watermark: end,
        ..node.empty_answer()
    };
    node.answer_fetch(current);
    assert!(node.raft.is_caught_up());
}

#[test]
fn a_truncation_inside_a_committed_batch_is_a_fault() {
    let mut node = Node::follower();
    let committed = FetchResponse {
        high_watermark: Offset(8),
        ..node.empty_answer()
    };
    node.answer_fetch(committed);
    let diverging = FetchResponse {
        diverging: Some(EpochEnd {
            epoch: LeaderEpoch(3),
            end: Offset(8),
        }),
        ..node.empty_answer()
    };
    node.answer_fetch(diverging);
    node.give(Input::Truncated { end: Offset(7) });
    let fault = Fault::TruncationBelowHighWatermark {
        to: Offset(7),
        high_watermark: Offset(8),
    };
    assert!(node.take().contains(&Output::Fault(fault)));
}
