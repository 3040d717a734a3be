//! The controller's part in `ottla topics repartition` (`docs/develop/decisions/0016-repartition.md`).
//!
//! - R1 A copy replaces only the sealed topic that it was made for, and only if that topic is kept.
//! - R2 The deletion of that topic and the return of the copy are one decision, so the name is never free.
//! - R3 The copy gets the settings that the topic has at that moment, and keeps only its own partitioner.
//! - R4 A seal names its copy, so that a run that has outlasted its repartition cannot seal the new topic.

use ottla_config::PolicyViolation;
use ottla_types::{
    ErrorCode, TopicId,
    repartition::{Partitioner, Role, STATE, is_copy},
};

use super::{Controller, Draft};
use crate::{
    Refusal,
    deleted::{self, Note},
    image::config_record,
    state::{ConfigKind, ConfigMap, Topic},
};

/// A topic that a copy may replace, and the settings that the copy then has.
pub(super) struct Replacement<'a> {
    pub(super) topic: &'a Topic,
    pub(super) settings: ConfigMap,
}

fn role_in(settings: &ConfigMap) -> Option<Role<'_>> {
    Role::parse(settings.get(STATE)?)
}

impl Controller {
    /// Checks that the deleted topic of `copy` may replace the topic with this name and id (R1).
    pub(super) fn check_replacement(
        &self,
        copy: &Note,
        name: &str,
        id: TopicId,
        draft: &Draft,
    ) -> Result<Replacement<'_>, Refusal> {
        let refuse = |message: String| Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message));
        let topic = self.image.topics().by_name(name).filter(|it| it.id == id);
        let Some(topic) = topic else {
            return refuse(format!("The topic {name} was deleted since it was copied."));
        };
        let current = self.image.configs().topic(name);
        let mut settings = current.map(|it| (**it).clone()).unwrap_or_default();
        let mut own = deleted::settings(&self.image, copy.id);
        if role_in(&own) != Some(Role::WorkFor(name)) || !is_copy(&copy.name) {
            return refuse(format!("{} is not the copy of {name}.", copy.name));
        }
        if role_in(&settings) != Some(Role::Sealed(copy.id)) {
            return refuse(format!("The topic {name} is not sealed for this copy."));
        }
        if !self.keeps_deleted(name, draft.moment.now.wall) {
            return refuse(format!(
                "The original of {name} could not be undeleted, since ottla.deleted.topic.retention.ms is 0."
            ));
        }
        // The settings include the highest schema id, so no record needs to keep it.
        self.prepare_deletion(name)?;
        settings.retain(|key, _| !key.ends_with(".throttled.replicas"));
        settings.remove(STATE);
        settings.extend(own.remove_entry(Partitioner::SETTING));
        Ok(Replacement { topic, settings })
    }

    /// Checks that a topic is sealed only for its own, existing copy (R4).
    pub(super) fn check_seal(
        &self,
        name: &str,
        next: &ConfigMap,
        changed: &[&str],
    ) -> Result<(), Refusal> {
        let Some(Role::Sealed(id)) = role_in(next).filter(|_| changed.contains(&STATE)) else {
            return Ok(());
        };
        let copy = self.image.topics().by_id(id).filter(|it| is_copy(&it.name));
        let settings = copy.and_then(|it| self.image.configs().topic(&it.name));
        if settings.is_some_and(|it| role_in(it) == Some(Role::WorkFor(name))) {
            return Ok(());
        }
        let message = format!(
            "Only `ottla topics repartition` sets {STATE}, and {name} has no copy that this value refers to."
        );
        Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message))
    }

    /// Applies the topic policy to a work topic. The result of a repartition differs from its original only in the
    /// number of partitions, so only that number is checked, under the original's name.
    pub(super) fn check_work_policy(
        &self,
        name: &str,
        partitions: i32,
        settings: &ConfigMap,
    ) -> Result<(), PolicyViolation> {
        let policy = self.effective.topic_policy();
        match role_in(settings) {
            Some(Role::WorkFor(topic)) if is_copy(name) => {
                policy.check_partitions(topic, partitions)
            }
            Some(Role::WorkFor(_)) => Ok(()),
            _ => policy.check_name(name),
        }
    }

    /// Refuses new partitions during a repartition, since the copy would lack their records.
    pub(super) fn check_no_repartition(&self, name: &str) -> Result<(), Refusal> {
        if self
            .image
            .configs()
            .topic(name)
            .is_none_or(|it| role_in(it).is_none())
        {
            return Ok(());
        }
        let message = format!(
            "The topic {name} is being repartitioned. Finish that first, or end it with `ottla topics repartition {name} --cancel`."
        );
        Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message))
    }

    /// Stops the check of keys in a topic that gets new partitions in place. As in Apache Kafka, running producers then
    /// keep the old number for a while, and must not fail for it.
    pub(super) fn drop_partitioner(&self, name: &str, draft: &mut Draft) {
        let (kind, key) = (ConfigKind::TOPIC, Partitioner::SETTING);
        if self.image.configs().value(kind, name, key).is_some() {
            draft.push(config_record(kind, name, key, None));
        }
    }
}
