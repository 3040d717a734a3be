//! Finds the records that a source has beyond the forks of its former copies, and records them as losses.
//!
//! A partition has at most one open [`Loss`] of this kind, which grows while the source's producers run. Acknowledged offsets
//! are not reported again. The link itself acknowledges those that it has found aborted, since the source may delete the proof.

mod aborted;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
};

use ottla_client::{
    Admin, AlterConfig, ClusterMetadata, ConfigResource, Isolation, OffsetSpec, TopicPartition,
};
use ottla_types::{
    LeaderEpoch, Offset, TopicId, WallMs,
    cluster_mirror::MirrorState,
    loss::{Loss, cause},
};

pub(crate) use self::aborted::Aborted;
use self::aborted::Outcome;
use crate::{Context as _, Failure, report, store::Store};

/// The most open records of one link. The cluster's room for records is shared with other losses.
const MAX_OPEN: usize = 1000;
/// The number of records in the cluster from which no further aborted offsets are stored.
const MAX_STORED: usize = 5000;

/// Consecutive offsets of a partition.
pub(crate) type Span = (TopicPartition, Range<i64>);

/// The result of [`find`].
#[derive(Default)]
pub(crate) struct Late {
    /// The offsets that this cluster lacks, and that no operator has acknowledged.
    pub(crate) spans: Vec<Span>,
    /// Those of topics that are sealed here, which may have moved back to the source. They are no losses.
    pub(crate) of_sealed: Vec<Span>,
    /// The partitions among `spans` whose records the source has deleted before their outcome was read.
    pub(crate) unread: Vec<TopicPartition>,
    /// The changes that make the cluster's records agree with `spans`. Those of one partition belong in one request.
    changes: Vec<Vec<AlterConfig>>,
}

/// The offsets that a source has beyond the fork of one partition.
struct Excess {
    partition: TopicPartition,
    offsets: Range<i64>,
    /// The first offset at which the copy and the source may differ. It is before `offsets` if the switch has aborted a transaction.
    shared_end: i64,
    /// The id of this cluster's topic.
    id: TopicId,
    epoch: LeaderEpoch,
}

impl Excess {
    /// The offsets after the last one that an operator has acknowledged. `stored` has the partition's recorded losses.
    fn unacknowledged(&self, stored: &[&Loss]) -> Range<i64> {
        let acknowledged = stored.iter().filter(|it| !it.is_open()).map(|it| it.end.0);
        acknowledged.fold(self.offsets.start, i64::max)..self.offsets.end
    }
}

impl Late {
    /// The spans that a broker has found, and has recorded itself.
    pub(crate) fn of(spans: Vec<Span>) -> Self {
        Self {
            spans,
            ..Self::default()
        }
    }

    /// Stores the losses in `target`.
    pub(crate) async fn record(&self, target: &Admin) -> Result<(), Failure> {
        for batch in self.changes.chunks(Loss::PER_REQUEST) {
            let written = target.alter_configs(&cluster(), &batch.concat()).await;
            written.context_at(target, "record the loss")?;
        }
        Ok(())
    }

    /// Adds `excess`, whose partition has the records `stored`. `is_lost` is `false` if the offsets are this cluster's own,
    /// or aborted.
    fn add(&mut self, excess: Excess, stored: &[&Loss], is_lost: bool, now: WallMs) {
        let mut offsets = excess.unacknowledged(stored);
        // The source may have committed the records that the copy has aborted, with nothing but a marker after the fork.
        if offsets.start == excess.offsets.start {
            offsets.start = excess.shared_end;
        }
        let open = Vec::from_iter(stored.iter().filter(|it| it.is_open()));
        let mut changes = Vec::from_iter(open.iter().map(|it| AlterConfig::delete(it.key())));
        if is_lost && offsets.is_empty() {
            return;
        } else if is_lost {
            let id = (excess.id, excess.partition.partition);
            let range = Offset(offsets.start)..Offset(offsets.end);
            self.spans.push((excess.partition, offsets));
            if open.iter().any(|it| it.end >= range.end) || self.spans.len() > MAX_OPEN {
                return;
            }
            // The new time keeps an acknowledgement of what `health` has shown from covering the later offsets.
            let loss = Loss::new(id, range, excess.epoch, cause::LATE, now);
            changes.push(AlterConfig::set(loss.key(), Loss::VALUE));
        }
        self.changes
            .extend((!changes.is_empty()).then_some(changes));
    }

    /// Acknowledges the offsets of `excess`, which are aborted. The new record replaces the open ones, and the link's earlier one.
    fn add_aborted(&mut self, excess: &Excess, stored: &[&Loss], now: WallMs) {
        let replaced = stored
            .iter()
            .filter(|it| it.acknowledged.is_none_or(|time| time == it.time));
        let mut changes = Vec::from_iter(replaced.map(|it| AlterConfig::delete(it.key())));
        let id = (excess.id, excess.partition.partition);
        let range = Offset(excess.offsets.start)..Offset(excess.offsets.end);
        let loss =
            Loss::new(id, range, excess.epoch, cause::LATE, now).with_acknowledgement(Some(now));
        changes.push(AlterConfig::set(loss.key(), Loss::VALUE));
        self.changes.push(changes);
    }
}

fn cluster() -> ConfigResource {
    ConfigResource::new(ConfigResource::BROKER, "")
}

/// The losses that `target` has recorded.
pub(crate) async fn recorded(target: &Admin) -> Result<Vec<Loss>, Failure> {
    let stored = target.describe_configs(&[cluster()]).await;
    let stored = stored.context_at(target, "read the recorded losses")?;
    Ok(Loss::all(
        stored.into_iter().flat_map(|it| it.1).map(|it| it.name),
    ))
}

/// Compares the promoted and stopped topics of `link` with their source. `metadata` has the source's topics.
pub(crate) async fn find(
    clusters: [&Admin; 2],
    metadata: &ClusterMetadata,
    store: &Store,
    link: &str,
    now: WallMs,
    aborted: &mut Aborted,
) -> Result<Late, Failure> {
    let [source, target] = clusters;
    let (mut all, recreated) = forks(metadata, store, link);
    if !all.is_empty() {
        let partitions = Vec::from_iter(all.iter().map(|it| it.partition.clone()));
        let ends = source
            .list_offsets(&partitions, OffsetSpec::Latest, Isolation::ReadUncommitted)
            .await
            .context_at(source, "read the ends of the source's topics")?;
        for excess in &mut all {
            excess.offsets.end = ends.get(&excess.partition).copied().unwrap_or(0);
        }
        all.retain(|it| !it.offsets.is_empty());
    }
    let mut late = Late::default();
    if all.is_empty() {
        return Ok(late);
    }
    let reversed = reversed(source, store, &recreated).await?;
    let names = BTreeSet::from_iter(all.iter().map(|it| Arc::clone(&it.partition.topic)));
    let names = Vec::from_iter(names);
    let here = target.describe_partitions(&names).await;
    let here = here.context_at(target, "list the topics")?.topics;
    let texts = Vec::from_iter(names.iter().map(|it| &**it));
    let states = names.iter().zip(target.mirror_states(&texts).await);
    let sealed = states.filter(|it| matches!(it.1, Ok(MirrorState::Sealed)));
    let sealed = BTreeSet::from_iter(sealed.map(|it| it.0));
    let (losses, mut stored) = (recorded(target).await?, BTreeMap::<_, Vec<_>>::new());
    for loss in losses.iter().filter(|it| it.cause == cause::LATE) {
        stored.entry((loss.id, loss.epoch)).or_default().push(loss);
    }
    for mut excess in all {
        let (name, index) = (&excess.partition.topic, excess.partition.partition);
        let Some(topic) = here.get(name).filter(|it| !it.id.is_zero()) else {
            continue;
        };
        excess.id = topic.id;
        if reversed.contains(&**name) {
            // A reverse may have replaced the source's topic, so the records of any epoch are withdrawn.
            let id = (topic.id, index);
            let all = stored.range((id, LeaderEpoch(i32::MIN))..=(id, LeaderEpoch::NONE));
            late.add(
                excess,
                &Vec::from_iter(all.flat_map(|it| it.1).copied()),
                false,
                now,
            );
        } else if sealed.contains(name) {
            late.of_sealed.push((excess.partition, excess.offsets));
        } else {
            let own = stored.get(&((topic.id, index), excess.epoch));
            let own = own.map_or(&[][..], Vec::as_slice);
            let offsets = excess.unacknowledged(own);
            let outcome = match offsets.is_empty() {
                true => Outcome::Other,
                false => aborted.outcome(source, &excess, offsets).await,
            };
            late.unread
                .extend((outcome == Outcome::Unknown).then(|| excess.partition.clone()));
            match outcome {
                Outcome::Aborted if losses.len() + late.changes.len() < MAX_STORED => {
                    late.add_aborted(&excess, own, now)
                }
                _ => late.add(excess, own, outcome != Outcome::Aborted, now),
            }
        }
    }
    Ok(late)
}

/// An empty [`Excess`] at the fork of each partition, and the topics that the source has created again.
fn forks(metadata: &ClusterMetadata, store: &Store, link: &str) -> (Vec<Excess>, BTreeSet<String>) {
    let (records, mut forks, mut recreated) = (store.read(), Vec::new(), BTreeSet::new());
    for (name, binding) in records.bindings().filter(|it| it.1.link == link) {
        let Some((fork, topic)) = records.fork(&binding.run).zip(metadata.topics.get(name)) else {
            continue;
        };
        // A forgotten producer may create a deleted topic again.
        let source_id = topic.id.to_string();
        let is_same = source_id == binding.source_id;
        recreated.extend((!is_same).then(|| name.to_owned()));
        for (index, place) in (0..).zip(0..topic.partitions.len()) {
            let end = fork.ends.get(place).filter(|_| is_same).map_or(0, |it| *it);
            forks.push(Excess {
                partition: TopicPartition::new(name, index),
                offsets: end..end,
                shared_end: fork.shared.get(place).map_or(end, |it| end.min(*it)),
                id: TopicId::ZERO,
                epoch: epoch_of(&binding.run, &source_id),
            });
        }
    }
    (forks, recreated)
}

/// The number that tells the records of one switch and source topic from those of earlier ones with the same offsets.
fn epoch_of(run: &str, source_id: &str) -> LeaderEpoch {
    let bytes = run.bytes().chain(source_id.bytes());
    let hash = bytes.fold(0_i32, |hash, byte| {
        hash.wrapping_mul(31).wrapping_add(byte.into())
    });
    LeaderEpoch(-2 - (hash & 0x3fff_ffff))
}

/// The topics whose later records at the source are this cluster's. Apache Kafka gives no reports, and has no reverse.
async fn reversed(
    source: &Admin,
    store: &Store,
    recreated: &BTreeSet<String>,
) -> Result<BTreeSet<String>, Failure> {
    let answers = report::collect(source).await?;
    if let Some(Err(problem)) = answers.first()
        && !problem.is_failure()
        && answers.iter().all(Result::is_err)
    {
        return Err(Failure::new(format!("The source: {}", problem.text)));
    }
    let records = store.read();
    let topics = answers.iter().flatten().flat_map(|it| &it.topics);
    let reversed = topics.filter(|it| {
        let run = records.binding(&it.name).map(|it| &it.run);
        it.state().is_copy() || it.reverses.as_ref() == run || recreated.contains(&it.name)
    });
    Ok(reversed.map(|it| it.name.clone()).collect())
}
