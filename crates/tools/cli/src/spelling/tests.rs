//! Slips in every option of Apache Kafka's tools, in both spellings. The binary tests its own commands in the same way.

use clap::{Arg, Command};

use super::*;
use crate::{
    args::{argparse, slips::Repeat},
    front::{self, Definition},
    tools::TOOLS,
};

fn words_of(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

/// Why `ottla TOOL LINE` does not reach the tool's own checks. Required options may be missing.
fn refusal(tool: &Definition, line: &str) -> Option<String> {
    let mut words = words_of(line);
    let mistake = match tool.syntax {
        Syntax::Jopt(usage) => match Line::read(tool.name, &words).in_options() {
            Ok(options) => {
                words = options;
                usage.parse(&words).err().map(|it| it.to_string())
            }
            Err(slip) => Some(slip.to_string()),
        },
        Syntax::Argparse(program) => program.read(&words).err().map(|it| format!("{it:?}")),
        Syntax::Clap(_) => None,
    };
    mistake.or_else(|| Some(front::slips::check(tool, &words, true).err()?.to_string()))
}

/// A valid command line, with `@` in the place of `options`.
struct Context {
    line: String,
    options: Vec<Arg>,
}

fn contexts(tool: &Definition) -> Vec<Context> {
    let command = tool.command();
    let context = |line: String, command: &Command| Context {
        line,
        options: command.get_arguments().cloned().collect(),
    };
    let mut all = Vec::new();
    for inner in command.get_subcommands() {
        all.push(context(format!("@ {}", inner.get_name()), &command));
        all.push(context(format!("{} @", inner.get_name()), inner));
    }
    if all.is_empty() {
        all.push(context("@".to_owned(), &command));
    }
    let Some(subject) = verbs::subject(tool.name).filter(|_| tool.name != "groups") else {
        return all;
    };
    let mut lines = Vec::new();
    for verb in verbs::of(tool.name) {
        let name = if verb.operand == Operand::None {
            ""
        } else {
            "name"
        };
        lines.push(format!("{} {name} @", verb.word));
        all.push(context(format!("--{} @", verb.flag), &command));
    }
    if lines.is_empty() {
        all[0].line = "--topic name @".to_owned();
        all[0].options.retain(|it| it.get_id() != subject);
        lines.push("name @".to_owned());
    }
    for line in lines {
        let mut short = context(line, &command);
        // The flag of an action would make the verb a stray word.
        let is_action = |id: &str| {
            id == "validate-regex" || verbs::of(tool.name).iter().any(|it| it.flag == id)
        };
        short.options.retain(|option| {
            let id = option.get_id().as_str();
            !is_action(id) && id != subject && id != "topic-id"
        });
        all.push(short);
    }
    all
}

fn repeat_of(tool: &Definition, line: &str, name: &str) -> Repeat {
    match tool.syntax {
        Syntax::Jopt(usage) => {
            let words = Line::read(tool.name, &words_of(line)).in_options().unwrap();
            front::slips::repeat_of(tool.name, &usage.parse(&words).unwrap(), name)
        }
        Syntax::Argparse(program) => {
            let matches: argparse::Matches = program.read(&words_of(line)).unwrap();
            matches.occurrences[0].repeat
        }
        Syntax::Clap(_) => Repeat::Single,
    }
}

/// Checks each slip in `option`, and returns the number of refused lines.
fn check_option(tool: &Definition, context: &str, option: &Arg, name: &str) -> usize {
    let line = |words: String| context.replace('@', &words);
    let choices = option.get_possible_values();
    let takes_value = option.get_action().takes_values();
    let [first, second] = match &choices[..] {
        _ if !takes_value => [""; 2],
        [first, second, ..] => [first.get_name(), second.get_name()],
        _ => ["1", "2"],
    };
    let valid = line(format!("--{name} {first}"));
    assert_eq!(refusal(tool, &valid), None, "{} {valid}", tool.name);
    let mut slips = vec![
        format!("--{}{name} {first}", &name[..1]),
        format!("–{name} {first}"),
        format!("—{name}={first}"),
        format!("−−{name} {first}"),
    ];
    if takes_value {
        slips.push(format!("--{name} --{name} {first}"));
        slips.push(format!("--{name} –{name}"));
        let repeated = format!("--{name} {first} --{name} {second}");
        match repeat_of(tool, &valid, name) {
            Repeat::Single => slips.push(repeated),
            Repeat::List => assert_eq!(refusal(tool, &line(repeated)), None, "{name}"),
            Repeat::Entries(_) => slips.push(format!("--{name} k=1 --{name} k=2")),
        }
        // These take such a word as a command, as a value of their old form or as a setting, and check it themselves.
        if !["metadata-shell", "e2e-latency"].contains(&tool.name) && !context.starts_with("set ") {
            slips.push("1".to_owned());
        }
    } else {
        slips.push(format!("--{name}=false"));
    }
    for slip in &slips {
        let line = line(slip.clone());
        assert!(refusal(tool, &line).is_some(), "{} {line}", tool.name);
    }
    slips.len()
}

#[test]
fn every_slip_in_every_option_is_refused() {
    let mut count = 0;
    for tool in TOOLS.iter().filter_map(|it| definition(it.name)) {
        if matches!(tool.syntax, Syntax::Clap(_)) {
            continue;
        }
        for Context { line, options } in contexts(tool) {
            for option in &options {
                // No parser sees `--profile`, and the other two run nothing.
                let name = option.get_long();
                if let Some(name) = name.filter(|it| ![PROFILE, "help", "version"].contains(it)) {
                    count += check_option(tool, &line, option, name);
                }
            }
        }
    }
    assert!(count > 10_000, "{count}");
}

#[test]
fn the_tables_of_slips_name_only_what_exists() {
    assert!(front::slips::tables_name_only(|tool, name| {
        let command = definition(tool).unwrap().command();
        command.find_subcommand(name).is_some()
            || command.get_arguments().any(|it| it.get_id() == name)
    }));
}

fn refusal_of(line: &str) -> Option<String> {
    let (tool, rest) = line.split_once(' ').unwrap();
    refusal(definition(tool).unwrap(), rest)
}

#[test]
fn a_refusal_has_the_correction() {
    for (line, advice) in [
        ("topics delete –if-exists", "Did you mean --if-exists?"),
        (
            "topics create a –partitions 3",
            "Did you mean --partitions?",
        ),
        ("topics descibe a", "`ottla topics describe`"),
        ("topics --describe a", "`ottla topics --describe --topic a`"),
        ("topics set a k=1 k=2", "\"k\" is given several times"),
        (
            "topics --create --config a=1 b=2",
            "--config a=1 --config b=2`",
        ),
        (
            "acls --add --deny-principal User:a User:b",
            "--deny-principal User:b`",
        ),
        ("acls --list --principal", "--principal has no value"),
        (
            "consumer-groups --describe a;b",
            "--describe --group 'a;b'`",
        ),
        (
            "consumer-groups reset a --topic -b",
            "Give --topic its value",
        ),
        (
            "console-consumer --topic a --until 2026-03-01 14:30",
            "in quotes",
        ),
        (
            "storage format -t a -t b",
            "--cluster-id is given several times",
        ),
    ] {
        let refusal = refusal_of(line).unwrap_or_default();
        assert!(refusal.contains(advice), "{line}: {refusal}");
    }
}

#[test]
fn a_no_break_space_does_not_hide_an_option() {
    let tool = definition("streams-application-reset").unwrap();
    for words in [
        ["--input-topics", "a\u{a0}--dry-run"],
        ["--force", "\u{a0}--dry-run"],
    ] {
        let slip = front::slips::check(tool, &words.map(str::to_owned), false).unwrap_err();
        assert!(slip.to_string().contains("--dry-run"), "{slip}");
    }
}

#[test]
fn a_refusal_shows_no_password() {
    for rest in [
        "[iterations=8192, password=hunter2]",
        "[password=my hunter2]",
    ] {
        let refusal = refusal_of(&format!(
            "configs --alter --add-config SCRAM-SHA-256={rest}"
        ));
        assert!(refusal.is_some_and(|it| it.contains("--add-config") && !it.contains("hunter2")));
    }
}

#[test]
fn values_that_resemble_options_can_be_given() {
    for line in [
        "produce a --key=--topic",
        "produce a --key-separator –",
        "produce a --key –abc",
        "topics --describe --topic -orders",
        "consumer-groups describe -- –state",
        "topics create a --config k=1 --config k=1",
        "e2e-latency a:1 orders 1 all 1",
    ] {
        assert_eq!(refusal_of(line), None, "{line}");
    }
}

#[test]
fn kafkas_scripts_refuse_a_slip_only_if_the_command_changes_something() {
    for (line, is_refused) in [
        ("topics --list stray", false),
        ("topics --delete --topic a stray", true),
        ("topics --create --config k=1 --config k=2", true),
        // The tool refuses this in Kafka's words.
        ("topics --delete --topic a --topic b", false),
        ("acls --list –topic a", false),
        ("acls --add –operation Read", true),
        ("console-consumer --topic a stray", false),
        ("console-consumer --topic a --group g –max-messages 1", true),
        ("consumer-groups --reset-offsets --execute=false", true),
        (
            "consumer-groups --execute --from-file a --from-file b",
            true,
        ),
        ("storage info -c a -c b", false),
        ("storage format -c a -c b", true),
    ] {
        let words = words_of(line);
        let checked = front::slips::check(definition(&words[0]).unwrap(), &words[1..], false);
        assert_eq!(checked.is_err(), is_refused, "{line}");
    }
}
