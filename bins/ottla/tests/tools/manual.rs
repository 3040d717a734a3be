//! Runs the commands of `docs/guide/tools.md`, and compares their output with the page.

use std::process::Command;

use crate::{
    page::{examples, matches},
    server::{binary_directory, cluster::Cluster, tool::finish},
};

#[test]
fn the_commands_of_the_manual_print_what_it_shows() {
    let cluster = Cluster::start(4);
    let examples = examples(include_str!("../../../../docs/guide/tools.md"));
    assert!(examples.len() > 30);
    for (line, shown) in examples {
        let script = format!("set -o pipefail; PATH=$0:$PATH; exec 2>&1; {line}");
        let mut shell = Command::new("bash");
        shell
            .args(["-c", &script])
            .arg(binary_directory())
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
