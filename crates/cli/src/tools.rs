//! The table of all tools, and the names under which each can be called.

use std::ffi::OsString;

use crate::{Io, front::Definition, syntax::Syntax};

/// A tool.
#[derive(Clone, Copy, Debug)]
pub struct Tool {
    /// Its name as a sub-command.
    pub name: &'static str,
    /// A short description of the tool.
    pub about: &'static str,
    /// Runs it with the arguments after its name; the result is the exit code.
    pub run: fn(Vec<OsString>, Io) -> i32,
}

impl Tool {
    /// The heading under which the help lists the tool.
    #[doc(hidden)]
    #[must_use]
    pub fn section(&self) -> &'static str {
        let found = DEFINITIONS.iter().find(|(_, it)| it.name == self.name);
        found.map_or("Other", |(section, _)| section)
    }

    /// The name of Apache Kafka's script for the tool; `None` if only Ottla has the tool.
    #[must_use]
    pub fn script(&self) -> Option<String> {
        let is_apaches = !matches!(definition(self.name)?.syntax, Syntax::Clap(_));
        is_apaches.then(|| format!("kafka-{}.sh", self.name))
    }

    /// The tool's options, for shell completion and man pages.
    #[doc(hidden)]
    #[must_use]
    pub fn command(&self) -> clap::Command {
        definition(self.name).map_or_else(|| clap::Command::new(self.name), Definition::command)
    }
}

pub(crate) fn definition(name: &str) -> Option<&'static Definition> {
    let mut definitions = DEFINITIONS.iter().map(|(_, definition)| definition);
    definitions.find(|it| it.name == name)
}

/// Declares [`TOOLS`] and [`DEFINITIONS`] from one list.
macro_rules! tools {
    ($($section:ident $name:literal $module:ident $about:literal,)*) => {
        /// Every tool.
        pub const TOOLS: &[Tool] = &[$(Tool {
            name: $name,
            about: $about,
            run: |arguments, io| {
                let definition = Definition { name: $name, about: $about, syntax: crate::$module::SYNTAX };
                definition.run(crate::$module::run, arguments, io)
            },
        }),*];

        /// The section of the help and the definition of each tool.
        const DEFINITIONS: &[(&str, Definition)] = &[$((
            stringify!($section),
            Definition { name: $name, about: $about, syntax: crate::$module::SYNTAX },
        )),*];
    };
}

tools! {
    Topics "topics" topics "create, list, describe, change and delete topics",
    Topics "configs" configs "show and change settings, quotas and SCRAM credentials",
    Topics "get-offsets" get_offsets "print the offsets of partitions",
    Topics "delete-records" delete_records "delete the records before given offsets",
    Records "console-producer" console_producer "send lines of standard input to a topic",
    Records "console-consumer" console_consumer "print the records of topics",
    Records "console-share-consumer" console_share_consumer "print records as a member of a share group",
    Groups "consumer-groups" consumer_groups "show the members and lag of consumer groups, and reset their offsets",
    Groups "share-groups" share_groups "show, reset and delete share groups",
    Groups "streams-groups" streams_groups "show, reset and delete Kafka Streams groups",
    Groups "groups" groups "list the groups of all kinds",
    Groups "streams-application-reset" streams_application_reset "reset a Kafka Streams application to process its input again",
    Groups "transactions" transactions "list, describe and abort transactions",
    Cluster "top" top "show brokers, topics, throughput and group lag, live",
    Cluster "why" why "name the cause of lag, of under-replicated partitions or of a denied request",
    Cluster "cluster" cluster "show the cluster id and the nodes, and unregister a broker",
    Cluster "balance" balance "even out replicas and leaders among the brokers",
    Cluster "drain" drain "move all replicas off a broker",
    Cluster "reassign-partitions" reassign_partitions "move replicas between brokers and log directories",
    Cluster "leader-election" leader_election "elect preferred or unclean leaders",
    Cluster "log-dirs" log_dirs "show the log directories of brokers and the sizes of their replicas",
    Cluster "metadata-quorum" metadata_quorum "describe the metadata quorum, and add or remove controllers",
    Cluster "features" features "show, upgrade and downgrade feature levels",
    Cluster "client-metrics" client_metrics "manage subscriptions to client metrics",
    Cluster "broker-api-versions" broker_api_versions "list the API versions that brokers support",
    Security "acls" acls "list, add and remove ACLs",
    Security "delegation-tokens" delegation_tokens "create, renew, expire and describe delegation tokens",
    Files "storage" storage "format, describe, recover or adopt log directories",
    Files "dump-log" dump_log "print the contents of log and index files",
    Files "metadata-shell" metadata_shell "browse a metadata snapshot as a file system",
    Testing "producer-perf-test" producer_perf_test "measure the throughput and latency of a producer",
    Testing "consumer-perf-test" consumer_perf_test "measure the throughput of a consumer",
    Testing "share-consumer-perf-test" share_consumer_perf_test "measure the throughput of share consumers",
    Testing "e2e-latency" e2e_latency "measure the latency from a producer to a consumer",
    Testing "replica-verification" replica_verification "check that all replicas have the same records",
    Testing "verifiable-producer" verifiable_producer "produce numbered records, and print each result as JSON",
    Testing "verifiable-consumer" verifiable_consumer "consume as a group member, and print each event as JSON",
    Testing "verifiable-share-consumer" verifiable_share_consumer "consume as a share group member, and print each event as JSON",
}

/// The tool of a program's name: `topics`, `kafka-topics`, `kafka-topics.sh`, with or without a path.
#[must_use]
pub fn tool_for(program: &str) -> Option<&'static Tool> {
    let name = program.rsplit('/').next().unwrap_or(program);
    let name = name.strip_suffix(".sh").unwrap_or(name);
    let name = name.strip_prefix("kafka-").unwrap_or(name);
    TOOLS.iter().find(|tool| tool.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_options_of_every_tool_make_a_valid_clap_command() {
        for tool in TOOLS {
            tool.command().debug_assert();
        }
    }

    #[test]
    fn tools_answer_to_apaches_names() {
        for program in [
            "topics",
            "kafka-topics",
            "kafka-topics.sh",
            "/opt/kafka/bin/kafka-topics.sh",
        ] {
            assert_eq!(
                tool_for(program).map(|tool| tool.name),
                Some("topics"),
                "{program}"
            );
        }
        assert!(tool_for("ottla").is_none());
    }
}
