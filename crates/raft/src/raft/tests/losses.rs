use super::*;

fn without_vote() -> Node {
    let mut node = Node::new(&[1, 2, 3], ElectionState::new(LeaderEpoch(3)), log_of(10));
    node.raft.recover_lost_vote();
    node.drain();
    node
}

fn report(node: &mut Node, voter: i32, epoch: i32, leader: Option<i32>) {
    let (id, _) = node.sent_to(voter).unwrap();
    let outcome = Outcome {
        error: ErrorCode::FENCED_LEADER_EPOCH,
        leader: leader.map(BrokerId),
        epoch: LeaderEpoch(epoch),
    };
    let response = Response::Fetch(FetchResponse {
        outcome,
        ..node.empty_answer()
    });
    node.give(Input::Response { id, response });
}

#[test]
fn a_lost_vote_is_not_cast_again() {
    for leader in [None, Some(3)] {
        let mut node = without_vote();
        report(&mut node, 2, 6, Some(2));
        assert!(!node.ask_vote(vote(9, 2, 3, 10)).1);
        assert!(!node.raft.is_follower() && node.persisted.is_empty());
        report(&mut node, 3, 9, leader);
        assert_eq!(node.raft.leader(), leader.map(BrokerId));
        assert!(!node.ask_vote(vote(9, 2, 3, 10)).1);
        assert_eq!(node.ask_vote(vote(10, 2, 3, 10)), GRANTED);
    }
}

#[test]
fn the_epochs_that_a_silent_voter_may_have_used_are_skipped() {
    let mut node = without_vote();
    node.pass(Duration::from_secs(60));
    assert!(node.persisted.is_empty());
    report(&mut node, 2, 6, None);
    assert!(!node.ask_vote(vote(1000, 2, 3, 10)).1);
    assert_eq!(node.ask_vote(vote(100_007, 2, 3, 10)), GRANTED);
}

#[test]
fn a_short_log_votes_as_if_it_were_whole_and_does_not_stand() {
    // The lost records may have added the other voters.
    for voters in [vec![key(1), key(2), key(3)], vec![key(1)]] {
        let mut node = Node::unattached();
        let lost = LostRecords::before(EpochEnd {
            epoch: LeaderEpoch(3),
            end: Offset(10),
        });
        node.raft
            .replace_log(log_of(4), voters, Vec::new(), Some(lost));
        node.pass(Duration::from_secs(60));
        assert!(matches!(node.raft.role, Role::Unattached(_)));
        assert_eq!(node.ask_vote(pre_vote(5, 2, 3, 9)), DENIED);
        assert_eq!(node.ask_vote(vote(6, 2, 3, 9)), DENIED);
        assert_eq!(node.ask_vote(vote(6, 3, 3, 10)), GRANTED);
        node.give(Input::Appended {
            end: Offset(10),
            epoch: LeaderEpoch(3),
        });
        assert!(!node.raft.lacks_records());
    }
}
