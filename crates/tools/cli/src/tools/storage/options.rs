//! The sub-commands of `kafka-storage` and their options.

use crate::args::argparse::{Argument, Command, Group, OUTPUT, Program, flag, list, option};

pub(super) const PROGRAM: Program = Program::new("kafka-storage", "The Kafka storage tool.").commands(&[
        Command::new("info", "Get information about the Kafka log directories on this node.", &[CONFIG, OUTPUT, OVERRIDE_EXTENSION]),
        Command::new("format", "Format the Kafka log directories on this node.", FORMAT),
        Command::new("version-mapping", "Look up the corresponding features for a given metadata version. Using the command with no --release-version argument will return the mapping for the latest stable metadata version", &[option("--release-version", "The release version to use for the corresponding feature mapping. The minimum is 3.3-IV3; the default is 4.4-IV2").short("-r"), OUTPUT]),
        Command::new("feature-dependencies", "Look up dependencies for a given feature version. If the feature is not known or the version not yet defined, an error is thrown. Multiple features can be specified.", &[list("--feature", "The features and their versions to look up dependencies for, in feature=version format. For example: `metadata.version=5`.").short("-f").required(), OUTPUT]),
        Command::new("random-uuid", "Print a random UUID.", &[]),
Command::new("recover", "After a crash of Ottla, write back what its journals hold, so that Apache Kafka can take over the log directories.", RECOVER).extension(),
Command::new("journal", "Compare a journal that was set aside with the logs of its directory, and restore or extract its records.", JOURNAL).extension(),
Command::new("search", "Search all files of the log directories for a text, to verify an erasure. Exit codes: 0 absent, 1 not all checked, 3 found.", SEARCH).extension(),
Command::new("adopt", "Create the topics of data whose metadata is gone, such as the log directories of a broker that used ZooKeeper.", ADOPT).extension(),
]);

const QUORUM: Group = Group::exclusive();

const CONFIG: Argument = option("--config", "The Kafka configuration file to use.")
    .short("-c")
    .required();

const OVERRIDE: Argument = list(
    "--override",
    "A setting that takes precedence over the file and the KAFKA_* variables, as for the server.",
)
.metavar("KEY=VALUE");

/// `--override` for the commands whose help is that of Apache Kafka.
const OVERRIDE_EXTENSION: Argument = Argument {
    is_extension: true,
    ..OVERRIDE
};

const OPTIONAL_CONFIG: Argument = option(
    "--config",
    "The Kafka configuration file to use. Leave it out if the server runs without one.",
)
.short("-c");

const RECOVER: &[Argument] = &[OPTIONAL_CONFIG, OVERRIDE];

const SEARCH: &[Argument] = &[
    OPTIONAL_CONFIG,
    OVERRIDE,
    option("--text", "The exact text, of up to 4096 bytes.").required(),
];

const JOURNAL_ACTION: Group = Group::exclusive();

const JOURNAL: &[Argument] = &[
    option("--file", "The journal, such as ottla.journal.1.outdated in a log directory.").short("-f").required(),
    flag("--restore", "Append the missing records to the logs that end where they begin. The node must be stopped.").group(JOURNAL_ACTION),
    option("--extract", "Copy the records to segment files in this directory, for kafka-dump-log.").metavar("DIRECTORY").group(JOURNAL_ACTION),
];

const ADOPT: &[Argument] = &[
    CONFIG,
    OVERRIDE,
    option("--topic-configs", "A file with what 'kafka-topics.sh --describe' printed on the old cluster. Topics that it does not name keep all of their records: they get retention.ms=-1 and retention.bytes=-1.").short("-T"),
    flag("--execute", "Make the topics. Without this option the command only says what it would do.").short("-e"),
];

const FORMAT: &[Argument] = &[
    CONFIG,
    option("--cluster-id", "The cluster ID to use.").short("-t").required(),
    list("--add-scram", "A SCRAM_CREDENTIAL to add to the __cluster_metadata log e.g.\n'SCRAM-SHA-256=[name=alice,password=alice-secret]'\n'SCRAM-SHA-512=[name=alice,iterations=8192,salt=\"N3E=\",saltedpassword=\"YCE=\"]'").short("-S"),
    Argument {
        is_extension: true,
        ..option("--add-scram-file", "A file with one SCRAM_CREDENTIAL on each line, which keeps passwords out of the process list.")
    },
    flag("--ignore-formatted", "When this option is passed, the format command will skip over already formatted directories rather than failing.").short("-g"),
    option("--release-version", "The release version to use for the initial feature settings. The minimum is 3.3-IV3; the default is 4.3-IV0").short("-r"),
    list("--feature", "The setting to use for a specific feature, in feature=level format. For example: `kraft.version=1`.").short("-f"),
    flag("--standalone", "Used to initialize a controller as a single-node dynamic quorum. When setting this flag, the controller.quorum.voters config must not be set, and controller.quorum.bootstrap.servers is set instead.").short("-s").group(QUORUM),
    flag("--no-initial-controllers", "Used to initialize a server without specifying a dynamic quorum. When setting this flag, the controller.quorum.voters config should not be set, and controller.quorum.bootstrap.servers is set instead.").short("-N").group(QUORUM),
    option("--initial-controllers", "Used to initialize a server with the specified dynamic quorum. The argument is a comma-separated list of id@hostname:port:directory. The same values must be used to format all nodes. For example:\n0@example.com:8082:JEXY6aqzQY-32P5TStzaFg,1@example.com:8083:MvDxzVmcRsaTz33bUuRU6A,2@example.com:8084:07R5amHmR32VDA6jHkGbTA\n. When setting this flag, the controller.quorum.voters config must not be set, and controller.quorum.bootstrap.servers is set instead.").short("-I").group(QUORUM),
    OVERRIDE_EXTENSION,
];
