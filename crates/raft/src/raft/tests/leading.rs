use super::*;

#[test]
fn is_elected_by_a_majority_and_commits_in_its_own_epoch() {
    let mut node = Node::unattached();
    node.wait_until_it_asks();
    let (_, request) = node.sent_to(2).unwrap();
    let Request::Vote(asked) = request else {
        panic!("{request:?}");
    };
    assert!(asked.pre_vote);
    assert_eq!(asked.epoch, LeaderEpoch(5));
    node.answer_votes(2);
    assert_eq!(node.raft.epoch(), LeaderEpoch(6));
    assert!(!node.raft.is_leader());
    node.answer_votes(3);
    assert!(node.raft.is_leader());
    assert_eq!(node.raft.append_epoch(), Some(LeaderEpoch(6)));
    let became = Output::BecameLeader {
        epoch: LeaderEpoch(6),
        epoch_start: Offset(10),
    };
    assert!(node.take().contains(&became));

    // A majority holds the records of epoch 3: that alone commits nothing.
    let answer = node.ask_fetch(2, 10, 3).unwrap();
    assert_eq!(answer.records_from, Some(Offset(10)));
    assert_eq!(answer.high_watermark, Offset::NONE);
    assert_eq!(node.raft.high_watermark(), None);
    // Once the leader's own first record is committed, all records before it are, too.
    assert_eq!(node.ask_fetch(2, 11, 6), None);
    assert_eq!(node.raft.high_watermark(), Some(Offset(11)));
    assert!(node.take().contains(&Output::HighWatermark(Offset(11))));
    let replicas = node.raft.replicas(node.now);
    let ends: Vec<_> = replicas.iter().map(|replica| replica.log_end).collect();
    assert_eq!(ends, [Some(Offset(11)), Some(Offset(11)), None]);
}

#[test]
fn a_fetch_waits_for_records_the_watermark_or_its_time() {
    let mut node = Node::leader();
    assert_eq!(node.ask_fetch(2, 11, 6), None);
    let parked = RequestToken(node.token);
    let (end, epoch) = (Offset(12), LeaderEpoch(6));
    node.give(Input::Appended { end, epoch });
    let Some(Response::Fetch(answer)) = node.answer_to(parked) else {
        panic!("still parked");
    };
    assert_eq!(answer.records_from, Some(Offset(11)));
    assert_eq!(answer.high_watermark, Offset(11));

    // A fetch that would learn nothing new is answered when its time is over.
    let request = FetchRequest {
        replica: key(3),
        epoch: LeaderEpoch(6),
        offset: Offset(12),
        last_epoch: LeaderEpoch(6),
        high_watermark: Some(Offset(12)),
        max_wait: Duration::from_millis(500),
    };
    assert_eq!(node.ask(Request::Fetch(request)), None);
    let parked = RequestToken(node.token);
    node.pass(Duration::from_millis(499));
    assert_eq!(node.answer_to(parked), None);
    node.pass(Duration::from_millis(1));
    assert!(node.answer_to(parked).is_some());
}

#[test]
fn tells_a_follower_where_it_diverges() {
    let mut node = Node::leader();
    let diverging = |answer: Option<FetchResponse>| answer.unwrap().diverging;
    let end = |epoch, end| {
        Some(EpochEnd {
            epoch: LeaderEpoch(epoch),
            end: Offset(end),
        })
    };
    assert_eq!(diverging(node.ask_fetch(3, 12, 5)), end(3, 10));
    assert_eq!(diverging(node.ask_fetch(3, 12, 3)), end(3, 10));
    assert_eq!(diverging(node.ask_fetch(3, 7, 3)), None);
}

#[test]
fn a_leader_that_hands_over_names_its_successor_first() {
    let mut node = Node::leader();
    node.ask_fetch(3, 10, 3);
    node.take();
    node.raft.hand_over(node.now, BrokerId(2));
    node.drain();
    assert!(!node.raft.is_leader());
    let successors = node.take().into_iter().find_map(|order| match order {
        Output::Send {
            request: Request::EndQuorumEpoch(end),
            ..
        } => Some(end.preferred),
        _ => None,
    });
    assert_eq!(successors, Some(vec![key(2), key(3)]));
}

#[test]
fn a_leader_without_a_majority_resigns_and_names_successors() {
    let mut node = Node::leader();
    node.ask_fetch(3, 10, 3);
    node.take();
    for _ in 0..29 {
        node.pass(Duration::from_millis(100));
    }
    assert!(node.raft.is_leader());
    node.pass(Duration::from_millis(100));
    assert!(!node.raft.is_leader());
    assert_eq!(node.raft.append_epoch(), None);
    let orders = node.take();
    let epoch = LeaderEpoch(6);
    assert!(orders.contains(&Output::Resigned { epoch }));
    let successors = orders.iter().find_map(|order| match order {
        Output::Send {
            request: Request::EndQuorumEpoch(end),
            ..
        } => Some(end.preferred.clone()),
        _ => None,
    });
    assert_eq!(successors, Some(vec![key(3), key(2)]));
    let refused = node.ask_fetch(2, 10, 3).unwrap();
    assert_eq!(refused.outcome.error, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    // The node never leads this epoch again.
    node.pass(Duration::from_secs(2));
    assert_eq!(node.raft.epoch(), LeaderEpoch(7));
    assert_eq!(node.raft.leader(), None);
}

#[test]
fn parked_fetches_are_answered_when_leadership_is_lost() {
    let mut node = Node::leader();
    assert_eq!(node.ask_fetch(2, 11, 6), None);
    let parked = RequestToken(node.token);
    node.ask_vote(vote(9, 3, 8, 50));
    let Some(Response::Fetch(answer)) = node.answer_to(parked) else {
        panic!("still parked");
    };
    assert_eq!(answer.outcome.error, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(answer.outcome.epoch, LeaderEpoch(9));
}

#[test]
fn a_leader_that_removed_itself_leaves_once_that_is_committed() {
    let mut node = Node::leader();
    let (end, epoch) = (Offset(12), LeaderEpoch(6));
    node.give(Input::Appended { end, epoch });
    let offset = Offset(11);
    let voters = vec![key(2), key(3)];
    node.give(Input::VotersAppended { offset, voters });
    node.ask_fetch(2, 12, 6);
    assert!(node.raft.is_leader());
    node.ask_fetch(3, 12, 6);
    assert!(!node.raft.is_leader());
    assert_eq!(node.raft.high_watermark(), Some(Offset(12)));
}

#[test]
fn a_queued_response_offers_no_records_that_a_snapshot_has_replaced() {
    let mut node = Node::leader();
    node.ask_fetch(2, 11, 6);
    let request = Request::Fetch(FetchRequest {
        replica: key(3),
        epoch: node.raft.epoch(),
        offset: Offset(5),
        last_epoch: LeaderEpoch(3),
        high_watermark: None,
        max_wait: Duration::ZERO,
    });
    let token = RequestToken(99);
    node.raft
        .handle(node.now, Input::Request { token, request });
    let snapshot = Some(SnapshotId {
        end_offset: Offset(11),
        epoch: LeaderEpoch(6),
    });
    node.give(Input::SnapshotsChanged {
        log_start: Offset(11),
        oldest: snapshot,
        latest: snapshot,
    });
    let answer = node.answer_to(token);
    assert!(matches!(answer, Some(Response::Fetch(it)) if it.records_from.is_none()));
}
