//! The options of `kafka-consumer-perf-test`.

use crate::args::options::{HELP, Kind, Opt, Usage, VERSION, flag, text};

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool is used to verify the consumer performance.",
    options: OPTIONS,
};

const OPTIONS: &[Opt] = &[
    text("bootstrap-server", "server to connect to", "REQUIRED: The server(s) to connect to."),
    text("topic", "topic", "The topic to consume from."),
    text("include", "Java regex (String)", "Regular expression specifying list of topics to include for consumption."),
    text("group", "gid", "The group id to consume on.").or("perf-consumer-NNNNN"),
    text("fetch-size", "size", "The maximum amount of data to fetch from a single partition per request.").of(Kind::Int).or("1048576"),
    text("command-property", "prop1=val1", "Kafka consumer related configuration properties like client.id. These configs take precedence over those passed via --command-config or --consumer.config."),
    flag("from-latest", "If the consumer does not already have an established offset to consume from, start with the latest record present in the log rather than the earliest record."),
    text("socket-buffer-size", "size", "The size of the tcp RECV size.").of(Kind::Int).or("2097152"),
    text("consumer.config", "config file", "(DEPRECATED) Consumer config properties file. This option will be removed in a future version. Use --command-config instead."),
    text("command-config", "config file", "Config properties file."),
    flag("print-metrics", "Print out the metrics."),
    flag("show-detailed-stats", "If set, stats are reported for each reporting interval as configured by reporting-interval."),
    text("timeout", "milliseconds", "The maximum allowed time in milliseconds between returned records.").of(Kind::Long).optional().or("10000"),
    text("messages", "count", "(DEPRECATED) The number of records to consume. This option will be removed in a future version. Use --num-records instead.").of(Kind::Long),
    text("num-records", "count", "REQUIRED: The number of records to consume.").of(Kind::Long),
    text("reporting-interval", "interval_ms", "Interval in milliseconds at which to print progress info.").of(Kind::Long).or("5000"),
    text("date-format", "date format", "The date format to use for formatting the time field. See java.text.SimpleDateFormat for options.").or("yyyy-MM-dd HH:mm:ss:SSS"),
    flag("hide-header", "If set, skips printing the header for the stats."),
    HELP,
    VERSION,
];
