//! Chooses the backup to restore from, and its states.
//!
//! The newest backup is not a safe choice: the cluster that replaces a lost one writes its own. So a backup is chosen only if
//! no other could be meant.

use ottla_types::text::{Escaped, joined};

use super::{
    Options, Source,
    inventory::Inventory,
    origin,
    selection::{self, is_listed},
    target::Target,
};
use crate::{
    BackupId, Error,
    archive::{Archive, is_lasting},
    state::{State, Topic},
    utc,
};

/// The states of one backup that a restore uses.
#[derive(Debug)]
pub(super) struct Backup {
    pub(super) archive: Archive,
    /// The source of ACLs and quotas, so that a point in time revives no revoked right.
    pub(super) newest: State,
    /// The first state after the point in time; otherwise the newest.
    pub(super) base: State,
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
        let earlier = self.before.iter().flat_map(|it| &it.topics);
        let deleted = Vec::from_iter(earlier.filter(|it| self.base.topic(it.id).is_none()));
        let is_hidden = |topic: &Topic| deleted.iter().any(|it| it.name == topic.name);
        let current = Vec::from_iter(self.base.topics.iter().filter(|it| !is_hidden(it)));
        current.into_iter().chain(deleted)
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
        let (mut base, mut before) = (newest.clone(), None);
        if let Some(until) = until {
            let after = times.partition_point(|it| *it <= until);
            if after < last {
                base = read(after).await?;
            }
            for index in (0..after).rev() {
                let state = read(index).await?;
                if last_read(&state) <= until {
                    before = Some(state);
                    break;
                }
            }
        }
        Ok(Self {
            archive,
            newest,
            base,
            before,
        })
    }
}

/// The time by which the group offsets and log ends of a state had been read.
fn last_read(state: &State) -> i64 {
    let groups = state.groups.iter().map(|it| it.offsets.read_at);
    let partitions = state.topics.iter().flat_map(|it| &it.partitions);
    let bounds = partitions.filter_map(|it| Some(it.bounds.as_ref()?.read_at));
    groups.chain(bounds).fold(state.time, i64::max)
}

/// The backup for `options`; `None` if no backup has one of the topics.
pub(super) async fn choose(
    source: &Source,
    inventory: &Inventory,
    target: &Target,
    options: &Options,
    notes: &mut Vec<String>,
) -> Result<Option<Backup>, Error> {
    let load = |id: &BackupId, times| {
        let (bucket, id) = (source.bucket.clone(), id.clone());
        Backup::load(Archive { bucket, id }, times, options.until)
    };
    match options.backup.as_deref() {
        Some("none") => return Ok(None),
        Some(name) => {
            let (id, times) = named(inventory, name)?;
            return load(id, times).await.map(Some);
        }
        None => {}
    }
    // An interrupted restore continues with its states, or if those are pruned, with its backup.
    let mut interrupted = target.interrupted().filter(|it| options.covers(it.0));
    if let Some(name) = interrupted.find_map(|(_, origin)| origin.backup.as_deref()) {
        let without_time = name.rsplit_once('/').map_or(name, |it| it.0);
        if let Ok((id, times)) = named(inventory, name).or_else(|_| named(inventory, without_time))
        {
            return load(id, times).await.map(Some);
        }
    }
    let mut candidates = Vec::new();
    for (id, times) in &inventory.backups {
        let is_own = target.backup_id.as_ref() == Some(id);
        if is_own && options.topics.is_empty() {
            continue;
        }
        match load(id, times).await {
            Ok(backup) if !has_wanted_topic(&backup, options, is_own) => {
                if !is_own {
                    notes.push(format!("The backup {id} has none of the topics."));
                }
            }
            loaded => candidates.push((id, loaded)),
        }
    }
    if candidates.len() > 1 {
        let lines = candidates.iter().map(|(id, loaded)| match loaded {
            Ok(Backup { newest, .. }) => {
                let (count, time) = (newest.topics.len(), utc(newest.time));
                format!("\n  --backup {id}  ({count} topics, last written {time})")
            }
            Err(error) => format!("\n  --backup {id}  ({error})"),
        });
        return Err(Error(format!(
            "The bucket has backups of several clusters. Choose one:{}",
            String::from_iter(lines)
        )));
    }
    candidates.pop().map(|it| it.1).transpose()
}

/// The target's own backup does not count for the topics that it has from a restore.
fn has_wanted_topic(backup: &Backup, options: &Options, is_own: bool) -> bool {
    backup.topics().any(|topic| {
        let settings = topic.settings.as_ref();
        let is_copy = settings.is_none_or(|it| it.value.own.contains_key(origin::SOURCE));
        let mut wanted = options.topics.iter().map(|it| selection::split(it));
        !(is_own && is_copy) && (options.topics.is_empty() || wanted.any(|it| is_listed(topic, it)))
    })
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
    use crate::testing::{self, full_state, id};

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
            let inventory = Inventory::read(&self.source).await.unwrap();
            let target = Target {
                backup_id: Some(backup(9)),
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
        bucket.put(9, &at(3000)).await;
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
}
