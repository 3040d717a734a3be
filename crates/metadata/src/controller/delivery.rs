//! The controller's rules for waiting topics and their targets (`docs/develop/decisions/0017-delayed-delivery.md`).
//!
//! - D1 A waiting topic has settings of its own that turn retention off, so that Apache Kafka keeps its records too.
//! - D2 A topic begins to deliver only if its target fits. A paused topic and a link's copy may precede their target.
//! - D3 While a topic delivers, the numbers of partitions on both sides can only become equal.
//! - D4 An existing topic gets a target only with an explicit [`PAUSED`], since exchanged names would move a topic's records.

use ottla_types::{
    ErrorCode,
    cluster_mirror::{self, MirrorState},
    delivery::{DELAY, Delays, MAX_DELAY, PAUSED, TARGET, is_paused},
    repartition::{self, Role, is_work_topic},
    system_topics::{OWNER, SystemTopic, UNLIMITED, WAITING},
    text::duration,
};

use super::{Controller, create_topics::NewTopic, topic_name::check_topic_name};
use crate::{
    Consent, Refusal,
    delivery::{Targets, delays, is_topic_paused, mismatch, partitions_of, targets},
    state::{ConfigKind, ConfigMap},
    system_topics::value_in_effect,
};

fn delays_in(settings: &ConfigMap) -> Option<Delays> {
    Delays::of(|key| settings.get(key).map(String::as_str))
}

/// Whether `key` is a part of the retention that a topic with these settings must have. The topic policy does not apply to it.
pub(super) fn is_fixed_by_delivery(settings: &ConfigMap, key: &str) -> bool {
    UNLIMITED.iter().any(|it| it.key == key) && delays_in(settings).is_some()
}

fn is_copy(state: Option<&str>) -> bool {
    state.is_some_and(|it| MirrorState::named(it).is_copy())
}

fn refuse<T>(message: String) -> Result<T, Refusal> {
    Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message))
}

fn invalid<T>(message: String) -> Result<T, Refusal> {
    Err(Refusal::new(ErrorCode::INVALID_CONFIG, message))
}

impl Controller {
    /// The number of partitions of a new topic that names none: that of its target, or else the default.
    pub(super) fn default_partitions(&self, topic: &NewTopic) -> i32 {
        let target = topic.configs.iter().find(|(key, _)| key == TARGET);
        partitions_of(&self.image, target.and_then(|(_, name)| name.as_deref()))
            .unwrap_or(self.effective.topics.num_partitions)
    }

    /// Checks the `changed` keys of a topic that is to have the settings `next`, and adds those that a waiting topic needs
    /// (D1). Returns the keys that it has changed besides.
    pub(super) fn shape_delivery(
        &self,
        name: &str,
        partitions: usize,
        next: &mut ConfigMap,
        changed: &[&str],
    ) -> Result<Vec<&'static str>, Refusal> {
        let role = next.get(repartition::STATE).and_then(|it| Role::parse(it));
        if role.is_some() && changed.contains(&repartition::STATE) {
            self.check_unpaired(name, next)?;
        }
        let Some(delays) = delays_in(next) else {
            let mut keys = [DELAY, MAX_DELAY, PAUSED].into_iter();
            return match keys.find(|key| changed.contains(key) && next.contains_key(*key)) {
                Some(key) => invalid(format!("{key} has no effect without {TARGET}.")),
                None => self
                    .check_end_of_delivery(name, next, changed)
                    .map(|()| Vec::new()),
            };
        };
        let owner = next.get(OWNER).map(String::as_str);
        let is_system = SystemTopic::named(name).or_else(|| SystemTopic::of(name, owner));
        if is_system.is_some() || is_work_topic(name) || role.is_some() {
            return invalid(format!(
                "{name} cannot be a waiting topic, since it is a system topic or is being repartitioned."
            ));
        }
        if delays.fixed_ms > Some(delays.max_ms) {
            let limit = duration(delays.max_ms);
            return invalid(format!(
                "{DELAY} must not exceed {MAX_DELAY}, which is {limit}."
            ));
        }
        let earlier = self::delays(&self.image, name).and_then(|it| it.fixed_ms);
        if earlier.is_some() && delays.fixed_ms.is_none() {
            return refuse(format!(
                "{name} must keep {DELAY}, since the records that wait may have no other time. Set another delay."
            ));
        }
        if changed.contains(&TARGET) || changed.contains(&PAUSED) {
            self.check_pair(name, partitions, &delays.target, next)?;
        }
        self.apply_rules(name, next, changed)
    }

    /// Checks a topic that gets a target, or is resumed (D2, D4).
    fn check_pair(
        &self,
        name: &str,
        partitions: usize,
        target: &str,
        next: &ConfigMap,
    ) -> Result<(), Refusal> {
        check_topic_name(target)?;
        if target == name {
            return refuse(format!("{name} cannot be its own target."));
        }
        let value = |key| next.get(key).map(String::as_str);
        let is_new = delays(&self.image, name).is_none();
        if is_new || !is_paused(value(PAUSED)) {
            self.check_support(Consent::delivers, "delayed delivery")?;
        }
        if is_new && let Some(other) = targets(&self.image).get(name).and_then(|it| it.first()) {
            return refuse(format!(
                "{name} cannot be a waiting topic, since it is the target of {other}."
            ));
        }
        let is_converted = is_new && self.image.topics().by_name(name).is_some();
        if is_converted && value(PAUSED).is_none() && !is_copy(value(cluster_mirror::STATE)) {
            return refuse(format!(
                "The existing topic {name} would deliver all its records to {target}, and then delete them. If you mean that, \
                 also set {PAUSED}=false."
            ));
        }
        if is_paused(value(PAUSED)) || is_copy(value(cluster_mirror::STATE)) {
            return Ok(());
        }
        mismatch(&self.image, name, partitions, target).map_or(Ok(()), refuse)
    }

    fn apply_rules(
        &self,
        name: &str,
        next: &mut ConfigMap,
        changed: &[&str],
    ) -> Result<Vec<&'static str>, Refusal> {
        let mut added = Vec::new();
        let is_named = changed.contains(&TARGET);
        let rules = UNLIMITED.iter().chain(WAITING);
        for rule in rules.filter(|it| is_named || changed.contains(&it.key)) {
            let is_own = next.contains_key(rule.key);
            let is_valid =
                value_in_effect(&self.effective, next, rule.key).is_none_or(|it| rule.allows(&it));
            if is_valid && (is_own || !UNLIMITED.contains(rule)) {
                continue;
            }
            let is_earlier_retention =
                rule.key.starts_with("retention.") && !changed.contains(&rule.key);
            if !is_named || is_own && !is_earlier_retention {
                let reason = match rule.key.contains("schema") {
                    true => "The schema validation of its target applies to it",
                    false => "Its brokers keep each record on their disks until it is delivered",
                };
                return refuse(format!("The waiting topic {name} needs {rule}. {reason}."));
            }
            next.insert(rule.key.to_owned(), rule.value.to_owned());
            added.extend((!changed.contains(&rule.key)).then_some(rule.key));
        }
        Ok(added)
    }

    /// Applies the topic policy to the unlimited retention of a topic that loses its target. Nothing trims it afterwards.
    fn check_end_of_delivery(
        &self,
        name: &str,
        next: &ConfigMap,
        changed: &[&str],
    ) -> Result<(), Refusal> {
        let kept = UNLIMITED.iter().filter(|_| changed.contains(&TARGET));
        for (key, value) in kept.filter_map(|it| next.get_key_value(it.key)) {
            self.effective
                .topic_policy()
                .check_config(name, key, value)?;
        }
        Ok(())
    }

    /// Refuses the repartition of a waiting topic or a target.
    fn check_unpaired(&self, name: &str, next: &ConfigMap) -> Result<(), Refusal> {
        let reason = if delays_in(next).is_some() {
            "it is a waiting topic, whose position refers to offsets".to_owned()
        } else if let Some(other) = targets(&self.image).get(name).and_then(|it| it.first()) {
            format!(
                "the records of {other} wait for its present partitions. Delete that topic when its last record is delivered"
            )
        } else {
            return Ok(());
        };
        refuse(format!("{name} cannot be repartitioned, since {reason}."))
    }

    /// Checks that the topic `name` may get `count` partitions (D3).
    pub(super) fn check_paired_growth(
        &self,
        name: &str,
        count: i32,
        targets: &Targets,
    ) -> Result<(), Refusal> {
        let own = delays(&self.image, name);
        let own = own.iter().map(|it| (name, &*it.target));
        let others = targets.get(name).into_iter().flatten();
        for (waiting, other) in own.chain(others.map(|it| (&**it, &**it))) {
            let state =
                (self.image.configs()).value(ConfigKind::TOPIC, waiting, cluster_mirror::STATE);
            let of_other = self.image.topics().by_name(other);
            if is_copy(state)
                || is_topic_paused(&self.image, waiting)
                || of_other.is_some_and(|it| usize::try_from(count) == Ok(it.partitions.len()))
            {
                continue;
            }
            return refuse(format!(
                "{name} needs as many partitions as {other}, since a delivered record keeps its partition. To grow both, first run \
                 `ottla topics set {waiting} {PAUSED}=true`, and set it to false afterwards. Keys then move to other partitions, \
                 so records that wait by then can no longer be replaced by their key."
            ));
        }
        Ok(())
    }
}
