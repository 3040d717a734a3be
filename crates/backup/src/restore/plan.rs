//! [`Plan`]: everything that a restore will do, and everything that it cannot bring back.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_client::{Admin, NewTopic, admin::acls::Acl};
use ottla_types::{Saturate, TopicId};
use xxhash_rust::xxh3::xxh3_128;

use super::{
    Options, Source, access,
    choice::{self, Backup},
    groups::{self, GroupPlan},
    inventory::Inventory,
    notes,
    origin::{self, IN_PROGRESS, Origin, SOURCE, TIERED},
    partition::{Facts, PartitionPlan},
    selection::{self, Selected},
    target::{self, ExistingTopic, Target},
    transactions::Unfinished,
};
use crate::{
    Error,
    state::{Quota, Settings, Topic},
    utc,
};

/// The most partitions of one topic. An object's name can claim any number.
const MAX_PARTITIONS: i32 = 100_000;
const CONCURRENT_PARTITIONS: usize = 4;

/// The plan of a restore. `Display` shows it to the user.
#[derive(Debug)]
pub struct Plan {
    pub(super) source: Source,
    /// The name and the time of the backup.
    pub(super) backup: Option<(String, i64)>,
    /// Whether the target has written it.
    pub(super) is_own_backup: bool,
    pub(super) until: Option<i64>,
    pub(super) topics: Vec<TopicPlan>,
    /// The topics that an earlier run has finished.
    pub(super) finished: Vec<String>,
    pub(super) acls: Vec<Acl>,
    /// Whether the ACLs might take away the rights of a user who is no super user.
    pub(super) needs_super_user: bool,
    /// The transactions that the point in time cuts in some partition.
    pub(super) unfinished: Unfinished,
    pub(super) quotas: Vec<Quota>,
    pub(super) groups: Vec<GroupPlan>,
    pub(super) notes: Vec<String>,
    pub(super) obstacles: Vec<String>,
}

#[derive(Debug)]
pub(super) struct TopicPlan {
    /// The name in the target.
    pub(super) name: String,
    pub(super) source_name: String,
    pub(super) origin: Origin,
    pub(super) is_resumed: bool,
    /// Whether the source was not set up to put its records in the bucket.
    pub(super) is_unprotected: bool,
    /// The time of its last state, if it was deleted between the point in time and the next state.
    pub(super) unknown_after: Option<i64>,
    pub(super) replication_factor: Option<i16>,
    /// The settings during the restore.
    pub(super) settings: BTreeMap<String, String>,
    /// The size of a segment, if the topic is tiered in the target.
    pub(super) tiered_segment_bytes: Option<u64>,
    pub(super) partitions: Vec<PartitionPlan>,
    pub(super) notes: Vec<String>,
}

impl TopicPlan {
    pub(super) fn new_topic(&self) -> NewTopic {
        let mut topic = NewTopic::new(&self.name).partitions(self.partitions.len().saturate());
        if let Some(factor) = self.replication_factor {
            topic = topic.replication_factor(factor);
        }
        let settings = self.settings.iter();
        settings.fold(topic, |topic, (key, value)| topic.config(key, value))
    }
}

/// The inputs of a plan.
struct Planner<'a> {
    source: &'a Source,
    options: &'a Options,
    inventory: &'a Inventory,
    target: &'a Target,
    backup: Option<&'a Backup>,
}

impl Plan {
    /// Reads the bucket and the cluster of `admin`, and changes neither.
    ///
    /// # Errors
    /// When either cannot be read, or the options do not select one source.
    pub async fn make(source: Source, admin: &Admin, options: &Options) -> Result<Self, Error> {
        if options.new_name.is_some() && options.topics.len() != 1 {
            return Err(Error("--as needs exactly one --topic.".to_owned()));
        }
        let (inventory, mut notes) = (Inventory::read(&source).await?, Vec::new());
        let target = Target::read(admin).await?;
        let backup = choice::choose(&source, &inventory, &target, options, &mut notes).await?;
        let backup = backup.as_ref();
        let selected = selection::select(&inventory, backup, &target, options, &mut notes)?;
        if selected.is_empty() && backup.is_none() {
            return Err(nothing_to_restore(&inventory, &target));
        }
        let planner = Planner {
            source: &source,
            options,
            inventory: &inventory,
            target: &target,
            backup,
        };
        let mut plan = Self {
            source: source.clone(),
            backup: backup.map(|it| (it.archive.id.to_string(), it.base.time)),
            is_own_backup: backup
                .is_some_and(|it| target.backup_id.as_ref() == Some(&it.archive.id)),
            until: options.until,
            topics: Vec::new(),
            finished: Vec::new(),
            acls: Vec::new(),
            needs_super_user: false,
            unfinished: Unfinished::default(),
            quotas: Vec::new(),
            groups: Vec::new(),
            notes,
            obstacles: Vec::new(),
        };
        for topic in &selected {
            plan.add_topic(&planner, admin, topic).await?;
        }
        for partition in plan.topics.iter().flat_map(|it| &it.partitions) {
            plan.unfinished.merge(&partition.unfinished);
        }
        plan.check_skipped(&inventory, options);
        access::plan(&mut plan, admin, backup, options).await?;
        if let Some(backup) = backup {
            groups::plan(&mut plan, admin, backup, options).await?;
        }
        Ok(plan)
    }

    /// Whether something prevents the run. The text of the plan says what.
    #[must_use]
    pub const fn has_obstacles(&self) -> bool {
        !self.obstacles.is_empty()
    }

    /// Whether the bucket has unusable objects, or lacks records that it should have. Records after the last one of a
    /// partition do not count, nor those of a topic that was neither uploaded nor compacted.
    #[must_use]
    pub fn has_damage(&self) -> bool {
        self.topics.iter().any(|topic| {
            topic.partitions.iter().any(|it| {
                let is_expected = topic.is_unprotected && it.pieces.is_empty();
                !it.damage.is_empty() || !it.unreadable.is_empty() || it.has_gap() && !is_expected
            })
        })
    }

    /// The bytes that the run copies. For parts of objects, that is an estimate.
    #[must_use]
    pub fn size(&self) -> u64 {
        let partitions = self.topics.iter().flat_map(|it| &it.partitions);
        partitions
            .map(PartitionPlan::size)
            .fold(0, u64::saturating_add)
    }

    async fn add_topic(
        &mut self,
        planner: &Planner<'_>,
        admin: &Admin,
        selected: &Selected<'_>,
    ) -> Result<(), Error> {
        let name = planner.options.new_name.as_ref().unwrap_or(&selected.name);
        let existing = planner.target.topics.get(name);
        let obstacle = existing.and_then(|it| conflict(name, it, selected.id, self.until));
        if obstacle.is_some() {
            self.obstacles.extend(obstacle);
            return Ok(());
        }
        if existing.is_some_and(|it| !it.is_in_progress) {
            self.finished.push(name.clone());
            return Ok(());
        }
        let earlier = existing.and_then(|it| it.origin.as_ref());
        let topic = planner.topic(admin, selected, name, earlier).await?;
        match earlier {
            Some(earlier) if earlier.digest != topic.origin.digest => self.obstacles.push(format!(
                "The restore of {name} began with other objects than the bucket has now, and cannot continue. Restore it \
                 under another name with --as. The unfinished topic may have records that the bucket no longer has."
            )),
            Some(_) => {}
            None => {
                if let Err(error) = admin.validate_topic(&topic.new_topic()).await {
                    self.obstacles.push(format!(
                        "The topic {name} cannot be created: {error} See --replication-factor and --config."
                    ));
                }
            }
        }
        self.topics.push(topic);
        Ok(())
    }

    fn check_skipped(&mut self, inventory: &Inventory, options: &Options) {
        let uploads = inventory
            .topics
            .values()
            .flat_map(|it| it.partitions.values());
        let ids = uploads.flat_map(BTreeMap::keys).map(|it| it.1);
        let found = BTreeSet::from_iter(ids.filter(|it| options.skipped_segments.contains(it)));
        let unknown = options
            .skipped_segments
            .iter()
            .filter(|it| !found.contains(it));
        self.obstacles
            .extend(unknown.map(|id| format!("The bucket has no segment {id} to skip.")));
    }
}

fn nothing_to_restore(inventory: &Inventory, target: &Target) -> Error {
    let own = target.backup_id.as_ref();
    let time = own.and_then(|it| inventory.backups.get(it)?.last());
    let has_own_segments = inventory.topics.keys().any(|it| target.has_id(*it));
    let contents = match time {
        Some(time) => format!("backup, of {}", utc(*time)),
        None if has_own_segments => "segments".to_owned(),
        None if inventory.topics.is_empty() && inventory.backups.is_empty() => {
            return Error(
                "The bucket has no segments and no backup. Check the URL and its prefix."
                    .to_owned(),
            );
        }
        None => return Error("The bucket has no topic to restore.".to_owned()),
    };
    Error(format!(
        "The bucket has only this cluster's own {contents}. Restore one topic with --topic NAME --as NEW_NAME, or all of them \
         into an empty cluster."
    ))
}

/// The obstacle, unless `existing` is the same restore of `source`. No text advises a deletion, which could destroy the only
/// copy of some records.
fn conflict(
    name: &str,
    existing: &ExistingTopic,
    source: TopicId,
    until: Option<i64>,
) -> Option<String> {
    let reason = match existing.origin.as_ref().filter(|it| it.topic == source) {
        _ if existing.id == source => {
            "is the source. Do not delete it, since that deletes its segments too".to_owned()
        }
        None => "exists".to_owned(),
        Some(earlier) if earlier.until == until => return None,
        Some(Origin {
            until: Some(time), ..
        }) => format!("is from a restore with --until {time}"),
        Some(_) => "is from a restore without --until".to_owned(),
    };
    Some(format!(
        "The topic {name} {reason}. Restore under another name with --topic and --as, or leave it out with --exclude."
    ))
}

impl Planner<'_> {
    /// `earlier` is the origin of the interrupted restore that this one continues.
    async fn topic(
        &self,
        admin: &Admin,
        selected: &Selected<'_>,
        name: &str,
        earlier: Option<&Origin>,
    ) -> Result<TopicPlan, Error> {
        let mut skipped = BTreeSet::from_iter(self.options.skipped_segments.iter().copied());
        skipped.extend(earlier.iter().flat_map(|it| &it.skipped_segments));
        let mut origin = Origin {
            topic: selected.id,
            until: self.options.until,
            backup: self.backup.map(Backup::name),
            skipped_segments: Vec::from_iter(skipped),
            ..Origin::default()
        };
        let partitions = self.partitions(selected, &origin, earlier).await?;
        origin.last_upload = partitions.iter().map(|it| it.last_upload).fold(0, i64::max);
        let identities = Vec::from_iter(partitions.iter().map(|it| it.identity.as_str()));
        origin.digest = format!("{:032x}", xxh3_128(identities.join("\n").as_bytes()));

        let defaults = &self.target.defaults;
        let mut settings = match earlier {
            // The topic has the --config of the earlier runs.
            Some(_) => {
                let (own, inherited) = (target::own_settings(admin, name).await?, BTreeMap::new());
                origin::final_settings(&Settings { own, inherited }, defaults)
            }
            None => self.original_settings(selected),
        };
        settings.extend(self.options.settings.iter().cloned());
        let mut notes = notes::of_topic(selected.listed.zip(self.backup));
        let namesake = self.target.topics.get(&selected.name);
        if name != selected.name && namesake.is_some_and(|it| it.id != selected.id) {
            notes.push(
                "The source is not this cluster's topic of that name, but another one.".to_owned(),
            );
        }
        if name != selected.name {
            notes.extend(notes::of_new_name(name, &settings));
        }
        let is_on = |it: &String| it.trim().eq_ignore_ascii_case("true");
        if !self.target.has_tiering && settings.remove(TIERED).is_some_and(|it| is_on(&it)) {
            notes.push(
                "This cluster has no tiered storage, so all records go to its disks.".to_owned(),
            );
        }
        let is_known = selected.listed.is_some_and(|it| it.settings.is_some());
        origin.deferred = origin::hold_retention(&mut settings, defaults, is_known);
        settings.insert(SOURCE.to_owned(), origin.to_string());
        settings.insert(IN_PROGRESS.to_owned(), "true".to_owned());
        let segment_bytes = settings
            .get("segment.bytes")
            .or_else(|| defaults.get("segment.bytes"));
        let segment_bytes = segment_bytes.and_then(|it| it.trim().parse().ok());
        let is_tiered = settings.get(TIERED).is_some_and(is_on);
        let original_factor = selected.listed.map(|it| it.replication_factor);
        let listed = selected.listed;
        let state = self
            .backup
            .filter(|it| listed.is_some() && it.base.topic(selected.id).is_none());
        Ok(TopicPlan {
            is_unprotected: listed.is_some_and(Topic::is_unprotected)
                && self.before(selected).is_none_or(Topic::is_unprotected),
            unknown_after: state.map(|it| it.state_of(selected.id).time),
            name: name.to_owned(),
            source_name: selected.name.clone(),
            origin,
            is_resumed: earlier.is_some(),
            replication_factor: self.options.replication_factor.or(original_factor),
            settings,
            tiered_segment_bytes: is_tiered.then(|| segment_bytes.unwrap_or(1 << 31)),
            partitions,
            notes,
        })
    }

    fn original_settings(&self, selected: &Selected<'_>) -> BTreeMap<String, String> {
        match selected.listed.and_then(|it| it.settings.as_ref()) {
            Some(original) => origin::final_settings(&original.value, &self.target.defaults),
            // Only such a topic has segments in the bucket.
            None if self.inventory.topics.contains_key(&selected.id) => {
                let settings = [(TIERED, "true"), ("cleanup.policy", "delete")];
                settings.map(|it| (it.0.to_owned(), it.1.to_owned())).into()
            }
            None => BTreeMap::new(),
        }
    }

    /// The topic in the last state before the point in time.
    fn before(&self, selected: &Selected<'_>) -> Option<&Topic> {
        self.backup?.before.as_ref()?.topic(selected.id)
    }

    async fn partitions(
        &self,
        selected: &Selected<'_>,
        origin: &Origin,
        earlier: Option<&Origin>,
    ) -> Result<Vec<PartitionPlan>, Error> {
        let stored = self.inventory.topics.get(&selected.id);
        let stored = stored.map(|it| &it.partitions);
        let last = stored.and_then(|it| it.keys().next_back());
        let listed = selected.listed.map(|it| it.partitions.len().saturate());
        let count = listed.or(self.options.partitions);
        let count = count.max(last.map(|it| it.saturating_add(1))).unwrap_or(1);
        if count > MAX_PARTITIONS {
            return Err(Error(format!(
                "The topic {} would have {count} partitions. The limit is {MAX_PARTITIONS}.",
                selected.name
            )));
        }
        let archive = self.backup.map(|it| Arc::new(it.archive.clone()));
        let before = self.before(selected);
        let plans = stream::iter(0..count).map(async |index| {
            let place: usize = index.saturate();
            let listed = selected.listed.and_then(|it| it.partitions.get(place));
            let before = before.and_then(|it| it.partitions.get(place)?.bounds.as_ref());
            let facts = Facts {
                uploads: stored.and_then(|it| it.get(&index)),
                set: archive.clone().zip(listed.and_then(|it| it.set.as_ref())),
                bounds: listed.and_then(|it| Some(it.bounds.as_ref()?.value)),
                until: origin.until,
                before: before.map(|it| it.value.start..it.value.end),
                last_upload: earlier.map(|it| it.last_upload),
                skipped_segments: &origin.skipped_segments,
            };
            let plan = PartitionPlan::make(self.source, &facts).await;
            plan.map_err(|error| Error(format!("{}-{index}: {error}", selected.name)))
        });
        plans.buffered(CONCURRENT_PARTITIONS).try_collect().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::id;

    #[test]
    fn no_obstacle_advises_deleting_a_topic() {
        let restored = ExistingTopic {
            id: id(2),
            origin: Some(Origin {
                topic: id(1),
                ..Origin::default()
            }),
            is_in_progress: false,
        };
        assert_eq!(conflict("t", &restored, id(1), None), None);
        for (source, until, reason) in [
            (2, None, "is the source. Do not delete"),
            (3, None, "exists"),
            (1, Some(5), "without --until"),
        ] {
            let text = conflict("t", &restored, id(source), until).unwrap();
            assert!(text.contains(reason) && text.contains("--as"), "{text}");
            assert!(
                source == 2 || !text.to_lowercase().contains("delete"),
                "{text}"
            );
        }
    }
}
