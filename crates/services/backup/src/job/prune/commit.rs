//! The start and the end of a round: the state to continue from, and the writing of the next one.

use std::collections::BTreeSet;

use ottla_tiering::StoreError;
use ottla_types::TopicId;

use super::{HOUR_MS, MAX_LEAD_MS, Pruner, named::objects_of, pins, thinning::MAX_STEP_MS};
use crate::{
    Context, Error,
    archive::{Archive, Draft, Loaded, Parts, is_unreadable},
    job::merge::packs_with_waste,
    manifest::{Departed, ObjectHash, Predecessor, Root},
    state::{Chunk, MarkKind, State, Version},
    utc,
};

/// The most earlier states that are searched for a topic whose part is unreadable.
const MAX_FALLBACKS: usize = 8;
/// The number of newest states that are searched for an undeleted topic, in addition to the pinned ones.
const RECALLED_STATES: usize = 100;

/// The state that the next one continues.
#[derive(Debug)]
pub(super) struct Base {
    pub(super) root: Root,
    pub(super) state: State,
    /// The parts that may be shared.
    pub(super) parts: Parts,
    /// The objects that its root names; `None` if they are not all known.
    pub(super) objects: Option<BTreeSet<ObjectHash>>,
    /// The times of the states whose objects it names, in descending order (P1).
    sources: Vec<i64>,
}

fn unreadable(archive: &Archive, what: &str, time: i64, error: &StoreError) -> Error {
    archive.failure(
        error,
        format!("Cannot read {what}the backup of {}: {error}", utc(time)),
    )
}

impl Pruner {
    /// The state to continue from, or `None` if that is the last one that was resumed or committed. `times` has all states.
    ///
    /// It is the newest readable one of the latest version, since a broker of an earlier release drops the marks.
    pub(in crate::job) async fn resume(
        &mut self,
        archive: &Archive,
        times: &[i64],
        problems: &mut Vec<Error>,
    ) -> Result<Option<State>, Error> {
        self.find_lease(archive)
            .await
            .context_at(archive, "ask the brokers to keep deleted segments")?;
        let mut chosen: Option<Root> = None;
        for time in times.iter().rev() {
            if self
                .base
                .as_ref()
                .is_some_and(|it| it.root.time == *time && it.is_in(times))
            {
                return Ok(None);
            }
            match archive.root(*time).await {
                Ok(root) if root.version == Version::V3 => {
                    chosen = Some(root);
                    break;
                }
                Ok(root) => {
                    chosen = chosen
                        .filter(|it| it.version >= root.version)
                        .or(Some(root))
                }
                Err(error) if is_unreadable(&error) => {
                    problems.push(unreadable(archive, "", *time, &error))
                }
                Err(error) => return Err(unreadable(archive, "", *time, &error)),
            }
        }
        // Without a state in the bucket, the objects of the previous one may be gone too.
        self.base = None;
        let Some(root) = chosen else {
            return Ok(Some(State::default()));
        };
        let time = root.time;
        let base = Box::pin(Base::load(archive, root, times, problems)).await;
        let base = base.map_err(|error| unreadable(archive, "", time, &error))?;
        Ok(Some(self.base.insert(base).state.clone()))
    }

    /// The state to continue from, with the last backups of `undeleted` topics that it lacks; `None` if nothing changes.
    pub(in crate::job) async fn recall(
        &mut self,
        archive: &Archive,
        mut undeleted: BTreeSet<TopicId>,
        times: &[i64],
    ) -> Result<Option<State>, Error> {
        let Some(base) = &mut self.base else {
            return Ok(None);
        };
        undeleted.retain(|it| base.state.topic(*it).is_none());
        if undeleted.is_empty() {
            return Ok(None);
        }
        // The last state before the deletion of a topic is pinned.
        let (old, recent) = times.split_at(times.len().saturating_sub(RECALLED_STATES));
        let pinned = old.iter().filter(|it| base.root.pins.contains(it));
        let times = Vec::from_iter(pinned.chain(recent).copied());
        let added = base
            .add_earlier(archive, undeleted, &times, times.len())
            .await;
        let state = base.state.clone();
        // After a failure, the next round loads the base again.
        self.base.take_if(|_| added.is_err());
        added.context_at(archive, "read the last backup of an undeleted topic")?;
        Ok(Some(state))
    }

    /// Ensures that a lease exists before the round learns of any segment. The commit gives it an expiry.
    async fn find_lease(&mut self, archive: &Archive) -> Result<(), StoreError> {
        if self.lease.is_none() {
            let holds = archive.holds();
            self.lease = Some(match holds.leases().await?.pop() {
                Some(lease) => lease,
                None => holds.renew(0, 0).await?,
            });
        }
        Ok(())
    }

    async fn renew_lease(&mut self, archive: &Archive, time: i64) -> Result<(), StoreError> {
        let needed = time.saturating_add(self.retention_ms());
        let expiry = needed.saturating_add(HOUR_MS);
        if self
            .lease
            .is_none_or(|it| !(needed..=expiry).contains(&it.expiry))
        {
            let time = self
                .lease
                .map_or(time, |it| time.max(it.time.saturating_add(1)));
            self.lease = Some(archive.holds().renew(time, expiry).await?);
        }
        Ok(())
    }

    /// Writes `state`, which continues the last one that was resumed or committed.
    pub(in crate::job) async fn commit(
        &mut self,
        archive: &Archive,
        state: &State,
    ) -> Result<(), Error> {
        const ACTION: &str = "write the state of the backup";
        self.renew_lease(archive, state.time)
            .await
            .context_at(archive, ACTION)?;
        let base = self.base.as_ref();
        let draft = Draft::new(
            archive,
            state,
            base.map(|it| (&it.root, &it.parts)),
            self.oldest_shared(state.time),
        );
        let Draft {
            mut root,
            parts,
            packs,
            ..
        } = draft.context(ACTION)?;
        // The other marks may come and go in every round, so they pin a backup only while a kept state has them.
        let losses = state
            .marks
            .iter()
            .filter(|it| it.kind == MarkKind::RecordsLost);
        let mut pinned = BTreeSet::from_iter(losses.filter_map(|it| it.last_good));
        let objects = objects_of(state, parts.iter().map(|(key, name)| (key.0, *name)));
        let known = base.and_then(|it| it.objects.as_ref());
        let added = known.map_or(objects.len(), |it| objects.difference(it).count());
        if let Some(base) = base {
            root.predecessor = known.map(|known| Predecessor {
                time: base.root.time,
                nonce: base.root.nonce,
                dropped: known.difference(&objects).copied().collect(),
            });
            root.departed = departed(&base.root, state, &parts);
            let step = state
                .time
                .saturating_sub(base.root.time)
                .clamp(0, MAX_STEP_MS);
            root.running_ms = base.root.running_ms.saturating_add(step);
            pinned.extend(&base.root.pins);
            pinned.extend(pins::compare(base, state, &mut root).then_some(base.root.time));
        }
        let oldest = self.named.roots.keys().next().copied().unwrap_or(0);
        root.pins = pinned.range(oldest..).copied().collect();
        archive
            .put_packs(&packs.closed)
            .await
            .context_at(archive, ACTION)?;
        self.check_rivals(archive, state.time, false).await?;
        archive.put_root(&root).await.context_at(archive, ACTION)?;
        if let Err(error) = self.check_rivals(archive, state.time, true).await {
            self.sweep.retire(archive, &[state.time]).await?;
            return Err(error);
        }
        self.added += added;
        if !self.lost.is_empty() {
            self.lost = state
                .chunks()
                .map(Chunk::label)
                .filter(|it| self.lost.contains(it))
                .collect();
        }
        self.base = Some(Base {
            root,
            state: state.clone(),
            parts,
            objects: Some(objects),
            sources: vec![state.time],
        });
        Ok(())
    }

    /// Fails if another job may have pruned objects of the state at `time` (P3), or has taken its name.
    async fn check_rivals(
        &mut self,
        archive: &Archive,
        time: i64,
        is_written: bool,
    ) -> Result<(), Error> {
        let sources = self.base.as_ref().map_or(&[][..], |it| &it.sources);
        let listed = archive
            .refresh(&mut self.index, sources.last().copied().unwrap_or(time))
            .await;
        listed.context_at(archive, "list the backups")?;
        let index = &self.index;
        let is_taken = index.states.contains_key(&time) && !is_written;
        let newest = index.states.keys().rfind(|it| **it != time);
        let is_pruned = |source: &i64| {
            !index.states.contains_key(source)
                && (newest > Some(source) || index.is_erased(*source))
        };
        let is_overtaken = newest.is_some_and(|it| it.saturating_sub(time) > MAX_LEAD_MS);
        if is_taken || is_overtaken || index.is_erased(time) || sources.iter().any(is_pruned) {
            return Err(Error::new(format!(
                "The backup of {} was given up, since another broker or a tool has changed the backups meanwhile.",
                utc(time)
            )));
        }
        Ok(())
    }
}

/// The topics that `state` no longer has, and whose bytes may still be in its packs.
fn departed(previous: &Root, state: &State, parts: &Parts) -> Vec<Departed> {
    let ids = BTreeSet::from_iter(state.topics.iter().map(|it| it.id));
    let gone = previous.topics.iter().filter(|it| !ids.contains(&it.id));
    let mut all = previous.departed.clone();
    all.extend(gone.map(|it| Departed {
        name: it.name.clone(),
        id: it.id,
        time: state.time,
    }));
    if !all.is_empty() {
        let packs = packs_with_waste(state).into_iter().map(|it| it.time);
        let oldest = packs
            .chain(parts.values().map(|it| it.time))
            .fold(state.time, i64::min);
        all.retain(|it| it.time > oldest && !ids.contains(&it.id));
    }
    all
}

impl Base {
    fn is_in(&self, times: &[i64]) -> bool {
        self.sources.iter().all(|it| times.contains(it))
    }

    async fn load(
        archive: &Archive,
        root: Root,
        times: &[i64],
        problems: &mut Vec<Error>,
    ) -> Result<Self, StoreError> {
        let erased = archive.erased(root.time).await?;
        let chosen = root.topics.iter().filter(|it| !erased.contains(&it.id));
        let Loaded {
            mut state,
            unreadable: damaged,
            parts,
        } = archive.load_parts(&root, chosen.collect()).await?;
        for part in &damaged {
            problems.push(unreadable(
                archive,
                &format!("{} in ", part.what),
                root.time,
                &part.error,
            ));
        }
        state.version = Version::V3;
        let objects = damaged
            .is_empty()
            .then(|| objects_of(&state, parts.iter().copied()));
        let parts = parts
            .into_iter()
            .map(|(folder, it)| ((folder, it.digest), it));
        let mut base = Self {
            sources: vec![root.time],
            root,
            state,
            objects,
            parts: parts.collect(),
        };
        let wanted = damaged.iter().filter_map(|it| it.topic).collect();
        base.add_earlier(archive, wanted, times, MAX_FALLBACKS)
            .await?;
        Ok(base)
    }

    /// Adds the `wanted` topics from the newest of up to `limit` earlier states that have them. The round then notices
    /// records that the cluster has lost since.
    async fn add_earlier(
        &mut self,
        archive: &Archive,
        mut wanted: BTreeSet<TopicId>,
        times: &[i64],
        limit: usize,
    ) -> Result<(), StoreError> {
        let end = times.partition_point(|it| *it < self.root.time);
        for time in times[..end].iter().rev().take(limit) {
            if wanted.is_empty() {
                break;
            }
            let earlier = match archive.root(*time).await {
                Err(error) if is_unreadable(&error) => continue,
                result => result?,
            };
            if earlier.topics.iter().all(|it| !wanted.contains(&it.id)) {
                continue;
            }
            let erased = archive.erased(*time).await?;
            wanted.retain(|it| !erased.contains(it));
            let (found, _) = archive
                .load_readable(&earlier, |it| wanted.contains(&it.id))
                .await?;
            wanted.retain(|it| found.topic(*it).is_none());
            self.sources.extend(found.topics.first().map(|_| *time));
            self.state.topics.extend(found.topics);
            self.state.packs.extend(found.packs);
        }
        self.sources.sort_unstable_by(|a, b| b.cmp(a));
        Ok(())
    }
}
