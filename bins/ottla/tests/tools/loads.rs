//! A load with `ottla produce` is complete, or names the lines that are not written.

use std::io::Write as _;

use ottla_test_wait as wait;

use crate::{
    daily::{Running, await_line, lines, produce},
    replicas::tool,
    server::cluster::Cluster,
};

fn stored(cluster: &Cluster) -> String {
    tool(cluster, "consume t --until-end").ok()
}

#[test]
fn refused_lines_are_named_and_blank_ones_are_harmless() {
    let cluster = Cluster::start(1);
    tool(&cluster, "topics create t -p 1").ok();
    let large = "x".repeat(2 << 20);
    let ran = produce(
        &cluster,
        "t --key-separator :",
        &format!("a:1\n\nb:{large}\nc:3\n\n"),
    );
    assert!(
        ran.code == Some(1)
            && ran.err.contains("Line 3 was refused")
            && !ran.err.contains("again from"),
        "{ran:?}"
    );
    let ran = produce(&cluster, "t --key-separator :", "d:4\nno key\ne:5\n");
    assert!(
        ran.code == Some(1) && ran.err.contains("again from line 2."),
        "{ran:?}"
    );
    assert_eq!(stored(&cluster), "1\n3\n4\n");
    let ran = produce(&cluster, "t --key-separator :", "f:6\rg:7\nno key\n");
    assert!(ran.err.contains("carriage returns"), "{ran:?}");
}

#[test]
fn a_load_outlasts_an_outage_or_names_where_it_stopped() {
    let cluster = Cluster::start(3);
    tool(&cluster, "topics create t --replica-assignment 3").ok();
    let start = |options: &str, first: &str, expected: &str| {
        let mut load = Running::start(&cluster, &format!("produce t --timeout 0 {options}"));
        writeln!(load.0.stdin.as_mut().unwrap(), "{first}").unwrap();
        wait::retry(|| {
            Some(stored(&cluster))
                .filter(|it| it == expected)
                .ok_or_else(|| "the line is missing".to_owned())
        });
        load
    };
    let mut patient = start("", "a", "a\n");
    let mut hasty = start("--command-property delivery.timeout.ms=6000", "b", "a\nb\n");
    cluster.control("kill 3");
    for (load, line) in [(&mut patient, "c"), (&mut hasty, "d")] {
        writeln!(load.0.stdin.as_mut().unwrap(), "{line}").unwrap();
    }
    // Its input is still open.
    await_line(&mut lines(&mut hasty.0.stderr), "again from line 2.");
    assert_eq!(hasty.0.wait().unwrap().code(), Some(1));
    let mut err = lines(&mut patient.0.stderr);
    await_line(&mut err, "Waiting for ");
    cluster.control("restart 3");
    assert_eq!(patient.0.wait().unwrap().code(), Some(0));
    assert_eq!(stored(&cluster), "a\nb\nc\n");
}

#[test]
fn a_large_load_keeps_its_order_and_its_line_numbers() {
    let cluster = Cluster::start(1);
    let values = String::from_iter((1..=20_000).map(|number| format!("{number:0200}\n")));
    let input = String::from_iter(values.lines().map(|value| format!("k:{value}\r\n")));
    // Batches that grew beyond the topic's limit would be split, with a warning.
    for (topic, limit, codec) in [("plain", 40_000, "none"), ("packed", 1 << 20, "zstd")] {
        let create = format!("topics create {topic} -p 1 --config max.message.bytes={limit}");
        tool(&cluster, &create).ok();
        let options = format!("{topic} --key-separator : --compression-codec {codec}");
        let ran = produce(&cluster, &options, &format!("{input}no key\n"));
        assert!(
            ran.code == Some(1)
                && ran.err.contains("again from line 20001.")
                && !ran.err.contains("MESSAGE_TOO_LARGE"),
            "{ran:?}"
        );
        assert!(tool(&cluster, &format!("consume {topic} --until-end")).ok() == values);
    }
}

#[test]
fn an_invalid_record_takes_no_more_than_a_small_batch_with_it() {
    let cluster = Cluster::start(1);
    tool(
        &cluster,
        "topics create t -p 1 --config cleanup.policy=compact",
    )
    .ok();
    let line = |number| match number {
        15_000 => "{\"value\":\"no key\"}\n".to_owned(),
        _ => format!("{{\"key\":\"{number}\",\"value\":\"{number:0100}\"}}\n"),
    };
    let ran = produce(
        &cluster,
        "t --input json",
        &String::from_iter((1..=20_000).map(line)),
    );
    let count = stored(&cluster).lines().count();
    assert!(
        ran.code == Some(1) && (19_700..20_000).contains(&count),
        "{count}: {ran:?}"
    );
}

#[test]
fn values_that_are_decoded_on_several_threads_keep_their_order() {
    let cluster = Cluster::start(1);
    tool(&cluster, "topics create t -p 1").ok();
    let numbers = String::from_iter((0..30_000).map(|number| format!("{number}\n")));
    produce(&cluster, "t --value-format long", &numbers).ok();
    assert!(tool(&cluster, "consume t --until-end --value-format long").ok() == numbers);
    let matches = tool(&cluster, "search t --value-format long --regex ^2999.$").ok();
    assert_eq!(matches.lines().count(), 10, "{matches}");
}
