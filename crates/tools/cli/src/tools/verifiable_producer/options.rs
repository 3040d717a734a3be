//! The options of `kafka-verifiable-producer`.

use crate::{
    args::argparse::{Argument, Program, Type, option},
    shared::{new_topic, verifiable::CONNECTION},
};

pub(super) const PROGRAM: Program = Program::new("verifiable-producer", "This tool produces increasing integers to the specified topic and prints JSON metadata to stdout on each \"send\" request, making externally visible which messages have been acked and which have not.")
.showing_defaults().helping_without_arguments().help_exit_code(1).arguments(ARGUMENTS);

const ARGUMENTS: &[Argument] = &[
    option("--topic", "Produce messages to this topic.").metavar("TOPIC").required(),
    option("--bootstrap-server", "REQUIRED: The server(s) to connect to. Comma-separated list of Kafka brokers in the form HOST1:PORT1,HOST2:PORT2,...").metavar("HOST1:PORT1[,HOST2:PORT2[...]]").group(CONNECTION),
    option("--max-messages", "Produce this many messages. If -1, produce messages until the process is killed externally.").metavar("MAX-MESSAGES").of(Type::Integer).default("-1"),
    option("--throughput", "If set >= 0, throttle maximum message throughput to *approximately* THROUGHPUT messages/sec.").metavar("THROUGHPUT").of(Type::Integer).default("-1"),
    option("--acks", "Acks required on each produced message. See Kafka docs on acks for details.").metavar("ACKS").of(Type::Integer).choices(&["0", "1", "-1"]).default("-1"),
    option("--producer.config", "(DEPRECATED) Producer config properties file. This option will be removed in a future version. Use --command-config instead.").metavar("CONFIG-FILE"),
    option("--message-create-time", "Send messages with creation time starting at the arguments value, in milliseconds since epoch").metavar("CREATE-TIME").of(Type::Long).default("-1"),
    option("--value-prefix", "If specified, each produced value will have this prefix with a dot separator").metavar("VALUE-PREFIX").of(Type::Integer),
    option("--repeating-keys", "If specified, each produced record will have a key starting at 0 increment by 1 up to the number specified (exclusive), then the key is set to 0 again").metavar("REPEATING-KEYS").of(Type::Integer),
    option("--command-config", "Config properties file (config options shared with command line parameters will be overridden).").metavar("CONFIG-FILE"),
    new_topic::ARGUMENT,
];
