//! The options of `kafka-e2e-latency`.

use crate::args::options::{HELP, Kind, Opt, Usage, VERSION, flag, text};

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool measures end-to-end latency in Kafka by sending messages and timing their reception.",
    options: OPTIONS,
};

const OPTIONS: &[Opt] = &[
    text("bootstrap-server", "bootstrap-server", "REQUIRED: The Kafka broker list string in the form HOST1:PORT1,HOST2:PORT2."),
    text("topic", "topic-name", "REQUIRED: The topic to use for the test."),
    text("num-records", "count", "REQUIRED: The number of messages to send.").of(Kind::Int),
    text("producer-acks", "producer-acks", "REQUIRED: Producer acknowledgements. Must be '1' or 'all'."),
    text("record-size", "bytes", "REQUIRED: The size of each message payload in bytes.").of(Kind::Int),
    text("record-key-size", "bytes", "Optional: The size of the message key in bytes. If not set, messages are sent without a key.").of(Kind::Int).optional().or("0"),
    text("record-header-key-size", "bytes", "Optional: The size of the message header key in bytes. Used together with record-header-size.").of(Kind::Int).optional().or("0"),
    text("record-header-size", "bytes", "Optional: The size of message header value in bytes. Use -1 for null header value.").of(Kind::Int).optional().or("0"),
    text("num-headers", "count", "Optional: The number of headers to include in each message.").of(Kind::Int).optional().or("0"),
    text("command-config", "config-file", "Optional: A property file for Kafka producer/consumer/admin client configuration.").optional(),
    flag("create-topic", "Create the topic with one partition and one replica if it does not exist.").extension(),
    HELP,
    VERSION,
];
