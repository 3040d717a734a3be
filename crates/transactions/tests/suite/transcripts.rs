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
