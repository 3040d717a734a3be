//! The settings of the registry's topic, and their consequences: its owner, its shape, and the ids that it has lost (G4).

use std::collections::BTreeMap;

use ottla_client::{AlterConfig, ConfigEntry, ConfigResource};
use ottla_schemas::subjects::Record;
use ottla_types::{
    Saturate,
    cluster_mirror::{self, MirrorState},
    system_topics::{
        HIGHEST_SCHEMA_ID, OWNER, REGISTRY, REGISTRY_COPY, RESTORE_IN_PROGRESS, RESTORE_SOURCE,
        SCHEMA_ID_FLOOR, set_command,
    },
};

use super::{Failure, View, clients::Connections};
use crate::Problem;

pub(super) const POLICY: &str = "cleanup.policy";
/// The number of ids that are skipped in a restored or mirrored topic. Its original may have given out more than it shows.
const ID_GAP: i32 = 10_000;

#[derive(Debug)]
pub(super) struct TopicSettings {
    topic: ConfigResource,
    entries: BTreeMap<String, ConfigEntry>,
}

impl TopicSettings {
    pub(super) async fn read(connections: &Connections, name: &str) -> Result<Self, Failure> {
        let topic = ConfigResource::topic(name);
        let keys = [
            POLICY,
            OWNER,
            HIGHEST_SCHEMA_ID,
            RESTORE_IN_PROGRESS,
            RESTORE_SOURCE,
            SCHEMA_ID_FLOOR,
            cluster_mirror::STATE,
            cluster_mirror::LINK,
        ];
        let mut entries = BTreeMap::new();
        for described in connections
            .admin
            .describe_config_keys(std::slice::from_ref(&topic), &keys)
            .await
        {
            entries.extend(described?.into_iter().map(|it| (it.name.clone(), it)));
        }
        Ok(Self { topic, entries })
    }

    fn value(&self, key: &str) -> Option<&str> {
        self.entries.get(key)?.value.as_deref().map(str::trim)
    }

    fn highest_id(&self) -> Option<i32> {
        self.value(HIGHEST_SCHEMA_ID)?.parse().ok()
    }

    /// Whether the cluster could protect the topic, and nobody has marked or released it. Only Ottla describes the floor.
    pub(super) fn lacks_mark(&self) -> bool {
        self.entries.contains_key(SCHEMA_ID_FLOOR) && self.value(OWNER).is_none()
    }

    pub(super) fn inherits_policy(&self) -> bool {
        !self
            .entries
            .get(POLICY)
            .is_some_and(|it| it.is_set_on(&self.topic))
    }

    /// The reason why the registry must leave the topic to a restore, a mirror or a link.
    pub(super) fn other_writer(&self) -> Option<String> {
        let name = &self.topic.name;
        if self.value(RESTORE_IN_PROGRESS) == Some("true") {
            return Some(format!(
                "The topic {name} is being restored. The registry is read-only until `ottla restore` has finished."
            ));
        }
        match self
            .value(cluster_mirror::STATE)
            .map_or(MirrorState::Open, MirrorState::named)
        {
            MirrorState::Open => {}
            MirrorState::Sealed => {
                return Some(format!(
                    "The topic {name} is sealed, so the registry is read-only. Use that of the promoted cluster."
                ));
            }
            _ => {
                return Some(format!(
                    "The topic {name} is a copy of another cluster's, so the registry is read-only until `ottla cluster-links --promote` or `--stop`."
                ));
            }
        }
        (self.value(OWNER) == Some(REGISTRY_COPY)).then(|| {
            format!(
                "The topic {name} is a mirror's copy of another registry, so this one is read-only. To take over, stop the \
                 mirror, and run: {}",
                set_command(name, OWNER, REGISTRY)
            )
        })
    }

    pub(super) fn wrong_policy(&self) -> Option<Problem> {
        let (name, policy) = (&self.topic.name, self.value(POLICY).unwrap_or_default());
        (policy != "compact").then(|| Problem {
            text: format!(
                "The topic {name} has cleanup.policy={policy}, so it would lose schemas."
            ),
            remedy: format!("Run: {}", set_command(name, POLICY, "compact")),
        })
    }

    /// Whether the topic comes from a backup or from a mirror, and its ids have no gap yet.
    pub(super) fn needs_gap(&self, view: &View) -> bool {
        // An operator ends a copy by giving it to the registry, or by releasing it. Ottla's controller notes that as a
        // failover. Without that note, the mark or the mirror's transactions show it.
        let link = self.value(cluster_mirror::LINK).unwrap_or_default();
        let was_mirrored = (self.value(OWNER).is_some() || view.is_transactional)
            && !link.starts_with(cluster_mirror::FAILOVER)
            && self.highest_id().is_none()
            && !view.is_ours
            && view.subjects.version_count() > 0;
        let is_copied = was_mirrored || view.is_restored || self.value(RESTORE_SOURCE).is_some();
        (is_copied && !has_floor(view) || self.failover(view).is_some())
            && self.other_writer().is_none()
    }

    /// The name of the floor for a copy that was opened without its source, until that floor is written.
    fn failover(&self, view: &View) -> Option<&str> {
        let name = self.value(cluster_mirror::LINK)?;
        (name.starts_with(cluster_mirror::FAILOVER) && !view.subjects.has_floor(name))
            .then_some(name)
    }

    fn has_lost_records(&self, view: &View) -> bool {
        self.highest_id() > Some(view.subjects.highest_applied_id())
            || view.start > 0 && !has_floor(view)
    }

    /// The loss of records, until a change has put a floor under the ids. `view` must be newer than the settings.
    pub(super) fn loss(&self, view: &View) -> Option<Problem> {
        let highest = self.highest_id()?;
        (self.has_lost_records(view) && self.other_writer().is_none()).then(|| Problem {
            text: format!("The topic {} has lost records, so schemas with ids up to {highest} may be missing.", self.topic.name),
            remedy: "Copy them from an export or another registry with `ottla schemas import`, or see \"Lost schemas\" in operate/backup.md. New schemas get higher ids.".to_owned(),
        })
    }

    /// The record that keeps new ids above all that may be missing from `view`, if any may be.
    pub(super) fn floor(&self, view: &View) -> Option<Record> {
        let unknown = match self.highest_id() {
            _ if self.needs_gap(view) => ID_GAP,
            _ if !self.has_lost_records(view) => return self.restore_floor(view),
            Some(_) => 0,
            // Each deleted record may have taken one id.
            None => view.start.saturate(),
        };
        let known = view
            .subjects
            .highest_applied_id()
            .max(self.highest_id().unwrap_or(0));
        let name = self
            .failover(view)
            .map_or_else(|| floor_name(view), str::to_owned);
        Some(
            view.subjects
                .floor_record(&name, known.saturating_add(unknown)),
        )
    }

    /// The record that keeps new ids above those of the clusters whose topics were restored into this one.
    fn restore_floor(&self, view: &View) -> Option<Record> {
        let floor: i32 = self.value(SCHEMA_ID_FLOOR)?.parse().ok()?;
        let name = format!("restore/{floor}");
        (floor > 0 && !view.subjects.has_floor(&name))
            .then(|| view.subjects.floor_record(&name, floor))
    }

    /// The changes that mark the topic as this registry's, and store its highest id. Another registry's topic gets none.
    pub(super) fn claim(&self, view: &View) -> Vec<AlterConfig> {
        let mut changes = Vec::new();
        if !view.is_ours || self.other_writer().is_some() {
            return changes;
        }
        if self.value(OWNER).is_none() {
            changes.push(AlterConfig::set(OWNER, REGISTRY));
        }
        let highest = view.subjects.highest_applied_id();
        // The remains of a truncated topic do not show its highest id.
        if highest > self.highest_id().unwrap_or(0) && !self.has_lost_records(view) {
            changes.push(AlterConfig::set(HIGHEST_SCHEMA_ID, highest.to_string()));
        }
        changes
    }
}

/// The name of a floor, which differs after each restore, mirroring or truncation.
fn floor_name(view: &View) -> String {
    format!("{}/{}", view.topic_id, view.start)
}

fn has_floor(view: &View) -> bool {
    view.subjects.has_floor(&floor_name(view))
}
