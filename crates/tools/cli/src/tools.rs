//! The tools, one module each, and the table of the names under which they can be called.

mod acls;
mod apply;
mod backup;
mod balance;
pub mod broker_api_versions;
mod client_metrics;
mod clients;
mod cluster;
mod cluster_links;
mod configs;
pub mod console_consumer;
pub mod console_producer;
mod console_share_consumer;
mod consume;
mod consumer_groups;
mod consumer_perf_test;
mod delegation_tokens;
mod delete_records;
mod drain;
pub mod dump_log;
mod e2e_latency;
mod export;
mod features;
mod get_offsets;
mod groups;
mod health;
mod leader_election;
mod log_dirs;
mod metadata_quorum;
mod metadata_shell;
mod producer_perf_test;
mod profile;
mod reassign_partitions;
mod replica_verification;
mod restore;
mod schemas;
mod search;
mod share_consumer_perf_test;
mod share_groups;
pub mod storage;
mod streams_application_reset;
mod streams_groups;
mod tiering;
mod top;
pub mod topics;
mod transactions;
mod users;
mod verifiable_consumer;
mod verifiable_producer;
mod verifiable_share_consumer;
mod why;

use std::ffi::OsString;

use crate::{args::syntax::Syntax, front::Definition, io::Io};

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
    /// The heading under which the help lists the tool. It omits `Aliases`.
    #[must_use]
    pub fn section(&self) -> &'static str {
        let found = DEFINITIONS.iter().find(|(_, it)| it.name == self.name);
        found.map_or("Other", |(section, _)| section)
    }

    /// The name of Apache Kafka's script for the tool; `None` if only Ottla has the tool.
    #[must_use]
    pub fn script(&self) -> Option<String> {
        let is_apaches = !matches!(definition(self.name)?.syntax, Syntax::Clap(_))
            && !["produce", "consume"].contains(&self.name);
        is_apaches.then(|| format!("kafka-{}.sh", self.name))
    }

    /// The tool's options, for shell completion and man pages.
    #[must_use]
    pub fn command(&self) -> clap::Command {
        definition(self.name).map_or_else(|| clap::Command::new(self.name), Definition::command)
    }
}

pub(crate) fn definition(name: &str) -> Option<&'static Definition> {
    let mut definitions = DEFINITIONS.iter().map(|(_, definition)| definition);
    definitions.find(|it| it.name == name)
}

pub use apply::{Applied, Setup, SetupError};

/// Declares [`TOOLS`] and [`DEFINITIONS`] from one list.
macro_rules! tools {
    ($($section:ident $name:literal $module:ident $about:literal,)*) => {
        /// Every tool.
        pub const TOOLS: &[Tool] = &[$(Tool {
            name: $name,
            about: $about,
            run: |arguments, io| {
                let definition = Definition { name: $name, about: $about, syntax: $module::SYNTAX };
                definition.run($module::run, arguments, io)
            },
        }),*];

        /// The section of the help and the definition of each tool.
        const DEFINITIONS: &[(&str, Definition)] = &[$((
            stringify!($section),
            Definition { name: $name, about: $about, syntax: $module::SYNTAX },
        )),*];
    };
}

tools! {
    Topics "topics" topics "create, list, describe, change and delete topics",
    Topics "configs" configs "show and change settings, quotas and SCRAM credentials",
    Topics "get-offsets" get_offsets "print the offsets of partitions",
    Topics "delete-records" delete_records "delete the records before given offsets",
    Records "produce" console_producer "send lines of standard input to a topic",
    Records "consume" consume "print the records of a topic",
    Records "console-producer" console_producer "send records to a topic; Kafka's name for produce",
    Records "console-consumer" console_consumer "print the records of topics; Kafka's name for consume",
    Records "console-share-consumer" console_share_consumer "print records as a member of a share group",
    Records "search" search "find records by text, key or JSON query, and print them as JSON",
    Records "schemas" schemas "list, register, check and copy the schemas of a registry",
    Groups "consumer-groups" consumer_groups "show the members and lag of consumer groups, and reset their offsets",
    Groups "share-groups" share_groups "show, reset and delete share groups",
    Groups "streams-groups" streams_groups "show, reset and delete Kafka Streams groups",
    Groups "groups" groups "list, describe, reset and delete groups of all kinds",
    Groups "streams-application-reset" streams_application_reset "reset a Kafka Streams application to process its input again",
    Groups "transactions" transactions "list, describe and abort transactions",
    Cluster "health" health "check the cluster, and whether a node can stop",
    Cluster "top" top "show brokers, topics, throughput and group lag, live",
    Cluster "clients" clients "list the connected clients, with their libraries, topics and rates",
    Cluster "why" why "name the cause of lag, of under-replicated partitions or of a denied request",
    Cluster "cluster" cluster "show the cluster id and the nodes, and unregister a broker",
    Cluster "profile" profile "store the address and credentials of a cluster under a name",
    Cluster "export" export "print the topics, users, ACLs, quotas and settings as a file",
    Cluster "apply" apply "give the cluster the topics, users, ACLs, quotas and settings of such a file",
    Cluster "balance" balance "even out disk use, traffic, replicas and leaders among the brokers",
    Cluster "drain" drain "move all replicas off a broker",
    Cluster "reassign-partitions" reassign_partitions "move replicas between brokers and log directories",
    Cluster "leader-election" leader_election "elect preferred or unclean leaders",
    Cluster "log-dirs" log_dirs "show the log directories of brokers and the sizes of their replicas",
    Cluster "tiering" tiering "compare the bucket of tiered storage with the cluster's catalogue",
    Cluster "backup" backup "list, verify and erase the restore points in a bucket",
    Cluster "restore" restore "rebuild topics, or a lost cluster, from the bucket of tiered storage",
    Cluster "cluster-links" cluster_links "copy another cluster's topics with equal offsets, and switch to the copies",
    Cluster "metadata-quorum" metadata_quorum "describe the metadata quorum, and add or remove controllers",
    Cluster "features" features "show, upgrade and downgrade feature levels",
    Cluster "client-metrics" client_metrics "manage subscriptions to client metrics",
    Cluster "broker-api-versions" broker_api_versions "list the API versions that brokers support",
    Security "users" users "create, list, describe and delete users, and change their passwords",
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
    Aliases "cluster-mirrors" cluster_links "another name of cluster-links",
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
    use crate::front::{bootstrap, verbs};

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

    #[test]
    fn each_verb_has_a_help_with_an_example_on_one_screen() {
        let names = ["topics", "produce", "consume"];
        for name in names.into_iter().chain(verbs::GROUP_TOOLS) {
            let tool = tool_for(name).expect("a tool");
            let mut flags = Vec::from_iter(verbs::of(name).iter().map(|it| it.flag));
            flags.extend(flags.is_empty().then_some("help"));
            for flag in flags {
                let (io, captured) = Io::captured(b"");
                let arguments = vec![format!("--{flag}").into(), "--help".into()];
                assert_eq!(io.run_as_ottla(|io| (tool.run)(arguments, io)), 0);
                let page = captured.out();
                let fits = page.lines().count() <= 30 && page.lines().all(|it| it.len() <= 100);
                assert!(
                    fits && page.contains("\n  ottla "),
                    "{name} {flag}:\n{page}"
                );
            }
        }
    }

    /// The error output of `ottla LINE`.
    fn complaint(line: &str) -> String {
        let (io, captured) = Io::captured(b"");
        let mut words = line.split(' ');
        let tool = words.next().and_then(tool_for).expect("a tool");
        assert_ne!(
            io.run_as_ottla(|io| (tool.run)(words.map(OsString::from).collect(), io)),
            0,
            "{line}"
        );
        captured.err()
    }

    #[test]
    fn a_mistake_gets_the_corrected_command() {
        for (line, advice) in [
            ("topics list", "`ottla topics --list`"),
            (
                "topics descibe orders",
                "`ottla topics --describe --topic orders`",
            ),
            (
                "consumer-groups describe a;b --members",
                "`ottla consumer-groups --describe --group 'a;b' --members`",
            ),
            (
                "console-consumer orders",
                "`ottla console-consumer --topic orders`",
            ),
            (
                "topics --list -b a:1",
                "error: -b is not an option of this tool\nDid you mean --bootstrap-server?",
            ),
            (
                "topics --list -topci=a",
                "error: -topci is not an option of this tool\nDid you mean --topic?",
            ),
            ("topics --list --profil a", "Did you mean --profile?"),
            ("features --describe", "Write `describe` without dashes."),
        ] {
            assert!(
                complaint(line).contains(advice),
                "{line}: {}",
                complaint(line)
            );
        }
        assert!(!complaint("topics delete a b").contains("Did you mean"));
    }

    fn completed(tool: &str, line: &str) -> String {
        let words: Vec<_> = line.split_whitespace().map(str::to_owned).collect();
        let mut arguments = words.iter().map(OsString::from).collect();
        bootstrap::add_default(
            definition(tool).expect("a tool"),
            &words,
            "d:1".into(),
            &mut arguments,
        );
        crate::io::lossy(arguments).join(" ")
    }

    #[test]
    fn the_default_address_goes_where_each_parser_expects_it() {
        for (tool, line, expected) in [
            ("topics", "--list", "--bootstrap-server d:1 --list"),
            ("features", "describe", "--bootstrap-server d:1 describe"),
            ("cluster", "cluster-id", "cluster-id --bootstrap-server d:1"),
            (
                "replica-verification",
                "--time -1",
                "--broker-list d:1 --time -1",
            ),
            (
                "producer-perf-test",
                "--producer-props bootstrap.servers=a:2",
                "--bootstrap-server a:2 --producer-props bootstrap.servers=a:2",
            ),
        ] {
            assert_eq!(completed(tool, line), expected);
        }
    }

    #[test]
    fn a_command_line_that_needs_no_default_address_is_unchanged() {
        for (tool, line) in [
            ("topics", ""),
            ("topics", "--list --bootstrap-server=a:2"),
            ("configs", "--describe --bootstrap-controller a:2"),
            ("features", "--bootstrap-c a:2 describe"),
            ("cluster", "cluster-id -b a:2"),
            ("storage", "random-uuid"),
            ("dump-log", "--files a.log"),
        ] {
            assert_eq!(completed(tool, line), line);
        }
    }
}
