//! Scripts of Kafka distributions that have no counterpart without ZooKeeper and a JVM. They say what to do instead.

use std::ffi::OsString;

/// The answer to a call of such a script.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Explanation {
    pub(crate) text: &'static str,
    /// Whether the script exits with 0.
    pub(crate) is_success: bool,
}

const fn nothing_to_do(text: &'static str) -> Explanation {
    Explanation {
        text,
        is_success: true,
    }
}

const fn refusal(text: &'static str) -> Explanation {
    Explanation {
        text,
        is_success: false,
    }
}

const SCRIPTS: [(&str, Explanation); 6] = [
    (
        "zookeeper-server-start.sh",
        nothing_to_do(
            "No ZooKeeper is needed: Ottla stores the cluster's metadata itself, as Apache Kafka 4 does.\nSkip this step, and start the server with kafka-server-start.sh.",
        ),
    ),
    (
        "zookeeper-server-stop.sh",
        nothing_to_do("No ZooKeeper is needed, so there is none to stop."),
    ),
    (
        "zookeeper-shell.sh",
        refusal(
            "There is no ZooKeeper. kafka-cluster.sh list-endpoints shows the brokers, and kafka-metadata-shell.sh browses the metadata.",
        ),
    ),
    (
        "kafka-preferred-replica-election.sh",
        refusal(
            "Instead, use: kafka-leader-election.sh --bootstrap-server HOST:PORT --election-type preferred --all-topic-partitions",
        ),
    ),
    (
        "kafka-consumer-offset-checker.sh",
        refusal(
            "Instead, use: kafka-consumer-groups.sh --bootstrap-server HOST:PORT --describe --group GROUP",
        ),
    ),
    (
        "kafka-jmx.sh",
        refusal(
            "Ottla does not run on a JVM, so it has no JMX. Its metrics are at /metrics on the admin listener, by default http://127.0.0.1:9644.",
        ),
    ),
];

/// The simple names of the Java classes that `kafka-run-class.sh` can run, with their commands.
const CLASSES: [(&str, &str); 18] = [
    ("ConfigCommand", "configs"),
    ("ConsoleConsumer", "console-consumer"),
    ("ConsoleProducer", "console-producer"),
    ("ConsumerGroupCommand", "consumer-groups"),
    ("ConsumerOffsetChecker", "consumer-offset-checker"),
    ("ConsumerPerformance", "consumer-perf-test"),
    ("DumpLogSegments", "dump-log"),
    ("EndToEndLatency", "e2e-latency"),
    ("GetOffsetShell", "get-offsets"),
    ("JmxTool", "jmx"),
    ("Kafka", "server-start"),
    ("MirrorMaker", "kafka-mirror-maker"),
    ("ProducerPerformance", "producer-perf-test"),
    ("ReplicaVerificationTool", "replica-verification"),
    ("StreamsResetter", "streams-application-reset"),
    ("TopicCommand", "topics"),
    ("VerifiableConsumer", "verifiable-consumer"),
    ("VerifiableProducer", "verifiable-producer"),
];

pub(crate) fn scripts() -> impl Iterator<Item = &'static str> {
    SCRIPTS.iter().map(|(script, _)| *script)
}

/// The answer for the script whose name, without `kafka-` and `.sh`, is `name`.
pub(crate) fn explanation(name: &str) -> Option<Explanation> {
    let found = SCRIPTS
        .iter()
        .find(|(script, _)| crate::command_name(script) == name);
    found.map(|(_, explanation)| *explanation)
}

/// Removes the class from the arguments of `kafka-run-class.sh`, and returns the command that stands for it.
pub(crate) fn command_of_class(arguments: &mut Vec<OsString>) -> Result<&'static str, String> {
    let class = arguments
        .first()
        .and_then(|it| it.to_str())
        .unwrap_or_default();
    let is_kafkas = class.starts_with("kafka.") || class.starts_with("org.apache.kafka.");
    let found = CLASSES
        .iter()
        .find(|(name, _)| is_kafkas && class.rsplit('.').next() == Some(name));
    let (_, command) = found.ok_or("there is no JVM to run Java classes, so kafka-run-class.sh runs only the classes of Kafka's tools, such as org.apache.kafka.tools.GetOffsetShell; `ottla help` lists the tools")?;
    let is_mirror_maker_2 = class == "org.apache.kafka.connect.mirror.MirrorMaker";
    arguments.remove(0);
    Ok(if is_mirror_maker_2 {
        crate::commands::mirror::NAME
    } else {
        command
    })
}
