//! Messages encoded by Apache Kafka: each is decoded to the expected value and encoded to the same
//! bytes again, and damaged ones cause errors, never a panic.

use std::io::Read as _;

use flate2::read::GzDecoder;
use ottla_protocol::broker::{RecodeError, recode};
use serde_json::Value;

use crate::vectors;

pub(crate) const API: &[u8] = include_bytes!("../golden/api.jsonl.gz");
const PERSISTED: &[u8] = include_bytes!("../golden/persisted.jsonl.gz");

fn text(archive: &[u8]) -> String {
    let mut text = String::new();
    GzDecoder::new(archive).read_to_string(&mut text).unwrap();
    text
}

fn check(archive: &[u8], expected_count: usize) {
    let text = text(archive);
    assert_eq!(text.lines().count(), expected_count);
    let failed: Vec<String> = text
        .lines()
        .enumerate()
        .filter_map(|(index, line)| {
            let difference = vectors::check_line(line).err()?;
            Some(format!("{}: {difference}", index + 1))
        })
        .collect();
    assert!(
        failed.is_empty(),
        "{} differ, first:\n{}",
        failed.len(),
        failed[..failed.len().min(12)].join("\n")
    );
}

#[test]
fn api_messages_have_the_bytes_and_values_of_apache_kafka() {
    check(API, 2500);
}

#[test]
fn stored_records_have_the_bytes_and_values_of_apache_kafka() {
    check(PERSISTED, 1049);
}

#[test]
fn a_line_that_differs_is_reported_with_the_difference() {
    let right =
        r#"{"message":"HeartbeatResponse","version":0,"hex":"001b","value":{"errorCode":27}}"#;
    assert_eq!(vectors::check_line(right), Ok(()));
    for (from, to, difference) in [
        (
            "27",
            "28",
            "HeartbeatResponse v0: the value at `/errorCode` is 27 instead of 28",
        ),
        ("001b", "00", "HeartbeatResponse v0: encoded again: "),
        (
            "\"version\":0",
            "\"version\":9",
            "HeartbeatResponse v9: encoded again: no such version",
        ),
        (
            "errorCode",
            "error",
            "HeartbeatResponse v0: the value at `/error` is nothing instead of 27",
        ),
        (
            "Heartbeat",
            "Heart",
            "HeartResponse v0: encoded again: no such message",
        ),
        ("hex", "hax", "no `hex`"),
    ] {
        let found = vectors::check_line(&right.replace(from, to)).unwrap_err();
        assert!(found.starts_with(difference), "{found}");
    }
}

pub(crate) struct Line {
    pub(crate) message: String,
    pub(crate) version: i16,
    pub(crate) bytes: Vec<u8>,
}

pub(crate) fn lines(archive: &[u8]) -> Vec<Line> {
    text(archive)
        .lines()
        .map(|line| {
            let line: Value = serde_json::from_str(line).unwrap();
            Line {
                message: line["message"].as_str().unwrap().to_owned(),
                version: line["version"].as_i64().unwrap().try_into().unwrap(),
                bytes: vectors::bytes_of(&line["hex"]).unwrap(),
            }
        })
        .collect()
}

#[test]
fn decoding_an_incomplete_message_fails() {
    for line in lines(API).iter().filter(|line| line.bytes.len() > 1) {
        for cut in [1, line.bytes.len() / 2, line.bytes.len() - 1] {
            let outcome = recode(&line.message, line.version, &line.bytes[..cut]);
            assert!(
                outcome.is_err(),
                "{} v{} cut at {cut}",
                line.message,
                line.version
            );
        }
    }
}

#[test]
fn bytes_after_a_message_are_reported() {
    for mut line in lines(API) {
        line.bytes.push(0);
        let outcome = recode(&line.message, line.version, &line.bytes);
        assert_eq!(
            outcome,
            Err(RecodeError::Trailing(1)),
            "{} v{}",
            line.message,
            line.version
        );
    }
}

#[test]
fn a_flipped_byte_never_panics() {
    for line in lines(API).iter().step_by(3) {
        for at in (0..line.bytes.len()).step_by(7) {
            let mut bytes = line.bytes.clone();
            bytes[at] ^= 0xff;
            drop(recode(&line.message, line.version, &bytes));
        }
    }
}
