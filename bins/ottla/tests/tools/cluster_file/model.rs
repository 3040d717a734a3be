//! Goes from one generated state to the next, and kills `apply` on the way.

use std::{collections::BTreeMap, process::Stdio};

use ottla_client::{Admin, ClientConfig, Connector};
use ottla_config::Properties;
use ottla_operations::cluster_file::ClusterFile;
use ottla_types::SplitMix64;
use serde_json::{Map, Value, json};

use super::Secured;
use crate::replicas::block_on;

const SEED: u64 = 1;
const ROUNDS: usize = 4;

struct Generator {
    random: SplitMix64,
    /// The partition counts of the last state, which can only grow.
    partitions: BTreeMap<String, usize>,
}

impl Generator {
    fn below(&mut self, end: usize) -> usize {
        usize::try_from(self.random.below(end as u64)).unwrap()
    }

    fn some<'a>(&mut self, all: &[&'a str]) -> Vec<&'a str> {
        all.iter().copied().filter(|_| self.below(2) == 0).collect()
    }

    fn values(&mut self, choices: &[(&str, [&str; 2])]) -> Map<String, Value> {
        let chosen = choices.iter().filter_map(|(key, values)| {
            Some(((*key).to_owned(), json!(values.get(self.below(4))?)))
        });
        chosen.collect()
    }

    fn topics(&mut self) -> Value {
        let earlier = std::mem::take(&mut self.partitions);
        let topics = self.some(&["m.a", "m.b", "m.c", "m.010", "m.no"]).into_iter().map(|name| {
            let partitions = earlier.get(name).unwrap_or(&1) + self.below(2);
            self.partitions.insert(name.to_owned(), partitions);
            let config = self.values(&[
                ("retention.ms", ["30d", "-1"]),
                ("cleanup.policy", ["compact", "compact, delete"]),
                ("min.cleanable.dirty.ratio", ["0.10", "1e-3"]),
                ("min.insync.replicas", ["1", "2"]),
            ]);
            (name, json!({"partitions": partitions, "replicas": 1 + self.below(2), "config": config}))
        });
        topics.collect()
    }

    fn user(&mut self) -> Value {
        let topics = ["m.a", "m.*", "m.b*"];
        let quotas = self.values(&[
            ("producer_byte_rate", ["1MiB", "1000"]),
            ("request_percentage", ["12.5", "50"]),
        ]);
        let mut mechanisms = self.some(&["SCRAM-SHA-256"]);
        mechanisms.push("SCRAM-SHA-512");
        json!({
            "password": {"env": (["A", "B"][self.below(2)])},
            "mechanisms": mechanisms,
            "produce": self.some(&topics),
            "consume": {"topics": self.some(&topics), "groups": self.some(&["m.g", "m.*"])},
            "transactions": self.some(&["m.tx-*"]),
            "quotas": quotas,
        })
    }

    fn state(&mut self) -> String {
        let groups = self.some(&["m.g", "m.h"]).into_iter().map(|id| {
            let mut config = self.values(&[("share.auto.offset.reset", ["earliest", "latest"])]);
            config.insert(
                "consumer.session.timeout.ms".to_owned(),
                json!(["50s", "55000"][self.below(2)]),
            );
            (id, json!({"config": config}))
        });
        let groups = Value::from_iter(groups);
        let users = Value::from_iter(
            self.some(&["m.u", "m.v", "m.w"])
                .into_iter()
                .map(|name| (name, self.user())),
        );
        let acls = self.some(&["User:*", "User:CN=x,O=y", "User:m.u"]).into_iter().map(|principal| {
            json!({
                "principal": principal, "resource": "topic", "name": "m.c", "operations": [(["Delete", "Alter"][self.below(2)])],
                "permission": (["allow", "deny"][self.below(2)]), "host": (["*", "10.0.0.1"][self.below(2)]),
            })
        });
        let acls = Value::from_iter(acls);
        let quotas = self.some(&["m.batch", "m.web"]).into_iter();
        let quotas = Value::from_iter(quotas.map(
            |id| json!({"client-id": id, "limits": {"consumer_byte_rate": 1 + self.below(2)}}),
        ));
        let brokers = self.values(&[
            ("log.retention.ms", ["9d", "10d"]),
            ("compression.type", ["zstd", "lz4"]),
        ]);
        let state = json!({
            "owns": ["m."], "brokers": {"config": brokers}, "topics": self.topics(), "groups": groups, "users": users, "acls": acls, "quotas": quotas,
        });
        state.to_string()
    }
}

/// The state of a file, without the parts that an export cannot repeat.
fn described(text: &str, has_brokers: bool) -> String {
    let mut file = ClusterFile::default();
    file.read("file", text).unwrap();
    let users = file.users.get_or_insert_default();
    users.retain(|_, it| it.password.is_some());
    let users = BTreeMap::from_iter(
        users
            .iter()
            .map(|(name, it)| (name, it.mechanisms.len().max(1))),
    );
    file.quotas.retain(|_, limits| !limits.is_empty());
    let mut brokers = file.brokers.filter(|_| has_brokers).unwrap_or_default();
    brokers.remove("min.insync.replicas");
    match has_brokers {
        true => format!("{brokers:?}"),
        false => format!(
            "{:#?}",
            (file.topics, file.groups, users, file.acls, file.quotas)
        ),
    }
}

/// Starts `apply`, and kills it once the metadata log has grown by `records`. Returns whether it had finished by then.
fn run_until(secured: &Secured, records: i64) -> bool {
    let properties = Properties::decode(secured.read("admin.properties").as_bytes()).unwrap();
    let connector = Connector::from(ClientConfig::new(secured.cluster.bootstrap()).unwrap());
    block_on(async {
        let admin = Admin::new(connector.with_properties(properties.iter()).unwrap());
        let end = async || admin.describe_quorum().await.unwrap().high_watermark;
        let limit = end().await + records;
        let mut command =
            secured.command("admin", "apply file.yaml --execute --prune --accept-loss");
        let mut process = command.stdout(Stdio::null()).spawn().unwrap();
        while end().await < limit && process.try_wait().unwrap().is_none() {}
        process.kill().unwrap();
        let status = process.wait().unwrap();
        assert!(status.code().is_none_or(|it| it == 0), "{status}");
        status.success()
    })
}

#[test]
fn any_state_is_reached_although_runs_are_killed() {
    let secured = Secured::up(2);
    let mut generator = Generator {
        random: SplitMix64::new(SEED),
        partitions: BTreeMap::new(),
    };
    for round in 0..ROUNDS {
        let state = generator.state();
        secured.write("file.yaml", &state);
        // Each run may go further than the last, so that one of them finishes.
        let mut kills = SplitMix64::new(SEED + round as u64);
        let mut records = 1 + kills.below(3);
        while !run_until(&secured, records.try_into().unwrap()) {
            records += 1 + kills.below(records);
        }
        let export = secured.run("admin", "export --prefix m.").ok();
        assert_eq!(
            described(&export, false),
            described(&state, false),
            "round {round}: {state}"
        );
        assert_eq!(
            described(&secured.export(), true),
            described(&state, true),
            "round {round}"
        );
        for text in [&state, &export] {
            let again = secured.apply("admin", text, "--execute --prune").ok();
            assert_eq!(
                again, "No changes. The cluster matches the files.\n",
                "round {round}"
            );
        }
        let settings = secured
            .run("admin", "configs --describe --entity-type topics")
            .ok();
        assert!(!settings.contains("throttled"), "{settings}");
    }
}
