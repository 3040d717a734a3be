//! The options of `kafka-reassign-partitions`, and the check of their combinations.

use crate::{
    args::options::{HELP, Kind, OUTPUT, Parsed, Usage, VERSION, flag, text},
    io::Io,
};

/// The command that the options select.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Generate,
    Execute,
    Verify,
    Cancel,
    List,
}

/// The option of an action, the options that it needs, and the others that it takes.
type Rule = (
    Action,
    &'static str,
    &'static [&'static str],
    &'static [&'static str],
);

pub(super) const PLAN_FILE: &str = "reassignment-json-file";

const RULES: [Rule; 5] = [
    (
        Action::Generate,
        "generate",
        &["topics-to-move-json-file", "broker-list"],
        &["disable-rack-aware"],
    ),
    (
        Action::Execute,
        "execute",
        &[PLAN_FILE],
        &[
            "additional",
            "throttle",
            "replica-alter-log-dirs-throttle",
            "timeout",
            "disallow-replication-factor-change",
        ],
    ),
    (
        Action::Verify,
        "verify",
        &[PLAN_FILE],
        &["preserve-throttles"],
    ),
    (
        Action::Cancel,
        "cancel",
        &[PLAN_FILE],
        &["bootstrap-controller", "preserve-throttles", "timeout"],
    ),
    (Action::List, "list", &[], &["bootstrap-controller"]),
];

/// The options that every action takes.
const COMMON: &[&str] = &["bootstrap-server", "command-config", "output"];

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool helps to move topic partitions between replicas.",
    options: &[
        flag(
            "verify",
            "Verify if the reassignment completed as specified by the --reassignment-json-file option. If there is a throttle engaged for the replicas specified, and the rebalance has completed, the throttle will be removed",
        ),
        flag(
            "generate",
            "Generate a candidate partition reassignment configuration. Note that this only generates a candidate assignment, it does not execute it.",
        ),
        flag(
            "execute",
            "Kick off the reassignment as specified by the --reassignment-json-file option.",
        ),
        flag("cancel", "Cancel an active reassignment."),
        flag("list", "List all active partition reassignments."),
        text(
            "bootstrap-server",
            "Server(s) to use for bootstrapping",
            "the server(s) to use for bootstrapping.",
        )
        .optional(),
        text(
            "command-config",
            "Admin client property file",
            "Property file containing configs to be passed to Admin Client.",
        ),
        text(
            PLAN_FILE,
            "manual assignment json file path",
            "The JSON file with the partition reassignment configurationThe format to use is - \n{\"partitions\":\n\t[{\"topic\": \"foo\",\n\t  \"partition\": 1,\n\t  \"replicas\": [1,2,3],\n\t  \"log_dirs\": [\"dir1\",\"dir2\",\"dir3\"] }],\n\"version\":1\n}\nNote that \"log_dirs\" is optional. When it is specified, its length must equal the length of the replicas list. The value in this list can be either \"any\" or the absolution path of the log directory on the broker. If absolute log directory path is specified, the replica will be moved to the specified log directory on the broker.",
        ),
        text(
            "topics-to-move-json-file",
            "topics to reassign json file path",
            "Generate a reassignment configuration to move the partitions of the specified topics to the list of brokers specified by the --broker-list option. The format to use is - \n{\"topics\":\n\t[{\"topic\": \"foo\"},{\"topic\": \"foo1\"}],\n\"version\":1\n}",
        ),
        text(
            "broker-list",
            "brokerlist",
            "The list of brokers to which the partitions need to be reassigned in the form \"0,1,2\". This is required if --topics-to-move-json-file is used to generate reassignment configuration",
        ),
        text(
            "bootstrap-controller",
            "bootstrap controller to connect to",
            "The controller to use for reassignment. By default, the tool will get the quorum controller. This option supports the actions --cancel and --list.",
        )
        .optional(),
        flag("disable-rack-aware", "Disable rack aware replica assignment"),
        text(
            "throttle",
            "throttle",
            "The movement of partitions between brokers will be throttled to this value (bytes/sec). This option can be included with --execute when a reassignment is started, and it can be altered by resubmitting the current reassignment along with the --additional flag. The throttle rate should be at least 1 KB/s.",
        )
        .of(Kind::Long)
        .or("-1"),
        text(
            "replica-alter-log-dirs-throttle",
            "replicaAlterLogDirsThrottle",
            "The movement of replicas between log directories on the same broker will be throttled to this value (bytes/sec). This option can be included with --execute when a reassignment is started, and it can be altered by resubmitting the current reassignment along with the --additional flag. The throttle rate should be at least 1 KB/s.",
        )
        .of(Kind::Long)
        .or("-1"),
        text(
            "timeout",
            "timeout",
            "The maximum time in ms to wait for log directory replica assignment to begin.",
        )
        .of(Kind::Long)
        .or("10000"),
        flag(
            "additional",
            "Execute this reassignment in addition to any other ongoing ones. This option can also be used to change the throttle of an ongoing reassignment.",
        ),
        flag("preserve-throttles", "Do not modify broker or topic throttles."),
        flag(
            "disallow-replication-factor-change",
            "Denies the ability to change a partition's replication factor as part of this reassignment through adding validation against it.",
        ),
        OUTPUT,
        HELP,
        VERSION,
    ],
};

/// The action of a command line. The error is the exit code, after a message.
pub(super) fn check(parsed: &Parsed, arguments: &[String], io: &Io) -> Result<Action, i32> {
    if let Some(code) = USAGE.answer(parsed, &io.out, &io.err) {
        return Err(code);
    }
    let refuse = |message: &str| Err(USAGE.refuse(&io.err, message));
    let mut chosen = RULES.into_iter().filter(|rule| parsed.has(rule.1));
    let (Some((action, name, required, optional)), None) = (chosen.next(), chosen.next()) else {
        return refuse(
            "Command must include exactly one action: --generate, --execute, --verify, --cancel, --list",
        );
    };
    match (
        parsed.has("bootstrap-server"),
        parsed.has("bootstrap-controller"),
    ) {
        (true, true) => {
            return refuse(
                "Please don't specify both --bootstrap-server and --bootstrap-controller",
            );
        }
        (false, false) => {
            return refuse("Please specify either --bootstrap-server or --bootstrap-controller");
        }
        _ => USAGE.require(parsed, required, &io.err)?,
    }
    let allowed = [&[name], required, optional, COMMON].concat();
    let options = arguments.iter().filter(|it| it.starts_with('-'));
    let mut given = options.filter_map(|it| it.trim_start_matches('-').split('=').next());
    match given.find(|option| parsed.has(option) && !allowed.contains(option)) {
        Some(option) => refuse(&format!(
            "Option \"[{option}]\" can't be used with action \"[{name}]\""
        )),
        None => Ok(action),
    }
}
