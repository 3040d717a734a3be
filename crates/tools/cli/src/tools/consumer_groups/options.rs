//! The options of `kafka-consumer-groups`.

use crate::{
    args::options::{HELP, Kind, OUTPUT, Opt, Usage, VERSION, flag, shared, text},
    shared::group_tools::checks::NEW_GROUP,
};

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool helps to list all consumer groups, describe a consumer group, delete consumer group info, \
         or reset consumer group offsets.",
    options: OPTIONS,
};

const OPTIONS: &[Opt] = &[
    text("bootstrap-server", "server to connect to", "The server(s) to connect to. REQUIRED for all options except for --validate-regex."),
    text("group", "consumer group", "The consumer group we wish to act on."),
    text("topic", "topic", "The topic whose consumer group information should be deleted or topic whose should be included in \
         the reset offset process. In `reset-offsets` case, partitions can be specified using this format: \
         `topic1:0,1,2`, where 0,1,2 are the partition to be included in the process. Reset-offsets also \
         supports multiple topic inputs."),
    flag("all-topics", "Consider all topics assigned to a group in the `reset-offsets` process."),
    flag("list", "List all consumer groups."),
    flag("describe", "Describe consumer group and list offset lag (number of messages not yet processed) related to given \
         group."),
    flag("all-groups", "Apply to all consumer groups."),
    flag("delete", "Pass in groups to delete topic partition offsets and ownership information over the entire consumer \
         group. For instance --group g1 --group g2"),
    text("timeout", "timeout (ms)", "The timeout that can be set for some use cases. For example, it can be used when describing the \
         group to specify the maximum amount of time in milliseconds to wait before the group stabilizes \
         (when the group is just created, or is going through some changes).").of(Kind::Long).or("30000"),
    text("command-config", "command config property file", "Property file containing configs to be passed to Admin Client and Consumer."),
    flag("reset-offsets", "Reset offsets of consumer group. Supports one consumer group at the time, and instances should be \
         inactive\nHas 2 execution options: --dry-run (the default) to plan which offsets to reset, and \
         --execute to update the offsets. Additionally, the --export option is used to export the results to \
         a CSV format.\nYou must choose one of the following reset specifications: --to-datetime, \
         --by-duration, --to-earliest, --to-latest, --shift-by, --from-file, --to-current, --to-offset.\nTo \
         define the scope use --all-topics or --topic. One scope must be specified unless you use \
         '--from-file'."),
    flag("delete-offsets", "Delete offsets of consumer group. Supports one consumer group at the time, and multiple topics."),
    flag("dry-run", "Only show results without executing changes on Consumer Groups. Supported operations: reset-offsets."),
    flag("execute", "Execute operation. Supported operations: reset-offsets."),
    flag("force", "Reset offsets even while the group's consumers run, and wait up to --timeout for them to follow. Needs the \
         right to delete the group.").extension(),
    flag("export", "Export operation execution to a CSV file. Supported operations: reset-offsets."),
    text("to-offset", "offset", "Reset offsets to a specific offset.").of(Kind::Long),
    text("from-file", "path to CSV file", "Reset offsets to values defined in CSV file."),
    text("to-datetime", "datetime", "Reset offsets to offset from datetime. Format: 'YYYY-MM-DDThh:mm:ss.sss'"),
    text("by-duration", "duration", "Reset offsets to offset by duration from current timestamp. Format: 'PnDTnHnMnS'"),
    flag("to-earliest", "Reset offsets to earliest offset."),
    flag("to-latest", "Reset offsets to latest offset."),
    flag("to-current", "Reset offsets to current offset."),
    text("shift-by", "number-of-offsets", "Reset offsets shifting current offset by 'n', where 'n' can be positive or negative.").of(Kind::Long),
    flag("members", "Describe members of the group. This option may be used with '--describe' and '--bootstrap-server' \
         options only.\nExample: --bootstrap-server localhost:9092 --describe --group group1 --members"),
    flag("verbose", "Provide additional information, if any, when describing the group. This option may be used with \
         '--offsets'/'--members'/'--state' and '--bootstrap-server' options only.\nExample: \
         --bootstrap-server localhost:9092 --describe --group group1 --members --verbose"),
    flag("offsets", "Describe the group and list all topic partitions in the group along with their offset lag. This is \
         the default sub-action of and may be used with '--describe' and '--bootstrap-server' options \
         only.\nExample: --bootstrap-server localhost:9092 --describe --group group1 --offsets"),
    text("state", "", "When specified with '--describe', includes the state of the group.\nExample: --bootstrap-server \
         localhost:9092 --describe --group group1 --state\nWhen specified with '--list', it displays the \
         state of all groups. It can also be used to list groups with specific states.\nExample: \
         --bootstrap-server localhost:9092 --list --state stable,empty\nThis option may be used with \
         '--describe', '--list' and '--bootstrap-server' options only.").optional(),
    text("type", "", "When specified with '--list', it displays the types of all the groups. It can also be used to list \
         groups with specific types.\nExample: --bootstrap-server localhost:9092 --list --type \
         classic,consumer\nThis option may be used with the '--list' option only.").optional(),
    text("validate-regex", "regex", "Validate that the syntax of the provided regular expression is valid according to the RE2 format."),
    text("status", "statuses", "With --list, shows the status of groups of every kind, the worst first. A list such as 'stop,lost' \
         selects statuses, and 'attention' stands for warn, stall, stop, expiring and lost.").optional().extension(),
    HELP,
    shared::RESET_SINCE, shared::RESET_OFFSET, shared::FROM_GROUP, NEW_GROUP, shared::PARTITIONS,
    OUTPUT, VERSION,
];
