//! `kafka-leader-election`: elects preferred or unclean leaders.

use std::ffi::OsString;

use ottla_client::{
    ClientError, ErrorCode, TopicPartition,
    admin::partitions::{ElectionType, PartitionResults},
};
use ottla_types::Saturate;

use crate::{
    args::{
        options::{HELP, Kind, ParseError, Parsed, Usage, VERSION, flag, text},
        syntax::Syntax,
    },
    io::{Io, Sink},
    java::{
        exception::Exception,
        hash_order::{hash_set, joined},
    },
    print::report,
    shared::{
        connect::{self, Bootstrap},
        json_input::{Document, Known, Members, Node, OnInvalid, repeated},
        tool_error::{self, ToolError},
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const USAGE: Usage = Usage {
    purpose: "This tool attempts to elect a new leader for a set of topic partitions. The type of elections supported are preferred replicas and unclean replicas.",
    options: &[
        text(
            "bootstrap-server",
            "host:port",
            "A hostname and port for the broker to connect to, in the form host:port. Multiple comma separated URLs can be given. REQUIRED.",
        ),
        text(
            "admin.config",
            "config file",
            "(DEPRECATED) Configuration properties files to pass to the admin client. This option will be removed in a future version. Use --command-config instead.",
        ),
        text(
            "command-config",
            "Config file",
            "Config properties file to pass to the admin client.",
        ),
        text(
            "path-to-json-file",
            "Path to JSON file",
            "The JSON file with the list  of partition for which leader elections should be performed. This is an example format. \n{\"partitions\":\n\t[{\"topic\": \"foo\", \"partition\": 1},\n\t {\"topic\": \"foobar\", \"partition\": 2}]\n}\nNot allowed if --all-topic-partitions or --topic flags are specified.",
        ),
        text(
            "topic",
            "topic name",
            "Name of topic for which to perform an election. Not allowed if --path-to-json-file or --all-topic-partitions is specified.",
        ),
        text(
            "partition",
            "partition id",
            "Partition id for which to perform an election. REQUIRED if --topic is specified.",
        )
        .of(Kind::Int),
        flag(
            "all-topic-partitions",
            "Perform election on all of the eligible topic partitions based on the type of election (see the --election-type flag). Not allowed if --topic or --path-to-json-file is specified.",
        ),
        text(
            "election-type",
            "election type",
            "Type of election to attempt. Possible values are \"preferred\" for preferred leader election or \"unclean\" for unclean leader election. If preferred election is selection, the election is only performed if the current leader is not the preferred leader for the topic partition. If unclean election is selected, the election is only performed if there are no leader for the topic partition. REQUIRED.",
        ).of(Kind::Named("[PREFERRED,UNCLEAN]")),
        HELP,
        VERSION,
    ],
};

/// The plan of a reassignment also serves for the election that follows it.
const MEMBERS: Known = &[
    ("", &["version", "partitions"]),
    (
        "partitions",
        &["topic", "partition", "replicas", "log_dirs"],
    ),
];

const DEFAULT_TIMEOUTS: [(&str, &str); 2] = [
    ("default.api.timeout.ms", "30000"),
    ("request.timeout.ms", "15000"),
];

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    tool_error::run(&USAGE, &[], arguments, &io, execute)
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<i32, ToolError> {
    require(parsed, &["bootstrap-server", "election-type"])?;
    if let Err(code) = USAGE.exclude(parsed, "admin.config", &["command-config"], &io.err) {
        return Ok(code);
    }
    check_selection(parsed)?;
    let kind = election_type(parsed.value("election-type")?.unwrap_or_default())?;
    let partitions = match (parsed.value("path-to-json-file")?, parsed.value("topic")?) {
        (Some(path), _) => Some(read_partitions(path, kind, &io.err)?),
        (None, Some(topic)) => {
            let index: i32 = parsed.number("partition")?.unwrap_or_default().saturate();
            Some(vec![TopicPartition::new(topic, index)])
        }
        (None, None) => None,
    };
    if parsed.has("admin.config") {
        io.out.line("Option --admin.config has been deprecated and will be removed in a future version. Use --command-config instead.");
    }
    let file = parsed.value("admin.config")?;
    let mut properties = connect::properties_of(file.or(parsed.value("command-config")?), &io.err)?;
    for (key, value) in DEFAULT_TIMEOUTS {
        if properties.get(key).is_none() {
            properties.set(key, value);
        }
    }
    let bootstrap = parsed.value("bootstrap-server")?.unwrap_or_default();
    let admin = connect::admin(Bootstrap::Brokers(bootstrap), &properties, &io.err)?;
    let results = admin.elect_leaders(kind, partitions.as_deref()).await;
    let results = results.map_err(|error| request_failed(error, &io.out))?;
    print_results(kind, &results, &io.out).map(|()| 0)
}

fn require(parsed: &Parsed, names: &[&str]) -> Result<(), ToolError> {
    let missing = joined(names.iter().filter(|name| !parsed.has(name)), ", ");
    if missing.is_empty() {
        return Ok(());
    }
    let message = format!("Missing required option(s): {missing}");
    Err(ToolError::command_failed(message))
}

fn check_selection(parsed: &Parsed) -> Result<(), ToolError> {
    let ways = ["topic", "all-topic-partitions", "path-to-json-file"];
    if ways.iter().filter(|name| parsed.has(name)).count() != 1 {
        let ways = ways.join(", ");
        let message = format!("One and only one of the following options is required: {ways}");
        return Err(ToolError::command_failed(message));
    }
    if parsed.has("topic") {
        return require(parsed, &["partition"]);
    }
    if parsed.has("partition") {
        let message = "Option partition is only allowed if topic is used";
        return Err(ToolError::command_failed(message));
    }
    Ok(())
}

fn election_type(name: &str) -> Result<ElectionType, ParseError> {
    let mut kinds = [ElectionType::Preferred, ElectionType::Unclean].into_iter();
    let kind = kinds.find(|kind| kind.to_string().eq_ignore_ascii_case(name));
    kind.ok_or_else(|| ParseError::Conversion {
        option: "election-type".to_owned(),
        value: name.to_owned(),
    })
}

fn read_partitions(
    path: &str,
    kind: ElectionType,
    err: &Sink,
) -> Result<Vec<TopicPartition>, ToolError> {
    let text = Document::read(path).map_err(ToolError::unchecked)?;
    let document = Document::parse(
        path,
        text,
        Members::of_plan(MEMBERS, kind == ElectionType::Unclean, err),
        OnInvalid::Message("Replica election data is empty"),
    )?;
    let root = document.root().map_err(ToolError::unchecked)?;
    let Some(list) = root.get("partitions").map_err(ToolError::unchecked)? else {
        let message = "Replica election data is missing \"partitions\" field";
        return Err(root.blame(ToolError::operation, message));
    };
    let entries = list.elements().map_err(ToolError::unchecked)?;
    let partitions: Result<Vec<_>, _> = entries.iter().map(Node::partition).collect();
    let partitions = partitions.map_err(ToolError::unchecked)?;
    if let Some((entry, repeated)) = repeated(&entries, &partitions) {
        let list = joined(repeated, ", ");
        let message = format!("Replica election data contains duplicate partitions: [{list}]");
        return Err(entry.blame(ToolError::operation, message));
    }
    Ok(partitions)
}

fn request_failed(error: ClientError, out: &Sink) -> ToolError {
    let message = match (&error, error.code()) {
        (ClientError::Timeout(_), _) | (_, Some(ErrorCode::REQUEST_TIMED_OUT)) => {
            "Timeout waiting for election results"
        }
        (_, Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)) => {
            "Not authorized to perform leader election"
        }
        _ => return ToolError::from(error).unchecked(),
    };
    if !out.is_plain() {
        out.line(message);
    }
    ToolError::command_failed(message).caused_by(error.into())
}

fn print_results(
    kind: ElectionType,
    results: &PartitionResults<()>,
    out: &Sink,
) -> Result<(), ToolError> {
    let (mut elected, mut unchanged, mut failed) = (Vec::new(), Vec::new(), Vec::new());
    for partition in hash_set(results.keys().cloned()) {
        match results.get(&partition).and_then(|it| it.as_ref().err()) {
            None => elected.push(partition),
            Some(error) if error.code() == Some(ErrorCode::ELECTION_NOT_NEEDED) => {
                unchanged.push(partition);
            }
            Some(_) => failed.push(partition),
        }
    }
    let success = format!("Successfully completed leader election ({kind})");
    for (what, partitions) in [
        (&*success, elected),
        ("Valid replica already elected", unchanged),
    ] {
        if !partitions.is_empty() {
            let list = joined(hash_set(partitions), ", ");
            out.line(format_args!("{what} for partitions {list}"));
        }
    }
    let count = failed.len();
    for partition in hash_set(failed) {
        if let Some(Err(error)) = results.get(&partition) {
            let error = report::cause(out, &Exception::from(error.clone()));
            out.line(format_args!(
                "Error completing leader election ({kind}) for partition: {partition}: {error}"
            ));
        }
    }
    match count {
        0 => Ok(()),
        _ if out.is_plain() => Err(ToolError::command_failed(format!(
            "The election failed for {}.",
            ottla_types::text::counted(count, "partition")
        ))),
        _ => Err(ToolError::command_failed(format!(
            "{count} replica(s) could not be elected"
        ))),
    }
}
