//! [`Plan`]: everything that a restore will do, and everything that it cannot bring back.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{Admin, NewTopic};
use ottla_tiering::METADATA_TOPIC;
use ottla_types::{Saturate, TopicId};
use xxhash_rust::xxh3::xxh3_128;

use super::{
    Options, Source,
    choice::{Backup, Chooser},
    effects::{self, Effects},
    inference, notes,
    origin::{self, IN_PROGRESS, Origin, TIERED},
    partition::PartitionPlan,
    reach,
    selection::{self, Selected},
    target::{self, ExistingTopic, Target},
    topic::SourceTopic,
    transactions::Unfinished,
    whole::Objects,
};
use crate::{
    Error,
    state::{Settings, Version},
    utc,
};

/// The plan of a restore. `Display` shows it to the user.
#[derive(Debug)]
pub struct Plan {
    pub(super) source: Source,
    /// The name and the time of the backup.
    pub(super) backup: Option<(String, i64)>,
    /// Whether the target has written the backup.
    pub(super) is_own_backup: bool,
    pub(super) until: Option<i64>,
    /// With `until`: the time up to which all changes are restored, if that is known.
    pub(super) reached: Option<i64>,
    pub(super) topics: Vec<TopicPlan>,
    /// The topics that an earlier run has finished.
    pub(super) finished: Vec<String>,
    /// The transactions that the point in time cuts in some partition.
    pub(super) unfinished: Unfinished,
    pub(super) effects: Effects,
    pub(super) notes: Vec<String>,
    /// Sentences about what is missing, apart from the losses of single topics.
    pub(super) missing: Vec<String>,
    pub(super) obstacles: Vec<String>,
}

#[derive(Debug)]
pub(super) struct TopicPlan {
    /// The name in the target.
    pub(super) name: String,
    pub(super) source_name: String,
    pub(super) origin: Origin,
    pub(super) is_resumed: bool,
    /// Sentences about what is missing of this topic as a whole, such as its marks in the backup.
    pub(super) missing: Vec<String>,
    pub(super) replication_factor: Option<i16>,
    /// The settings during the restore.
    pub(super) settings: BTreeMap<String, String>,
    /// The size of a segment, if the topic is tiered in the target.
    pub(super) tiered_segment_bytes: Option<u64>,
    pub(super) partitions: Vec<PartitionPlan>,
    pub(super) notes: Vec<String>,
}

impl TopicPlan {
    fn is_incomplete(&self) -> bool {
        !self.missing.is_empty() || self.partitions.iter().any(PartitionPlan::is_incomplete)
    }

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
    /// The topics that have segments.
    stored: &'a [(String, TopicId)],
    target: &'a Target,
    backup: Option<&'a Backup>,
}

impl Plan {
    /// Reads the bucket and the cluster of `admin`, and changes neither.
    ///
    /// # Errors
    /// When either cannot be read, or the options do not select one source.
    pub async fn make(source: Source, admin: &Admin, options: &Options) -> Result<Self, Error> {
        selection::check(options)?;
        let (stored, mut notes) = (inference::list_topics(&source, options).await?, Vec::new());
        let target = Target::read(admin).await?;
        let mut chooser = Chooser::open(&source, &target, options).await?;
        let backup = Box::pin(chooser.choose(&mut notes)).await?;
        let backup = backup.as_ref();
        let selected = selection::select(
            (&mut chooser, backup),
            &stored,
            &target,
            options,
            &mut notes,
        )
        .await?;
        if selected.is_empty() && backup.is_none() {
            return Err(nothing_to_restore(&chooser, &stored, &target));
        }
        let planner = Planner {
            source: &source,
            options,
            stored: &stored,
            target: &target,
            backup,
        };
        let mut plan = Self {
            source: source.clone(),
            backup: backup.map(|it| (it.archive.id.to_string(), it.base.time)),
            is_own_backup: backup
                .is_some_and(|it| target.backup_id.as_ref() == Some(&it.archive.id)),
            until: options.until,
            reached: None,
            topics: Vec::new(),
            finished: Vec::new(),
            unfinished: Unfinished::default(),
            effects: Effects::default(),
            notes,
            missing: backup.map(|it| it.missing_of(None)).unwrap_or_default(),
            obstacles: Vec::new(),
        };
        for topic in &selected {
            plan.add_topic(&planner, admin, topic).await?;
        }
        for partition in plan.topics.iter().flat_map(|it| &it.partitions) {
            plan.unfinished.merge(&partition.unfinished);
        }
        plan.check_skipped(options);
        plan.check_one_cut(&target, backup);
        plan.check_tiering(&target);
        reach::judge(&mut plan, backup, options);
        Box::pin(effects::plan(&mut plan, admin, &target, backup, options)).await?;
        if let Some(backup) =
            backup.filter(|it| it.base.version == Version::V1 && !plan.effects.groups.is_empty())
        {
            plan.notes
                .push(inference::lost_output(&plan.topics, backup).await?);
        }
        if let Some(backup) = backup {
            Box::pin(plan.check_whole(&mut chooser, backup)).await?;
        }
        Ok(plan)
    }

    /// Adds an obstacle if objects are missing and an earlier restore point has all of its own. A restore replaces no topic, so
    /// the user must choose before any is created.
    async fn check_whole(
        &mut self,
        chooser: &mut Chooser<'_>,
        backup: &Backup,
    ) -> Result<(), Error> {
        let mut partitions = self.topics.iter().flat_map(|it| &it.partitions);
        let lacks_objects = partitions.any(|it| !it.lost.is_empty())
            || backup.lacks_parts && (self.has_obstacles() || self.has_damage());
        if !lacks_objects || backup.is_named || self.topics.iter().any(|it| it.is_resumed) {
            return Ok(());
        }
        let mut objects = Objects::default();
        for topic in &self.topics {
            (topic.partitions.iter()).for_each(|it| objects.note(topic.origin.topic, it));
        }
        self.obstacles
            .extend(chooser.offer_whole(backup, objects).await?);
        Ok(())
    }

    /// Whether something prevents the run. The text of the plan says what.
    #[must_use]
    pub const fn has_obstacles(&self) -> bool {
        !self.obstacles.is_empty()
    }

    /// Whether some object needs a key pair or a permission. A run leaves its topic closed, and finishes the others.
    #[must_use]
    pub fn is_blocked(&self) -> bool {
        let mut partitions = self.topics.iter().flat_map(|it| &it.partitions);
        partitions.any(|it| !it.blocked.is_empty())
    }

    /// Whether anything is known to be missing: the bucket has unusable objects or lacks records, the backup is marked,
    /// or the restore ends too long before [`Options::until`].
    #[must_use]
    pub fn has_damage(&self) -> bool {
        !self.missing.is_empty() || self.topics.iter().any(TopicPlan::is_incomplete)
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
        let named = planner
            .backup
            .filter(|it| it.is_named && self.until.is_none())
            .map(Backup::name);
        if let Some(obstacle) =
            existing.and_then(|it| conflict(name, it, selected.id, self.until, named.as_deref()))
        {
            self.obstacles.push(obstacle);
            // A user who replaces a topic from its own backup must see the plan before deleting the topic.
            if self.is_own_backup {
                self.topics
                    .push(planner.topic(admin, selected, name, None).await?);
            }
            return Ok(());
        }
        if existing.is_some_and(|it| !it.is_in_progress) {
            self.finished.push(name.clone());
            return Ok(());
        }
        let earlier = existing.and_then(|it| it.origin.as_ref());
        let topic = planner.topic(admin, selected, name, earlier).await?;
        match earlier {
            None if topic.partitions.is_empty() => return Ok(()),
            None if planner.options.topics.is_empty() && planner.target.has_deleted(name, &topic.origin) => {
                self.missing.push(format!(
                    "The topic {name} was deleted after an earlier run had created it, and is left out. --topic {name} restores it."
                ));
                return Ok(());
            }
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

    /// Reports finished topics that come from another restore point than the others will.
    fn check_one_cut(&mut self, target: &Target, backup: Option<&Backup>) {
        let Some(point) = backup.filter(|_| !self.topics.is_empty()).map(Backup::name) else {
            return;
        };
        self.notes.extend(self.finished.iter().filter_map(|name| {
            let other = target.origin_of(name)?.backup.as_ref().filter(|it| **it != point)?;
            let option = super::text::backup_option(other);
            Some(format!("The topic {name} was restored from another backup, so transactions across the topics may be split. That one is {option}"))
        }));
    }

    fn check_tiering(&mut self, target: &Target) {
        let is_tiered = |it: &TopicPlan| it.tiered_segment_bytes.is_some();
        if self.topics.iter().any(is_tiered) {
            let other_way = "restore to the disks with --config remote.storage.enable=false";
            self.obstacles
                .extend(target.outage(METADATA_TOPIC, other_way));
        }
    }

    fn check_skipped(&mut self, options: &Options) {
        let partitions = self.topics.iter().flat_map(|it| &it.partitions);
        let found = BTreeSet::from_iter(partitions.flat_map(|it| &it.skipped));
        // The segment may belong to a topic that was not planned.
        if self.finished.is_empty() && self.obstacles.is_empty() {
            let unknown = options
                .skipped_segments
                .iter()
                .filter(|it| !found.contains(it));
            self.obstacles
                .extend(unknown.map(|id| format!("The restore has no segment {id} to skip.")));
        }
    }
}

fn nothing_to_restore(
    chooser: &Chooser<'_>,
    stored: &[(String, TopicId)],
    target: &Target,
) -> Error {
    let has_own_segments = stored.iter().any(|it| target.has_id(it.1));
    let contents = match chooser.own_time() {
        Some(time) => format!("backup, of {}", utc(time)),
        None if has_own_segments => "segments".to_owned(),
        None if stored.is_empty() && chooser.is_empty() => {
            return Error::new(
                "The bucket has no segments and no backup. Check the URL and its prefix.",
            );
        }
        None => return Error::new("The bucket has no topic to restore."),
    };
    Error::new(format!(
        "The bucket has only this cluster's own {contents}. Restore one topic with --topic NAME --as NEW_NAME, or all of them \
         into an empty cluster."
    ))
}

/// The obstacle, unless `existing` is the same restore of `source`. No text advises a deletion, which could destroy the only
/// copy of some records. `named` is the restore point if the user has named one.
fn conflict(
    name: &str,
    existing: &ExistingTopic,
    source: TopicId,
    until: Option<i64>,
    named: Option<&str>,
) -> Option<String> {
    let reason = match existing.origin.as_ref().filter(|it| it.topic == source) {
        _ if existing.id == source => "is the source, and a restore replaces no topic".to_owned(),
        None => "exists".to_owned(),
        Some(Origin {
            backup: Some(other),
            ..
        }) if !existing.is_in_progress && named.is_some_and(|it| it != other) => {
            format!("was restored from the backup {other}")
        }
        Some(earlier) if earlier.until == until => return None,
        // An age such as `2h` means another time in each run.
        Some(Origin {
            until: Some(time), ..
        }) if existing.is_in_progress => {
            return Some(format!(
                "The restore of {name} was interrupted. Continue it with --until {time}"
            ));
        }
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
    /// Plans one topic. `earlier` is the origin of the interrupted restore that this one continues.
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
            given: earlier.map(|it| it.given.clone()).unwrap_or_default(),
            ..Origin::default()
        };
        let backup = self.backup.filter(|_| selected.listed.is_some());
        let source = SourceTopic {
            source: self.source,
            selected,
            backup,
            is_live: self.target.has_id(selected.id),
            has_segments: self.stored.iter().any(|it| it.1 == selected.id),
            origin: &origin,
            earlier,
        };
        let partitions = source.partitions(self.options.partitions).await?;
        origin.last_upload = partitions.iter().map(|it| it.last_upload).fold(0, i64::max);
        let identities = Vec::from_iter(partitions.iter().map(|it| it.identity.as_str()));
        origin.digest = format!("{:032x}", xxh3_128(identities.join("\n").as_bytes()));

        let defaults = &self.target.defaults;
        let given = origin.give(&self.options.settings);
        let unchanged = earlier.filter(|_| given.is_empty());
        let mut settings = match earlier {
            Some(_) if unchanged.is_some() => target::own_settings(admin, name).await?,
            // The topic has the --config of the earlier runs.
            Some(_) => {
                let (own, inherited) = (target::own_settings(admin, name).await?, BTreeMap::new());
                origin::final_settings(&Settings { own, inherited }, defaults)
            }
            None => self.original_settings(selected),
        };
        settings.extend(given);
        let mut notes = notes::of_topic(selected.listed.zip(self.backup));
        let is_own =
            backup.is_some_and(|it| self.target.backup_id.as_ref() == Some(&it.archive.id));
        if is_own && !self.target.has_id(selected.id) && self.options.until.is_none() {
            let text = "If `ottla topics --list-deleted` shows this topic, --undelete also brings back the records that no backup has.";
            notes.push(text.to_owned());
        }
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
        origin.deferred = match unchanged {
            Some(earlier) => earlier.deferred.clone(),
            None => origin::hold_retention(&mut settings, defaults, is_known),
        };
        settings.insert(IN_PROGRESS.to_owned(), "true".to_owned());
        let segment_bytes = settings
            .get("segment.bytes")
            .or_else(|| defaults.get("segment.bytes"));
        let segment_bytes = segment_bytes.and_then(|it| it.trim().parse().ok());
        let is_tiered = settings.get(TIERED).is_some_and(is_on);
        let original_factor = selected.listed.map(|it| it.replication_factor);
        Ok(TopicPlan {
            missing: backup
                .map(|it| it.missing_of(Some(selected.id)))
                .unwrap_or_default(),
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
            // Only a tiered topic without compaction has segments in the bucket.
            None if self.stored.iter().any(|it| it.1 == selected.id) => {
                let settings = [(TIERED, "true"), ("cleanup.policy", "delete")];
                settings.map(|it| (it.0.to_owned(), it.1.to_owned())).into()
            }
            None => BTreeMap::new(),
        }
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
                backup: Some("c/i/1".to_owned()),
                ..Origin::default()
            }),
            is_in_progress: false,
        };
        assert_eq!(conflict("t", &restored, id(1), None, Some("c/i/1")), None);
        for (source, until, reason) in [
            (2, None, "is the source"),
            (3, None, "exists"),
            (1, Some(5), "without --until"),
            (1, None, "from the backup c/i/1"),
        ] {
            let text = conflict(
                "t",
                &restored,
                id(source),
                until,
                until.is_none().then_some("c/i/2"),
            )
            .unwrap();
            assert!(text.contains(reason) && text.contains("--as"), "{text}");
            assert!(!text.to_lowercase().contains("delete"), "{text}");
        }
    }
}
