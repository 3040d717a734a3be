//! The sub-commands of `kafka-features` and their options.

use crate::args::argparse::{Argument, Command, Group, OUTPUT, Program, Type, flag, list, option};

pub(super) const PROGRAM: Program = Program::new(
    "kafka-features",
    "This tool manages feature flags in Kafka.",
)
.with_terse_errors()
.arguments(CONNECTION)
.commands(COMMANDS);

const CONNECTION: &[Argument] = &[
    option(
        "--bootstrap-server",
        "A comma-separated list of host:port pairs to use for establishing the connection to the Kafka cluster.",
    )
    .group(Group::exclusive()),
    option(
        "--bootstrap-controller",
        "A comma-separated list of host:port pairs to use for establishing the connection to the KRaft quorum.",
    )
    .group(Group::exclusive()),
    option("--command-config", "Property file containing configs to be passed to Admin Client."),
    OUTPUT,
];

const COMMANDS: &[Command] = &[
    Command::new(
        "describe",
        "Describes the current active feature flags.",
        &[NODE_ID],
    ),
    Command::new("upgrade", "Upgrade one or more feature flags.", UPGRADE),
    Command::new(
        "downgrade",
        "Downgrade one or more feature flags.",
        DOWNGRADE,
    ),
    Command::new(
        "disable",
        "Disable one or more feature flags. This is the same as downgrading the version to zero.",
        DISABLE,
    ),
    Command::new(
        "version-mapping",
        "Look up the corresponding features for a given metadata version. Using the command with no --release-version  argument will return the mapping for the latest stable metadata version",
        &[MAPPED_RELEASE],
    ),
    Command::new(
        "feature-dependencies",
        "Look up dependencies for a given feature version. If the feature is not known or the version not yet defined, an error is thrown. Multiple features can be specified.",
        &[DEPENDENT_FEATURE],
    ),
];

const NODE_ID: Argument = option(
    "--node-id",
    "The node id to which the requests should be sent. If not specified, the requests will be sent to an arbitrary controller/broker.",
)
.of(Type::Integer);

const UPGRADE: &[Argument] = &[
    option(
        "--metadata",
        "DEPRECATED -- The level to which we should upgrade the metadata. For example, 3.3-IV3.",
    ),
    option(
        "--release-version",
        "The release version to update all features to. For example, 3.9-IV0 will set metadata.version=21 and kraft.version=1. Use the version-mapping command to learn which features will be set for any given version.",
    ),
    list(
        "--feature",
        "A feature upgrade we should perform, in feature=level format. For example: `metadata.version=5`.",
    ),
    flag("--dry-run", "Validate this upgrade, but do not perform it."),
];

const DOWNGRADE: &[Argument] = &[
    option(
        "--metadata",
        "DEPRECATED -- The level to which we should downgrade the metadata. For example, 3.3-IV0.",
    ),
    option(
        "--release-version",
        "The release version to downgrade all features to. For example, 3.9-IV0 will set metadata.version=21 and kraft.version=1. Use the version-mapping command to learn which features will be set for any given version.",
    ),
    list(
        "--feature",
        "A feature downgrade we should perform, in feature=level format. For example: `metadata.version=5`.",
    ),
    flag(
        "--unsafe",
        "Perform this downgrade even if it may irreversibly destroy metadata.",
    ),
    flag(
        "--dry-run",
        "Validate this downgrade, but do not perform it.",
    ),
];

const DISABLE: &[Argument] = &[
    list("--feature", "A feature flag to disable."),
    flag(
        "--unsafe",
        "Disable this feature flag even if it may irreversibly destroy metadata.",
    ),
    flag("--dry-run", "Perform a dry-run of this disable operation."),
];

const MAPPED_RELEASE: Argument = option(
    "--release-version",
    "The release version to use for the corresponding feature mapping. The minimum is 3.3-IV3; the default is 4.4-IV2",
);

const DEPENDENT_FEATURE: Argument = list(
    "--feature",
    "The feature and version to look up dependencies for, in feature=version format. For example: `metadata.version=5`.",
)
.required();
