//! Properties of generated sequences of requests.

use std::collections::BTreeMap;

use proptest::{prelude::*, test_runner::RngSeed};
use serde_json::{Value, json};

use super::{Answer, Caller, Record, Request, Right, Subjects, Unrestricted};

const SUBJECTS: [&str; 5] = [
    "a-value",
    "b-value",
    "secret-value",
    ":.c:a-value",
    ":.c:secret-value",
];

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
    Request::parse(method, path, body.as_bytes())
        .map_or_else(|error| error, |it| subjects.answer(&it, caller))
}

fn get(subjects: &Subjects, path: &str, caller: &dyn Caller) -> String {
    answer(subjects, &("GET", path.to_owned(), String::new()), caller).body
}

fn read<'a>(log: impl IntoIterator<Item = &'a Record>) -> Subjects {
    let mut subjects = Subjects::default();
    for record in log {
        apply(&mut subjects, record);
    }
    subjects
}

fn apply(subjects: &mut Subjects, record: &Record) {
    let applied = subjects.apply(&record.key, record.value.as_deref(), 0);
    applied.expect("a valid record");
}

/// Answers a request, and applies its records.
fn post(subjects: &mut Subjects, path: &str, body: Value) -> Value {
    let answered = answer(
        subjects,
        &("POST", path.to_owned(), body.to_string()),
        &Unrestricted,
    );
    answered.records.iter().for_each(|it| apply(subjects, it));
    serde_json::from_str(&answered.body).expect("JSON")
}

/// All versions and settings.
fn everything(subjects: &Subjects) -> String {
    let configs = SUBJECTS.map(|it| format!("/config/{it}"));
    let paths = configs
        .iter()
        .map(|it| &**it)
        .chain(["/schemas?deleted=true"]);
    paths.map(|it| get(subjects, it, &Unrestricted)).collect()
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

    /// The first requests go to a registry that spells its keys differently, and does not save the highest ids.
    #[test]
    fn compaction_does_not_undo_changes_after_a_takeover(
        theirs in prop::collection::vec(call(), 1..30),
        ours in prop::collection::vec(call(), 1..30),
    ) {
        let mut log = Vec::new();
        for call in &theirs {
            log.extend(answer(&read(&log), call, &Unrestricted).records);
        }
        log.retain(|it| !it.key.starts_with(br#"{"keytype":"NOOP""#));
        log.iter_mut().for_each(|it| it.key.push(b' '));
        let taken_over = log.len();
        for call in &ours {
            log.extend(answer(&read(&log), call, &Unrestricted).records);
            let (whole, fresh) = (read(&log), read(compacted(&log)));
            prop_assert_eq!(everything(&whole), everything(&fresh));
            prop_assert!(log.len() == taken_over || whole.highest_id(".") == fresh.highest_id("."));
        }
    }

    #[test]
    fn a_repair_supersedes_void_records(calls in prop::collection::vec((call(), any::<bool>()), 1..40)) {
        let (mut subjects, mut log) = (Subjects::default(), Vec::new());
        for (call, is_void) in &calls {
            let before = everything(&subjects);
            for record in answer(&subjects, call, &Unrestricted).records {
                if *is_void { subjects.skip_void(&record.key) } else { apply(&mut subjects, &record) }
                log.push(record);
            }
            while let repair @ [_, ..] = &subjects.repair()[..] {
                repair.iter().for_each(|it| apply(&mut subjects, it));
                log.extend_from_slice(repair);
            }
            prop_assert!(!is_void || everything(&subjects) == before);
            prop_assert_eq!(everything(&subjects), everything(&read(compacted(&log))));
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

fn with(members: Value) -> Value {
    let mut body = json!({"schemaType": "JSON", "schema": "{}"});
    for (key, value) in members.as_object().into_iter().flatten() {
        body[key] = value.clone();
    }
    body
}

#[test]
fn a_text_with_the_guid_of_another_schema_does_not_affect_it() {
    let subjects = &mut Subjects::default();
    let value = with(json!({"id": 1, "metadata": {"properties": {"k": "v"}}}));
    let key = br#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#;
    subjects
        .apply(key, Some(value.to_string().as_bytes()), 0)
        .unwrap();
    let check = "/compatibility/subjects/s/versions";
    assert_eq!(
        post(subjects, check, with(json!({"schema": "{}\x01kv"})))["error_code"],
        42201
    );
    assert_eq!(
        post(subjects, check, with(json!({})))["is_compatible"],
        true
    );
    let twin = with(json!({"metadata": {"properties": {"kv": ""}}}));
    assert_eq!(
        post(subjects, "/subjects/t/versions", twin)["error_code"],
        42205
    );
}

#[test]
fn an_unreadable_record_keeps_its_id_and_version() {
    let subjects = &mut Subjects::default();
    let key = br#"{"keytype":"SCHEMA","subject":"s","version":4,"magic":1}"#;
    assert!(
        subjects
            .apply(key, Some(br#"{"id":7,"schema":[]}"#), 0)
            .is_err()
    );
    let registered = post(subjects, "/subjects/s/versions", with(json!({})));
    assert_eq!([&registered["id"], &registered["version"]], [8, 5]);
}

#[test]
fn a_repeated_registration_adds_no_version_but_a_changed_rule_does() {
    let subjects = &mut Subjects::default();
    let mut register = |members| post(subjects, "/subjects/s/versions", with(members));
    let numbered = json!({"metadata": {"properties": {"confluent:version": "0"}}});
    assert_eq!(register(numbered.clone())["version"], 1);
    assert_eq!(register(numbered)["version"], 1);
    let ruled = |rule| json!({"ruleSet": {"domainRules": [rule]}});
    for (parameter, version) in [(json!(1), 2), (json!("1"), 2), (json!(2), 3)] {
        let rule = json!({"name": "r", "params": {"n": parameter}});
        assert_eq!(register(ruled(rule))["version"], version);
    }
    assert_eq!(
        register(ruled(json!({"name": "r", "mode": 7})))["error_code"],
        42210
    );
}

#[test]
fn an_id_is_found_under_an_alias() {
    let subjects = &mut Subjects::default();
    post(subjects, "/subjects/real/versions", with(json!({})));
    let id = crate::wire::SchemaId::Number(1);
    assert!(subjects.find("other", id).is_none());
    let call = (
        "PUT",
        "/config/other".to_owned(),
        r#"{"alias": "real"}"#.to_owned(),
    );
    let records = answer(subjects, &call, &Unrestricted).records;
    apply(subjects, &records[0]);
    assert!(subjects.find("other", id).is_some());
}
