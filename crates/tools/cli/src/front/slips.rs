//! Refuses the slips on the command lines of Apache Kafka's tools, whose parsers ignore some words and repeats.
//!
//! I1  as `ottla TOOL`, every slip is refused
//! I2  under the name of Kafka's script, a slip is refused only in a command that changes something
//! I3  a slip that Kafka's script refuses itself keeps Kafka's message

use super::{Definition, operands, verbs};
use crate::args::{
    options::{Given, Parsed, Takes, Usage},
    slips::{self, Occurrence, Repeat, Slip},
    syntax::Syntax,
};

/// The commands that change something: names of tools, and the options or sub-commands that select such a command. The
/// empty text stands for all commands of the tools.
const CHANGING: [(&str, &str); 14] = [
    ("acls", "add remove"),
    ("client-metrics configs", "alter delete"),
    ("cluster", "unregister unregister-controller"),
    // A consumer commits offsets for its group.
    (
        "console-consumer consumer-perf-test share-consumer-perf-test",
        "group",
    ),
    ("console-producer console-share-consumer", ""),
    // An exported plan is applied later.
    (
        GROUP_TOOLS,
        "delete delete-offsets delete-internal-topic delete-all-internal-topics execute export",
    ),
    ("delegation-tokens", "create renew expire"),
    (
        "delete-records leader-election streams-application-reset",
        "",
    ),
    ("features", "upgrade downgrade disable"),
    ("metadata-quorum", "add-controller remove-controller resign"),
    ("reassign-partitions", "execute cancel"),
    ("storage", "format recover journal adopt"),
    (
        "topics",
        "create alter delete set trim repartition undelete purge",
    ),
    ("transactions", "abort forceTerminateTransaction"),
];

const GROUP_TOOLS: &str = "consumer-groups share-groups streams-groups";
const CONSUMERS: &str = "consume console-consumer console-share-consumer";
const PRODUCERS: &str = "produce console-producer";

/// The options that may be repeated: names of tools, the flag of an action or nothing for all actions, and names of options.
/// The definitions for argparse4j mark their lists themselves. Repeats among properties are refused where they are merged.
const REPEATABLE: [(&str, &str, &str, Repeat); 17] = [
    (
        "acls",
        "",
        "allow-host allow-principal delegation-token deny-host deny-principal group operation principal topic transactional-id user-principal",
        Repeat::List,
    ),
    ("client-metrics", "", "match metrics", Repeat::List),
    (
        "configs",
        "",
        "delete-config entity-name entity-type",
        Repeat::List,
    ),
    (
        CONSUMERS,
        "",
        "command-property consumer-property formatter-property property",
        Repeat::List,
    ),
    (
        "consume console-consumer",
        "",
        "partition partitions",
        Repeat::List,
    ),
    (
        PRODUCERS,
        "",
        "command-property header producer-property property reader-property",
        Repeat::List,
    ),
    (
        "consumer-perf-test share-consumer-perf-test",
        "",
        "command-property",
        Repeat::List,
    ),
    (GROUP_TOOLS, "", "group partitions", Repeat::List),
    ("consumer-groups share-groups", "", "topic", Repeat::List),
    (
        "streams-groups",
        "",
        "delete-internal-topic input-topic",
        Repeat::List,
    ),
    (
        "delegation-tokens",
        "describe",
        "owner-principal",
        Repeat::List,
    ),
    ("delegation-tokens", "", "renewer-principal", Repeat::List),
    (
        "streams-application-reset",
        "",
        "input-topics intermediate-topics internal-topics",
        Repeat::List,
    ),
    ("topics", "", "config", Repeat::Entries('=')),
    ("topics", "", "delete-config", Repeat::List),
    ("topics", "create", "topic", Repeat::List),
    ("topics", "trim", "partitions", Repeat::List),
];

/// The options of which Kafka's scripts take the first value. They refuse repeats of the other single values (I3).
const FIRST_COUNTS: [&str; 3] = ["from-file", "owner-principal", "to-datetime"];

/// The options that mean something without a value. For any other, a missing value is probably an unset variable.
const COMPLETE_WITHOUT_VALUE: [&str; 4] = ["compression-codec", "state", "status", "type"];

fn lists(names: &str, name: &str) -> bool {
    names.split(' ').any(|it| it == name)
}

/// Checks the command line `words`. A line that the parser refuses passes, since the tool reports that mistake.
pub(crate) fn check(tool: &Definition, words: &[String], is_ottla: bool) -> Result<(), Slip> {
    let applies = |has: &dyn Fn(&str) -> bool| {
        is_ottla
            || CHANGING.iter().any(|(tools, actions)| {
                lists(tools, tool.name) && (actions.is_empty() || actions.split(' ').any(has))
            })
    };
    match tool.syntax {
        Syntax::Jopt(usage) => match usage.parse(words) {
            Ok(parsed) if !parsed.has("help") && applies(&|it| parsed.has(it)) => {
                check_jopt(tool, usage, &parsed, words, is_ottla)
            }
            _ => Ok(()),
        },
        Syntax::Argparse(program) => match program.read(words) {
            Ok(matches) if applies(&|it| matches.command == it) => {
                let mut operands = matches.operands.iter();
                operands.try_for_each(|it| slips::check_operand(it))?;
                slips::check_options(&tool.command(), &matches.occurrences)
            }
            _ => Ok(()),
        },
        Syntax::Clap(_) => Ok(()),
    }
}

fn check_jopt(
    tool: &Definition,
    usage: &Usage,
    parsed: &Parsed,
    words: &[String],
    is_ottla: bool,
) -> Result<(), Slip> {
    let occurrences = parsed.given().iter().map(|given| Occurrence {
        option: given.name.to_owned(),
        values: Vec::from_iter(given.value.clone()),
        is_joined: given.value_index.is_none(),
        repeat: match repeat_of(tool.name, parsed, given.name) {
            Repeat::Single if !is_ottla && !FIRST_COUNTS.contains(&given.name) => Repeat::List,
            repeat => repeat,
        },
    });
    let command = match is_ottla {
        true => verbs::with_letters(tool.command()),
        false => tool.command(),
    };
    slips::check_options(&command, &Vec::from_iter(occurrences))?;
    let mut given = parsed.given().iter();
    given.try_for_each(|it| check_value(usage, it))?;
    // The old form of `e2e-latency` has only operands.
    if tool.name == "e2e-latency" && parsed.given().is_empty() {
        return words.iter().try_for_each(|it| slips::check_operand(it));
    }
    operands::refuse(tool.name, usage, parsed, words)
}

/// The meaning of a repeated `option` on the command line `parsed` of `tool`.
pub(crate) fn repeat_of(tool: &str, parsed: &Parsed, option: &str) -> Repeat {
    let found = REPEATABLE.iter().find(|(tools, action, options, _)| {
        lists(tools, tool) && lists(options, option) && (action.is_empty() || parsed.has(action))
    });
    found.map_or(Repeat::Single, |(.., repeat)| *repeat)
}

/// Refuses a flag with a value, as in `--execute=false`, and an option that lacks its value.
fn check_value(usage: &Usage, given: &Given) -> Result<(), Slip> {
    let name = given.name;
    if given.has_ignored_value {
        return Err(Slip {
            message: format!("--{name} takes no value."),
            remedy: format!("Write --{name} alone, or leave it out."),
        });
    }
    let mut options = usage.options.iter();
    let takes_value = options.any(|it| it.name == name && it.takes != Takes::Nothing);
    if takes_value && given.value.is_none() && !COMPLETE_WITHOUT_VALUE.contains(&name) {
        return Err(Slip {
            message: format!("--{name} has no value."),
            remedy: "Add the value, or leave the option out.".to_owned(),
        });
    }
    Ok(())
}

/// Whether the tables name only options and sub-commands that one of their tools has.
#[cfg(test)]
pub(crate) fn tables_name_only(has: impl Fn(&str, &str) -> bool) -> bool {
    let repeatable = REPEATABLE.map(|(tools, _, options, _)| (tools, options));
    CHANGING
        .into_iter()
        .chain(repeatable)
        .all(|(tools, names)| {
            let mut names = names.split_whitespace();
            names.all(|name| tools.split(' ').any(|tool| has(tool, name)))
        })
}
