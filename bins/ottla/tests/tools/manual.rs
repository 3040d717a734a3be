//! Runs the commands of `docs/tools.md`, and compares their output with the page.

use std::{path::Path, process::Command};

use crate::harness::{Cluster, finish};

/// The commands in the `console` blocks of `page`, each with the output that follows it.
fn examples(page: &str) -> Vec<(&str, String)> {
    let mut examples: Vec<(&str, String)> = Vec::new();
    for block in page.split("```console\n").skip(1) {
        for line in block.lines().take_while(|line| *line != "```") {
            match line.strip_prefix("$ ") {
                Some(command) => examples.push((command, String::new())),
                None => examples
                    .last_mut()
                    .unwrap()
                    .1
                    .push_str(&format!("{line}\n")),
            }
        }
    }
    examples
}

/// Whether `output` is `shown`, where `...` stands for any text. White space does not count.
fn matches(shown: &str, output: &str) -> bool {
    let dense = |text: &str| text.split_whitespace().collect::<String>();
    let (shown, output) = (dense(shown), dense(output));
    let mut parts = shown.split("...").collect::<Vec<_>>().into_iter();
    let (first, last) = (parts.next().unwrap(), parts.next_back());
    let mut rest = output.strip_prefix(first);
    for part in parts {
        rest = rest.and_then(|rest| Some(rest.split_once(part)?.1));
    }
    rest.is_some_and(|rest| last.map_or(rest.is_empty(), |last| rest.ends_with(last)))
}

#[test]
fn the_commands_of_the_manual_print_what_it_shows() {
    let cluster = Cluster::start(4);
    let binaries = Path::new(env!("CARGO_BIN_EXE_ottla")).parent().unwrap();
    let examples = examples(include_str!("../../../../docs/tools.md"));
    assert!(examples.len() > 30);
    for (line, shown) in examples {
        let script = format!("set -o pipefail; PATH=$0:$PATH; exec 2>&1; {line}");
        let mut shell = Command::new("bash");
        shell
            .args(["-c", &script])
            .arg(binaries)
            .current_dir(cluster.directory());
        let ran = finish(
            shell.env("KAFKA_BOOTSTRAP_SERVERS", cluster.bootstrap()),
            "",
        );
        assert!(
            ran.code == Some(0) && matches(&shown, &ran.out),
            "$ {line}\n{}",
            ran.out
        );
    }
}
