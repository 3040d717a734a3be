//! `kafka-log-dirs`: prints the log directories of brokers, with the sizes of their replicas.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
};

use ottla_client::{ClientError, admin::partitions::LogDir};
use ottla_types::java::string_hash;
use serde_json::{Value, json};

use crate::{
    args::{
        lists,
        options::{HELP, OUTPUT, Parsed, Usage, VERSION, flag, text},
        syntax::Syntax,
    },
    io::Io,
    java::{
        hash_order::{JavaHash, hash_set, joined},
        java_map::JavaMap,
    },
    print::output::{self, Format},
    shared::{
        connect::{self, Bootstrap},
        tool_error::{self, ToolError},
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const USAGE: Usage = Usage {
    purpose: "This tool helps to query log directory usage on the specified brokers.",
    options: &[
        text(
            "bootstrap-server",
            "The server(s) to use for bootstrapping",
            "REQUIRED: the server(s) to use for bootstrapping",
        ),
        text(
            "command-config",
            "Admin client property file",
            "Property file containing configs to be passed to Admin Client.",
        ),
        flag(
            "describe",
            "Describe the specified log directories on the specified brokers.",
        ),
        text(
            "topic-list",
            "Topic list",
            "The list of topics to be queried in the form \"topic1,topic2,topic3\". All topics will be queried if no topic list is specified",
        )
        .or(""),
        text(
            "broker-list",
            "Broker list",
            "The list of brokers to be queried in the form \"0,1,2\". All brokers in the cluster will be queried if no broker list is specified",
        )
        .or(""),
        OUTPUT,
        HELP,
        VERSION,
    ],
};

/// The log directories of each broker.
type Brokers = BTreeMap<i32, Vec<LogDir>>;

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    tool_error::run(
        &USAGE,
        &["bootstrap-server", "describe"],
        arguments,
        &io,
        execute,
    )
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<i32, ToolError> {
    let format = Format::parse(parsed.value("output")?)?;
    let mut properties = connect::properties_of(parsed.value("command-config")?, &io.err)?;
    if properties.get("client.id").is_none() {
        properties.set("client.id", "log-dirs-tool");
    }
    let bootstrap = parsed.value("bootstrap-server")?.unwrap_or_default();
    let admin = connect::admin(Bootstrap::Brokers(bootstrap), &properties, &io.err)?;
    let topics = BTreeSet::from_iter(list(parsed, "topic-list")?);
    let running = hash_set(admin.brokers().await?.iter().map(|broker| broker.id));
    let ids = select(&list(parsed, "broker-list")?, running)?;
    if format == Format::Text {
        io.out
            .line("Querying brokers for log directories information");
    }
    let mut brokers = Brokers::new();
    for (id, directories) in admin.describe_log_dirs(&ids).await {
        let mut directories = directories?;
        for directory in directories.iter_mut().filter(|_| !topics.is_empty()) {
            let replicas = &mut directory.replicas;
            replicas.retain(|log| topics.contains(&*log.partition.topic));
        }
        brokers.insert(id, directories);
    }
    match format {
        Format::Text => io.out.line(format_args!(
            "Received log directory information from brokers {}\n{}",
            joined(&ids, ","),
            apache_document(&brokers)
        )),
        Format::Json => output::json(&io.out, &document(brokers)),
    }
    Ok(0)
}

/// The elements of an option that are not empty.
fn list<'a>(parsed: &'a Parsed, name: &str) -> Result<Vec<&'a str>, ToolError> {
    let elements = parsed.value(name)?.unwrap_or_default().split(',');
    Ok(elements.filter(|element| !element.is_empty()).collect())
}

/// The brokers in `list`, which must be running; all that are running if it is empty.
fn select(list: &[&str], running: Vec<i32>) -> Result<Vec<i32>, ToolError> {
    let ids: Result<Vec<_>, _> = list.iter().copied().map(lists::integer).collect();
    let ids = hash_set(ids?);
    let unknown: Vec<_> = ids.iter().filter(|id| !running.contains(id)).collect();
    if !unknown.is_empty() {
        return Err(ToolError::terse(format!(
            "ERROR: The given brokers do not exist from --broker-list: {}. Current existent brokers: {}",
            joined(unknown, ","),
            joined(running, ",")
        )));
    }
    Ok(if ids.is_empty() { running } else { ids })
}

/// `items` in the order of a `new HashMap<>(capacity)` whose keys have the given hash codes.
fn in_hash_order<T>(
    items: &[T],
    capacity: usize,
    hash: impl Fn(&T) -> i32,
) -> impl Iterator<Item = &T> {
    let mut map = JavaMap::with_capacity(capacity);
    for (index, item) in items.iter().enumerate() {
        map.put(hash(item), index);
    }
    map.into_keys().map(|index| &items[index])
}

/// The document of Apache Kafka's tool, with its order of keys and elements.
fn apache_document(brokers: &Brokers) -> Value {
    let directory = |directory: &LogDir| {
        let logs = in_hash_order(&directory.replicas, 16, |log| log.partition.java_hash());
        let logs = logs.map(|log| {
            json!({
                "partition": log.partition.to_string(),
                "size": log.size,
                "offsetLag": log.offset_lag,
                "isFuture": log.is_future,
            })
        });
        json!({
            "partitions": Vec::from_iter(logs),
            "error": directory.error.as_ref().map(ClientError::exception),
            "logDir": directory.path,
        })
    };
    let brokers = Vec::from_iter(brokers);
    let brokers = in_hash_order(&brokers, brokers.len(), |(id, _)| **id).map(|(id, all)| {
        let directories = in_hash_order(all, all.len(), |it| string_hash(&it.path));
        json!({ "broker": id, "logDirs": Vec::from_iter(directories.map(directory)) })
    });
    json!({ "brokers": Vec::from_iter(brokers), "version": 1 })
}

/// The document of `--output json`: sorted, and with the sizes of the volumes.
fn document(brokers: Brokers) -> Value {
    let directory = |mut directory: LogDir| {
        directory
            .replicas
            .sort_by(|a, b| a.partition.cmp(&b.partition));
        let logs = directory.replicas.iter().map(|log| {
            json!({
                "topic": *log.partition.topic,
                "partition": log.partition.partition.0,
                "size": log.size,
                "offsetLag": log.offset_lag,
                "isFuture": log.is_future,
            })
        });
        json!({
            "logDir": directory.path,
            "error": directory.error.as_ref().map(ToString::to_string),
            "totalBytes": directory.total_bytes,
            "usableBytes": directory.usable_bytes,
            "isCordoned": directory.is_cordoned,
            "partitions": Vec::from_iter(logs),
        })
    };
    let brokers = brokers.into_iter().map(|(id, mut all)| {
        all.sort_by(|a, b| a.path.cmp(&b.path));
        json!({ "broker": id, "logDirs": Vec::from_iter(all.into_iter().map(directory)) })
    });
    json!({ "brokers": Vec::from_iter(brokers) })
}
