//! The log line of Apache Kafka's tool for a record that could not be written.

use ottla_client::FailedRecord;

use crate::{io::Sink, java::exception::Exception, print::log::log_exception};

const LOGGER: &str = "org.apache.kafka.clients.producer.internals.ErrorLoggingCallback";

pub(super) fn log(err: &Sink, record: &FailedRecord<'_>) {
    let [key, value] = [record.key_len, record.value_len].map(|length| match length {
        Some(length) => format!("{length} bytes"),
        None => "null".to_owned(),
    });
    let text = format!(
        "Error when sending message to topic {} with key: {key}, value: {value} with error:",
        record.topic
    );
    log_exception(err, &text, &Exception::from(record.error.clone()), LOGGER);
}
