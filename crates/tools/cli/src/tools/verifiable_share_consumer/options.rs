//! The options of `kafka-verifiable-share-consumer`.

use crate::{
    args::argparse::{Argument, Program, Type, flag, option},
    shared::verifiable::CONNECTION,
};

pub(super) const PROGRAM: Program = Program::new("verifiable-share-consumer", "This tool creates a share group and consumes messages from a specific topic and emits share consumer events (e.g. share consumer startup, received messages, and offsets acknowledged) as JSON objects to STDOUT.")
.showing_defaults().helping_without_arguments().help_exit_code(1).arguments(ARGUMENTS);

const ARGUMENTS: &[Argument] = &[
    option("--bootstrap-server", "The server(s) to connect to. Comma-separated list of Kafka brokers in the form HOST1:PORT1,HOST2:PORT2,...").metavar("HOST1:PORT1[,HOST2:PORT2[...]]").group(CONNECTION).required(),
    option("--topic", "Consumes messages from this topic.").metavar("TOPIC").required(),
    option("--group-id", "The group id of the share group").metavar("GROUP-ID").required(),
    option("--max-messages", "Consume this many messages. If -1 (the default), the share consumers will consume until the process is killed externally").metavar("MAX-MESSAGES").of(Type::Integer).default("-1"),
    flag("--verbose", "Enable to log individual consumed records"),
    option("--acknowledgement-mode", "Acknowledgement mode for the share consumers (must be either 'auto', 'sync' or 'async')").metavar("ACKNOWLEDGEMENT-MODE").default("auto"),
    option("--ack-pattern", "Comma-separated list of accept, release, reject and renew. A record gets the entry at its offset modulo the length of the list, and the following entry after a renewal. Needs --acknowledgement-mode 'sync' or 'async'.").metavar("ACK-PATTERN").default(""),
    option("--offset-reset-strategy", "Share group offset reset strategy (must be either 'earliest' or 'latest')").metavar("OFFSET-RESET-STRATEGY").default(""),
    option("--command-config", "Config properties file (config options shared with command line parameters will be overridden).").metavar("CONFIG-FILE"),
];
