//! Options that older versions of Apache Kafka's tools had, and that tutorials still teach.

const SERVER: &str =
    "--bootstrap-server HOST:PORT with the address of a broker, such as localhost:9092";

/// The advice for a user who typed `--option`, if it is obsolete. `tool` does not have that option.
pub(super) fn remedy(tool: &str, option: &str) -> Option<String> {
    let replacement = match (tool, option) {
        (_, "zookeeper" | "zk-tls-config-file" | "authorizer" | "authorizer-properties") => {
            return Some(format!(
                "There is no ZooKeeper. Instead of --{option}, use {SERVER}."
            ));
        }
        (_, "new-consumer" | "new-producer" | "old-producer") => {
            return Some(format!(
                "Leave out --{option}: there is only one kind of client."
            ));
        }
        ("configs" | "topics", "force") => {
            return Some("Leave out --force: the tool asks no questions.".to_owned());
        }
        ("consumer-perf-test", "threads" | "num-fetch-threads") => {
            return Some(format!(
                "Leave out --{option}. To read in parallel, run the tool several times with one --group."
            ));
        }
        ("replica-verification", "bootstrap-server") => "--broker-list HOST:PORT",
        // `--broker-list` selects brokers by id in the tools that still have it.
        (_, "broker-list" | "bootstrap-servers") => SERVER,
        ("replica-verification", "topic-white-list") => "--topics-include REGEX",
        ("console-consumer" | "consumer-perf-test", "whitelist") => "--include REGEX",
        ("console-consumer", "blacklist") => "--include REGEX with the topics to read",
        _ => return None,
    };
    Some(format!("Instead of --{option}, use {replacement}."))
}
