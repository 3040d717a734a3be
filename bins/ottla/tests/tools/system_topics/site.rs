//! An embedded cluster with a schema registry, and the tools and mirrors that work on it.

use ottla_broker::{Builder, EmbeddedCluster};
use ottla_client::{Admin, AlterConfig, ClientConfig, ClientError, ConfigResource};
use ottla_mirror_maker::{Mirror, MirrorConfig};
use ottla_test_wait::{block_on, retry};
use serde_json::json;

use crate::server::tool::{Ran, command, finish};

pub(super) struct Site {
    pub(super) cluster: EmbeddedCluster,
}

impl Site {
    pub(super) fn start(builder: Builder) -> Self {
        Self {
            cluster: builder.schema_registry().start().unwrap(),
        }
    }

    pub(super) fn run_with_input(&self, line: &str, input: &str) -> Ran {
        let mut command = command("", line);
        command.env("KAFKA_BOOTSTRAP_SERVERS", self.cluster.bootstrap_servers());
        command.envs(
            self.cluster
                .schema_registry_url()
                .map(|it| ("SCHEMA_REGISTRY_URL", it)),
        );
        finish(&mut command, input)
    }

    pub(super) fn run(&self, line: &str) -> Ran {
        self.run_with_input(line, "")
    }

    #[track_caller]
    pub(super) fn ok(&self, line: &str) -> String {
        self.run(line).ok()
    }

    /// Repeats a tool until its output contains `text`.
    #[track_caller]
    pub(super) fn await_output(&self, line: &str, text: &str) {
        retry(|| {
            let ran = self.run(line);
            ran.out
                .contains(text)
                .then_some(())
                .ok_or_else(|| format!("{line}: {ran:?} lacks {text}"))
        });
    }

    pub(super) fn client(&self) -> ClientConfig {
        ClientConfig::new(self.cluster.bootstrap_servers()).unwrap()
    }

    pub(super) fn admin<T>(&self, call: impl AsyncFnOnce(&Admin) -> T) -> T {
        block_on(async { call(&Admin::new(self.client())).await })
    }

    pub(super) fn alter(
        &self,
        resource: &ConfigResource,
        change: AlterConfig,
    ) -> Result<(), ClientError> {
        self.admin(async |it| it.alter_configs(resource, &[change]).await)
    }

    pub(super) fn is_protected(&self, topic: &str) -> bool {
        self.admin(async |it| it.protected_topic(topic).await)
            .unwrap()
            .is_some()
    }

    /// Registers a record type whose only member is the number `field`.
    pub(super) fn try_register(&self, subject: &str, field: &str) -> Ran {
        let schema =
            json!({"type": "record", "name": "R", "fields": [{"name": field, "type": "int"}]});
        self.run_with_input(
            &format!("schemas register {subject} - --output json"),
            &schema.to_string(),
        )
    }

    /// Like [`Self::try_register`], and returns the id.
    #[track_caller]
    pub(super) fn register(&self, subject: &str, field: &str) -> i64 {
        self.try_register(subject, field).json()["id"]
            .as_i64()
            .unwrap()
    }

    /// Runs the flow `A->B` from this cluster to `target` during `work`.
    pub(super) fn mirror_to(&self, target: &Self, settings: &str, work: impl FnOnce(&Mirror)) {
        let factors = [
            "",
            "checkpoints.topic.",
            "heartbeats.topic.",
            "offset-syncs.topic.",
            "offset.storage.",
        ];
        let file = format!(
            "clusters=A,B\nA.bootstrap.servers={}\nB.bootstrap.servers={}\nA->B.enabled=true\noffset.storage.partitions=1\n\
             emit.heartbeats.enabled=false\nrefresh.topics.interval.seconds=1\n{}{settings}",
            self.cluster.bootstrap_servers(),
            target.cluster.bootstrap_servers(),
            factors
                .map(|it| format!("{it}replication.factor=1\n"))
                .concat(),
        );
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let mirror = runtime.block_on(async { Mirror::start(&MirrorConfig::parse(file).unwrap()) });
        work(&mirror);
        runtime
            .block_on(mirror.stop(std::time::Duration::from_secs(120)))
            .unwrap();
    }
}

/// Turns on tiered storage in `bucket`, with uploads, retention and compaction at short intervals.
pub(super) fn tiered(builder: Builder, bucket: &std::path::Path) -> Builder {
    builder
        .set("ottla.tiering.url", format!("file://{}", bucket.display()))
        .set("rlmm.config.remote.log.metadata.topic.num.partitions", 1)
        .set("remote.log.manager.task.interval.ms", 50)
        .set("log.initial.task.delay.ms", 0)
        .set("log.retention.check.interval.ms", 50)
        .set("log.cleaner.backoff.ms", 50)
}
