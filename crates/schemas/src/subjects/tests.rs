//! Properties of generated sequences of requests.

use std::collections::BTreeMap;

use proptest::{prelude::*, test_runner::RngSeed};
use serde_json::{Value, json};

use super::{Answer, Caller, Record, Request, Right, Subjects, Unrestricted};

const SUBJECTS: [&str; 4] = ["a-value", "b-value", "secret-value", ":.c:a-value"];

/// A method, a path and a body.
type Call = (&'static str, String, String);

fn call() -> impl Strategy<Value = Call> {
    let arguments = (
        0..12,
        prop::sample::select(&SUBJECTS[..]),
        1..4,
        any::<bool>(),
    );
    arguments.prop_map(|(kind, subject, number, is_permanent)| {
        let title = format!("{number} {}", if subject.contains("secret") { "secret" } else { "" });
        let schema = json!({"schemaType": "JSON", "schema": json!({"title": title, "type": "string"}).to_string()});
        let (method, path, body) = match kind {
            0..5 => ("POST", format!("/subjects/{subject}/versions"), schema),
            5..8 => ("DELETE", format!("/subjects/{subject}/versions/{number}?permanent={is_permanent}"), Value::Null),
            8..10 => ("DELETE", format!("/subjects/{subject}?permanent={is_permanent}"), Value::Null),
            10 => ("PUT", format!("/config/{subject}"), json!({"compatibility": "FULL"})),
            _ => ("DELETE", format!("/config/{subject}"), Value::Null),
        };
        (method, path, body.to_string())
    })
}

fn answer(subjects: &Subjects, (method, path, body): &Call, caller: &dyn Caller) -> Answer {
    subjects.answer(
        &Request::parse(method, path, body.as_bytes()).unwrap(),
        caller,
    )
}

fn get(subjects: &Subjects, path: &str, caller: &dyn Caller) -> String {
    answer(subjects, &("GET", path.to_owned(), String::new()), caller).body
}

fn read<'a>(log: impl IntoIterator<Item = &'a Record>) -> Subjects {
    let mut subjects = Subjects::default();
    for record in log {
        subjects
            .apply(&record.key, record.value.as_deref(), 0)
            .unwrap();
    }
    subjects
}

/// The last record of each key, without tombstones.
fn compacted(log: &[Record]) -> impl Iterator<Item = &Record> {
    let is_last =
        |(index, record): &(usize, &Record)| log[index + 1..].iter().all(|it| it.key != record.key);
    log.iter()
        .enumerate()
        .filter(is_last)
        .map(|it| it.1)
        .filter(|it| it.value.is_some())
}

/// A caller with all rights on all topics but one.
struct Outsider;

impl Caller for Outsider {
    fn has(&self, _: Right, topic: &str) -> bool {
        topic != "secret"
    }

    fn is_administrator(&self) -> bool {
        false
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    /// Each request is answered by a node that has just read the compacted topic.
    #[test]
    fn compaction_changes_no_answer_and_frees_no_id(calls in prop::collection::vec(call(), 1..40)) {
        let (mut log, mut ids) = (Vec::new(), BTreeMap::new());
        for call in &calls {
            let (whole, fresh) = (read(&log), read(compacted(&log)));
            let everything = |subjects| get(subjects, "/schemas?deleted=true", &Unrestricted);
            prop_assert_eq!(everything(&whole), everything(&fresh));
            let answered = answer(&fresh, call, &Unrestricted);
            prop_assert_eq!(&answered, &answer(&whole, call, &Unrestricted));
            if call.0 == "POST" {
                let body: Value = serde_json::from_str(&answered.body).unwrap();
                let id = (call.1.contains(":.c:"), body["id"].as_i64().unwrap());
                prop_assert_eq!(&*ids.entry(id).or_insert(&call.2), &&call.2);
            }
            log.extend(answered.records);
        }
    }

    #[test]
    fn no_listing_or_id_reveals_a_hidden_subject(calls in prop::collection::vec(call(), 1..30)) {
        let mut log = Vec::new();
        for call in &calls {
            let subjects = read(&log);
            prop_assert_eq!(answer(&subjects, call, &Outsider).status == 403, call.1.contains("secret"));
            log.extend(answer(&subjects, call, &Unrestricted).records);
        }
        let by_id = (1..8).flat_map(|id| ["", "/schema", "/subjects", "/versions"].map(|part| format!("/schemas/ids/{id}{part}")));
        for path in by_id.chain(["/subjects", "/schemas"].map(str::to_owned)) {
            let body = get(&read(&log), &format!("{path}?deleted=true"), &Outsider);
            prop_assert!(!body.contains("secret"), "{path}: {body}");
        }
    }
}

#[test]
fn keys_have_the_bytes_of_confluents() {
    let mut log = Vec::new();
    for (method, path, body) in [
        (
            "POST",
            "/subjects/:.c:s/versions",
            r#"{"schemaType": "JSON", "schema": "true"}"#,
        ),
        ("PUT", "/config", r#"{"compatibility": "NONE"}"#),
        ("PUT", "/mode/s", r#"{"mode": "READONLY"}"#),
        ("DELETE", "/subjects/:.c:s", ""),
    ] {
        log.extend(
            answer(
                &read(&log),
                &(method, path.to_owned(), body.to_owned()),
                &Unrestricted,
            )
            .records,
        );
    }
    assert_eq!(
        Vec::from_iter(log.iter().map(|it| str::from_utf8(&it.key).unwrap())),
        [
            r#"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}"#,
            r#"{"keytype":"SCHEMA","subject":":.c:s","version":1,"magic":1}"#,
            r#"{"keytype":"CONFIG","magic":0}"#,
            r#"{"keytype":"MODE","subject":"s","magic":0}"#,
            r#"{"keytype":"DELETE_SUBJECT","subject":":.c:s","magic":0}"#,
        ]
    );
}
