//! Verbs, aliases, and the completion of names.

use std::process::Command;

use ottla_types::text::shell_word;

use crate::server::{
    Server, binary_directory,
    cluster::Cluster,
    tool::{command, finish, run},
};

#[test]
fn verbs_do_what_the_options_do() {
    let cluster = Cluster::start(1);
    let run = |line: &str| cluster.run(&format!("{line} --bootstrap-server {{B}}"));
    run("topic create a.b -p 2 -r1").ok();
    run("topics --partitions 1 create a-b").ok();
    run("topics create list").ok();
    run("topics alter list -p 3").ok();
    run("group reset billing --new-group -t list --to-earliest").ok();
    assert!(!run("groups list").ok().contains("billing"));
    run("group reset billing -t list --to-earliest --new-group --execute").ok();
    run("share-groups reset workers -t list --to-earliest --new-group --execute").ok();
    for (short, long) in [
        ("topics list", "kafka-topics.sh --list"),
        (
            "topic describe list",
            "kafka-topics.sh --describe --topic list",
        ),
        ("groups list", "kafka-groups.sh --list"),
        (
            "groups list --state",
            "kafka-consumer-groups.sh --list --state",
        ),
        (
            "groups describe --state billing",
            "kafka-consumer-groups.sh --describe --group billing --state",
        ),
        (
            "groups describe workers --state",
            "kafka-share-groups.sh --describe --group workers --state",
        ),
        ("cluster-links --list", "cluster-mirrors --list"),
    ] {
        assert_eq!(run(short).ok(), run(long).ok(), "{short}");
    }
    let is_partial = |line| run(line).err.contains("only consumer groups");
    assert!(is_partial("groups list --state"));
    assert!(!is_partial("groups list") && !is_partial("groups describe workers"));
    assert_eq!(run("topics delete a.*").code, Some(1));
    run("topics delete a.b").ok();
    assert_eq!(run("topics delete -t a.b").code, Some(1));
    run("topics describe -t a.*").ok();
    assert_eq!(run("topics list --exclude-internal").ok(), "a-b\nlist\n");
    for line in [
        "groups delete billing",
        "groups delete-offsets billing -t list",
        "share-groups --delete --group workers",
    ] {
        let ran = run(&format!("{line} --dry-run"));
        assert!(
            ran.code == Some(1) && ran.err.contains("Nothing was deleted"),
            "{ran:?}"
        );
    }
    run("groups delete billing").ok();
    assert_eq!(run("groups describe billing").code, Some(1));
}

#[test]
fn a_misplaced_word_is_named_and_no_address_is_demanded() {
    for (line, text) in [
        (
            "topics --describe orders",
            "`ottla topics --describe --topic orders`",
        ),
        (
            "consumer-groups --describe billing",
            "\"billing\" belongs to no option",
        ),
        (
            "console-consumer orders",
            "`ottla console-consumer --topic orders`",
        ),
        (
            "topics --list -- a:1",
            "`ottla topics --list --bootstrap-server a:1`",
        ),
        ("topics delete a b", "\"b\" is unexpected"),
        ("topics delete a --topic b", "\"a\" is unexpected"),
        ("topics delete a --list", "\"delete\" belongs to no option"),
        ("topics list a", "\"a\" is unexpected"),
        (
            "topics create a --partitons 3",
            "Did you mean --partitions?",
        ),
        ("groups descibe a", "`ottla groups describe`"),
    ] {
        let ran = run("", line);
        assert!(
            ran.code == Some(1) && ran.err.contains(text) && !ran.err.contains("must be"),
            "{line}: {ran:?}"
        );
    }
}

#[test]
fn bash_completes_verbs_topics_groups_and_profiles() {
    let (server, home) = (Server::start_new(), tempfile::TempDir::new().unwrap());
    for line in [
        "profile add prod --bootstrap-server {B}",
        "topics create orders --profile prod",
        "groups reset app:$(id) -t orders --to-earliest --new-group --execute --profile prod",
    ] {
        finish(
            command(server.address(), line).env("XDG_CONFIG_HOME", home.path()),
            "",
        )
        .ok();
    }
    let script = run("", "completions bash").ok();
    for (line, expected) in [
        ("topic cr", "create"),
        ("topics describe -b {B} or", "orders"),
        ("--profile prod consume or", "orders"),
        ("search --profile=prod or", "orders"),
        ("get-offsets --bootstrap-server {B} --topic=or", "orders"),
        ("groups describe --profile prod ", r"app:\$\(id\)"),
        ("why lag --profile prod app:", r"\$\(id\)"),
        ("groups reset a --to-e", "--to-earliest"),
        ("health --profile ", "prod"),
        ("profile use p", "prod"),
        ("topics describe --profile gone or", ""),
    ] {
        let typed = shell_word(&format!("ottla {}", line.replace("{B}", server.address())));
        let ask = format!(
            "{script}\nCOMP_LINE={typed}; COMP_POINT=${{#COMP_LINE}}; _ottla ./ottla; printf %s \"${{COMPREPLY[*]}}\""
        );
        let file = home.path().join("ask.bash");
        std::fs::write(&file, ask).unwrap();
        let mut bash = Command::new("bash");
        bash.arg(file)
            .current_dir(binary_directory())
            .env("XDG_CONFIG_HOME", home.path());
        // On a stalled machine, a lookup gives up.
        ottla_test_wait::retry(|| {
            let found = finish(&mut bash, "").ok();
            (found == expected)
                .then_some(())
                .ok_or_else(|| format!("{line}: {found}"))
        });
    }
}
