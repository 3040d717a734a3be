//! The verbs, operands and one-letter options that Kafka's tools have as `ottla TOOL`, and their help.

use clap::Command;

/// The tools that take verbs for one kind of group. `groups` takes the same verbs for any kind.
pub(crate) const GROUP_TOOLS: [&str; 3] = ["consumer-groups", "share-groups", "streams-groups"];

/// One-letter options, as in kcat and rpk. A letter stands for the first of its options that a tool has.
pub(crate) const LETTERS: [(char, &str); 12] = [
    ('b', "bootstrap-server"),
    ('f', "format"),
    ('g', "group"),
    ('h', "help"),
    ('H', "header"),
    ('k', "key"),
    ('n', "max-messages"),
    ('o', "offset"),
    ('p', "partition"),
    ('p', "partitions"),
    ('r', "replication-factor"),
    ('t', "topic"),
];

/// A word that stands for the flag of an action.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Verb {
    pub(crate) word: &'static str,
    pub(crate) flag: &'static str,
    pub(crate) operand: Operand,
    about: &'static str,
}

/// The name that follows a verb.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operand {
    None,
    Existing,
    /// The name of a new or deleted topic.
    Absent,
}

const fn verb(word: &'static str, operand: Operand, about: &'static str) -> Verb {
    Verb {
        word,
        flag: word,
        operand,
        about,
    }
}

const OF_TOPICS: &[Verb] = &[
    verb("list", Operand::None, "List the topics"),
    verb("create", Operand::Absent, "Create a topic"),
    verb("describe", Operand::Existing, "Show a topic's partitions"),
    verb("alter", Operand::Existing, "Add partitions to a topic"),
    verb(
        "repartition",
        Operand::Existing,
        "Change the partition count, in key order",
    ),
    verb("set", Operand::Existing, "Change a topic's settings"),
    verb("trim", Operand::Existing, "Delete a topic's old records"),
    verb("delete", Operand::Existing, "Delete a topic"),
    verb("list-deleted", Operand::None, "List the deleted topics"),
    verb("undelete", Operand::Absent, "Bring back a deleted topic"),
    verb("purge", Operand::Absent, "Erase a deleted topic for good"),
];

const OF_GROUPS: &[Verb] = &[
    verb("list", Operand::None, "List the groups"),
    verb(
        "describe",
        Operand::Existing,
        "Show a group's lag or members",
    ),
    Verb {
        flag: "reset-offsets",
        ..verb("reset", Operand::Existing, "Reset a group's offsets")
    },
    verb("delete", Operand::Existing, "Delete a group"),
    verb(
        "delete-offsets",
        Operand::Existing,
        "Delete a group's offsets of --topic",
    ),
];

const OF_ACLS: &[Verb] = &[
    verb("list", Operand::None, "List the ACLs"),
    Verb {
        flag: "add",
        ..verb("grant", Operand::None, "Add ACLs")
    },
    Verb {
        flag: "remove",
        ..verb(
            "revoke",
            Operand::None,
            "Remove ACLs, or all of a --principal",
        )
    },
];

pub(crate) fn of(tool: &str) -> &'static [Verb] {
    match (tool, subject(tool)) {
        ("topics", _) => OF_TOPICS,
        ("acls", _) => OF_ACLS,
        (_, Some("group")) => OF_GROUPS,
        _ => &[],
    }
}

/// The option whose value `tool` also takes as an operand.
pub(crate) fn subject(tool: &str) -> Option<&'static str> {
    match tool {
        "topics" | "produce" | "consume" => Some("topic"),
        _ => (tool == "groups" || GROUP_TOOLS.contains(&tool)).then_some("group"),
    }
}

/// Adds the verbs and the operand to the usage lines of `command`.
pub(super) fn with_usage(command: Command) -> Command {
    let tool = command.get_name().to_owned();
    let name = subject(&tool).map(str::to_uppercase).unwrap_or_default();
    if of(&tool).is_empty() {
        return match name.is_empty() {
            true => command,
            false => command.override_usage(format!("ottla {tool} {name} [OPTIONS]")),
        };
    }
    let mut lines = vec![format!("ottla {tool} [COMMAND] [OPTIONS]\n\nCommands:")];
    lines.extend(of(&tool).iter().map(|verb| {
        let name = if verb.operand == Operand::None {
            ""
        } else {
            &name
        };
        format!("  {:<22}{}", format!("{} {name}", verb.word), verb.about)
    }));
    lines.push(format!(
        "\n`ottla {tool} COMMAND --help` shows one command, with an example."
    ));
    if tool == "groups" {
        lines.push("`list` also takes those of `ottla consumer-groups --list`.\n`ottla groups list --status` shows which groups keep up.".to_owned());
    }
    command.override_usage(lines.join("\n"))
}

/// Adds the one-letter options to `command`, for its help.
pub(super) fn with_letters(command: Command) -> Command {
    let mut taken = Vec::new();
    command.mut_args(|option| {
        let found = LETTERS
            .iter()
            .find(|(letter, name)| option.get_long() == Some(name) && !taken.contains(letter));
        let letter = found.map(|(letter, _)| *letter);
        taken.extend(letter);
        option.short(letter)
    })
}
