//! The copy of a waiting topic.

use ottla_client::{Isolation, TopicPartition};
use ottla_test_wait as wait;

use crate::side::{Side, TOPIC, pair};

/// Links a source whose waiting topic has delivered `a`, and holds `b` back for a day.
fn linked() -> (Side, Side) {
    let (source, target) = pair();
    source.tool("topics --create --topic later --deliver-to t --delay 0s");
    source.try_write("later", "a=1").unwrap();
    await_delivered(&source, "a=1");
    source.tool("topics --set --topic later --config ottla.delivery.delay.ms=86400000");
    await_status(&source, "86400000");
    source.try_write("later", "b=1").unwrap();
    target.link(&source, "");
    [TOPIC, "later"]
        .iter()
        .for_each(|it| target.catch_up(&source, it));
    await_status(&target, r#""state":"inactive","waiting":1"#);
    (source, target)
}

#[track_caller]
fn await_status(side: &Side, text: &str) {
    wait::retry(|| {
        let (_, output) = side.try_tool("topics --describe --topic later --output json");
        let dense: String = output.split_whitespace().collect();
        dense.contains(text).then_some(()).ok_or(output)
    });
}

#[track_caller]
fn await_delivered(side: &Side, words: &str) {
    wait::retry(|| {
        let read = side.read_partition(
            &TopicPartition::new(TOPIC, 0),
            Isolation::ReadCommitted,
            false,
        );
        let is_equal = read
            .iter()
            .map(|it| it.split_once(':').unwrap().1)
            .eq(words.split(' '));
        is_equal.then_some(()).ok_or_else(|| read.join(" "))
    });
}

#[test]
fn after_a_promote_only_the_copy_delivers() {
    let (source, target) = linked();
    for topic in [TOPIC, "later"] {
        target.refuses(
            &format!("--promote --topics {topic} --execute"),
            "promote both topics together",
        );
    }
    target.mirrors("--promote --execute");
    for side in [&source, &target] {
        side.tool("topics --set --topic later --config ottla.delivery.delay.ms=0");
    }
    await_delivered(&target, "a=1 b=1");
    await_status(&target, r#""possibleRepeats":0"#);
    await_status(&source, r#""state":"inactive","waiting":1"#);
    await_delivered(&source, "a=1");
}

#[test]
fn a_failover_marks_and_counts_the_records_that_it_may_repeat() {
    let (source, target) = linked();
    target.mirrors("--pause");
    for side in [&source, &target] {
        side.tool("topics --set --topic later --config ottla.delivery.delay.ms=0");
    }
    await_delivered(&source, "a=1 b=1");
    let stopped = target.mirrors("--stop --execute --accept-loss");
    assert!(
        stopped.contains("later delivers to t once it is open"),
        "{stopped}"
    );
    await_delivered(&target, "a=1 b=1");
    target.try_write("later", "c=1").unwrap();
    await_delivered(&target, "a=1 b=1 c=1");
    await_status(&target, r#""possibleRepeats":1"#);
    let headers =
        target.tool("console-consumer --topic t --from-beginning --max-messages 3 --format %h");
    let marks = headers
        .lines()
        .take(3)
        .map(|it| it.contains("ottla.deliver.repeat"));
    assert_eq!(Vec::from_iter(marks), [false, true, false], "{headers}");
}
