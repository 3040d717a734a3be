use ottla_types::Mono;

use super::{
    Name::{Absent, Default as Any, Exact},
    limiter::MAX_BUCKETS,
    *,
};

fn window() -> Window {
    Window::new(11, Duration::from_secs(1))
}

fn limiter(user: Name<'_>, client_id: Name<'_>, quota: f64) -> Limiter<Rate> {
    let (mut limiter, mut limits) = (Limiter::new(window(), 7), Limits::default());
    limits.set(user, client_id, quota);
    limiter.set_limits(limits);
    limiter
}

/// Records an amount, and returns the throttle time in milliseconds.
fn charge(limiter: &mut Limiter<Rate>, ms: u64, (user, id): (&str, &str), amount: f64) -> u128 {
    let now = Mono::from_ms(ms);
    let (quota, rate) = limiter.bucket(now, Client::new(user, id)).unwrap();
    rate.record(now, window(), amount);
    rate.throttle(now, window(), quota, 0.0).as_millis()
}

#[test]
fn a_burst_costs_its_time_less_the_credit() {
    let limiter = &mut limiter(Any, Absent, 90_000.0);
    let alice = ("alice", "c1");
    assert_eq!(charge(limiter, 0, alice, 900_000.0), 0);
    assert_eq!(charge(limiter, 0, alice, 100_000.0), 1111);
    assert_eq!(charge(limiter, 1140, alice, 1000.0), 982);
    assert_eq!(charge(limiter, 10_999, alice, 0.0), 123);
    assert_eq!(charge(limiter, 11_000, alice, 0.0), 0);
}

#[test]
fn a_client_that_sends_whenever_it_may_gets_its_quota() {
    for size in [1000.0, 16_000.0, 50_000.0] {
        let limiter = &mut limiter(Any, Absent, 100_000.0);
        let (mut ms, mut sent) = (0, 0.0);
        while ms < 630_000 {
            sent += if ms >= 30_000 { size } else { 0.0 };
            ms += u64::try_from(charge(limiter, ms, ("a", ""), size))
                .unwrap()
                .max(1);
        }
        let rate = sent / 600.0;
        assert!((90_000.0..110_000.0).contains(&rate), "{size}: {rate}");
    }
}

#[test]
fn the_eight_levels_have_their_precedence_and_sharing() {
    let (alice, c1) = (Exact("alice"), Exact("c1"));
    let levels = [
        (alice, c1, 1.0),
        (alice, Any, 2.0),
        (alice, Absent, 3.0),
        (Any, c1, 4.0),
        (Any, Any, 5.0),
        (Any, Absent, 6.0),
        (Absent, c1, 7.0),
        (Absent, Any, 8.0),
    ];
    for (place, (user, id, quota)) in levels.into_iter().enumerate() {
        let mut limits = Limits::default();
        for (user, id, quota) in &levels[place..] {
            limits.set(*user, *id, *quota);
        }
        let sharers = (
            (user != Absent).then_some("alice"),
            (id != Absent).then_some("c1"),
        );
        assert_eq!(
            limits.find(Client::new("alice", "c1")),
            Some((quota, sharers))
        );
    }
    let mut of_alice = limiter(alice, Any, 1.0);
    assert!(of_alice.bucket(Mono(0), Client::new("bob", "c1")).is_none());
}

#[test]
fn users_share_the_bucket_of_a_client_id() {
    let limiter = &mut limiter(Absent, Any, 1.0);
    assert_eq!(charge(limiter, 0, ("alice", "c1"), 10.0), 0);
    assert_eq!(charge(limiter, 0, ("alice", ""), 10.0), 0);
    assert_eq!(charge(limiter, 0, ("bob", "c1"), 1.0), 1000);
    assert_eq!(charge(limiter, 0, ("bob", ""), 2.0), 2000);
}

#[test]
fn buckets_are_limited_and_expire() {
    let limiter = &mut limiter(Absent, Any, 1.0);
    for id in 0..MAX_BUCKETS + 20 {
        let throttle = charge(limiter, 0, ("alice", &id.to_string()), 1.0);
        assert_eq!(throttle > 0, id >= MAX_BUCKETS + 10);
    }
    assert_eq!(limiter.bucket_count(), MAX_BUCKETS + 1);
    assert_eq!(charge(limiter, 11_000, ("alice", "new"), 1.0), 0);
    assert_eq!(limiter.bucket_count(), 1);
}

#[test]
fn a_token_bucket_is_overdrawn_and_refilled() {
    let (mut bucket, at) = (TokenBucket::default(), Mono::from_ms);
    bucket.take(at(0), 1.0, 20.0);
    assert_eq!(bucket.throttle(at(1000), window(), 1.0).as_millis(), 8000);
    bucket.take(at(9000), 1.0, 1.0);
    assert_eq!(bucket.throttle(at(9000), window(), 1.0).as_millis(), 1000);
    assert!(!bucket.is_idle(at(20_999), window()) && bucket.is_idle(at(21_000), window()));
    // A refund does not fill it beyond its size.
    bucket.take(at(9000), 1.0, -100.0);
    bucket.take(at(9000), 1.0, 12.0);
    assert_eq!(bucket.throttle(at(9000), window(), 1.0).as_millis(), 1000);
}

#[test]
fn a_throttle_that_is_longer_than_the_window_stays_visible() {
    let (at, pause) = (Mono::from_ms, Duration::from_secs(20));
    let mut rate = Rate::default();
    rate.record(at(0), window(), 1.0);
    rate.note_throttle(pause);
    assert!(!rate.is_idle(at(15_000), window()));
    assert_eq!(rate.mean_throttle(at(15_000), window()), pause);
    rate.record(at(20_000), window(), 1.0);
    assert_eq!(rate.mean_throttle(at(30_999), window()), pause);
    assert_eq!(rate.mean_throttle(at(31_000), window()), Duration::ZERO);

    rate.note_throttle(Duration::from_secs(86_400));
    assert!(!rate.is_idle(at(90_999), window()) && rate.is_idle(at(91_000), window()));
}

#[test]
fn a_quota_of_zero_gives_the_longest_throttle() {
    let throttle = |extra| Rate::default().throttle(Mono(0), window(), 0.0, extra);
    assert_eq!(
        (throttle(0.0).as_secs(), throttle(1.0).as_secs()),
        (0, 2_147_483)
    );
}
