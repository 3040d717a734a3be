//! Slips in every option of the commands that clap parses. `ottla-cli` tests Apache Kafka's tools in the same way.

use clap::{builder::ValueParser, error::ErrorKind};
use ottla_cli::{check_arguments, tool_for};

use super::*;

/// `command` with any text as a value, so that the test needs no valid value of each type.
fn with_any_values(command: Command) -> Command {
    let untyped = |option: Arg| match option.get_action().takes_values() {
        true => option
            .value_parser(ValueParser::string())
            .default_value(None),
        false => option,
    };
    command.mut_args(untyped).mut_subcommands(with_any_values)
}

/// Whether `line` is refused for another reason than a missing or a conflicting option.
fn is_refused(command: &Command, line: &str) -> bool {
    let words = Vec::from_iter(line.split_whitespace().map(OsString::from));
    let parsed = (command.clone().no_binary_name(true)).try_get_matches_from(&words);
    let tolerated = [
        ErrorKind::MissingRequiredArgument,
        ErrorKind::MissingSubcommand,
        ErrorKind::ArgumentConflict,
    ];
    parsed.is_err_and(|it| !tolerated.contains(&it.kind()))
        || check_arguments(command.clone(), &words).is_err()
}

/// Checks each slip in the options of `level`, which `path` selects. Returns the number of refused lines.
fn check(root: &Command, level: &Command, path: &str) -> usize {
    let operands = Vec::from_iter(level.get_positionals().filter(|it| !it.is_last_set()));
    let takes_any_operand = operands
        .iter()
        .any(|it| matches!(it.get_action(), ArgAction::Append));
    let start = format!("{path} {}", "name ".repeat(operands.len()));
    let mut count = 0;
    for option in level.get_arguments() {
        let Some(name) = option.get_long() else {
            continue;
        };
        let takes_value = option.get_action().takes_values();
        let value = if takes_value { "k=1" } else { "" };
        let tool = root.get_name();
        assert!(
            !is_refused(root, &format!("{start} --{name} {value}")),
            "{tool} {start} --{name}"
        );
        let mut slips = vec![
            format!("{start} --{}{name} {value}", &name[..1]),
            format!("{start} –{name} {value}"),
            // Without the operands, the word could become one of them.
            format!("{path} –{name}"),
        ];
        if takes_value {
            slips.push(format!("{start} --{name} --{name} k=1"));
            slips.push(format!("{start} --{name} –{name}"));
            slips.extend((!takes_any_operand).then(|| format!("{start} k=1")));
            let has_entries =
                (option.get_value_names().into_iter().flatten()).any(|it| it.contains('='));
            // Repeated properties and settings of the server are refused where they are merged with their files.
            let is_merged = ["command-property", "override"].contains(&name);
            if !matches!(option.get_action(), ArgAction::Append) || (has_entries && !is_merged) {
                slips.push(format!("{start} --{name} k=1 --{name} k=2"));
            }
        }
        for slip in &slips {
            assert!(is_refused(root, slip), "{tool} {slip}");
        }
        count += slips.len();
    }
    let inner = level.get_subcommands();
    count
        + inner
            .map(|it| check(root, it, &format!("{path} {}", it.get_name())))
            .sum::<usize>()
}

#[test]
fn every_slip_in_every_option_is_refused() {
    let has_other_parser = |name: &str| {
        [crate::SERVER, "produce", "consume"].contains(&name)
            || tool_for(name).is_some_and(|it| it.script().is_some())
    };
    let all = commands().into_iter().map(|(_, command)| command);
    let own = all.filter(|it| !has_other_parser(it.get_name()));
    let own = own
        .chain([cluster::Options::command()])
        .map(with_any_values);
    let count: usize = own.map(|it| check(&it, &it, "")).sum();
    assert!(count > 1000, "{count}");
}

#[test]
fn an_optional_value_may_be_left_out() {
    let command = tool_for("health").unwrap().command();
    assert!(!is_refused(&command, "--acknowledge-losses --topic a"));
}

#[test]
fn an_option_cannot_differ_before_and_after_a_sub_command() {
    let command = cluster::Options::command();
    assert!(is_refused(&command, "--dir a down --dir b"));
    assert!(!is_refused(&command, "--dir a down --dir a"));
}
