//! The schemas that a release's registry has stored.

use std::fs;

use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::{Server, consume, fixtures, run};

fn schemas(registry: &str, arguments: &[&str]) -> Value {
    let options = ["--schema-registry", registry, "--output", "json"];
    serde_json::from_str(&run(&[&["schemas"], arguments, &options].concat())).unwrap()
}

/// Checks all versions with their ids, and decodes the records that the release has encoded with them.
pub(super) fn check(server: &Server, registry: &str) {
    let expected = fs::read(fixtures().join("schemas.json")).unwrap();
    let expected: Vec<Value> = serde_json::from_slice(&expected).unwrap();
    let export = schemas(registry, &["export"]);
    let mut versions = export["versions"].as_array().unwrap().clone();
    versions.sort_by_key(|it| it["id"].as_i64());
    assert_eq!(versions, expected);
    let setting = json!({"scope": "invoices-value", "config": {"compatibility": "FULL"}});
    let settings = export["settings"].as_array().unwrap();
    assert!(settings.contains(&setting), "{settings:?}");

    let url = format!("schema.registry.url={registry}");
    let decoded = consume(server, "encoded", 3, &[&url]);
    let values = [
        r#"{"total":{"cents":5}}"#,
        r#"{"page":"home"}"#,
        r#"{"degrees":21}"#,
    ];
    assert_eq!(Vec::from_iter(decoded.lines()), values);
}

/// Checks that a known schema keeps its id, and that a new one does not get the permanently deleted id 6.
pub(super) fn check_next_id(registry: &str, next: i32) {
    let known = schemas(registry, &["show", "--id", "1"]);
    for (subject, text, id) in [
        ("known", known["schema"].as_str().unwrap(), 1),
        ("new", r#""string""#, next),
    ] {
        let file = NamedTempFile::new().unwrap();
        fs::write(&file, text).unwrap();
        let register = ["register", subject, file.path().to_str().unwrap()];
        assert_eq!(schemas(registry, &register)["id"], id, "{subject}");
    }
}
