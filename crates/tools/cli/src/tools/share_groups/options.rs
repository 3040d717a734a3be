//! The options of `kafka-share-groups`.

use crate::{
    args::options::{HELP, Kind, OUTPUT, Opt, Usage, VERSION, flag, shared, text},
    shared::group_tools::checks::NEW_GROUP,
};

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool helps to list, describe, reset and delete share groups.",
    options: OPTIONS,
};

const OPTIONS: &[Opt] = &[
    text("bootstrap-server", "server to connect to", "REQUIRED: The server(s) to connect to."),
    text("group", "share group", "The share group we wish to act on."),
    text("topic", "topic", "The topic whose offset information should be deleted or included in the reset offset process. When \
         resetting offsets, partitions can be specified using this format: 'topic1:0,1,2', where 0,1,2 are \
         the partitions to be included."),
    flag("all-topics", "Consider all topics assigned to a share group in the 'reset-offsets' process."),
    flag("list", "List all share groups."),
    flag("describe", "Describe share group, members and offset information."),
    flag("all-groups", "Apply to all share groups."),
    flag("delete", "Delete share group."),
    text("timeout", "timeout (ms)", "The timeout that can be set for some use cases. For example, it can be used when describing the \
         group to specify the maximum amount of time in milliseconds to wait before the group stabilizes.").of(Kind::Long).or("30000"),
    text("command-config", "command config property file", "Property file containing configs to be passed to Admin Client."),
    flag("reset-offsets", "Reset offsets of share group. Supports one share group at the time, and instances must be \
         inactive.\nHas 2 execution options: --dry-run to plan which offsets to reset, and --execute to \
         reset the offsets. --export prints the offsets as CSV.\nYou must choose one of the following reset \
         specifications: --to-datetime, --to-earliest, --to-latest, --to-offset, --to-current, --from-file.\nTo \
         define the scope use --all-topics, --topic or --from-file.\nFails if neither '--dry-run' nor '--execute' \
         is specified."),
    flag("delete-offsets", "Delete offsets of share group. Supports one share group at the time, and multiple topics."),
    flag("dry-run", "Only show results without executing changes on share groups. Supported operations: reset-offsets."),
    flag("execute", "Execute operation. Supported operations: reset-offsets."),
    text("to-datetime", "datetime", "Reset offsets to offset from datetime. Format: 'YYYY-MM-DDThh:mm:ss.sss'"),
    flag("to-earliest", "Reset offsets to earliest offset."),
    flag("to-latest", "Reset offsets to latest offset."),
    text("to-offset", "offset", "Reset offsets to a specific offset.").of(Kind::Long),
    flag("to-current", "Reset offsets to current offset."),
    text("from-file", "path to CSV file", "Reset offsets to values defined in CSV file."),
    flag("export", "Print the new offsets as CSV, for --from-file. Supported operations: reset-offsets."),
    flag("members", "Describe members of the group. This option may be used with the '--describe' option only."),
    flag("offsets", "Describe the group and list all topic partitions in the group along with their offset information. \
         This is the default sub-action and may be used with the '--describe' option only."),
    text("state", "", "When specified with '--describe', includes the state of the group.\nWhen specified with '--list', \
         it displays the state of all groups. It can also be used to list groups with specific states. Valid \
         values are Empty, Stable and Dead.").optional(),
    flag("verbose", "Provide additional information, if any, when describing the group. This option may be used with the \
         '--describe' option only."),
    HELP,
    shared::RESET_SINCE, shared::RESET_OFFSET, shared::FROM_GROUP, NEW_GROUP, shared::PARTITIONS,
    OUTPUT, VERSION,
];
