//! `kafka-get-offsets`: prints an offset of each selected partition.

use std::{ffi::OsString, ops::Range, sync::Arc};

use ottla_client::{
    ClientError, Isolation, TopicPartition,
    admin::{ListedOffset, OffsetQuery},
};
use regex::Regex;
use serde_json::json;

use crate::{
    args::{
        lists,
        options::{HELP, OUTPUT, Parsed, Usage, VERSION, flag, text},
        syntax::Syntax,
    },
    io::{Io, lossy},
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{
        connect::{self, Bootstrap},
        runtime,
        tool_error::ToolError,
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const USAGE: Usage = Usage {
    purpose: "An interactive shell for getting topic-partition offsets.",
    options: &[
        text(
            "bootstrap-server",
            "HOST1:PORT1,...,HOST3:PORT3",
            "REQUIRED. The server(s) to connect to in the form HOST1:PORT1,HOST2:PORT2.",
        ),
        text(
            "topic-partitions",
            "topic1:1,topic2:0-3,topic3,topic4:5-,topic5:-3",
            "Comma separated list of topic-partition patterns to get the offsets for, with the format of '([^:,]*)(?::(?:([0-9]*)|(?:([0-9]*)-([0-9]*))))?'. The first group is an optional regex for the topic name, if omitted, it matches any topic name. The section after ':' describes a 'partition' pattern, which can be: a number, a range in the format of 'NUMBER-NUMBER' (lower inclusive, upper exclusive), an inclusive lower bound in the format of 'NUMBER-', an exclusive upper bound in the format of '-NUMBER' or may be omitted to accept all partitions.",
        ),
        text(
            "topic",
            "topic",
            "The topic to get the offsets for. It also accepts a regular expression. If not present, all authorized topics are queried. Cannot be used if --topic-partitions is present.",
        ),
        text(
            "partitions",
            "partition ids",
            "Comma separated list of partition ids to get the offsets for. If not present, all partitions of the authorized topics are queried. Cannot be used if --topic-partitions is present.",
        ),
        text(
            "time",
            "<timestamp> / -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload",
            "timestamp of the offsets before that. [Note: No offset is returned, if the timestamp greater than recently committed record timestamp is given.]",
        )
        .or("latest"),
        text(
            "command-config",
            "config file",
            "Property file containing configs to be passed to Admin Client.",
        ),
        flag(
            "exclude-internal-topics",
            "By default, internal topics are included. If specified, internal topics are excluded.",
        ),
        OUTPUT,
        HELP,
        VERSION,
    ],
};

/// The values of `--time` with the numbers -1, -2 and so on.
const NAMED_TIMES: [(&str, OffsetQuery); 6] = [
    ("latest", OffsetQuery::Latest),
    ("earliest", OffsetQuery::Earliest),
    ("max-timestamp", OffsetQuery::MaxTimestamp),
    ("earliest-local", OffsetQuery::EarliestLocal),
    ("latest-tiered", OffsetQuery::LatestTiered),
    (
        "earliest-pending-upload",
        OffsetQuery::EarliestPendingUpload,
    ),
];

const ALL_PARTITIONS: Range<i64> = 0..i64::MAX;

/// Selects some partitions of the topics that match a pattern.
#[derive(Debug)]
struct Rule {
    topics: Regex,
    partitions: Vec<Range<i64>>,
}

type Found = (TopicPartition, Result<Option<ListedOffset>, ClientError>);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let fail = |error: ToolError| error.report(&io, &io.err, "Error occurred: ");
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return fail(ToolError::terse(error.to_string())),
    };
    if let Some(code) = USAGE.answer(&parsed, &io.out, &io.err) {
        return code;
    }
    if let Err(code) = USAGE.require(&parsed, &["bootstrap-server"], &io.err) {
        return code;
    }
    runtime::run(&io, async {
        execute(&parsed, &io).await.unwrap_or_else(fail)
    })
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<i32, ToolError> {
    let bootstrap = parsed.value("bootstrap-server")?.unwrap_or_default();
    if let Err(message) = lists::check_addresses("bootstrap-server", bootstrap, &io.err) {
        return Ok(USAGE.refuse(&io.err, message));
    }
    if parsed.has("topic-partitions") && (parsed.has("topic") || parsed.has("partitions")) {
        let message = "--topic-partitions cannot be used with --topic or --partitions";
        return Err(ToolError::terse(message));
    }
    let format = Format::parse(parsed.value("output")?)?;
    let query = query_of(parsed.value("time")?.unwrap_or_default())?;
    let rules = rules_of(parsed)?;
    let mut properties = connect::properties_of(parsed.value("command-config")?, &io.err)?;
    properties.set("client.id", "GetOffsetShell");
    let admin = connect::admin(Bootstrap::Brokers(bootstrap), &properties, &io.err)?;

    let mut queries = Vec::new();
    for (name, topic) in admin.describe_all_partitions().await?.topics {
        if topic.is_internal && parsed.has("exclude-internal-topics") {
            continue;
        }
        let rules = rules.iter().filter(|rule| rule.topics.is_match(&name));
        let ranges: Vec<_> = rules.flat_map(|rule| &rule.partitions).collect();
        for index in topic.partitions.iter().map(|partition| partition.index) {
            if ranges.iter().any(|range| range.contains(&index.into())) {
                queries.push((TopicPartition::new(Arc::clone(&name), index), query));
            }
        }
    }
    if queries.is_empty() {
        let message = "Could not match any topic-partitions with the specified filters";
        return Err(ToolError::terse(message));
    }
    let found = admin.partition_offsets(&queries, Isolation::ReadUncommitted);
    let found = Vec::from_iter(found.await);
    Ok(match format {
        Format::Text => print_text(found, io),
        Format::Json => print_json(&found, io),
    })
}

fn print_text(mut found: Vec<Found>, io: &Io) -> i32 {
    for (partition, result) in &found {
        if let Err(error) = result {
            let error = report::failed_part(&io.err, &Exception::from(error.clone()));
            io.err.line(format_args!(
                "Skip getting offsets for topic-partition {partition} due to error: {error}"
            ));
        }
    }
    found.sort_by_cached_key(|(partition, _)| partition.to_string());
    let lines = found.iter().filter_map(|(it, result)| {
        let offset = result.as_ref().ok()?.as_ref()?.offset;
        Some(format!("{}:{}:{offset}\n", it.topic, it.partition))
    });
    io.out.text(lines.collect::<String>());
    0
}

fn print_json(found: &[Found], io: &Io) -> i32 {
    let offsets = found.iter().map(|(partition, result)| {
        let listed = result.as_ref().ok().copied().flatten();
        json!({
            "topic": *partition.topic,
            "partition": partition.partition.0,
            "offset": listed.map(|it| it.offset),
            "timestamp": listed.and_then(|it| it.timestamp),
            "leaderEpoch": listed.and_then(|it| it.leader_epoch),
            "error": result.as_ref().err().map(ToString::to_string),
        })
    });
    output::json(&io.out, &json!({ "offsets": Vec::from_iter(offsets) }));
    i32::from(found.iter().any(|(_, result)| result.is_err()))
}

fn query_of(time: &str) -> Result<OffsetQuery, ToolError> {
    let number = time.parse::<i64>().ok();
    let mut named = (1_i64..).zip(NAMED_TIMES);
    let named = named.find(|(index, (name, _))| time == *name || number == Some(-*index));
    let query = named.map(|(_, (_, query))| query);
    query.or_else(|| number.map(OffsetQuery::Timestamp)).ok_or_else(|| {
        ToolError::terse(format!(
            "Malformed time argument {time}. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp"
        ))
    })
}

fn rules_of(parsed: &Parsed) -> Result<Vec<Rule>, ToolError> {
    if let Some(list) = parsed.value("topic-partitions")? {
        return lists::elements(list).into_iter().map(rule_of).collect();
    }
    let topics = lists::topic_pattern(parsed.value("topic")?.unwrap_or(".*"))?;
    let list = parsed.value("partitions")?.unwrap_or_default();
    let mut partitions = Vec::new();
    for element in lists::elements(list)
        .into_iter()
        .filter(|_| !list.is_empty())
    {
        let index = lists::integer(element).map(i64::from).map_err(|_| {
            ToolError::terse(format!(
                "--partitions expects a comma separated list of numeric partition ids, but received: {list}"
            ))
        })?;
        partitions.push(index..index + 1);
    }
    if partitions.is_empty() {
        partitions.push(ALL_PARTITIONS);
    }
    Ok(vec![Rule { topics, partitions }])
}

/// Reads `[PATTERN][:N | :[FROM]-[TO]]`.
fn rule_of(text: &str) -> Result<Rule, ToolError> {
    let (pattern, partitions) = text.split_once(':').unwrap_or((text, ""));
    let bounds: Vec<_> = partitions.splitn(2, '-').collect();
    if !bounds.concat().bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(ToolError::terse(format!("Invalid rule specification: {text}")).unchecked());
    }
    let topics = lists::topic_pattern(if pattern.is_empty() { ".*" } else { pattern })?;
    let bound = |text: &str, default| match text {
        "" => Ok(default),
        text => lists::integer(text).map(i64::from),
    };
    let range = match bounds[..] {
        [from, to] => bound(from, 0)?..bound(to, i64::MAX)?,
        [index] if !index.is_empty() => bound(index, 0).map(|index| index..index + 1)?,
        _ => ALL_PARTITIONS,
    };
    let partitions = vec![range];
    Ok(Rule { topics, partitions })
}
