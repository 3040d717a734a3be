//! `kafka-delete-records`: deletes the records before given offsets.

use std::ffi::OsString;

use ottla_client::TopicPartition;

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
        json_input::{Document, OnInvalid, repeated},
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

fn read_offsets(path: &str, err: &Sink) -> Result<Vec<(TopicPartition, i64)>, ToolError> {
    let document = Document::parse(path, Document::read(path)?, OnInvalid::NOT_JSON)?;
    document.warn_of_extras(
        &["version", "partitions", "topic", "partition", "offset"],
        err,
    );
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
