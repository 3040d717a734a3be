//! [`Merge`]: rewrites packs, so that a partition has few chunks and removed records leave the bucket.
//!
//! When four rounds have passed, their packs are merged: the adjacent chunks of each partition become one. Four such windows
//! form one of the next level, and so on. All partitions share the windows, so a merge reads few packs and leaves them unused.
//! The work follows from the state alone, so any job continues a merge that a limit or a failure has interrupted.

use std::collections::{BTreeMap, BTreeSet};

use ottla_tiering::StoreError;

use super::{
    Key,
    chunks::{CHUNK_BYTES, append_batches},
    packer::{LARGE_CHUNK_BYTES, Packer},
};
use crate::{
    Error,
    archive::{Archive, Entries, is_unreadable},
    pack::{PACK_BYTES, PackId},
    state::{Chunk, Mark, MarkKind, PackInfo, State, Window},
};

/// The number of windows that form one of the next level.
const FAN_IN: u64 = 4;
const MAX_LEVEL: u32 = 12;
/// The bytes that a round may merge for each byte that it has packed, in addition to [`PACK_BYTES`].
const MERGED_PER_NEW_BYTE: u64 = 8;
/// The size of the chunks that are held in memory at once.
const BATCH_BYTES: u64 = 32 << 20;

impl Window {
    /// The largest window around this one that is complete in `round`. Each level waits one round longer than the level
    /// below, whose result it needs.
    fn completed(self, round: u64) -> Self {
        let complete = (self.level.saturating_add(1)..=MAX_LEVEL)
            .rev()
            .find_map(|level| {
                let rounds = FAN_IN.pow(level);
                let first_round = self.first_round / rounds * rounds;
                (round.saturating_sub(first_round) >= rounds + u64::from(level - 1))
                    .then_some(Self { level, first_round })
            });
        complete.unwrap_or(self)
    }
}

/// Adjacent chunks that become one.
struct Run {
    key: Key,
    /// The position of its set in [`sets`], and that of its first chunk in the set.
    place: (usize, usize),
    log_start: i64,
    chunks: Vec<Chunk>,
    /// Whether the next chunk has its own object. The run cannot grow then, and gets its own object too.
    is_final: bool,
}

impl Run {
    fn size(&self) -> u64 {
        self.chunks
            .iter()
            .map(|it| it.size)
            .fold(0, u64::saturating_add)
    }
}

/// The chunks of each set, with their partition and its log start.
fn sets(state: &State) -> impl Iterator<Item = (Key, i64, &[Chunk])> {
    state.topics.iter().flat_map(|topic| {
        (0..)
            .zip(&topic.partitions)
            .flat_map(move |(index, partition)| {
                let start = partition.bounds.as_ref().map_or(0, |it| it.value.start);
                let sets = partition.set.iter().chain(&partition.next_set);
                sets.map(move |it| ((topic.id, index), start, &it.chunks[..]))
            })
    })
}

/// The packs of `state` that also have records which it does not need.
pub(super) fn packs_with_waste(state: &State) -> BTreeSet<PackId> {
    let mut needed = BTreeMap::<PackId, u64>::new();
    for (_, log_start, chunks) in sets(state) {
        for (slot, chunk) in chunks.iter().filter_map(|it| Some((it.slot?, it))) {
            let bytes = needed.entry(slot.pack).or_default();
            if chunk.start >= log_start {
                *bytes = bytes.saturating_add(chunk.size);
            }
        }
    }
    needed.retain(|pack, bytes| state.packs.get(pack).is_none_or(|it| *bytes < it.bytes));
    needed.into_keys().collect()
}

fn forget_unused_packs(state: &mut State) {
    let used = BTreeSet::from_iter(state.chunks().filter_map(|it| Some(it.slot?.pack)));
    state.packs.retain(|pack, _| used.contains(pack));
}

/// The merging of one round.
pub(super) struct Merge<'a> {
    pub(super) archive: &'a Archive,
    /// Packs from before this time are rewritten if they have records that the state does not need.
    pub(super) oldest: i64,
    pub(super) is_late: &'a dyn Fn() -> bool,
    /// The labels of the unreadable chunks, whose records the next round copies again.
    pub(super) lost: &'a mut BTreeSet<String>,
}

/// The results of a merge whose packs are in the bucket.
#[derive(Default)]
struct Merged {
    /// The new chunk for each [`Run::place`], and the number of chunks that it replaces.
    chunks: BTreeMap<(usize, usize), (usize, Chunk)>,
    packs: BTreeMap<PackId, PackInfo>,
    damage: Option<StoreError>,
}

impl Merge<'_> {
    /// Merges the packs of earlier rounds that are due. `state` stays valid whatever fails. Returns the worst problem.
    pub(super) async fn run(mut self, state: &mut State) -> Option<Error> {
        forget_unused_packs(state);
        let (mut merged, mut failure) = (Merged::default(), None);
        for (window, runs) in self.affordable(state) {
            if let Err(error) = self
                .merge_window(state.time, window, &runs, &mut merged)
                .await
            {
                failure = Some(self.archive.failure(
                    &error,
                    format!("Cannot merge the packs of the backup: {error}"),
                ));
            }
            if failure.is_some() || (self.is_late)() {
                break;
            }
        }
        let partitions = state.topics.iter_mut().flat_map(|it| &mut it.partitions);
        let mut sets =
            Vec::from_iter(partitions.flat_map(|it| it.set.iter_mut().chain(&mut it.next_set)));
        for ((set, first), (count, chunk)) in merged.chunks.into_iter().rev() {
            sets[set].chunks.splice(first..first + count, [chunk]);
        }
        state.packs.extend(merged.packs);
        forget_unused_packs(state);
        let damage = merged.damage.map(|error| {
            self.mark_lost(state);
            self.archive.failure(
                &error,
                format!(
                    "A chunk is unreadable, and the next backup copies its records again: {error}"
                ),
            )
        });
        damage.or(failure)
    }

    /// Marks the topics that a restore of `state` could not read whole.
    fn mark_lost(&self, state: &mut State) {
        for topic in &state.topics {
            let sets = topic.partitions.iter().flat_map(|it| &it.set);
            if sets
                .flat_map(|it| &it.chunks)
                .any(|it| self.lost.contains(&it.label()))
            {
                state.marks.push(Mark {
                    kind: MarkKind::Incomplete,
                    topic: Some(topic.id),
                    partition: None,
                    since: state.time,
                    last_good: None,
                    detail: "a copy of its records is unreadable".to_owned(),
                });
            }
        }
    }

    /// The packs to rewrite, each with the window of its successor.
    fn due(&self, state: &State) -> BTreeMap<PackId, Window> {
        let mut members = BTreeMap::<Window, BTreeSet<Window>>::new();
        for info in state.packs.values() {
            members
                .entry(info.window.completed(state.round))
                .or_default()
                .insert(info.window);
        }
        let mut due = packs_with_waste(state);
        due.retain(|it| it.time < self.oldest);
        due.extend(state.packs.iter().filter_map(|(pack, info)| {
            let window = info.window.completed(state.round);
            (window != info.window && members.get(&window)?.len() > 1).then_some(*pack)
        }));
        let outdated = state.chunks().filter(|it| !self.archive.is_current(it));
        due.extend(outdated.filter_map(|it| Some(it.slot?.pack)));
        let window = |pack| state.packs.get(&pack).copied().unwrap_or_default().window;
        due.into_iter()
            .map(|pack| (pack, window(pack).completed(state.round)))
            .collect()
    }

    /// The runs in the due packs, in the order of their partitions.
    fn runs(&self, state: &State) -> BTreeMap<Window, Vec<Run>> {
        let (due, mut all) = (self.due(state), BTreeMap::<_, Vec<Run>>::new());
        for (set, (key, log_start, chunks)) in sets(state).enumerate() {
            for (position, chunk) in chunks.iter().enumerate() {
                let window = chunk.slot.and_then(|it| due.get(&it.pack));
                let Some(window) = window.filter(|_| !self.lost.contains(&chunk.label())) else {
                    continue;
                };
                let runs = all.entry(*window).or_default();
                let continued = runs.pop_if(|run| {
                    (run.place.0, run.place.1 + run.chunks.len()) == (set, position)
                        && run.chunks.last().is_some_and(|it| it.end == chunk.start)
                        && run.size() < CHUNK_BYTES
                });
                let mut run = continued.unwrap_or_else(|| Run {
                    key,
                    place: (set, position),
                    log_start,
                    chunks: Vec::new(),
                    is_final: false,
                });
                run.chunks.push(chunk.clone());
                run.is_final = chunks.get(position + 1).is_some_and(|it| it.slot.is_none());
                runs.push(run);
            }
        }
        all
    }

    /// The runs for this round, with the lowest level first. The limits grow with the bytes that the round has packed. After
    /// a change of the key pair, only the time limits the work.
    fn affordable(&self, state: &State) -> BTreeMap<Window, Vec<Run>> {
        let mut all = self.runs(state);
        if state
            .chunks()
            .any(|it| it.slot.is_some() && !self.archive.is_current(it))
        {
            return all;
        }
        let new = state.packs.iter().filter(|it| it.0.time == state.time);
        let earned = new.map(|it| it.1.bytes).sum::<u64>() * MERGED_PER_NEW_BYTE;
        let (mut bytes, mut requests) = (PACK_BYTES + earned, FAN_IN + earned / PACK_BYTES);
        let mut is_first = true;
        all.retain(|_, runs| {
            runs.retain(|run| {
                let is_allowed = bytes > 0;
                let least = if run.is_final { LARGE_CHUNK_BYTES } else { 0 };
                bytes = bytes.saturating_sub(run.size().max(least));
                is_allowed
            });
            let slots = runs
                .iter()
                .flat_map(|it| &it.chunks)
                .filter_map(|it| it.slot);
            let packs = BTreeSet::from_iter(slots.map(|it| it.pack)).len() as u64;
            let is_allowed = std::mem::take(&mut is_first) || (1..=requests).contains(&packs);
            requests = requests.saturating_sub(packs);
            is_allowed
        });
        all
    }

    async fn merge_window(
        &mut self,
        time: i64,
        window: Window,
        mut runs: &[Run],
        merged: &mut Merged,
    ) -> Result<(), StoreError> {
        let (archive, mut chunks) = (self.archive, Vec::new());
        let packer = Packer::new(archive, time, window)?;
        while !runs.is_empty() {
            let mut bytes = 0_u64;
            let last = runs.iter().position(|run| {
                bytes = bytes.saturating_add(run.size());
                bytes >= BATCH_BYTES
            });
            let (batch, rest) = runs.split_at(last.map_or(runs.len(), |it| it + 1));
            let slots = batch
                .iter()
                .flat_map(|it| &it.chunks)
                .filter_map(|it| it.slot);
            let entries = archive.entries(slots.collect()).await?;
            for run in batch {
                let batches = match self.join(run, &entries).await {
                    Err(error) if is_unreadable(&error) => {
                        merged.damage = Some(error);
                        continue;
                    }
                    result => result?,
                };
                let end = run.chunks[run.chunks.len() - 1].end;
                let offsets = run.chunks[0].start.max(run.log_start).min(end)..end;
                let chunk = if run.is_final {
                    archive.put_chunk(time, run.key, offsets, &batches).await?
                } else {
                    packer.store(run.key, offsets, &batches).await?
                };
                chunks.push((run.place, (run.chunks.len(), chunk)));
            }
            runs = if (self.is_late)() { &[] } else { rest };
        }
        merged.packs.extend(packer.finish().await?);
        merged.chunks.extend(chunks);
        Ok(())
    }

    /// The batches of `run` that are still in the log. Notes all its chunks that are unreadable.
    async fn join(&mut self, run: &Run, entries: &Entries) -> Result<Vec<u8>, StoreError> {
        let (mut batches, mut result) = (Vec::new(), Ok(()));
        for chunk in &run.chunks {
            let stored = self.archive.chunk_from(entries, chunk).await;
            let start = chunk.start.max(run.log_start);
            if let Err(error) = stored.and_then(|it| append_batches(&mut batches, &it, start)) {
                self.lost.insert(chunk.label());
                result = Err(error);
            }
        }
        result.map(|()| batches)
    }
}
