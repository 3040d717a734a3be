use super::*;

const BROKER: Registration = (BrokerId(2), BrokerEpoch(7));

/// A `Liveness` whose owner runs every 100 ms.
struct Running {
    liveness: Liveness,
    now_ms: u64,
}

impl Running {
    fn new() -> Self {
        let mut liveness = Liveness::new(1);
        liveness.advance(Mono(0));
        Self {
            liveness,
            now_ms: 0,
        }
    }

    fn after(&mut self, ms: u64) -> &mut Liveness {
        for _ in 0..ms / 100 {
            self.after_pause(100);
        }
        &mut self.liveness
    }

    fn after_pause(&mut self, ms: u64) -> &mut Liveness {
        self.now_ms += ms;
        self.liveness.advance(Mono::from_ms(self.now_ms));
        &mut self.liveness
    }
}

#[test]
fn a_broker_is_silent_only_from_the_response_to_its_heartbeat() {
    let mut it = Running::new();
    it.liveness.heartbeat(BROKER, Offset(10));
    it.liveness.committed(Offset(9));
    assert_eq!(it.after(5000).silent_broker(), None);
    it.liveness.committed(Offset(10));
    assert_eq!(it.after(1300).silent_broker(), None);
    assert_eq!(it.after(100).silent_broker(), Some(BROKER));
}

#[test]
fn a_pause_of_this_node_is_not_the_silence_of_another() {
    let mut it = Running::new();
    it.liveness.follow(BrokerId(1));
    assert_eq!(it.after_pause(60_000).take_silent_leader(), None);
    assert_eq!(it.after(1100).take_silent_leader(), None);
    assert!(it.after(200).take_silent_leader().is_some());
    assert_eq!(it.after(100).take_silent_leader(), None);
}

#[test]
fn only_a_silent_former_leader_is_expected_at_once() {
    let mut it = Running::new();
    it.liveness.follow(BrokerId(1));
    assert_eq!(it.after(300).lead(), None);
    it.liveness.follow(BROKER.0);
    assert_eq!(it.after(1400).lead(), Some(BROKER.0));
    it.liveness.expect_heartbeat(BROKER);
    assert_eq!(it.after(200).silent_broker(), None);
    assert_eq!(it.after(100).silent_broker(), Some(BROKER));
}

#[test]
fn a_broker_that_was_fenced_again_is_kept_out_from_its_return() {
    let mut it = Running::new();
    it.liveness.was_fenced(BROKER);
    assert!(it.liveness.keep_out(BROKER).is_none());
    it.liveness.was_fenced(BROKER);
    assert!(it.after(60_000).keep_out(BROKER).is_some());
    let kept_out = [(); 5].map(|()| it.after(1000).keep_out(BROKER).is_some());
    assert_eq!(kept_out, [true, true, true, true, false]);
    it.liveness.was_fenced(BROKER);
    let restarted = (BROKER.0, BrokerEpoch(8));
    assert!(it.liveness.keep_out(restarted).is_none());
}
