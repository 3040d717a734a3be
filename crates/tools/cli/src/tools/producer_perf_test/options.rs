//! The options of `kafka-producer-perf-test`.

use crate::{
    args::argparse::{Argument, Count, Group, Program, Type, flag, option},
    shared::new_topic,
};

pub(super) const PROGRAM: Program = Program::new("kafka-producer-perf-test", "This tool is used to verify the producer performance. To enable transactions, you can specify a transactional id or set a transaction duration using --transaction-duration-ms. There are three ways to specify the transactional id: set transactional.id=<id> via --command-property, set transactional.id=<id> in the config file via --command-config, or use --transactional-id <id>.")
.showing_defaults().helping_without_arguments().help_exit_code(1).arguments(ARGUMENTS);

const PAYLOAD: Group = Group::exclusive().required().titled("", "Note that you must provide exactly one of --record-size, --payload-file or --payload-monotonic.");

const ARGUMENTS: &[Argument] = &[
    option("--bootstrap-server", "The server(s) to connect to. This config takes precedence over bootstrap.servers specified via --command-property or --command-config.").metavar("BOOTSTRAP-SERVER"),
    option("--topic", "Produce records to this topic.").metavar("TOPIC").required(),
    option("--num-records", "Number of records to produce.").metavar("NUM-RECORDS").of(Type::Long).required(),
    option("--record-size", "Record size in bytes. Note that you must provide exactly one of --record-size, --payload-file or --payload-monotonic.").metavar("RECORD-SIZE").of(Type::Integer).group(PAYLOAD),
    option("--payload-file", "File to read the record payloads from. This works only for UTF-8 encoded text files. Payloads will be read from this file and a payload will be randomly selected when sending records. Note that you must provide exactly one of --record-size, --payload-file or --payload-monotonic.").metavar("PAYLOAD-FILE").group(PAYLOAD),
    flag("--payload-monotonic", "Payload is a monotonically increasing integer. Note that you must provide exactly one of --record-size, --payload-file or --payload-monotonic.").group(PAYLOAD),
    option("--payload-delimiter", "Provides the delimiter to be used when --payload-file is provided. Defaults to new line. Note that this parameter will be ignored if --payload-file is not provided.").metavar("PAYLOAD-DELIMITER").default("\\n"),
    option("--throughput", "Throttle maximum record throughput to *approximately* THROUGHPUT records/sec. Set this to -1 to disable throttling.").metavar("THROUGHPUT").of(Type::Double).required(),
    option("--producer-props", "(DEPRECATED) Kafka producer related configuration properties like client.id. These configs take precedence over those passed via --command-config or --producer.config. This option will be removed in a future version. Use --command-property instead. Example: --command-property linger.ms=10 batch.size=32768").metavar("PROP-NAME=PROP-VALUE").count(Count::AtLeastOne),
    option("--command-property", "Kafka producer related configuration properties like client.id. These configs take precedence over those passed via --command-config or --producer.config. Example: --command-property linger.ms=10 batch.size=32768").metavar("PROP-NAME=PROP-VALUE").count(Count::AtLeastOne),
    option("--producer.config", "(DEPRECATED) Producer config properties file. This option will be removed in a future version. Use --command-config instead.").metavar("CONFIG-FILE"),
    option("--command-config", "Producer config properties file.").metavar("CONFIG-FILE"),
    flag("--print-metrics", "Print out metrics at the end of the test."),
    option("--transactional-id", "The transactional id to use. This config takes precedence over the transactional.id specified via --command-property or --command-config. Note that if the transactional id is not specified while --transaction-duration-ms is provided, the default value for the transactional id will be performance-producer- followed by a random uuid.").metavar("TRANSACTIONAL-ID"),
    option("--transaction-duration-ms", "The maximum duration of each transaction. The commitTransaction will be called after this time has elapsed. The value should be greater than 0. If the transactional id is specified via --command-property, --command-config or --transactional-id but --transaction-duration-ms is not specified, the default value will be 3000.").metavar("TRANSACTION-DURATION").of(Type::Long),
    option("--warmup-records", "The number of records to treat as warmup. These initial records will not be included in steady-state statistics. An additional summary line will be printed describing the steady-state statistics.").metavar("WARMUP-RECORDS").of(Type::Long).default("0"),
    option("--reporting-interval", "Interval in milliseconds at which to print progress info.").metavar("INTERVAL-MS").of(Type::Long).default("5000"),
    option("--record-key-range", "The number of different keys, which are the integers from 0 on. Required if --key-distribution is 'range' or 'random'.").metavar("KEY-RANGE").of(Type::Integer),
    option("--key-distribution", "How keys are chosen: 'none' for records without a key, 'range' for each key in turn, or 'random'.").metavar("KEY-DISTRIBUTION").choices(&["none", "range", "random"]).default("none"),
    option("--random-seed", "Seed of the random keys and payloads. Runs with the same seed send the same records.").metavar("RANDOM-SEED").of(Type::Long).default("0"),
    new_topic::ARGUMENT,
];
