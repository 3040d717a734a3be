//! Transcripts of the coordinator's outputs, command by command, and a comparison of its replies
//! with those of Apache Kafka.

use crate::script::Script;
use crate::transcript_files;

#[test]
fn every_transcript_holds() {
    transcript_files::check(env!("CARGO_MANIFEST_DIR"), || {
        let mut script = Script::new(false);
        move |command: &str| script.run(command)
    });
}

#[test]
fn a_producer_with_a_new_id_waits_for_the_markers_of_its_old_one() {
    let mut script = Script::new(true);
    script.run("climb a 32766");
    script.run("add a P1:32766 0");
    script.stop_settling();
    script.run("commit a P1:32766");
    let answers = script.run("committed 32769");
    assert_eq!(answers[0], "commit a P1:32766 -> P2:0");
    for request in [
        "add a P2:0 0",
        "verify a P2:0 0",
        "abort a P2:0",
        "init a P2:0",
    ] {
        assert_eq!(
            script.run(request),
            [format!("{request} -> CONCURRENT_TRANSACTIONS")]
        );
    }
}

/// The replies in `recorded/` are those of Apache Kafka 4.3.1, recorded with
/// `interop/python/transactions.py`.
#[test]
fn replies_are_those_of_apache_kafka() {
    for (path, text) in transcript_files::read(env!("CARGO_MANIFEST_DIR"), "tests/recorded") {
        let mut script = Script::new(true);
        let mut actual = String::new();
        for line in text.lines() {
            let request = line.split(" -> ").next().unwrap();
            let shown = match request.split(' ').next() {
                Some("" | "#") => vec![line.to_owned()],
                Some("wait") => {
                    assert_eq!(script.run(request), Vec::<String>::new());
                    vec![line.to_owned()]
                }
                _ => script.run(request),
            };
            actual += &format!("{}\n", shown.join("\n"));
        }
        assert!(actual == text, "{} gives\n{actual}", path.display());
    }
}
