//! New and stalled followers.

use std::time::Duration;

use ottla_testkit::world::Cluster;

use crate::{OK, capture};

#[test]
fn a_new_follower_copies_a_log_that_starts_at_any_offset() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    let values = ["a", "b", "c", "d"];
    for start in 0..=4_u8 {
        let topic = &format!("t{start}");
        cluster.create_topic(topic, &[1], &[]);
        for batch in values.chunks(2) {
            assert_eq!(cluster.produce(topic, batch), OK);
        }
        cluster.delete_records(topic, start.into());
        cluster.reassign(topic, &[2]);
        cluster.wait_until("the replica has moved", |it| it.isr(topic) == [2]);
        assert_eq!(cluster.values(2, topic), values[start.into()..]);
    }
}

#[test]
fn a_first_follower_that_stalls_leaves_the_isr_and_both_brokers_say_so() {
    let (lines, _guard) = capture();
    let settings = [
        ("replica.lag.time.max.ms", "2000"),
        ("replica.socket.timeout.ms", "3000"),
    ];
    let mut cluster = Cluster::separate(2, 1, &settings);
    cluster.create_topic("t", &[1], &[]);
    cluster.reassign("t", &[1, 2]);
    cluster.wait_until("it has joined", |it| it.isr("t") == [1, 2]);
    cluster.stall_fetchers(2);
    cluster.produce("t", &["a"]);
    cluster.run_for(Duration::from_secs(40));
    assert_eq!(cluster.isr("t"), [1]);
    let logged = lines.take();
    for text in [
        "broker 2 left because it did not catch up",
        "(t-0) from broker 1 is stalled",
    ] {
        let count = logged.iter().filter(|line| line.contains(text)).count();
        assert_eq!(count, 1, "{text}: {logged:#?}");
    }

    cluster.heal();
    cluster.wait_until("it is back", |it| it.isr("t") == [1, 2]);
    lines.check(&["(t-0) no longer waits for broker 1"]);
}
