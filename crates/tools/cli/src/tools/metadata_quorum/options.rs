//! The sub-commands of `kafka-metadata-quorum` and their options.

use crate::args::argparse::{Argument, Command, Group, OUTPUT, Program, Type, flag, option};

pub(super) const PROGRAM: Program = Program::new(
    "kafka-metadata-quorum",
    "This tool describes kraft metadata quorum status.",
)
.arguments(CONNECTION)
.commands(&[
    Command::new("describe", "Describe the metadata quorum info", DESCRIBE),
    Command::new(
        "add-controller",
        "Add a controller to the KRaft controller cluster",
        &[DRY_RUN],
    ),
    Command::new(
        "remove-controller",
        "Remove a controller from the KRaft controller cluster",
        REMOVE,
    ),
    Command::new(
        "resign",
        "Make the active controller hand over to another voter, without a restart",
        &[option("--to", "The id of the voter that is to take over. By default it is any voter that is caught up.").of(Type::Integer)],
    )
    .extension(),
]);

const BOOTSTRAP: Group = Group::exclusive().required();
const REPLICATION: Group = Group::section("Replication");

const CONNECTION: &[Argument] = &[
    option(
        "--bootstrap-server",
        "A comma-separated list of host:port pairs to use for establishing the connection to the Kafka cluster.",
    )
    .group(BOOTSTRAP),
    option(
        "--bootstrap-controller",
        "A comma-separated list of host:port pairs to use for establishing the connection to the Kafka controllers.",
    )
    .group(BOOTSTRAP),
    option(
        "--command-config",
        "Property file containing configs to be passed to Admin Client. For add-controller, the file is used to specify the controller properties as well.",
    ),
    OUTPUT,
];

const DESCRIBE: &[Argument] = &[
    flag(
        "--status",
        "A short summary of the quorum status and the other provides detailed information about the status of replication.",
    )
    .group(Group::section("Status")),
    flag("--replication", "Detailed information about the status of replication").group(REPLICATION),
    flag("--human-readable", "Human-readable output").group(REPLICATION),
];

const REMOVE: &[Argument] = &[
    option("--controller-id", "The id of the controller to remove.")
        .short("-i")
        .of(Type::Integer)
        .required(),
    option(
        "--controller-directory-id",
        "The directory ID of the controller to remove.",
    )
    .short("-d")
    .required(),
    DRY_RUN,
    flag(
        "--unregister",
        "If set, also unregister the controller after successfully removing it from the voter set.",
    ),
];

const DRY_RUN: Argument = flag(
    "--dry-run",
    "True if we should print what would be done, but not do it.",
);
