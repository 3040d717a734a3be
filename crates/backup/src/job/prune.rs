//! Deletes the old objects of this cluster's backups, and looks for missing and damaged chunks.
//!
//! The states of the last 15 minutes stay. For 48 hours, so do the first state of each hour, and the last state that has the
//! batches of a topic. A chunk stays while a state names it, and for 15 minutes after it was written. An unreadable state is
//! never deleted, and keeps all chunks.

use std::collections::{BTreeMap, BTreeSet};

use ottla_tiering::StoreErrorKind;
use ottla_types::TopicId;

use crate::{
    Context, Error,
    archive::{Archive, is_lasting},
    state::State,
};

const HOUR_MS: i64 = 3_600_000;
const RECENT_MS: i64 = HOUR_MS / 4;
const HOURLY_MS: i64 = 48 * HOUR_MS;
/// A longer time between two states counts as this long, so that neither a jump of the clock nor an outage expires all states.
const MAX_STEP_MS: i64 = 2 * HOUR_MS;
/// One pass checks chunks until it has read this many, or this many bytes.
const CHECKED_CHUNKS: usize = 16;
const CHECKED_BYTES: u64 = 8 << 20;
/// The time between two passes.
const INTERVAL_MS: i64 = 60_000;
/// The most objects that one pass reads or deletes, so that it does not delay the next backup for long.
const MAX_REQUESTS: usize = 2000;
const CONCURRENT_REQUESTS: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Pruner {
    /// The time of the last pass that left nothing to do.
    finished_at: i64,
    /// The readable states.
    readable: BTreeSet<i64>,
    /// The times of the first and the last state that names each chunk. All states between them name it too, unless two
    /// jobs ran at once; the chunk then only stays longer.
    named: BTreeMap<String, (i64, i64)>,
    /// The time of the last state that has the batches of each topic.
    last_copied: BTreeMap<TopicId, i64>,
    /// The chunks that are still to be checked, and the time at which they were listed. That happens at most once an hour.
    unchecked: BTreeSet<String>,
    listed_at: i64,
    /// The chunks that the newest state names, and that were missing or damaged at the last pass.
    pub(super) lost: BTreeSet<String>,
    /// The failure of the last pass.
    failure: Option<Error>,
}

/// The states to keep. `times` ascends, and ends with the newest. Those in `last` stay as long as hourly ones.
fn kept(times: &[i64], last: &BTreeSet<i64>) -> BTreeSet<i64> {
    let hours = times.chunk_by(|a, b| a / HOUR_MS == b / HOUR_MS);
    let hourly = BTreeSet::from_iter(hours.filter_map(<[i64]>::first));
    let (mut kept, mut age, mut next) = (BTreeSet::new(), 0, None);
    for time in times.iter().rev() {
        age += next
            .replace(time)
            .map_or(0, |next| (next - time).min(MAX_STEP_MS));
        if age <= RECENT_MS || age <= HOURLY_MS && (hourly.contains(time) || last.contains(time)) {
            kept.insert(*time);
        }
    }
    kept
}

impl Pruner {
    /// Notes the state that was just written, and prunes if that is due. `times` has all states, up to that one.
    pub(super) async fn run(
        &mut self,
        archive: &Archive,
        newest: &State,
        times: &[i64],
    ) -> Option<Error> {
        self.note(newest);
        if !(0..INTERVAL_MS).contains(&newest.time.saturating_sub(self.finished_at)) {
            let result = self.pass(archive, newest, times).await;
            if result != Ok(false) {
                self.finished_at = newest.time;
            }
            self.failure = result.err();
        }
        self.failure.clone()
    }

    fn note(&mut self, state: &State) {
        self.readable.insert(state.time);
        for topic in state.topics.iter().filter(|it| it.is_copied) {
            let last = self.last_copied.entry(topic.id).or_default();
            *last = state.time.max(*last);
        }
        for chunk in state.chunks() {
            let time = state.time;
            let (first, last) = self.named.entry(chunk.name.clone()).or_insert((time, time));
            (*first, *last) = (time.min(*first), time.max(*last));
        }
    }

    /// Returns whether nothing is left to do.
    async fn pass(
        &mut self,
        archive: &Archive,
        newest: &State,
        times: &[i64],
    ) -> Result<bool, Error> {
        let chunks = archive.chunk_names().await.context("list the chunks")?;
        let present = BTreeSet::from_iter(chunks.iter().map(|it| &it.0));
        let is_lost = |name: &&String| !present.contains(name) || self.lost.contains(*name);
        self.lost = newest
            .chunks()
            .map(|it| &it.name)
            .filter(is_lost)
            .cloned()
            .collect();
        let checked = self.check_chunks(archive, newest).await;
        let unreadable = self.read_states(archive, times).await.err();

        let kept = kept(times, &self.last_copied.values().copied().collect());
        self.last_copied.retain(|_, time| kept.contains(time));
        let expired = times.iter().filter(|it| !kept.contains(it));
        let expired = expired.filter(|it| self.readable.contains(it));
        let keys = Vec::from_iter(expired.map(|it| archive.id.state_key(*it)));
        if !delete(archive, &keys).await? {
            return Ok(false);
        }
        self.readable.retain(|it| kept.contains(it));
        if let Some(error) = unreadable {
            return Err(error);
        }
        self.named
            .retain(|_, (first, last)| kept.range(*first..=*last).next().is_some());
        let unused = chunks.iter().filter(|(name, time)| {
            !self.named.contains_key(name) && newest.time.saturating_sub(*time) > RECENT_MS
        });
        let keys = Vec::from_iter(unused.map(|(name, _)| archive.id.chunk_key(name)));
        let is_done = delete(archive, &keys).await?;
        match self.lost.first() {
            Some(name) => Err(Error(format!(
                "The object {} is missing or damaged. Its partition is copied again.",
                archive.id.chunk_key(name)
            ))),
            None => checked.map(|()| is_done),
        }
    }

    /// Reads the next few chunks of the newest state, and adds the damaged ones to `lost`.
    async fn check_chunks(&mut self, archive: &Archive, newest: &State) -> Result<(), Error> {
        let named = BTreeSet::from_iter(newest.chunks().map(|it| &it.name));
        self.unchecked.retain(|it| named.contains(it));
        let is_due = !(0..HOUR_MS).contains(&newest.time.saturating_sub(self.listed_at));
        if is_due && self.unchecked.is_empty() {
            (self.unchecked, self.listed_at) = (named.into_iter().cloned().collect(), newest.time);
        }
        let (mut count, mut bytes) = (0, 0);
        for chunk in newest.chunks() {
            if count >= CHECKED_CHUNKS || bytes >= CHECKED_BYTES {
                break;
            }
            if !self.unchecked.remove(&chunk.name) {
                continue;
            }
            (count, bytes) = (count + 1, chunk.size.saturating_add(bytes));
            match archive.chunk(chunk).await {
                Ok(_) => {}
                Err(error) if is_lasting(&error) => self.lost.extend([chunk.name.clone()]),
                Err(error) => return Err(error).context("check a chunk"),
            }
        }
        Ok(())
    }

    /// Reads the states that this job has not seen. Fails if one is unreadable, after it has read the others.
    async fn read_states(&mut self, archive: &Archive, times: &[i64]) -> Result<(), Error> {
        let mut result = Ok(());
        for time in times {
            if self.readable.contains(time) {
                continue;
            }
            let key = archive.id.state_key(*time);
            match archive.state(*time).await {
                Ok(state) => self.note(&state),
                // Another job has pruned it.
                Err(error) if error.kind() == StoreErrorKind::NotFound => {}
                Err(error) if error.kind() == StoreErrorKind::Corrupt => {
                    result = Err(Error(format!(
                        "No chunks are pruned while {key} is unreadable: {error}. Delete it if it is damaged."
                    )));
                }
                Err(error) => return Err(error).context(format_args!("read {key}")),
            }
        }
        result
    }
}

/// Deletes the first [`MAX_REQUESTS`] of `keys`. Returns whether those are all.
async fn delete(archive: &Archive, keys: &[String]) -> Result<bool, Error> {
    use futures_util::{TryStreamExt as _, stream};
    let one = async |key: &String| {
        let deleted = archive.bucket.delete(key).await;
        deleted.context(format_args!("delete {key}"))
    };
    stream::iter(keys.iter().take(MAX_REQUESTS).map(Ok))
        .try_for_each_concurrent(CONCURRENT_REQUESTS, one)
        .await?;
    Ok(keys.len() <= MAX_REQUESTS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        BackupId,
        state::Chunk,
        testing::{self, full_state, id},
    };

    async fn chunk(archive: &Archive, time: i64) -> Chunk {
        let put = archive.put_chunk(time, (id(1), 0), 0..1, b"batches");
        put.await.unwrap()
    }

    /// Writes a state with one new chunk.
    async fn write(archive: &Archive, time: i64) -> State {
        let mut state = State {
            time,
            ..full_state()
        };
        let set = state.topics[0].partitions[0].set.as_mut().unwrap();
        set.chunks = vec![chunk(archive, time).await];
        archive.put_state(&state).await.unwrap();
        state
    }

    async fn left(archive: &Archive) -> (Vec<i64>, Vec<i64>) {
        let chunks = archive.chunk_names().await.unwrap();
        let chunks = BTreeSet::from_iter(chunks.into_iter().map(|it| it.1));
        (archive.state_times().await.unwrap(), Vec::from_iter(chunks))
    }

    #[tokio::test]
    async fn recent_and_hourly_states_stay_with_their_chunks_and_so_does_a_lost_cluster() {
        let (_directory, archive) = testing::archive("c", 1);
        let lost_cluster = Archive {
            bucket: archive.bucket.clone(),
            id: BackupId::new("c", id(2)),
        };
        write(&lost_cluster, 1).await;
        let now = 100 * HOUR_MS + RECENT_MS * 2;
        let hourly = 60 * HOUR_MS;
        for time in [hourly, hourly + 1, 100 * HOUR_MS, now - RECENT_MS - 1] {
            write(&archive, time).await;
        }
        write(&archive, now - RECENT_MS).await;
        // Another job has not written the state for this chunk yet.
        chunk(&archive, now - 1).await;
        let newest = write(&archive, now).await;
        let times = archive.state_times().await.unwrap();
        assert_eq!(Pruner::default().run(&archive, &newest, &times).await, None);
        let states = vec![hourly, 100 * HOUR_MS, now - RECENT_MS, now];
        let chunks = vec![hourly, 100 * HOUR_MS, now - RECENT_MS, now - 1, now];
        assert_eq!(left(&archive).await, (states, chunks));
        assert_eq!(left(&lost_cluster).await, (vec![1], vec![1]));
    }

    #[tokio::test]
    async fn an_unreadable_state_stays_with_all_chunks_and_a_missing_chunk_is_noticed() {
        let (_directory, archive) = testing::archive("c", 1);
        let now = 100 * HOUR_MS;
        write(&archive, 1).await;
        write(&archive, 2).await;
        let key = archive.id.state_key(1);
        archive.bucket.put(&key, "later".into()).await.unwrap();
        let newest = write(&archive, now).await;
        let name = &newest.chunks().next().unwrap().name;
        let chunk_key = archive.id.chunk_key(name);
        archive.bucket.delete(&chunk_key).await.unwrap();
        let mut pruner = Pruner::default();
        let failure = pruner.run(&archive, &newest, &[1, 2, now]).await.unwrap();
        assert!(failure.0.contains(&key), "{failure}");
        assert_eq!(left(&archive).await, (vec![1, now], vec![1, 2]));
        assert!(pruner.lost.contains(name));
    }

    #[test]
    fn states_expire_after_48_hours_of_backups_and_not_by_a_jump_of_the_clock() {
        let mut times = Vec::from_iter((0..60).map(|it| it * HOUR_MS));
        let first = |times: &[i64]| kept(times, &BTreeSet::new()).first().map(|it| it / HOUR_MS);
        assert_eq!(first(&times), Some(11));
        times.push(9000 * HOUR_MS);
        assert_eq!(first(&times), Some(13));
    }

    #[tokio::test]
    async fn the_last_state_of_a_deleted_topic_stays_with_its_chunks() {
        let (_directory, archive) = testing::archive("c", 1);
        for time in 1..=3 {
            write(&archive, time).await;
        }
        let newest = State {
            time: HOUR_MS,
            ..State::default()
        };
        archive.put_state(&newest).await.unwrap();
        let times = [1, 2, 3, HOUR_MS];
        assert_eq!(Pruner::default().run(&archive, &newest, &times).await, None);
        assert_eq!(left(&archive).await, (vec![1, 3, HOUR_MS], vec![1, 3]));
    }

    #[tokio::test]
    async fn a_damaged_chunk_is_reported_until_it_is_replaced() {
        let (_directory, archive) = testing::archive("c", 1);
        let (mut state, mut pruner) = (write(&archive, HOUR_MS).await, Pruner::default());
        let name = state.chunks().next().unwrap().name.clone();
        let key = archive.id.chunk_key(&name);
        archive.bucket.put(&key, "x".into()).await.unwrap();
        for _ in 0..2 {
            let failure = pruner.run(&archive, &state, &[state.time]).await.unwrap();
            assert!(failure.0.contains(&key) && pruner.lost.contains(&name));
            state.time += INTERVAL_MS;
        }
        let state = write(&archive, state.time).await;
        assert_eq!(pruner.run(&archive, &state, &[state.time]).await, None);
    }
}
