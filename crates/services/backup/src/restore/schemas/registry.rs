//! [`Registry`]: the schemas in the records of a registry's topic, as far as a restore compares them.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    slice,
    time::Duration,
};

use ottla_client::{
    Admin, AutoOffsetReset, ClientError, Consumer, ConsumerConfig, Isolation, OffsetSpec,
    TopicPartition,
};
use ottla_records::{Decompressor, any_batches};
use ottla_tiering::StoreError;
use ottla_types::Saturate;
use serde_json::{Value, json};
use tokio::time::timeout;
use xxhash_rust::xxh3::xxh3_128;

use crate::{
    archive::{Archive, corrupt},
    state::Topic,
};

const POLL_LIMIT: Duration = Duration::from_millis(200);
const READ_LIMIT: Duration = Duration::from_secs(120);

/// One version of a subject.
#[derive(Debug)]
pub(super) struct Version {
    /// Empty for the default context.
    pub(super) context: String,
    pub(super) subject: String,
    pub(super) id: i32,
    /// The hash of the schema with its type and references.
    content: u128,
}

/// The way in which a registry fails to have a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Absent,
    Different,
}

#[derive(Debug, Default)]
pub(in crate::restore) struct Registry {
    /// The versions by their qualified subject and their number.
    versions: BTreeMap<(String, Option<i64>), Version>,
    /// The highest id or floor, also of deleted schemas.
    pub(super) highest_id: i32,
}

impl Registry {
    /// Applies the next record. Like a registry, it skips one that it does not understand.
    pub(in crate::restore) fn apply(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) {
        let parse = |bytes: Option<&[u8]>| {
            serde_json::from_slice::<Value>(bytes.unwrap_or_default()).unwrap_or_default()
        };
        let (key, value) = (parse(key), parse(value));
        let number = |it: &Value| -> Option<i32> { Some(it.as_i64()?.saturate()) };
        let floors = value["highestIds"]
            .as_object()
            .into_iter()
            .flat_map(|it| it.values());
        self.highest_id = floors
            .chain([&value["id"]])
            .filter_map(number)
            .fold(self.highest_id, i32::max);
        let Some(name) = key["subject"]
            .as_str()
            .filter(|_| key["keytype"] == "SCHEMA")
        else {
            return;
        };
        let place = (name.to_owned(), key["version"].as_i64());
        let Some(id) = number(&value["id"]) else {
            self.versions.remove(&place);
            return;
        };
        let (context, subject) = name
            .strip_prefix(":.")
            .and_then(|it| it.split_once(':'))
            .unwrap_or(("", name));
        let references = value["references"].as_array().filter(|it| !it.is_empty());
        let content = json!([
            value["schemaType"].as_str().unwrap_or("AVRO"),
            value["schema"],
            references
        ]);
        let version = Version {
            context: context.to_owned(),
            subject: subject.to_owned(),
            id,
            content: xxh3_128(content.to_string().as_bytes()),
        };
        self.versions.insert(place, version);
    }

    pub(super) async fn of_backup(archive: &Archive, topic: &Topic) -> Result<Self, StoreError> {
        let (mut registry, mut decompressor) = (Self::default(), Decompressor::new());
        let set = topic.partitions.first().and_then(|it| it.set.as_ref());
        for chunk in &set
            .ok_or_else(|| corrupt("the backup has no copy of them"))?
            .chunks
        {
            for batch in any_batches(&archive.chunk(chunk).await?) {
                let batch = batch.map_err(corrupt)?;
                for record in batch.records(&mut decompressor).map_err(corrupt)? {
                    let record = record.map_err(corrupt)?;
                    registry.apply(record.key, record.value);
                }
            }
        }
        Ok(registry)
    }

    pub(super) async fn of_cluster(admin: &Admin, topic: &str) -> Result<Self, ClientError> {
        let partition = TopicPartition::new(topic, 0);
        let ends = admin
            .list_offsets(
                slice::from_ref(&partition),
                OffsetSpec::Latest,
                Isolation::ReadUncommitted,
            )
            .await?;
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            allow_auto_create: false,
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(admin.cluster().connector().clone(), config);
        consumer.assign([partition.clone()]);
        let read = async {
            let (mut registry, mut decompressor) = (Self::default(), Decompressor::new());
            while consumer.position(&partition) < ends.get(&partition).copied() {
                for batches in consumer.poll(POLL_LIMIT).await? {
                    batches.for_each(&mut decompressor, |it| {
                        registry.apply(it.record.key, it.record.value);
                        ControlFlow::Continue(())
                    })?;
                }
            }
            Ok(registry)
        };
        let late = |_| ClientError::Timeout(format!("Timed out reading {partition}.").into());
        timeout(READ_LIMIT, read).await.map_err(late)?
    }

    pub(super) fn has_any(&self, ids: &BTreeSet<i32>) -> bool {
        self.versions.values().any(|it| ids.contains(&it.id))
    }

    /// The versions whose schemas `other` does not have under their ids.
    pub(super) fn faults_of(&self, other: &Self) -> Vec<(&Version, Fault)> {
        let contents = BTreeSet::from_iter(
            other
                .versions
                .values()
                .map(|it| (&it.context, it.id, it.content)),
        );
        let ids = BTreeSet::from_iter(contents.iter().map(|it| (it.0, it.1)));
        let versions = self
            .versions
            .values()
            .filter(|it| !contents.contains(&(&it.context, it.id, it.content)));
        let faults = versions.map(|it| match ids.contains(&(&it.context, it.id)) {
            true => (it, Fault::Different),
            false => (it, Fault::Absent),
        });
        faults.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn registry(versions: &[(&str, Option<(i32, &str)>)]) -> Registry {
        let mut registry = Registry::default();
        for (subject, schema) in versions {
            let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1}).to_string();
            let value = schema.map(|it| json!({"id": it.0, "schema": it.1}).to_string());
            registry.apply(Some(key.as_bytes()), value.as_deref().map(str::as_bytes));
        }
        registry
    }

    #[test]
    fn schemas_are_compared_by_context_and_id() {
        let source = registry(&[
            (":.x:a", Some((1, "int"))),
            ("a", Some((1, "int"))),
            ("b", Some((2, "long"))),
            ("c", Some((9, "null"))),
            ("c", None),
        ]);
        let target = registry(&[("other", Some((1, "int"))), ("b", Some((2, "float")))]);
        let faults = Vec::from_iter(source.faults_of(&target).iter().map(|it| (it.0.id, it.1)));
        assert_eq!(faults, [(1, Fault::Absent), (2, Fault::Different)]);
        assert_eq!(source.highest_id, 9);
    }
}
