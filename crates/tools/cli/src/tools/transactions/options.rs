//! The sub-commands of `kafka-transactions` and their options.

use crate::args::argparse::{Argument, Command, Group, OUTPUT, Program, Type, VERSION, option};

pub(super) const PROGRAM: Program = Program::new(
    "kafka-transactions.sh",
    "This tool is used to analyze the transactional state of producers in the cluster. It can be used to detect and recover from hanging transactions.",
)
.help_exit_code(1)
.with_command_section()
.arguments(CONNECTION)
.commands(COMMANDS);

const CONNECTION: &[Argument] = &[
    VERSION,
    option(
        "--command-config",
        "property file containing configs to be passed to admin client",
    )
    .metavar("FILE"),
    option(
        "--bootstrap-server",
        "hostname and port for the broker to connect to, in the form `host:port`  (multiple comma-separated entries can be given)",
    )
    .metavar("host:port")
    .required(),
    OUTPUT,
];

const COMMANDS: &[Command] = &[
    Command::new("list", "list transactions", LIST),
    Command::new("describe", "describe the state of an active transactional-id", &[option("--transactional-id", "transactional id").required()]).description("Describe the state of an active transactional-id."),
    Command::new("describe-producers", "describe the states of active producers for a topic partition", DESCRIBE_PRODUCERS),
    Command::new("abort", "abort a hanging transaction (requires administrative privileges)", ABORT),
    Command::new("find-hanging", "find hanging transactions", FIND_HANGING),
    Command::new("forceTerminateTransaction", "Force abort an ongoing transaction on transactionalId (requires administrative privileges)", &[option("--transactionalId", "transactional id").required()]).description("Force abort an ongoing transaction on transactionalId"),
];

const TOPIC: Argument = option("--topic", "topic name").required();
const PARTITION: Argument = option("--partition", "partition number").of(Type::Integer);

const LIST: &[Argument] = &[
    option(
        "--duration-filter",
        "Duration (in millis) to filter by: if < 0, all transactions will be returned; otherwise, only transactions running longer than this duration will be returned",
    )
    .of(Type::Long),
    option(
        "--transactional-id-pattern",
        "Transactional id regular expression pattern to filter by",
    ),
];

const DESCRIBE_PRODUCERS: &[Argument] = &[
    option(
        "--broker-id",
        "optional broker id to describe the producer state on a specific replica",
    )
    .of(Type::Integer),
    TOPIC,
    PARTITION.required(),
];

const NEWER_BROKERS: Group = Group::section("").titled(
    "Brokers on versions 3.0 and above",
    "For newer brokers, only the start offset of the transaction to be aborted is required",
);
const OLDER_BROKERS: Group = Group::section("").titled(
    "Brokers on versions older than 3.0",
    "For older brokers, you must provide all of these arguments",
);

const ABORT: &[Argument] = &[
    TOPIC,
    PARTITION.required(),
    option("--start-offset", "start offset of the transaction to abort")
        .of(Type::Long)
        .group(NEWER_BROKERS),
    option("--producer-id", "producer id")
        .of(Type::Long)
        .group(OLDER_BROKERS),
    option("--producer-epoch", "producer epoch")
        .of(Type::Short)
        .group(OLDER_BROKERS),
    option("--coordinator-epoch", "coordinator epoch")
        .of(Type::Integer)
        .group(OLDER_BROKERS),
];

const FIND_HANGING: &[Argument] = &[
    option("--broker-id", "broker id to search for hanging transactions").of(Type::Integer),
    option(
        "--max-transaction-timeout",
        "maximum transaction timeout in minutes to limit the scope of the search (15 minutes by default)",
    )
    .of(Type::Integer),
    option("--topic", "topic name to limit search to (required if --partition is specified)"),
    PARTITION,
];
