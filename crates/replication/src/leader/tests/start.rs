//! Start states with omitted or contradictory parts.

use super::*;
use crate::{Follower, FollowerStart};

fn three() -> LeaderStart {
    LeaderStart {
        local: A,
        replicas: vec![A, B, C],
        isr: vec![A, B, C],
        settings: Settings {
            min_insync_replicas: 2,
            ..kafka()
        },
        ..LeaderStart::default()
    }
}

#[test]
fn a_wrong_start_is_refused_or_acknowledges_nothing_alone() {
    let mistakes: [fn(&mut LeaderStart); 11] = [
        |it| it.replicas.clear(),
        |it| it.replicas.truncate(1),
        |it| (it.replicas, it.isr) = (Vec::new(), vec![A]),
        |it| it.isr.clear(),
        |it| it.isr = vec![A, A],
        |it| it.isr = vec![B, C],
        |it| it.local = BrokerId::NONE,
        |it| it.synced_end = Offset(1),
        |it| it.high_watermark = Offset(1),
        |it| it.leader_epoch = LeaderEpoch::NONE,
        |it| it.settings.min_insync_replicas = 0,
    ];
    assert!(Leader::try_new(three()).is_ok());
    for mistake in mistakes {
        let mut start = three();
        mistake(&mut start);
        assert!(Leader::try_new(start.clone()).is_err(), "{start:?}");
        let mut leader = Leader::new(start);
        leader.appended(Offset(10), true);
        leader.wait(RequestToken(1), Offset(10));
        assert_eq!(leader.completed(), [], "{leader:?}");
    }
}

#[test]
fn a_member_that_is_missing_from_the_replicas_is_awaited() {
    let changes: [fn(&mut Leader); 2] = [
        |it| _ = it.isr_changed(&[A, B, C], 1),
        |it| {
            let (leader_epoch, replicas, isr) = (LeaderEpoch(0), vec![A, B], vec![A, B, C]);
            it.update(
                Mono(0),
                &LeaderUpdate {
                    leader_epoch,
                    partition_epoch: 1,
                    replicas,
                    isr,
                },
            );
        },
    ];
    for change in changes {
        let (replicas, isr) = (vec![A, B], vec![A, B]);
        let mut leader = Leader::new(LeaderStart {
            replicas,
            isr,
            ..three()
        });
        change(&mut leader);
        leader.appended(Offset(10), true);
        assert_eq!(leader.follower_fetched(Mono(0), fetch(B, 10)), Ok(None));
        assert_eq!(
            leader.follower_fetched(Mono(0), fetch(C, 10)),
            Ok(Some(Offset(10)))
        );
    }
}

#[test]
fn without_a_start_time_followers_get_their_whole_lag_time() {
    let mut leader = Leader::new(three());
    assert_eq!(leader.propose_isr(Mono::from_ms(60_000)), None);
    assert_eq!(leader.propose_isr(Mono::from_ms(90_000)), None);
    assert_eq!(
        members(&leader.propose_isr(Mono::from_ms(90_001)).unwrap()),
        [1]
    );
}

#[test]
fn a_follower_is_eligible_until_the_caller_says_otherwise() {
    let joined = |prepare: fn(&mut Leader)| {
        let mut leader = Leader::new(LeaderStart {
            isr: vec![A],
            ..three()
        });
        prepare(&mut leader);
        for broker in [B, C] {
            leader.follower_fetched(Mono(1), fetch(broker, 0)).unwrap();
        }
        leader.propose_isr(Mono(1)).as_ref().map(members)
    };
    assert_eq!(joined(|_| {}), Some(vec![1, 2, 3]));
    assert_eq!(
        joined(|it| _ = it.eligibility_changed(B, None)),
        Some(vec![1, 3])
    );
    assert_eq!(joined(Leader::require_registrations), None);
}

#[test]
fn a_follower_with_a_contradictory_log_is_refused() {
    let start = FollowerStart {
        leader: A,
        leader_epoch: LeaderEpoch(2),
        log_start: Offset(0),
        log_end: Offset(5),
        synced_end: Offset(5),
        last_epoch: LeaderEpoch(1),
        high_watermark: Offset(3),
        sync_before_fetch: true,
    };
    assert!(Follower::try_new(start).is_ok());
    for wrong in [
        FollowerStart {
            last_epoch: LeaderEpoch::NONE,
            ..start
        },
        FollowerStart {
            log_start: Offset(6),
            ..start
        },
        FollowerStart {
            synced_end: Offset(6),
            ..start
        },
        FollowerStart {
            high_watermark: Offset(6),
            ..start
        },
    ] {
        assert!(Follower::try_new(wrong).is_err(), "{wrong:?}");
    }
}
