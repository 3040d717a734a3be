//! Chooses the backup to restore from, and its states.
//!
//! The newest backup is not a safe choice: the cluster that replaces a lost one writes its own. So a backup is chosen only if
//! no other could be meant, or if it is the target's own and the wanted topics still exist there.

use ottla_types::{
    TopicId,
    text::{Escaped, joined},
};

use super::{
    Options, Source,
    inventory::Inventory,
    origin,
    selection::{self, is_listed},
    target::Target,
};
use crate::{
    BackupId, Context, Error,
    archive::{Archive, is_lasting},
    state::{State, Topic},
    utc,
};

/// The states of one backup that a restore uses.
#[derive(Debug)]
pub(super) struct Backup {
    pub(super) archive: Archive,
    /// The times of all states up to `newest`.
    pub(super) times: Vec<i64>,
    /// The source of ACLs and quotas, so that a point in time revives no revoked right.
    pub(super) newest: State,
    /// The first state after the point in time; otherwise the newest.
    pub(super) base: State,
    /// The last state that had begun at the point in time, if there is both.
    pub(super) earlier: Option<State>,
    /// The last state that was complete at the point in time, if there is both.
    pub(super) before: Option<State>,
}

impl Backup {
    /// The value of `--backup` that selects the same states.
    pub(super) fn name(&self) -> String {
        format!("{}/{}", self.archive.id, self.newest.time)
    }

    /// The topics at the point in time, each with the state that describes it. A topic that was deleted after that time
    /// hides a later one of its name.
    pub(super) fn topics(&self) -> impl Iterator<Item = &Topic> {
        let earlier = self.earlier.iter().flat_map(|it| &it.topics);
        let deleted = Vec::from_iter(earlier.filter(|it| self.base.topic(it.id).is_none()));
        let is_hidden = |topic: &Topic| deleted.iter().any(|it| it.name == topic.name);
        let current = Vec::from_iter(self.base.topics.iter().filter(|it| !is_hidden(it)));
        current.into_iter().chain(deleted)
    }

    /// The state from which [`Self::topics`] takes a topic.
    pub(super) fn state_of(&self, id: TopicId) -> &State {
        let earlier = self.earlier.as_ref();
        earlier
            .filter(|_| self.base.topic(id).is_none())
            .unwrap_or(&self.base)
    }

    async fn load(archive: Archive, times: &[i64], until: Option<i64>) -> Result<Self, Error> {
        let read = async |index: usize| {
            let time = times.get(index).copied().unwrap_or_default();
            archive.state(time).await.map_err(|error| {
                let key = archive.id.state_key(time);
                let earlier = index.checked_sub(1).and_then(|it| times.get(it));
                // The earlier state needs the key too.
                let is_damaged =
                    is_lasting(&error) && !error.to_string().contains(" the key pair ");
                let remedy = earlier.filter(|_| is_damaged).map(|earlier| {
                    let (id, time) = (&archive.id, utc(*earlier));
                    format!(" The state before it, of {time}, is --backup {id}/{earlier}")
                });
                let remedy = remedy.unwrap_or_default();
                Error(format!("Cannot read {key}: {error}.{remedy}"))
            })
        };
        let last = times.len().saturating_sub(1);
        let newest = read(last).await?;
        let (mut base, mut earlier, mut before) = (newest.clone(), None, None);
        if let Some(until) = until {
            let after = times.partition_point(|it| *it <= until);
            if after < last {
                base = read(after).await?;
            }
            for index in (0..after).rev() {
                let state = read(index).await?;
                earlier.get_or_insert_with(|| state.clone());
                if state.last_read() <= until {
                    before = Some(state);
                    break;
                }
            }
        }
        Ok(Self {
            archive,
            times: times.to_vec(),
            newest,
            base,
            earlier,
            before,
        })
    }
}

/// The newest of the states at `times` that passes `test`. Damaged and pruned states are passed over.
pub(super) async fn last_state(
    archive: &Archive,
    times: &[i64],
    test: impl Fn(&State) -> bool,
) -> Result<Option<State>, Error> {
    for time in times.iter().rev() {
        let state = match archive.state(*time).await {
            Err(error) if is_lasting(&error) => continue,
            result => result.context("read an earlier backup")?,
        };
        if test(&state) {
            return Ok(Some(state));
        }
    }
    Ok(None)
}

struct Chooser<'a> {
    source: &'a Source,
    inventory: &'a Inventory,
    target: &'a Target,
    options: &'a Options,
}

/// The backup for `options`; `None` if no backup has one of the topics.
pub(super) async fn choose(
    source: &Source,
    inventory: &Inventory,
    target: &Target,
    options: &Options,
    notes: &mut Vec<String>,
) -> Result<Option<Backup>, Error> {
    if options.backup.as_deref() == Some("none") {
        return Ok(None);
    }
    let chooser = Chooser {
        source,
        inventory,
        target,
        options,
    };
    let backup = match chooser.given()? {
        Some((id, times)) => Some(Backup::load(chooser.archive(id), times, options.until).await?),
        None => chooser.find(notes).await?,
    };
    chooser.check_found(backup.as_ref()).await?;
    Ok(backup)
}

impl Chooser<'_> {
    fn archive(&self, id: &BackupId) -> Archive {
        let (bucket, id) = (self.source.bucket.clone(), id.clone());
        Archive { bucket, id }
    }

    fn is_own(&self, id: &BackupId) -> bool {
        self.target.backup_id.as_ref() == Some(id)
    }

    fn wanted(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        self.options.topics.iter().map(|it| selection::split(it))
    }

    /// The backup that the options or an interrupted restore name.
    fn given(&self) -> Result<Option<(&BackupId, &[i64])>, Error> {
        if let Some(name) = &self.options.backup {
            return named(self.inventory, name).map(Some);
        }
        // An interrupted restore continues with its states, or if those are pruned, with its backup.
        let mut interrupted = self
            .target
            .interrupted()
            .filter(|it| self.options.covers(it.0));
        let name = interrupted.find_map(|(_, origin)| origin.backup.as_deref());
        Ok(name.and_then(|name| {
            let without_time = name.rsplit_once('/').map_or(name, |it| it.0);
            let found = named(self.inventory, name);
            found.or_else(|_| named(self.inventory, without_time)).ok()
        }))
    }

    /// Whether a topic of the backup `id` can be meant. In the target's own, that excludes what a restore has just written.
    fn is_wanted(&self, id: &BackupId, topic: &Topic) -> bool {
        let settings = topic.settings.as_ref();
        let is_result = || {
            settings.is_none_or(|it| it.value.is_on(origin::IN_PROGRESS))
                || self.target.is_result(topic.id, self.options)
        };
        let is_named =
            self.options.topics.is_empty() || self.wanted().any(|it| is_listed(topic, it));
        is_named && !(self.is_own(id) && is_result())
    }

    /// Whether the backup is the target's own, and all wanted topics exist there, and did at the point in time.
    fn is_of_live_topics(&self, backup: &Backup) -> bool {
        let is_live = |topic: &Topic| {
            let earlier = backup.earlier.as_ref().and_then(|it| it.topic(topic.id));
            self.is_wanted(&backup.archive.id, topic)
                && self.target.has_id(topic.id)
                && (self.options.until.is_none() || earlier.is_some())
        };
        let is_found = |wanted| {
            backup
                .topics()
                .any(|it| is_listed(it, wanted) && is_live(it))
        };
        self.is_own(&backup.archive.id) && self.wanted().all(is_found)
    }

    async fn find(&self, notes: &mut Vec<String>) -> Result<Option<Backup>, Error> {
        let mut candidates = Vec::new();
        for (id, times) in &self.inventory.backups {
            if self.is_own(id) && self.options.topics.is_empty() {
                continue;
            }
            match Backup::load(self.archive(id), times, self.options.until).await {
                Ok(backup) if !backup.topics().any(|it| self.is_wanted(id, it)) => {
                    if !self.is_own(id) {
                        notes.push(format!("The backup {id} has none of the topics."));
                    }
                }
                loaded => candidates.push((id, loaded)),
            }
        }
        let is_live =
            |loaded: &Result<_, _>| loaded.as_ref().is_ok_and(|it| self.is_of_live_topics(it));
        if let Some(own) = candidates.iter().position(|it| is_live(&it.1)) {
            let own = candidates.remove(own).1;
            notes.extend(candidates.iter().map(|(id, _)| {
                format!("The source is this cluster's topic. For that of another cluster, add --backup {id}")
            }));
            return own.map(Some);
        }
        let mut lines = Vec::from_iter(candidates.iter().map(|(id, loaded)| match loaded {
            Ok(Backup { newest, .. }) => {
                let (count, time) = (newest.topics.len(), utc(newest.time));
                format!(
                    "--backup {id}  ({}{count} topics, last written {time})",
                    self.mark(id)
                )
            }
            Err(error) => format!("--backup {id}  ({}{error})", self.mark(id)),
        }));
        // The target may have had a topic of that name, with newer records, and have deleted it.
        if let [(other, Ok(backup))] = &candidates[..]
            && let Some(own) = self.target.backup_id.as_ref().filter(|it| it != other)
        {
            let is_rival = |topic: &Topic| {
                let is_restored =
                    || self.options.covers(&topic.name) && !self.target.has_id(topic.id);
                (!self.options.topics.is_empty() || is_restored())
                    && self.is_wanted(own, topic)
                    && backup.topics().any(|it| it.name == topic.name)
            };
            lines.extend(self.last_listing(own, is_rival).await?);
        }
        if lines.len() > 1 {
            return Err(Error(format!(
                "The bucket has backups of several clusters. Choose one:\n  {}",
                lines.join("\n  ")
            )));
        }
        candidates.pop().map(|it| it.1).transpose()
    }

    fn mark(&self, id: &BackupId) -> &'static str {
        if self.is_own(id) {
            "this cluster's; "
        } else {
            ""
        }
    }

    /// The options that select the last state of a backup with a topic that passes `test`.
    async fn last_listing(
        &self,
        id: &BackupId,
        test: impl Fn(&Topic) -> bool,
    ) -> Result<Option<String>, Error> {
        let times = self.inventory.backups.get(id).map_or(&[][..], |it| it);
        let state = last_state(&self.archive(id), times, |it| it.topics.iter().any(&test)).await?;
        Ok(state.and_then(|state| {
            let name = Escaped(&state.topics.iter().find(|it| test(it))?.name);
            let (until, time, mark) = (state.last_read(), utc(state.time), self.mark(id));
            Some(format!(
                "--backup {id} --until {until}  ({mark}last had {name} at {time})"
            ))
        }))
    }

    /// Fails if a wanted topic has no segments and is not in `backup`, but in some other state.
    async fn check_found(&self, backup: Option<&Backup>) -> Result<(), Error> {
        for wanted in self.wanted() {
            let mut listed = backup.into_iter().flat_map(Backup::topics);
            let mut stored = self.inventory.topics.values();
            if listed.any(|it| is_listed(it, wanted)) || stored.any(|it| *it.name == *wanted.0) {
                continue;
            }
            let mut lines = Vec::new();
            for id in self.inventory.backups.keys() {
                let test = |it: &Topic| is_listed(it, wanted) && self.is_wanted(id, it);
                lines.extend(self.last_listing(id, test).await?);
            }
            if !lines.is_empty() {
                return Err(Error(format!(
                    "The topic {} was deleted, or did not exist at that time. To restore it, use:\n  {}",
                    Escaped(wanted.0),
                    lines.join("\n  ")
                )));
            }
        }
        Ok(())
    }
}

/// The backup that `CLUSTER_ID[/INCARNATION[/TIME]]` names, and its states up to that time.
fn named<'i>(inventory: &'i Inventory, name: &str) -> Result<(&'i BackupId, &'i [i64]), Error> {
    let mut found = inventory.backups.iter().filter_map(|(id, times)| {
        let text = format!("{id}/");
        if text.starts_with(&format!("{name}/")) {
            return Some((id, &times[..]));
        }
        let time: i64 = name.strip_prefix(&text)?.parse().ok()?;
        Some((id, &times[..=times.binary_search(&time).ok()?]))
    });
    match (found.next(), found.next()) {
        (Some(only), None) => Ok(only),
        _ if inventory.backups.is_empty() => Err(Error("The bucket has no backup.".to_owned())),
        _ => Err(Error(format!(
            "--backup {} does not name one backup. The bucket has {}.",
            Escaped(name),
            joined(inventory.backups.keys())
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        restore::{origin::Origin, target::ExistingTopic},
        testing::{self, full_state, id},
    };

    struct Bucket {
        _directory: tempfile::TempDir,
        source: Source,
    }

    impl Bucket {
        fn new() -> Self {
            let directory = tempfile::TempDir::new().unwrap();
            let (bucket, segments) = testing::store(&directory);
            Self {
                _directory: directory,
                source: Source { bucket, segments },
            }
        }

        async fn put(&self, incarnation: u8, state: &State) {
            let (bucket, id) = (self.source.bucket.clone(), backup(incarnation));
            Archive { bucket, id }.put_state(state).await.unwrap();
        }

        /// Chooses for a target whose own backup is number 9.
        async fn choose(&self, options: &Options) -> Result<Option<Backup>, Error> {
            self.choose_with(options, None).await
        }

        /// `prices` is the target's topic of that name.
        async fn choose_with(
            &self,
            options: &Options,
            prices: Option<ExistingTopic>,
        ) -> Result<Option<Backup>, Error> {
            let inventory = Inventory::read(&self.source).await.unwrap();
            let target = Target {
                backup_id: Some(backup(9)),
                topics: prices
                    .into_iter()
                    .map(|it| ("prices".to_owned(), it))
                    .collect(),
                ..Target::default()
            };
            choose(&self.source, &inventory, &target, options, &mut Vec::new()).await
        }
    }

    fn backup(incarnation: u8) -> BackupId {
        BackupId::new("same", id(incarnation))
    }

    fn at(time: i64) -> State {
        let mut state = full_state();
        state.time = time;
        state.groups[0].offsets.read_at = time + 10;
        state
    }

    #[tokio::test]
    async fn newer_backups_of_the_target_and_of_empty_clusters_are_passed_over() {
        let (bucket, mut options) = (Bucket::new(), Options::default());
        bucket.put(1, &at(1000)).await;
        let topics = Vec::new();
        bucket.put(2, &State { topics, ..at(2000) }).await;
        let mut own = at(3000);
        "fresh".clone_into(&mut own.topics[0].name);
        bucket.put(9, &own).await;
        let chosen = bucket.choose(&options).await.unwrap().unwrap();
        assert_eq!(chosen.archive.id, backup(1));

        bucket.put(3, &at(4000)).await;
        let question = bucket.choose(&options).await.unwrap_err().0;
        assert_eq!(question.matches("--backup same/").count(), 2, "{question}");
        options.backup = Some("same".to_owned());
        assert!(bucket.choose(&options).await.is_err());
        options.backup = Some(backup(3).to_string());
        let chosen = bucket.choose(&options).await.unwrap().unwrap();
        assert_eq!(chosen.newest.time, 4000);
    }

    #[tokio::test]
    async fn an_unreadable_newest_state_stops_the_restore_until_an_earlier_one_is_named() {
        let (bucket, mut options) = (Bucket::new(), Options::default());
        bucket.put(1, &at(1000)).await;
        let key = backup(1).state_key(2000);
        bucket.source.bucket.put(&key, "x".into()).await.unwrap();
        let error = bucket.choose(&options).await.unwrap_err().0;
        let (_, earlier) = error.split_once("--backup ").unwrap();
        options.backup = Some(earlier.to_owned());
        let chosen = bucket.choose(&options).await.unwrap().unwrap();
        assert_eq!(chosen.newest.time, 1000);
    }

    #[tokio::test]
    async fn a_point_in_time_takes_no_group_offsets_that_were_read_after_it() {
        let bucket = Bucket::new();
        for time in [1000, 2000, 3000, 4000] {
            bucket.put(1, &at(time)).await;
        }
        for (until, before, base) in [
            (999, None, 1000),
            (2009, Some(1000), 3000),
            (2010, Some(2000), 3000),
            (5000, Some(4000), 4000),
        ] {
            let options = Options {
                until: Some(until),
                ..Options::default()
            };
            let chosen = bucket.choose(&options).await.unwrap().unwrap();
            let times = (chosen.before.map(|it| it.time), chosen.base.time);
            assert_eq!((times, chosen.newest.time), ((before, base), 4000));
        }
    }

    fn prices(new_name: Option<&str>) -> Options {
        Options {
            topics: vec!["prices".to_owned()],
            new_name: new_name.map(str::to_owned),
            ..Options::default()
        }
    }

    /// A bucket with the backup of a lost cluster, and that of the target, whose `prices` has the id 2.
    async fn after_a_restore() -> Bucket {
        let (bucket, mut own) = (Bucket::new(), at(2000));
        own.topics[0].id = id(2);
        bucket.put(1, &at(1000)).await;
        bucket.put(9, &own).await;
        bucket
    }

    #[tokio::test]
    async fn a_restored_topic_is_the_source_of_its_copy_but_not_of_a_second_run() {
        let bucket = after_a_restore().await;
        for (new_name, is_in_progress, expected) in [
            (Some("copy"), false, 9),
            (Some("copy"), true, 1),
            (None, false, 1),
        ] {
            let restored = ExistingTopic {
                id: id(2),
                origin: Some(Origin::default()),
                is_in_progress,
            };
            let chosen = bucket.choose_with(&prices(new_name), Some(restored)).await;
            assert_eq!(chosen.unwrap().unwrap().archive.id, backup(expected));
        }
    }

    #[tokio::test]
    async fn a_deleted_topic_does_not_come_back_from_a_lost_cluster_unasked() {
        let (bucket, topics) = (after_a_restore().await, Vec::new());
        bucket.put(9, &State { topics, ..at(3000) }).await;
        let own = format!("--backup {} --until 2010  (this cluster's;", backup(9));
        let mut options = prices(None);
        for options in [&options, &Options::default()] {
            let question = bucket.choose(options).await.unwrap_err().0;
            assert!(
                question.contains("Choose one") && question.contains(&own),
                "{question}"
            );
        }
        options.backup = Some(backup(9).to_string());
        let error = bucket.choose(&options).await.unwrap_err().0;
        assert!(
            error.contains("was deleted") && error.contains(&own),
            "{error}"
        );
        // At the first of these times, the state was still being read.
        for until in [2005, 2010] {
            options.until = Some(until);
            let chosen = bucket.choose(&options).await.unwrap().unwrap();
            assert_eq!(Vec::from_iter(chosen.topics().map(|it| it.id)), [id(2)]);
            assert_eq!(chosen.state_of(id(2)).time, 2000);
        }
    }
}
