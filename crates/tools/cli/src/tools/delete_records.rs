//! `kafka-delete-records`: deletes the records before given offsets.

use std::ffi::OsString;

use ottla_client::{Admin, ErrorCode, OffsetSpec, TopicPartition};
use ottla_types::text::Quoted;

use crate::{
    args::{
        options::{HELP, Parsed, Usage, VERSION, text},
        syntax::Syntax,
    },
    io::{Io, Sink},
    java::{exception::Exception, hash_order::joined},
    print::report,
    shared::{
        connect, deletion,
        json_input::{Document, Known, Members, OnInvalid, repeated},
        selection::Offset,
        tool_error::{self, ToolError},
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const USAGE: Usage = Usage {
    purpose: "This tool helps to delete records of the given partitions down to the specified offset.",
    options: &[
        text(
            "bootstrap-server",
            "server(s) to use for bootstrapping",
            "REQUIRED: The server to connect to.",
        ),
        text(
            "offset-json-file",
            "Offset json file path",
            "REQUIRED: The JSON file with offset per partition. The format to use is:\n{\"partitions\":\n  [{\"topic\": \"foo\", \"partition\": 1, \"offset\": 1}],\n \"version\":1\n}",
        ),
        text(
            "command-config",
            "command config property file path",
            "A property file containing configs to be passed to Admin Client.",
        ),
        HELP,
        VERSION,
    ],
};

const MEMBERS: Known = &[
    ("", &["version", "partitions"]),
    ("partitions", &["topic", "partition", "offset"]),
];

/// The offset that stands for the end of a log.
const END: i64 = -1;

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    tool_error::run(
        &USAGE,
        &["bootstrap-server", "offset-json-file"],
        arguments,
        &io,
        execute,
    )
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<i32, ToolError> {
    let admin = connect::admin_of(parsed, &io.err)?;
    let offsets = read_offsets(
        parsed.value("offset-json-file")?.unwrap_or_default(),
        &io.err,
    )?;
    if io.err.is_ottla() {
        check_offsets(&admin, &offsets).await?;
    }
    io.out.line("Executing records delete operation");
    let results = admin.delete_records(&offsets).await;
    deletion::explain_refusals(&admin, &results, &io.err).await;
    let lines = results.into_iter().map(|(partition, result)| match result {
        Ok(offset) => format!("partition: {partition}\tlow_watermark: {offset}\n"),
        Err(error) => format!(
            "partition: {partition}\terror: {}\n",
            report::failed_part(&io.out, &Exception::from(error))
        ),
    });
    io.out.line("Records delete operation completed:");
    io.out.text(lines.collect::<String>());
    Ok(0)
}

/// Refuses the whole plan if a partition or an offset does not exist. Brokers would carry out the rest of a mistaken plan.
async fn check_offsets(admin: &Admin, offsets: &[(TopicPartition, i64)]) -> Result<(), Exception> {
    let refusal = |reason: String| Exception::kafka(format!("{reason} Nothing was deleted."));
    let refuse = |reason| Err(refusal(reason));
    let topics = Vec::from_iter(
        offsets
            .iter()
            .map(|(partition, _)| partition.topic.to_string()),
    );
    let topics = admin.partitions_by_topic(&topics).await?;
    for (partition, _) in offsets {
        let found = topics.get(&*partition.topic).map(Result::as_ref);
        match found {
            Some(Ok(all)) if all.contains(partition) => {}
            Some(Err(error)) if error.code() != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                let mut refusal = refusal(format!("{}: {error}", Quoted(partition)));
                refusal.code = error.code();
                return Err(refusal);
            }
            _ => {
                return refuse(format!(
                    "The partition {} does not exist.",
                    Quoted(partition)
                ));
            }
        }
    }
    let partitions = Vec::from_iter(offsets.iter().map(|(partition, _)| partition.clone()));
    let ends = Offset::Spec(OffsetSpec::Latest)
        .look_up(admin, &partitions)
        .await?;
    for (partition, offset) in offsets {
        if let Some(end) = ends
            .get(partition)
            .filter(|end| !(END..=**end).contains(offset))
        {
            return refuse(format!(
                "{partition} ends at offset {end}, and has no offset {offset}. To delete all its records, write {END}."
            ));
        }
    }
    Ok(())
}

fn read_offsets(path: &str, err: &Sink) -> Result<Vec<(TopicPartition, i64)>, ToolError> {
    let members = Members::of_plan(MEMBERS, true, err);
    let document = Document::parse(path, Document::read(path)?, members, OnInvalid::NOT_JSON)?;
    let root = document.root()?;
    root.check_version()?;
    let missing = || root.blame(ToolError::operation, "Missing partitions field");
    let entries = root.get("partitions")?.ok_or_else(missing)?.elements()?;
    let (mut partitions, mut offsets) = (Vec::new(), Vec::new());
    for entry in &entries {
        partitions.push(entry.partition()?);
        offsets.push(entry.field("offset")?.long()?);
    }
    if let Some((entry, repeated)) = repeated(&entries, &partitions) {
        let list = joined(repeated, ",");
        let message = format!("Offset json file contains duplicate topic partitions: {list}");
        return Err(entry.blame(ToolError::command_failed, message));
    }
    Ok(partitions.into_iter().zip(offsets).collect())
}
