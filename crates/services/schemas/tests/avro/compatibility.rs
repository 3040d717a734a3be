//! The rules and messages of comparisons.

use ottla_schemas::Policy;

use crate::{parse, record};

fn findings(old: &str, new: &str) -> Vec<String> {
    parse(new)
        .incompatibilities(&parse(old), Policy::Strict)
        .unwrap()
}

fn assert_finds(old: &str, new: &str, expected: &str) {
    let findings = findings(old, new);
    let types: Vec<_> = findings
        .iter()
        .map(|text| text.split('\'').nth(1).unwrap())
        .collect();
    assert_eq!(types.join(" "), expected, "{old} to {new}");
}

#[test]
fn numbers_and_unions_can_only_grow() {
    for (narrow, wide, problem) in [
        (r#""int""#, r#""long""#, "TYPE_MISMATCH"),
        (r#""long""#, r#""float""#, "TYPE_MISMATCH"),
        (r#""int""#, r#"["null","int"]"#, "TYPE_MISMATCH"),
        (
            r#"["bytes"]"#,
            r#"["null","string"]"#,
            "MISSING_UNION_BRANCH",
        ),
    ] {
        assert_finds(narrow, wide, "");
        assert_finds(wide, narrow, problem);
    }
}

#[test]
fn named_types_match_by_short_name_or_by_an_alias_of_the_full_name() {
    let fixed = |members| format!(r#"{{"type":"fixed",{members}}}"#);
    let old = fixed(r#""name":"a.F","size":1"#);
    for (new, expected) in [
        (r#""name":"b.F","size":1"#, ""),
        (r#""name":"b.G","size":1,"aliases":["a.F"]"#, ""),
        (r#""name":"b.G","size":1,"aliases":["F"]"#, "NAME_MISMATCH"),
        (
            r#""name":"G","size":2"#,
            "NAME_MISMATCH FIXED_SIZE_MISMATCH",
        ),
    ] {
        assert_finds(&old, &fixed(new), expected);
    }
}

#[test]
fn a_removed_symbol_needs_a_default() {
    let old = r#"{"type":"enum","name":"E","symbols":["A","B"]}"#;
    let new = old.replace(r#","B""#, "");
    assert_finds(old, &new, "MISSING_ENUM_SYMBOLS");
    assert_finds(old, &new.replace(']', r#"],"default":"A""#), "");
}

#[test]
fn a_new_field_needs_a_default_or_an_alias() {
    let old = record(r#"{"name":"a","type":["null","R"]}"#);
    let new = |more| record(&format!(r#"{{"name":"b","type":["null","R"]{more}}}"#));
    assert_finds(&old, &new(r#","default":null"#), "");
    assert_finds(&old, &new(r#","aliases":["a"]"#), "");
    let expected = "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'The field 'b' at path '/fields/0' in the new \
                    schema has no default value and is missing in the old schema', additionalInfo:'b'}";
    assert_eq!(findings(&old, &new("")), [expected]);
}

#[test]
fn a_field_that_matches_two_old_ones_is_incompatible() {
    let old = record(r#"{"name":"a","type":"int"},{"name":"b","type":"int"}"#);
    let new = record(r#"{"name":"a","type":"int","aliases":["b"]}"#);
    assert!(findings(&old, &new)[0].contains("more than one field"));
}
