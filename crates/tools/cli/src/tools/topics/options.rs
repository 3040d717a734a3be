//! The options of `kafka-topics`, and the check of their combinations.

use super::{deleted, repartition};
use crate::{
    args::options::{HELP, Kind, Opt, Parsed, Usage, VERSION, flag, text},
    io::Sink,
};

/// The command that the options select.
pub(super) enum Command {
    Kafka(Action),
    Deleted(deleted::Action),
    Trim,
    Repartition,
}

/// An action of Apache Kafka's tool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Create,
    Alter,
    List,
    Delete,
    Describe,
}

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool helps to create, delete, describe, or change a topic.",
    options: OPTIONS,
};

const TO_ALTER: &str = "(To alter topic configurations, the kafka-configs tool can be used.)";

const OPTIONS: &[Opt] = &[
    text(
        "bootstrap-server",
        "server to connect to",
        "REQUIRED: The Kafka server to connect to.",
    ),
    text(
        "command-config",
        "command config property file",
        "Property file containing configs to be passed to Admin Client.",
    ),
    flag("list", "List all available topics."),
    flag("create", "Create a new topic."),
    flag("delete", "Delete a topic."),
    flag(
        "alter",
        "Alter the number of partitions and replica assignment. (To alter topic configurations, the kafka-configs tool can be used.)",
    ),
    flag("describe", "List details for the given topics."),
    text(
        "topic",
        "topic",
        "The topic to create, alter, describe or delete. It also accepts a regular expression, except for --create option.",
    ),
    text("topic-id", "topic-id", "The topic-id to describe."),
    text(
        "config",
        "name=value",
        "A topic configuration override for the topic being created. The following is a list of valid configurations: \n\
         \tcleanup.policy\n\tcompression.gzip.level\n\tcompression.lz4.level\n\tcompression.type\n\
         \tcompression.zstd.level\n\tdelete.retention.ms\n\terrors.deadletterqueue.group.enable\n\tfile.delete.delay.ms\n\tflush.messages\n\
         \tflush.ms\n\tfollower.replication.throttled.replicas\n\tindex.interval.bytes\n\
         \tleader.replication.throttled.replicas\n\tlocal.retention.bytes\n\tlocal.retention.ms\n\
         \tmax.compaction.lag.ms\n\tmax.decompressed.message.bytes\n\tmax.message.bytes\n\tmessage.timestamp.after.max.ms\n\
         \tmessage.timestamp.before.max.ms\n\tmessage.timestamp.type\n\tmin.cleanable.dirty.ratio\n\
         \tmin.compaction.lag.ms\n\tmin.insync.replicas\n\tpreallocate\n\tremote.copy.lag.bytes\n\tremote.copy.lag.ms\n\tremote.log.copy.disable\n\
         \tremote.log.delete.on.disable\n\tremote.storage.enable\n\tretention.bytes\n\tretention.ms\n\
         \tsegment.bytes\n\tsegment.index.bytes\n\tsegment.jitter.ms\n\tsegment.ms\n\
         \tunclean.leader.election.enable\n\
         See the Kafka documentation for full details on the topic configs. It is supported only in combination with --create. (To alter topic configurations, the kafka-configs tool can be used.)",
    ),
    text(
        "delete-config",
        "name",
        "This option is no longer supported and has been deprecated since 4.0",
    ),
    text(
        "partitions",
        "# of partitions",
        "The number of partitions for the topic being created or altered. If not supplied with --create, the topic uses the cluster default. (WARNING: If partitions are increased for a topic that has a key, the partition logic or ordering of the messages will be affected).",
    )
    .of(Kind::Int),
    text(
        "replication-factor",
        "replication factor",
        "The replication factor for each partition in the topic being created. If not supplied, the topic uses the cluster default.",
    )
    .of(Kind::Int),
    text(
        "replica-assignment",
        "broker_id_for_part1_replica1 : broker_id_for_part1_replica2 , broker_id_for_part2_replica1 : broker_id_for_part2_replica2 , ...",
        "A list of manual partition-to-broker assignments for the topic being created or altered.",
    ),
    flag(
        "under-replicated-partitions",
        "If set when describing topics, only show under-replicated partitions.",
    ),
    flag(
        "unavailable-partitions",
        "If set when describing topics, only show partitions whose leader is not available.",
    ),
    flag(
        "under-min-isr-partitions",
        "If set when describing topics, only show partitions whose isr count is less than the configured minimum.",
    ),
    flag(
        "at-min-isr-partitions",
        "If set when describing topics, only show partitions whose isr count is equal to the configured minimum.",
    ),
    flag(
        "topics-with-overrides",
        "If set when describing topics, only show topics that have overridden configs.",
    ),
    flag(
        "if-exists",
        "If set when altering or deleting or describing topics, the action will only execute if the topic exists.",
    ),
    flag(
        "if-not-exists",
        "If set when creating topics, the create request will not fail if the topic already exists, but the request will still be sent.",
    ),
    flag(
        "exclude-internal",
        "Exclude internal topics when listing or describing topics. By default, the internal topics are included.",
    ),
    text(
        "partition-size-limit-per-response",
        "maximum number of partitions per response",
        "The maximum partition size to be included in one DescribeTopicPartitions response.",
    )
    .of(Kind::Int),
    flag("exact", "Read --topic as one name, not as a regular expression. `describe`, `alter` and `delete` with a name imply this.").extension(),
    text("deliver-to", "topic", "With --create, make a waiting topic, whose records are delivered to this topic when they are due.").extension(),
    text("delay", "time", "With --deliver-to, the delay of records that have no time of their own, such as 30s.").extension(),
    text("unused", "time", "With --list, only the topics that no client has written or read for this long, such as 7d.").extension(),
    flag("list-deleted", "List the deleted topics, and what is left of them.").extension(),
    flag("undelete", "Show the plan to bring back the deleted topics given as --topic NAME[:ID] or a regular expression.").extension(),
    flag("purge", "Erase the deleted topic given as --topic NAME[:ID] for good, at once. With a regular expression, show the plan.").extension(),
    flag("set", "Change the topic's settings with --config and --delete-config.").extension(),
    flag("trim", "Show the plan to delete the topic's records before --offset or --until, in all --partitions or in a list of them.").extension(),
    text("offset", "offset", "With --trim, the first offset that is kept, or latest for none.").extension(),
    text("until", "time", "With --trim, the time from which records are kept, such as 7d or 2026-03-01.").extension(),
    flag("repartition", "Show the plan to copy the topic into more or fewer --partitions, with each key's records in order.").extension(),
    text("partitioner", "name", "With --repartition, the producers' hash: murmur2, consistent or fnv1a. By default the stored keys decide.").extension(),
    text("throttle", "rate", "With --repartition, the bytes of the topic that are read in a second, such as 20MB.").extension(),
    flag("finish", "With --repartition, show the plan to swap the copy in, after the applications have stopped.").extension(),
    flag("allow-repeats", "With --finish, accept that groups get records again that they have consumed.").extension(),
    flag("allow-readers", "With --finish, go on although clients that have read the topic are connected.").extension(),
    flag("cancel", "With --repartition, drop the copy.").extension(),
    flag("execute", "Carry out the plan of --undelete, --purge, --trim or --repartition.").extension(),
    text("as", "name", "Undelete the topic under another name.").extension(),
    flag("accept-loss", "Undelete even if a partition has no complete copy.").extension(),
    flag("no-acls", "With --as, neither compare nor copy the ACLs of the old name.").extension(),
    flag("keep-retention", "Leave the retention of an undeleted topic on, which may delete old records at once.").extension(),
    crate::args::options::OUTPUT,
    HELP,
    VERSION,
];

const ACTIONS: [(&str, Action); 5] = [
    ("create", Action::Create),
    ("list", Action::List),
    ("alter", Action::Alter),
    ("describe", Action::Describe),
    ("delete", Action::Delete),
];

const DELETED_ACTIONS: [(&str, deleted::Action); 3] = [
    ("list-deleted", deleted::Action::List),
    ("undelete", deleted::Action::Undelete),
    ("purge", deleted::Action::Purge),
];

const REPLICA_FILTERS: [&str; 4] = [
    "under-min-isr-partitions",
    "at-min-isr-partitions",
    "under-replicated-partitions",
    "unavailable-partitions",
];

/// The command, or `None` for `--set`, which another tool runs. The error is the exit code, after an error message was printed.
pub(super) fn check(parsed: &Parsed, out: &Sink, err: &Sink) -> Result<Option<Command>, i32> {
    if parsed.is_bare() {
        return Err(USAGE.refuse(err, "Create, delete, describe, or change a topic."));
    }
    if let Some(code) = USAGE.answer(parsed, out, err) {
        return Err(code);
    }
    if let Some((name, action)) = DELETED_ACTIONS
        .into_iter()
        .find(|(name, _)| parsed.has(name))
    {
        return check_deleted(parsed, name, action, err).map(|()| Some(Command::Deleted(action)));
    }
    if parsed.has("set") {
        check_only(
            parsed,
            "set",
            &["topic", "exact", "config", "delete-config"],
            err,
        )?;
        return USAGE.require(parsed, &["topic"], err).map(|()| None);
    }
    if parsed.has("trim") {
        check_only(
            parsed,
            "trim",
            &["topic", "exact", "offset", "until", "partitions", "execute"],
            err,
        )?;
        return USAGE
            .require(parsed, &["topic"], err)
            .map(|()| Some(Command::Trim));
    }
    if parsed.has("repartition") {
        return check_repartition(parsed, err).map(|()| Some(Command::Repartition));
    }
    let mut actions = ACTIONS.iter().filter(|(name, _)| parsed.has(name));
    let (Some((_, action)), None) = (actions.next(), actions.next()) else {
        return Err(USAGE.refuse(
            err,
            "Command must include exactly one action: --list, --describe, --create, --alter or --delete",
        ));
    };
    check_required(parsed, *action, err)?;
    check_combinations(parsed, err)?;
    if *action != Action::Create && parsed.count(&["deliver-to", "delay"]) > 0 {
        let message = "--deliver-to and --delay need --create. To change a topic, use `ottla topics set TOPIC ottla.delivery.target=NAME`.";
        return Err(USAGE.refuse(err, message));
    }
    if parsed.has("delete-config") {
        if err.is_ottla() {
            let message =
                "To delete a topic's setting, use `ottla topics set TOPIC --delete-config NAME`.";
            return Err(USAGE.refuse(err, message));
        }
        err.line("delete-config option is no longer supported and deprecated since version 4.0. The config will be fully removed in future releases.");
    }
    Ok(Some(Command::Kafka(*action)))
}

/// Refuses every option beside the `action` but the `allowed` ones and those of the connection.
fn check_only(parsed: &Parsed, action: &str, allowed: &[&str], err: &Sink) -> Result<(), i32> {
    let is_foreign = |option: &&str| {
        !["bootstrap-server", "command-config", action].contains(option)
            && !allowed.contains(option)
    };
    let foreign = Vec::from_iter(OPTIONS.iter().map(|it| it.name).filter(is_foreign));
    USAGE.exclude(parsed, action, &foreign, err)
}

fn check_deleted(
    parsed: &Parsed,
    name: &str,
    action: deleted::Action,
    err: &Sink,
) -> Result<(), i32> {
    check_only(parsed, name, action.options(), err)?;
    match action {
        deleted::Action::List => Ok(()),
        deleted::Action::Undelete | deleted::Action::Purge => {
            USAGE.require(parsed, &["topic"], err)
        }
    }
}

fn check_repartition(parsed: &Parsed, err: &Sink) -> Result<(), i32> {
    check_only(parsed, "repartition", repartition::OPTIONS, err)?;
    USAGE.require(parsed, &["topic"], err)?;
    let others = [
        "finish",
        "partitions",
        "partitioner",
        "throttle",
        "allow-repeats",
        "allow-readers",
    ];
    USAGE.exclude(parsed, "cancel", &others, err)?;
    USAGE.exclude(parsed, "finish", &["partitions", "partitioner"], err)?;
    if parsed.count(&["allow-repeats", "allow-readers"]) > 0 && !parsed.has("finish") {
        return Err(USAGE.refuse(
            err,
            "--allow-repeats and --allow-readers are options of --finish.",
        ));
    }
    Ok(())
}

fn check_required(parsed: &Parsed, action: Action, err: &Sink) -> Result<(), i32> {
    // A missing `--bootstrap-server` is reported later, as an exception.
    if !parsed.has("bootstrap-server") {
        return Ok(());
    }
    match action {
        Action::Create | Action::Delete => USAGE.require(parsed, &["topic"], err),
        Action::Alter => {
            USAGE.require(parsed, &["topic"], err)?;
            if parsed.has("config") && err.is_ottla() {
                let message =
                    "To change a topic's settings, use `ottla topics set TOPIC NAME=VALUE`.";
                return Err(USAGE.refuse(err, message));
            }
            if parsed.has("config") {
                let message = format!(
                    "Option combination \"[[bootstrap-server], [config]]\" can't be used with option \"[alter]\" {TO_ALTER}"
                );
                return Err(USAGE.refuse(err, message));
            }
            USAGE.require(parsed, &["partitions"], err)
        }
        Action::Describe
            if parsed.has("if-exists") && !parsed.has("topic") && !parsed.has("topic-id") =>
        {
            Err(USAGE.refuse(err, "--topic or --topic-id is required to describe a topic"))
        }
        Action::Describe | Action::List => Ok(()),
    }
}

fn check_combinations(parsed: &Parsed, err: &Sink) -> Result<(), i32> {
    let not_with = |name: &str, others: &[&str]| USAGE.exclude(parsed, name, others, err);
    for option in [
        "as",
        "execute",
        "accept-loss",
        "no-acls",
        "keep-retention",
        "offset",
        "until",
        "partitioner",
        "throttle",
        "finish",
        "allow-repeats",
        "allow-readers",
        "cancel",
    ] {
        not_with(option, &ACTIONS.map(|(name, _)| name))?;
    }
    not_with("unused", &["create", "alter", "describe", "delete"])?;
    not_with("config", &["alter", "list", "describe", "delete"])?;
    not_with("delete-config", &["list", "describe", "delete"])?;
    not_with("partitions", &["describe", "list", "delete"])?;
    not_with(
        "replication-factor",
        &["alter", "describe", "list", "delete"],
    )?;
    not_with("replica-assignment", &["describe", "list", "delete"])?;
    if parsed.has("create") {
        not_with("replica-assignment", &["partitions", "replication-factor"])?;
    }
    for filter in [
        "under-replicated-partitions",
        "under-min-isr-partitions",
        "at-min-isr-partitions",
        "unavailable-partitions",
    ] {
        not_with(
            filter,
            &["alter", "create", "list", "delete", "topics-with-overrides"],
        )?;
    }
    if parsed.has("topics-with-overrides") {
        not_with(
            "topics-with-overrides",
            &["alter", "create", "list", "delete"],
        )?;
        not_with("topics-with-overrides", &REPLICA_FILTERS)?;
    }
    not_with("if-exists", &["create", "list"])?;
    not_with("if-not-exists", &["alter", "list", "describe", "delete"])?;
    not_with("exclude-internal", &["create", "alter", "delete"])
}
