//! Histories as text, with the anomalies that must be found in them.
//!
//! A case begins with a title. Its other lines are events, or, after `=`, expected anomalies. `/1` selects partition 1
//! instead of 0, and `t1` transaction 1. Each event is a millisecond after the one before; `at 500` sets the time.
//! `log 1 a ~b _ c hw=2` is the final content of the replica on node 1: `~b` is aborted, `_` is an offset without a
//! record, `hw` the high watermark. `@5` sets the offset of the next record.

use std::{sync::Arc, time::Duration};

use ottla_types::{Mono, TopicPartition};

use super::{Event, History, Peace, Record, Replica};

const BAD: &str = include_str!("tests/bad.txt");
const GOOD: &str = include_str!("tests/good.txt");

#[test]
fn anomalies_are_found() {
    let cases = BAD.split("\n\n").filter(|case| !case.trim().is_empty());
    let wrong: Vec<String> = cases.clone().filter_map(unexpected_anomalies).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
    assert!(cases.count() >= 60);
}

#[test]
fn consistent_histories_have_no_anomalies() {
    let cases = GOOD.split("\n\n").filter(|case| !case.trim().is_empty());
    let wrong: Vec<String> = cases.filter_map(unexpected_anomalies).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

/// The anomalies of a case, if they are not the expected ones.
fn unexpected_anomalies(case: &str) -> Option<String> {
    let lines = case.lines().filter(|line| !line.is_empty());
    let (verdicts, script): (Vec<&str>, Vec<&str>) = lines.partition(|line| line.starts_with('='));
    let expected: Vec<&str> = verdicts.iter().map(|line| line[1..].trim()).collect();
    let mut history = History::default();
    let mut now = Mono(0);
    for command in script[1..].join(";").split(';') {
        now = now + Duration::from_millis(1);
        carry_out(&mut history, &mut now, command);
    }
    let found: Vec<String> = history.check().iter().map(ToString::to_string).collect();
    (found != expected).then(|| format!("{case}\n! {}", found.join("\n! ")))
}

fn carry_out(history: &mut History, now: &mut Mono, command: &str) {
    let words = command.split_whitespace();
    let (options, words): (Vec<&str>, Vec<&str>) = words.partition(|word| {
        let rest = word.strip_prefix(['/', 't']);
        rest.is_some_and(|rest| rest.parse::<u32>().is_ok())
    });
    let option = |sign| options.iter().find_map(|word| word.strip_prefix(sign));
    let index: i32 = option('/').map_or(0, |index| index.parse().expect("a number"));
    let partition = TopicPartition::new(Arc::from("t"), index);
    let transaction = option('t').map(|id| id.parse().expect("a number"));
    let text = |place: usize| words[place].to_owned();
    let number = |place: usize| words[place].parse::<i64>().expect("a number");
    let id = |place: usize| words[place].parse::<u32>().expect("an id");
    let event = match words[0] {
        "at" => return *now = Mono::from_ms(id(1).into()),
        "peace" => {
            return history.had_peace(Peace {
                from: Mono::from_ms(id(1).into()),
                until: Mono::from_ms(id(2).into()),
                patience: Duration::from_millis(id(3).into()),
            });
        }
        "log" => return history.keep(partition, replica(id(1), &words[2..])),
        "send" => Event::Send {
            producer: id(1),
            partition,
            value: text(2),
            transaction,
        },
        "ack" => Event::Acknowledged {
            value: text(1),
            offset: number(2),
        },
        end @ ("commit" | "abort") => Event::End {
            transaction: id(1),
            commits: end == "commit",
        },
        "ended" => Event::Ended { transaction: id(1) },
        "seek" => Event::Seek {
            reader: id(1),
            partition,
            offset: number(2),
        },
        read @ ("read" | "isolated") => Event::Read {
            reader: id(1),
            partition,
            offset: number(2),
            value: text(3),
            is_isolated: read == "isolated",
        },
        "subscribe" => Event::Subscribe {
            group: id(1),
            partition,
        },
        "assign" => Event::Assigned {
            group: id(1),
            generation: words[2].parse().expect("a generation"),
            member: id(3),
            partition,
        },
        "store" => Event::Commit {
            group: id(1),
            partition,
            offset: number(2),
            transaction,
        },
        "stored" => Event::Committed {
            group: id(1),
            partition,
            offset: number(2),
        },
        "kept" => Event::OffsetFetched {
            group: id(1),
            partition,
            offset: number(2),
        },
        other => panic!("no event: {other}"),
    };
    history.note(*now, event);
}

fn replica(node: u32, words: &[&str]) -> Replica {
    let mut replica = Replica {
        node,
        ..Replica::default()
    };
    let mut high_watermark = None;
    let mut last_stable = None;
    for word in words {
        if let Some(offset) = word.strip_prefix("hw=") {
            high_watermark = offset.parse().ok();
        } else if let Some(offset) = word.strip_prefix("lso=") {
            last_stable = offset.parse().ok();
        } else if let Some(offset) = word.strip_prefix('@') {
            replica.end = offset.parse().expect("an offset");
            replica.start = replica.end;
        } else {
            if *word != "_" {
                let record = Record {
                    value: word.trim_start_matches('~').to_owned(),
                    is_aborted: word.starts_with('~'),
                };
                replica.records.push((replica.end, record));
            }
            replica.end += 1;
        }
    }
    replica.high_watermark = high_watermark.unwrap_or(replica.end);
    replica.last_stable = last_stable.unwrap_or(replica.high_watermark);
    replica
}
