//! The shared parts of the verifiable tools, which print each event as a line of JSON.

use jiff::Timestamp;
use ottla_client::{RecordView, TopicPartition};
use ottla_config::Properties;
use ottla_protocol::json::to_text;
use serde_json::{Value, json};

use crate::{
    args::argparse::{Group, Matches, Program},
    io::{Io, Sink},
    java::{
        exception::{Exception, class_in_words},
        remedies::SEE_HELP,
    },
    print::{
        log::{Level, log},
        report,
    },
    shared::connect,
};

/// The group of `--bootstrap-server`.
pub(crate) const CONNECTION: Group = Group::exclusive().required().titled(
    "Connection Group",
    "Group of arguments for connection to brokers",
);

/// Prints an event without fields of its own.
pub(crate) fn announce(out: &Sink, name: &str) {
    emit(out, name, json!({}));
}

/// Prints an event with the current time, its name and the members of the object `fields`.
pub(crate) fn emit(out: &Sink, name: &str, fields: Value) {
    let mut event = json!({ "timestamp": Timestamp::now().as_millisecond(), "name": name });
    if let (Value::Object(event), Value::Object(fields)) = (&mut event, fields) {
        event.extend(fields);
    }
    out.line(to_text(&event));
}

/// The fields of a `record_data` event.
pub(crate) fn record_data(partition: &TopicPartition, record: &RecordView<'_>) -> Value {
    json!({
        "key": record.key.map(ottla_wire::text),
        "value": record.value.map(ottla_wire::text),
        "topic": *partition.topic,
        "partition": partition.partition.0,
        "offset": record.offset.0,
    })
}

/// Reports the error that ends a consumer's loop, and returns the exit code. `kind` is `consumer` or
/// `share consumer`.
pub(crate) fn processing_error(io: &Io, kind: &str, logger: &str, exception: &Exception) -> i32 {
    report::failure(io, exception, || {
        let text = format!("Error during processing, terminating {kind} process: ");
        log(&io.err, Level::Error, text, logger);
        io.err.line(exception);
        0
    })
}

/// The error for a value that is not a constant of the Java enum `class`.
pub(crate) fn no_such_constant(class: &str, value: &str) -> Exception {
    let value = value.to_uppercase();
    let kind = class_in_words(class).to_lowercase();
    Exception::illegal_argument(format!("No enum constant {class}.{value}"))
        .in_words(format!("{value} is not a valid {kind}."))
        .with_remedy(SEE_HELP)
}

/// The properties in the file of `--command-config`, or of its `deprecated` name. The error is the exit code.
pub(crate) fn file_properties(
    program: &Program,
    matches: &Matches,
    deprecated: Option<&str>,
    io: &Io,
) -> Result<Properties, i32> {
    let mut file = matches.value("--command-config");
    if let Some(old) = deprecated.filter(|old| matches.has(old)) {
        if file.is_some() {
            let message = format!("Options {old} and --command-config are mutually exclusive.");
            return Err(program.refuse(message, &io.err));
        }
        io.out.line(format_args!(
            "Option {old} has been deprecated and will be removed in a future version. Use --command-config instead."
        ));
        file = matches.value(old);
    }
    connect::properties_of(file, &io.err).map_err(|exception| {
        report::failure(io, &exception, || program.refuse(exception.text(), &io.err))
    })
}
