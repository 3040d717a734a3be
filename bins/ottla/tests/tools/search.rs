//! `search`, on one node.

use serde_json::Value;

use crate::server::{cluster::Cluster, tool::Ran};

fn keys(ran: &Ran) -> String {
    let key = |line| serde_json::from_str::<Value>(line).unwrap()["key"].to_string();
    String::from_iter(ran.out.lines().map(key)).replace('"', "")
}

#[test]
fn a_search_prints_its_matches_and_says_what_it_could_not_examine() {
    let cluster = Cluster::start(1);
    let produce = |lines: &str| {
        let producer = "console-producer --bootstrap-server {B} --topic t --create-topic";
        let line = format!("{producer} --reader-property parse.key=true");
        cluster.run_with_input(&line, lines).ok()
    };
    let search = |options: &str| cluster.run(&format!("search --bootstrap-server {{B}} {options}"));
    produce("a\t{\"id\":9007199254740992}\nb\t{\"id\":9007199254740993,\"s\":\"\u{9b}\"}\n");

    let found = search("t --json id>9007199254740992 --since 1h");
    assert!(
        found.err.starts_with("1 match in 2 of 2 offsets"),
        "{found:?}"
    );
    assert!(found.out.contains(r"\u009B"), "{found:?}");
    let record = found.json();
    assert_eq!(
        (&record["key"], &record["offset"]),
        (&"b".into(), &1.into())
    );
    let mistyped = search("t --json di=1");
    assert!(mistyped.err.contains("has the field di."), "{mistyped:?}");
    assert_eq!(mistyped.ok(), "");

    produce("c\tplain ID\n");
    let after_b = record["timestamp"].as_i64().unwrap() + 1;
    for (options, code, expected, note) in [
        ("t --text id --quiet", 0, "abc", ""),
        ("t --text id>1", 0, "", "replace --text with --json"),
        ("t --text a --in key", 0, "a", "1 match"),
        ("t --key b --partitions 0", 0, "b", "1 match"),
        ("t --regex ^p", 0, "c", "1 match"),
        ("t --newest-first --max-messages 2", 0, "cb", "More records"),
        (&format!("t --since {after_b}"), 0, "c", "1 of 1 offsets"),
        (
            &format!("t --until {after_b} --json id>1"),
            0,
            "ab",
            "3 of 3 offsets",
        ),
        (
            &format!("t --until {after_b} --assume-ordered"),
            0,
            "ab",
            "2 of 2 offsets",
        ),
        ("t --until 1700000000", 2, "", "before 2002"),
        (
            "t --json id>1",
            3,
            "ab",
            "1 record could not be examined: the value is not JSON.",
        ),
        ("t --json id", 2, "", "is not a condition"),
        ("t --json id=1 --key a", 2, "", "cannot be used with"),
        ("t --since 1h --until 2h", 2, "", "earlier than"),
        ("t --since soon", 2, "", "such as 90s"),
        ("t --partitions 1", 1, "", "partitions 0 to 0"),
        ("absent", 1, "", "does not exist"),
    ] {
        let ran = search(options);
        assert_eq!(
            (ran.code, &*keys(&ran)),
            (Some(code), expected),
            "{options}: {ran:?}"
        );
        assert!(ran.err.contains(note), "{options}: {ran:?}");
        assert_eq!(ran.err.is_empty(), note.is_empty(), "{options}: {ran:?}");
    }
}
