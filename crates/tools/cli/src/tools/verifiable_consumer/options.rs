//! The options of `kafka-verifiable-consumer`.

use crate::{
    args::argparse::{Argument, Program, Type, flag, option},
    shared::verifiable::CONNECTION,
};

pub(super) const PROGRAM: Program = Program::new("verifiable-consumer", "This tool consumes messages from a specific topic and emits consumer events (e.g. group rebalances, received messages, and offsets committed) as JSON objects to STDOUT.")
.showing_defaults().helping_without_arguments().help_exit_code(1).arguments(ARGUMENTS);

const ARGUMENTS: &[Argument] = &[
    option("--bootstrap-server", "The server(s) to connect to. Comma-separated list of Kafka brokers in the form HOST1:PORT1,HOST2:PORT2,...").metavar("HOST1:PORT1[,HOST2:PORT2[...]]").group(CONNECTION).required(),
    option("--topic", "Consumes messages from this topic.").metavar("TOPIC").required(),
    option("--group-protocol", "Group protocol (must be one of CLASSIC, CONSUMER)").metavar("GROUP-PROTOCOL").default("classic"),
    option("--group-remote-assignor", "Group remote assignor; only used if the group protocol is CONSUMER").metavar("GROUP-REMOTE-ASSIGNOR"),
    option("--group-id", "The group id of the consumer group").metavar("GROUP-ID").required(),
    option("--group-instance-id", "A unique identifier of the consumer instance").metavar("GROUP-INSTANCE-ID"),
    option("--max-messages", "Consume this many messages. If -1 (the default), the consumer will consume until the process is killed externally").metavar("MAX-MESSAGES").of(Type::Integer).default("-1"),
    option("--session-timeout", "Set the consumer's session timeout, note that this configuration is not supported when group protocol is consumer").metavar("TIMEOUT-MS").of(Type::Integer),
    flag("--verbose", "Enable to log individual consumed records"),
    flag("--enable-autocommit", "Enable offset auto-commit on consumer"),
    option("--reset-policy", "Set reset policy (must be either 'earliest', 'latest', or 'none')").metavar("RESET-POLICY").default("earliest"),
    option("--assignment-strategy", "Set assignment strategy (e.g. org.apache.kafka.clients.consumer.RoundRobinAssignor); only used if the group protocol is CLASSIC").metavar("ASSIGNMENT-STRATEGY").default("org.apache.kafka.clients.consumer.RangeAssignor"),
    option("--close-timeout", "Time in milliseconds that the consumer may take to commit and leave its group").metavar("CLOSE-TIMEOUT-MS").of(Type::Integer).default("30000"),
    option("--consumer.config", "(DEPRECATED) Consumer config properties file. This option will be removed in a future version. Use --command-config instead").metavar("CONFIG-FILE"),
    option("--command-config", "Config properties file (config options shared with command line parameters will be overridden).").metavar("CONFIG-FILE"),
];
