//! The undelete, opening and purge of a deleted topic.
//!
//! - U1 The topic keeps its id, and its epochs continue above all that it has had.
//! - U2 A partition's first leader has its best copy, and is alone in the ISR.
//! - U3 A partition whose best copy may lack committed records comes back only with the caller's consent.
//! - U4 The note records a possible loss before it happens, so that a resumed undelete reports it too.

use std::collections::{BTreeMap, BTreeSet};

use ottla_protocol::{
    broker::deleted_topics::{Action, Change, KeptCopy, Outcome, PartitionPlan, Undelete},
    metadata::{BeginTransactionRecord, EndTransactionRecord, MetadataRecord, TopicRecord},
};
use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, PartitionIndex, Saturate, TopicId,
    cluster_mirror::{LINK, STATE},
    delivery,
    system_topics::SystemTopic,
    text::{counted, joined},
};

use super::{Command, Controller, Draft, MAX_ATOMIC_RECORDS};
use crate::{
    Consent, Refusal, VersionedRecord,
    deleted::{
        self, Note, Source, State,
        fields::{self, Placement},
    },
    image::config_record,
    state::{ConfigKind, ConfigMap, Partition, PartitionEpoch},
};

impl Command for Change {
    type Reply = Result<Outcome, Refusal>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        if self.action == Action::Describe {
            return Ok(Outcome {
                is_closed: deleted::is_closed(&controller.image, self.topic),
                retention_ms: controller.effective.deleted_topic_retention_ms(),
                ..Outcome::default()
            });
        }
        if self.action == Action::Purge && controller.purge_unknown(self.topic, draft) {
            return Ok(Outcome::default());
        }
        let Some(note) = deleted::note(&controller.image, self.topic) else {
            let message = format!("No deleted topic has the id {}.", self.topic);
            return Err(Refusal::new(ErrorCode::UNKNOWN_TOPIC_ID, message));
        };
        let current = controller.image.topics().by_id(note.id);
        let current = current.map(|it| it.name.to_string()).unwrap_or_default();
        match (self.action, note.state) {
            (Action::Undelete(terms), State::Kept) => {
                return Ok(Outcome {
                    partitions: controller.undelete(note, &terms, None, draft)?,
                    ..Outcome::default()
                });
            }
            (Action::Replace(terms, replaced), State::Kept) => {
                return Ok(Outcome {
                    partitions: controller.undelete(note, &terms, Some(replaced), draft)?,
                    ..Outcome::default()
                });
            }
            (Action::Purge, State::Kept | State::Purged) => {
                // An operator's purge also covers records from after this deletion, which older metadata does not know.
                let leader_epoch = LeaderEpoch(i32::MAX);
                controller.advance_note(
                    Note {
                        leader_epoch,
                        ..note
                    },
                    State::Purged,
                    draft,
                );
            }
            (Action::Open, State::Closed) => controller.advance_note(note, State::Opened, draft),
            (Action::NoteLoss, State::Closed) => {
                let note = Note {
                    may_lack_records: true,
                    ..note
                };
                draft.push(note.to_record());
            }
            (Action::Open, State::Opened) | (Action::Describe, _) => {}
            (
                Action::Undelete(terms) | Action::Replace(terms, _),
                State::Closed | State::Opened,
            ) if terms.name == current => {}
            (_, State::Closed | State::Opened) => {
                let message = format!("The topic was undeleted, and has the name '{current}'.");
                return Err(Refusal::new(ErrorCode::TOPIC_ALREADY_EXISTS, message));
            }
            (Action::Open | Action::NoteLoss, State::Kept) => {
                let message = format!("The topic '{}' is deleted. Undelete it first.", note.name);
                return Err(Refusal::new(ErrorCode::UNKNOWN_TOPIC_ID, message));
            }
            (_, State::Purged) => {
                let message = format!(
                    "The deleted topic '{}' has expired, or was purged.",
                    note.name
                );
                return Err(Refusal::new(ErrorCode::UNKNOWN_TOPIC_ID, message));
            }
        }
        Ok(Outcome::default())
    }
}

impl Controller {
    fn undelete(
        &self,
        mut note: Note,
        terms: &Undelete,
        replaced: Option<TopicId>,
        draft: &mut Draft,
    ) -> Result<Vec<PartitionPlan>, Refusal> {
        // Any other node loses a topic whose removal and return reach it in one update.
        self.check_support(Consent::keeps_deleted_topics, "undelete")?;
        let replacement = match replaced {
            Some(id) => Some(self.check_replacement(&note, &terms.name, id, draft)?),
            None => self
                .check_undeleted_name(&note, &terms.name)
                .map(|()| None)?,
        };
        let placements = fields::placements(&self.image, note.id);
        let Some(placements) =
            placements.filter(|it| i32::try_from(it.len()) == Ok(note.partitions))
        else {
            let message = "The metadata of the deleted topic is malformed.";
            return Err(Refusal::new(ErrorCode::UNKNOWN_SERVER_ERROR, message));
        };
        let mut copies = BTreeMap::<_, Vec<_>>::new();
        for copy in &terms.copies {
            copies.entry(copy.partition).or_default().push(*copy);
        }
        let (mut plans, mut partitions) = (Vec::new(), Vec::new());
        for (index, placement) in note.indexes().zip(&placements) {
            let copies = copies.remove(&index).unwrap_or_default();
            let mut plan = self.plan_partition(&note, index, placement, &copies);
            let partition = self.undeleted_partition(&note, placement, plan.source)?;
            plan.replicas = partition.replicas.len().saturate();
            partitions.push(partition);
            plans.push(plan);
        }
        if let Some(empty) = plans
            .iter()
            .find(|it| note.is_tiered && it.source.is_none())
        {
            let message = format!(
                "No running broker has a copy of partition {}, and an empty one would discard its remote segments. \
                 Start the brokers [{}], or use `ottla restore`.",
                empty.partition,
                joined(&empty.in_sync)
            );
            return Err(Refusal::new(
                ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
                message,
            ));
        }
        if terms.validate_only {
            return Ok(plans);
        }
        check_consent(&plans, terms)?;
        note.may_lack_records |= plans.iter().any(|it| !it.is_complete);
        let settings = match replacement {
            Some(replacement) => {
                self.remove_topic(replacement.topic, draft);
                replacement.settings
            }
            None => self.former_settings(&note, &terms.name),
        };
        self.write_undeleted(&note, &terms.name, settings, &partitions, draft);
        draft.extend(fields::save_sources(note.id, plans.iter().map(source_of)));
        self.advance_note(note, State::Closed, draft);
        self.note_change(draft);
        draft.push(deleted::last_undelete_record(draft.next_offset()));
        self.fit_into_batches(draft).map(|()| plans)
    }

    fn check_undeleted_name(&self, note: &Note, name: &str) -> Result<(), Refusal> {
        self.check_new_name(name)?;
        let message = if name == note.name {
            return Ok(());
        } else if note.is_tiered {
            "A tiered topic cannot get another name, since its objects are stored under the old one. Delete the \
             topic that has taken the name, or use `ottla restore`."
        } else if SystemTopic::named(name).is_some() || self.effective.serves_registry_on(name) {
            "The new name is that of a system topic."
        } else {
            return Ok(self.effective.topic_policy().check_name(name)?);
        };
        Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message))
    }

    /// Chooses the best copy (U2). Among equal ones, that of the preferred leader wins.
    fn plan_partition(
        &self,
        note: &Note,
        partition: PartitionIndex,
        placement: &Placement,
        copies: &[KeptCopy],
    ) -> PartitionPlan {
        let in_sync = || {
            copies
                .iter()
                .filter(|it| placement.in_sync.contains(&it.broker))
        };
        let committed = in_sync().map(|it| it.high_watermark).max();
        let is_complete = |it: &KeptCopy| {
            it.is_intact && placement.in_sync.contains(&it.broker) && Some(it.end) >= committed
        };
        let usable = copies
            .iter()
            .filter(|it| self.image.cluster().is_active(it.broker));
        let source = usable.copied().max_by_key(|it| {
            let is_preferred = placement.replicas.first() == Some(&it.broker);
            (
                // Older metadata may lack an undelete, after which this copy took more records.
                it.last_epoch > note.leader_epoch,
                is_complete(it),
                it.last_epoch,
                it.end,
                it.start,
                is_preferred,
            )
        });
        PartitionPlan {
            partition,
            source,
            is_complete: source.as_ref().is_some_and(is_complete),
            in_sync: placement.in_sync.clone(),
            former_replicas: placement.replicas.len().saturate(),
            replicas: 0,
        }
    }

    /// The first state of an undeleted partition. Other brokers replace those that are unregistered.
    fn undeleted_partition(
        &self,
        note: &Note,
        placement: &Placement,
        source: Option<KeptCopy>,
    ) -> Result<Partition, Refusal> {
        let cluster = self.image.cluster();
        let former = placement
            .replicas
            .iter()
            .copied()
            .filter(|id| cluster.broker(*id).is_some());
        let is_spare = |id: &BrokerId| {
            cluster.is_active(*id)
                && !placement.replicas.contains(id)
                && self.check_not_cordoned([id]).is_ok()
        };
        let mut replicas =
            Vec::from_iter(former.chain(cluster.brokers().map(|it| it.id).filter(is_spare)));
        let nobody = || {
            Refusal::new(
                ErrorCode::BROKER_NOT_AVAILABLE,
                "No broker can lead the topic.",
            )
        };
        let any_active = || replicas.iter().copied().find(|id| cluster.is_active(*id));
        let leader = source
            .map(|it| it.broker)
            .or_else(any_active)
            .ok_or_else(nobody)?;
        replicas.truncate(placement.replicas.len());
        if !replicas.contains(&leader) {
            replicas.insert(0, leader);
            replicas.truncate(placement.replicas.len().max(1));
        }
        let last_epoch =
            source.map_or(note.leader_epoch, |it| it.last_epoch.max(note.leader_epoch));
        Ok(Partition {
            leader: Some(leader),
            isr: vec![leader],
            leader_epoch: LeaderEpoch(last_epoch.0.saturating_add(1)),
            partition_epoch: PartitionEpoch(note.partition_epoch.0.saturating_add(1)),
            ..self.new_partition(replicas).ok_or_else(nobody)?
        })
    }

    fn former_settings(&self, note: &Note, name: &str) -> ConfigMap {
        let mut settings = deleted::settings(&self.image, note.id);
        if name != note.name {
            // A link would take the topic for the copy of the source's topic with the new name.
            settings.retain(|key, _| ![STATE, LINK].contains(&key.as_str()));
            // The topic that has taken the old name may deliver the same records, as after `ottla cluster-links --reverse`.
            if settings.contains_key(delivery::TARGET) {
                settings.insert(delivery::PAUSED.to_owned(), "true".to_owned());
            }
        }
        settings
    }

    fn write_undeleted(
        &self,
        note: &Note,
        name: &str,
        mut settings: ConfigMap,
        partitions: &[Partition],
        draft: &mut Draft,
    ) {
        let record = TopicRecord {
            name: name.to_owned().into(),
            topic_id: note.id,
            ..TopicRecord::default()
        };
        draft.push(VersionedRecord::new(MetadataRecord::TopicRecord(record), 0));
        draft.extend(self.inherit_highest_id(name, &mut settings));
        for (key, value) in &settings {
            draft.push(config_record(ConfigKind::TOPIC, name, key, Some(value)));
        }
        let version = self.image.features().metadata_version();
        for (index, partition) in note.indexes().zip(partitions) {
            draft.push(partition.to_record(note.id, index, version));
        }
    }

    /// Turns a large decision into a metadata transaction. A topic can have grown beyond the size of a batch.
    fn fit_into_batches(&self, draft: &mut Draft) -> Result<(), Refusal> {
        if draft.records.len() <= MAX_ATOMIC_RECORDS
            || !self.image.features().metadata_version().has_transactions()
        {
            return draft.discard_if_excessive();
        }
        let begin = MetadataRecord::BeginTransactionRecord(BeginTransactionRecord::default());
        let end = MetadataRecord::EndTransactionRecord(EndTransactionRecord::default());
        draft.records.insert(0, VersionedRecord::new(begin, 0));
        draft.push(VersionedRecord::new(end, 0));
        draft.allow_splitting();
        Ok(())
    }
}

/// Refuses a loss to which the caller has not consented (U3).
fn check_consent(plans: &[PartitionPlan], terms: &Undelete) -> Result<(), Refusal> {
    let accepted = BTreeSet::from_iter(&terms.accept_loss);
    let mut lossy = plans
        .iter()
        .filter(|it| !it.is_complete && !accepted.contains(&it.partition));
    let Some(first) = lossy.next() else {
        return Ok(());
    };
    let message = format!(
        "There is no complete copy on a running broker of {}, such as partition {}, which was in sync on \
         the brokers [{}]. Start these brokers, or accept the loss.",
        counted(lossy.count() + 1, "partition"),
        first.partition,
        joined(&first.in_sync)
    );
    Err(Refusal::new(
        ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
        message,
    ))
}

const fn source_of(plan: &PartitionPlan) -> Source {
    match plan.source {
        Some(_) if plan.is_complete => Source::Complete,
        Some(_) => Source::Partial,
        None => Source::Empty,
    }
}
