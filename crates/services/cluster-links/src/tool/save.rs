//! Saves the records that only one side has in a topic of their own, with the same readers.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ottla_client::{
    AlterConfig, ConfigResource, Decompressor, ErrorCode, Isolation, NewTopic, TopicMetadata,
    TopicPartition,
    admin::acls::{Acl, AclFilter, PatternType, Permission, renaming},
    relay::{
        exact::prepare,
        writer::{self, Writer},
    },
};
use ottla_types::{Saturate, system_topics::RESTORE_IN_PROGRESS, text::counted};

use super::{
    Tool, alter,
    compare::{Deleted, Reader, compare, fetcher, ranges},
};
use crate::{Context as _, Failure, settings::SAVED_SUFFIX, sync::acls};

/// The longest name of a topic.
const MAX_NAME: usize = 249;

/// The topic that gets the saved records of `topic`.
pub(super) fn saved_name(topic: &str, metadata: &TopicMetadata) -> String {
    let id = String::from_iter(
        metadata
            .id
            .to_string()
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .take(SAVED_SUFFIX.1),
    );
    let suffix = format!("{}{id}", SAVED_SUFFIX.0);
    format!(
        "{}{suffix}",
        topic.get(..MAX_NAME - suffix.len()).unwrap_or(topic)
    )
}

pub(super) fn replication_factor(topic: &TopicMetadata) -> i16 {
    topic
        .partitions
        .iter()
        .map(|it| it.replicas.len())
        .min()
        .unwrap_or(1)
        .saturate()
}

fn new_topic(saved: &str, like: &TopicMetadata) -> NewTopic {
    NewTopic::new(saved)
        .partitions(like.partitions.len().saturate())
        .replication_factor(replication_factor(like))
        .config("cleanup.policy", "delete")
        .config("retention.ms", "-1")
        .config("retention.bytes", "-1")
        .config(RESTORE_IN_PROGRESS, "true")
}

impl Tool<'_> {
    /// Checks that the topic for the saved records can be created, and returns the ACLs that it needs.
    pub(super) async fn check_saving(
        &self,
        name: &str,
        topic: &TopicMetadata,
    ) -> Result<Vec<Acl>, Failure> {
        let saved = saved_name(name, topic);
        match self.target.validate_topic(&new_topic(&saved, topic)).await {
            Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {}
            Err(error) if error.code() == Some(ErrorCode::POLICY_VIOLATION) => {
                return Err(Failure::of(error.clone()).at(&self.target).reworded(format!(
                    "Cannot create {saved}: {error} Add it to ottla.topic.policy.exempt.pattern."
                )));
            }
            result => drop(result.context_at(&self.target, format_args!("create {saved}"))?),
        }
        let existing = self.target.enforced_acls(&AclFilter::default()).await;
        let existing = existing.context_at(&self.target, "list the ACLs")?;
        let existing = BTreeSet::from_iter(existing.unwrap_or_default());
        // A prefix that covers both topics now may be narrowed later.
        let denials = existing
            .iter()
            .filter(|it| it.permission == Permission::DENY && renaming::covers(it, name));
        let literal = denials.map(|it| {
            Acl::new(
                (it.resource_type, &saved, PatternType::LITERAL),
                (&it.principal, &it.host),
                it.operation,
                it.permission,
            )
        });
        match renaming::for_new_name(&existing, name, &saved) {
            (acls, None) => Ok(Vec::from_iter(&acls | &literal.collect())),
            (_, Some(_)) => Err(Failure::new(format!(
                "Existing ACLs let users read {saved} who may not read {name}. Deny them Read on {saved}."
            ))),
        }
    }

    /// Copies records to their offsets in a new topic, as a restore does, and compares the result.
    pub(super) async fn save(
        &self,
        (name, topic): (&str, &TopicMetadata),
        from: &[i64],
    ) -> Result<(), Failure> {
        let partitions = Vec::from_iter(
            topic
                .partitions
                .iter()
                .map(|it| TopicPartition::new(name, it.index)),
        );
        let (stable, ends) = (
            ranges(&self.target, &partitions).await?,
            self.ends(name, topic).await?,
        );
        let mut own = BTreeMap::<TopicPartition, (Range<i64>, i64)>::new();
        for (index, ((partition, stable), end)) in stable.into_iter().zip(ends).enumerate() {
            let offsets = from.get(index).copied().unwrap_or(0).max(stable.start)..end;
            own.extend((!offsets.is_empty()).then_some((partition, (offsets, stable.end))));
        }
        if own.is_empty() {
            return Ok(());
        }
        let saved = saved_name(name, topic);
        acls::create(&self.target, self.check_saving(name, topic).await?).await?;
        let is_open = self.create_saved(&saved, topic).await?;
        let (client, reader) = (
            writer::client(&self.target),
            fetcher(&self.target, Isolation::ReadUncommitted),
        );
        let twin = |it: &TopicPartition| TopicPartition::new(&*saved, it.partition.0);
        for (partition, (offsets, _)) in own.iter().filter(|_| !is_open) {
            let mut writer = Writer::open(&client, twin(partition), offsets.clone()).await?;
            let (mut decompressor, start) = (Decompressor::new(), writer.end().max(offsets.start));
            let mut batches = Reader::new(&reader, partition.clone(), start..offsets.end);
            while let Some(fetched) = batches.next().await? {
                for batch in ottla_records::any_batches(fetched.bytes()) {
                    let batch = batch
                        .and_then(|it| it.check_crc().map(|()| it))
                        .context(format_args!("read {partition}"))?;
                    if let Some(prepared) = prepare(&batch, offsets, &mut decompressor)? {
                        writer.add(prepared).await?;
                    }
                }
            }
            writer.fill_to(offsets.end).await?;
            writer.abort_open(i64::MAX).await?;
        }
        let committed = fetcher(&self.target, Isolation::ReadCommitted);
        for (partition, (offsets, stable)) in &own {
            let sides = [
                (&committed, partition.clone()),
                (&committed, twin(partition)),
            ];
            let compared = compare(sides, offsets.start..*stable, None, Deleted::Fail).await?;
            compared.map_err(|difference| {
                Failure::new(format!(
                    "In {}, {}. Delete that topic, and repeat the command.",
                    twin(partition),
                    difference.text
                ))
            })?;
        }
        alter(
            &self.target,
            [(&*saved, vec![AlterConfig::delete(RESTORE_IN_PROGRESS)])],
        )
        .await?;
        let count: i64 = own.values().map(|it| it.0.end - it.0.start).sum();
        self.say(format_args!(
            "{name}: saved {} in the topic {saved}, at the same partitions and offsets.",
            counted(count, "offset")
        ));
        Ok(())
    }

    /// Creates the topic for saved records. Returns whether an earlier run has filled and opened it.
    async fn create_saved(&self, saved: &str, like: &TopicMetadata) -> Result<bool, Failure> {
        let topic = new_topic(saved, like);
        let action = format!("create {saved}");
        match self
            .target
            .create_topics(&[topic])
            .await
            .context_at(&self.target, &action)?
            .pop()
            .map(|it| it.result)
        {
            Some(Err(error)) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {
                let entries = self
                    .target
                    .describe_config_keys(&[ConfigResource::topic(saved)], &[RESTORE_IN_PROGRESS])
                    .await
                    .pop();
                let mut entries = entries
                    .transpose()
                    .context_at(&self.target, &action)?
                    .into_iter()
                    .flatten();
                Ok(!entries.any(|it| it.value.as_deref() == Some("true")))
            }
            created => created
                .transpose()
                .context_at(&self.target, &action)
                .map(|_| false),
        }
    }
}
