//! [`Plan`]: everything that a restore will do, and everything that it cannot bring back.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_client::{Admin, NewTopic, admin::acls::Acl};
use ottla_types::Saturate;
use xxhash_rust::xxh3::xxh3_128;

use super::{
    Options, Source, access,
    choice::{self, Backup},
    groups::{self, GroupPlan},
    inventory::Inventory,
    origin::{self, IN_PROGRESS, Origin, SOURCE, TIERED},
    partition::{Facts, PartitionPlan},
    selection::{self, Selected},
    target::Target,
    transactions::Unfinished,
};
use crate::{Error, state::Quota, utc};

/// The most partitions of one topic. An object's name can claim any number.
const MAX_PARTITIONS: i32 = 100_000;
const CONCURRENT_PARTITIONS: usize = 4;

/// The plan of a restore. `Display` shows it to the user.
#[derive(Debug)]
pub struct Plan {
    pub(super) source: Source,
    /// The name and the time of the backup.
    pub(super) backup: Option<(String, i64)>,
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
            return Err(Error(
                "The bucket has no segments and no backup of another cluster. Check the URL and its prefix.".to_owned(),
            ));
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
        if let Some(backup) = backup {
            access::plan(&mut plan, admin, &backup.newest, options).await?;
            groups::plan(&mut plan, admin, backup, options).await?;
        }
        Ok(plan)
    }

    /// Whether something prevents the run. The text of the plan says what.
    #[must_use]
    pub const fn has_obstacles(&self) -> bool {
        !self.obstacles.is_empty()
    }

    /// Whether the bucket has unusable objects, or gaps between the records of a partition.
    #[must_use]
    pub fn has_damage(&self) -> bool {
        let mut partitions = self.topics.iter().flat_map(|it| &it.partitions);
        partitions.any(|it| {
            let mut missing = it.missing.iter();
            !it.damage.is_empty() || missing.any(|gap| it.offsets.contains(&gap.start))
        })
    }

    /// The bytes that the run reads.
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
        let earlier = existing.and_then(|it| it.origin.as_ref());
        let earlier = earlier.filter(|it| it.topic == selected.id);
        let obstacle = match (existing, earlier) {
            (Some(_), None) => Some(format!(
                "The topic {name} exists. Delete it, leave it out with --exclude, or restore it under another name with --as."
            )),
            (_, Some(earlier)) if earlier.until != self.until => Some(format!(
                "The topic {name} is from a restore {}. Use the same option, or delete the topic.",
                earlier.until.map_or_else(
                    || "without --until".to_owned(),
                    |it| format!("with --until {it}")
                )
            )),
            _ => None,
        };
        if obstacle.is_some() {
            self.obstacles.extend(obstacle);
            return Ok(());
        }
        if existing.is_some_and(|it| !it.is_in_progress) {
            self.finished.push(name.clone());
            return Ok(());
        }
        let topic = planner.topic(selected, name, earlier).await?;
        match earlier {
            Some(earlier) if earlier.digest != topic.origin.digest => self.obstacles.push(format!(
                "The restore of {name} began with other objects than the bucket has now, and cannot continue. Delete the topic, and run again."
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

impl Planner<'_> {
    /// `earlier` is the origin of the interrupted restore that this one continues.
    async fn topic(
        &self,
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

        let (mut settings, defaults) = (self.settings(selected), &self.target.defaults);
        let mut notes = self.notes(selected);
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
        Ok(TopicPlan {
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

    /// The settings that the topic is to have in the end.
    fn settings(&self, selected: &Selected<'_>) -> BTreeMap<String, String> {
        let mut settings = match selected.listed.and_then(|it| it.settings.as_ref()) {
            Some(original) => origin::final_settings(&original.value, &self.target.defaults),
            // Only such a topic has segments in the bucket.
            None if self.inventory.topics.contains_key(&selected.id) => {
                let settings = [(TIERED, "true"), ("cleanup.policy", "delete")];
                settings.map(|it| (it.0.to_owned(), it.1.to_owned())).into()
            }
            None => BTreeMap::new(),
        };
        settings.extend(self.options.settings.iter().cloned());
        settings
    }

    fn notes(&self, selected: &Selected<'_>) -> Vec<String> {
        let Some((topic, backup)) = selected.listed.zip(self.backup) else {
            return vec![
                "No backup lists this topic. Unknown: its settings, replication factor, ACLs and group offsets, its log ends, \
                 and partitions after the last one with a segment (see --partitions). If the topic or records of it were \
                 deleted and are still in the bucket, they come back."
                    .to_owned(),
            ];
        };
        let mut notes = Vec::new();
        if backup.newest.topic(topic.id).is_none() {
            notes
                .push("This topic was deleted after the point in time, and comes back.".to_owned());
        }
        let state = backup.base.topic(topic.id).map(|_| &backup.base);
        let time = state.or(backup.before.as_ref()).map_or(0, |it| it.time);
        match &topic.settings {
            None => notes.push("Its settings could never be read, and are unknown.".to_owned()),
            Some(settings) if settings.read_at < time => {
                notes.push(format!(
                    "Its settings are older, from {}.",
                    utc(settings.read_at)
                ));
            }
            Some(settings) if !topic.is_copied && !settings.value.is_tiered() => {
                notes.push(
                    "It was neither tiered nor compacted, so the backup has none of its records."
                        .to_owned(),
                );
            }
            Some(_) => {}
        }
        for (index, partition) in topic.partitions.iter().enumerate() {
            let bounds = partition.bounds.as_ref().map(|it| it.read_at);
            match (bounds, partition.set.as_ref().map(|it| it.read_at)) {
                (None, _) => notes.push(format!(
                    "The log start and end of partition {index} are unknown."
                )),
                (Some(older), _) | (_, Some(older)) if older < time => {
                    notes.push(format!(
                        "The backup of partition {index} is older, from {}.",
                        utc(older)
                    ));
                }
                _ => {}
            }
        }
        notes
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
        let before = self
            .backup
            .and_then(|it| it.before.as_ref()?.topic(selected.id));
        let plans = stream::iter(0..count).map(async |index| {
            let place: usize = index.saturate();
            let listed = selected.listed.and_then(|it| it.partitions.get(place));
            let before = before.and_then(|it| it.partitions.get(place)?.bounds.as_ref());
            let facts = Facts {
                uploads: stored.and_then(|it| it.get(&index)),
                set: archive.clone().zip(listed.and_then(|it| it.set.as_ref())),
                bounds: listed.and_then(|it| Some(it.bounds.as_ref()?.value)),
                until: origin.until,
                end_before: before.map(|it| it.value.end),
                last_upload: earlier.map(|it| it.last_upload),
                skipped_segments: &origin.skipped_segments,
            };
            let plan = PartitionPlan::make(self.source, &facts).await;
            plan.map_err(|error| Error(format!("{}-{index}: {error}", selected.name)))
        });
        plans.buffered(CONCURRENT_PARTITIONS).try_collect().await
    }
}
