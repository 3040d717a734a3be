use proptest::{collection::vec, prelude::*, test_runner::Config};

use super::*;

/// The id in the records of MirrorMaker 2.
const UNKNOWN: RemoteId = RemoteId(ottla_client::Uuid::ZERO);

fn pair((upstream, downstream): (i64, i64)) -> Pair {
    Pair {
        upstream,
        downstream,
    }
}

fn syncs(pairs: &[(i64, i64)]) -> Syncs {
    let mut syncs = Syncs::default();
    pairs.iter().for_each(|it| syncs.add(pair(*it), UNKNOWN));
    syncs
}

/// The checkpoint after the stored one `latest`, where the target has the offsets from 5 to 10,000.
fn checkpoint(syncs: &Syncs, latest: Option<(i64, i64)>, offset: i64) -> Option<(i64, i64)> {
    let bounds = Bounds {
        source_end: 10_000,
        target: 5..=10_000,
        remote_id: UNKNOWN,
    };
    let latest = latest.map(|it| Latest::stored(pair(it), UNKNOWN));
    let Pair {
        upstream,
        downstream,
    } = syncs.checkpoint(latest, offset, &bounds)?.pair;
    Some((upstream, downstream))
}

#[test]
fn an_offset_is_translated_by_the_nearest_earlier_sync() {
    let syncs = syncs(&[(100, 10), (200, 120)]);
    // 202 is the end of a log whose last record is followed by a transaction marker.
    for (offset, expected) in [(100, 10), (101, 11), (199, 11), (200, 120), (202, 121)] {
        assert_eq!(checkpoint(&syncs, None, offset), Some((offset, expected)));
    }
}

#[test]
fn an_offset_without_a_usable_sync_goes_to_the_start_of_the_target() {
    assert_eq!(checkpoint(&syncs(&[(100, 10)]), None, 99), Some((99, 5)));
    assert_eq!(checkpoint(&syncs(&[(100, 2)]), None, 101), Some((101, 5)));
    assert_eq!(checkpoint(&syncs(&[(1, 20_000)]), None, 2), Some((2, 5)));
    let beyond_the_end = checkpoint(&syncs(&[(100, 10)]), None, 10_001);
    assert_eq!(beyond_the_end, Some((10_001, 5)));
    assert_eq!(checkpoint(&syncs(&[]), None, 0), Some((0, 5)));
    assert_eq!(checkpoint(&syncs(&[]), None, 7), None);
}

#[test]
fn a_checkpoint_goes_back_only_with_its_group() {
    // After a restart, compaction has left one sync.
    let syncs = syncs(&[(900, 950)]);
    let latest = Some((500, 520));
    assert_eq!(checkpoint(&syncs, latest, 500), latest);
    assert_eq!(checkpoint(&syncs, latest, 899), latest);
    assert_eq!(checkpoint(&syncs, latest, 901), Some((901, 951)));
    assert_eq!(checkpoint(&syncs, latest, 499), Some((499, 5)));
}

#[test]
fn a_late_sync_of_a_previous_owner_does_not_move_a_lagging_group() {
    let syncs = syncs(&[(100, 100), (300, 300), (200, 200), (400, 400)]);
    assert_eq!(checkpoint(&syncs, Some((150, 101)), 160), Some((150, 101)));
    assert_eq!(checkpoint(&syncs, None, 350), Some((350, 201)));
}

#[test]
fn a_recreated_source_topic_continues_after_the_old_records() {
    let syncs = syncs(&[(0, 5), (900, 905), (0, 1000), (100, 1100)]);
    assert_eq!(checkpoint(&syncs, Some((901, 906)), 50), Some((50, 1001)));
}

#[test]
fn a_checkpoint_into_a_recreated_remote_topic_is_withdrawn() {
    for pairs in [&[(400, 400), (1000, 5)][..], &[(1100, 105)]] {
        let withdrawn = checkpoint(&syncs(pairs), Some((500, 401)), 500);
        assert_eq!(withdrawn, Some((500, 5)));
    }
    // The group was ahead of the mirror, and the new topic has since grown past its checkpoint.
    let refilled = syncs(&[(1000, 1000), (1001, 5), (5000, 4004)]);
    let withdrawn = checkpoint(&refilled, Some((1200, 1001)), 1200);
    assert_eq!(withdrawn, Some((1200, 6)));
}

#[test]
fn a_sync_without_an_id_does_not_hide_that_the_remote_topic_was_recreated() {
    let [old, new] = [1, 2].map(|byte| RemoteId(ottla_client::Uuid([byte; 16])));
    let mut syncs = Syncs::default();
    syncs.add(pair((100, 110)), old);
    syncs.add(pair((299, 310)), UNKNOWN);
    syncs.add(pair((399, 400)), new);
    assert_eq!(checkpoint(&syncs, Some((300, 311)), 300), Some((300, 5)));
}

#[test]
fn a_checkpoint_with_the_same_offsets_in_another_topic_is_written_again() {
    let [old, new] = [1, 2].map(|byte| RemoteId(ottla_client::Uuid([byte; 16])));
    let mut syncs = Syncs::default();
    syncs.add(pair((299, 299)), new);
    let bounds = Bounds {
        source_end: 300,
        target: 0..=300,
        remote_id: new,
    };
    let before = Latest::stored(pair((300, 300)), old);
    let after = syncs.checkpoint(Some(before), 300, &bounds).unwrap();
    assert_eq!(after.pair, before.pair);
    assert!(!after.has_record_of(&before));
}

#[test]
fn the_repeated_records_are_a_fraction_of_the_lag() {
    let head = 2_000_000;
    let mut syncs = Syncs::default();
    for offset in (0..=head).step_by(100) {
        syncs.add(pair((offset, offset)), UNKNOWN);
    }
    assert_eq!(syncs.pairs.len(), MOST_SYNCS);
    for offset in (0..head).step_by(97) {
        let repeated = offset - syncs.translate(offset).unwrap();
        assert!(repeated <= 100 + (head - offset) / 2, "{offset}");
    }
}

#[derive(Clone, Debug)]
enum Event {
    /// Appends offsets to the source. Those that are `false` hold no record: markers, or aborted or compacted records.
    Produce(Vec<bool>),
    /// Copies records and a marker. Only those that are `true` get a sync.
    Copy(Vec<bool>),
    /// A previous owner writes the sync of an earlier record.
    LateSync(usize),
    /// An owner without transactions starts again at an earlier position.
    CopyAgain(usize),
    RecreateSource,
    RecreateTarget,
    /// The group commits any offset, or the end of the log.
    Commit(usize),
    /// The mirror starts again, and may find only the latest sync.
    Restart {
        is_compacted: bool,
    },
    Round,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        6 => vec(prop::bool::weighted(0.8), 1..80).prop_map(Event::Produce),
        8 => vec(any::<bool>(), 1..80).prop_map(Event::Copy),
        1 => any::<usize>().prop_map(Event::LateSync),
        1 => (0..50_usize).prop_map(Event::CopyAgain),
        1 => prop_oneof![Just(Event::RecreateSource), Just(Event::RecreateTarget)],
        6 => any::<usize>().prop_map(Event::Commit),
        2 => any::<bool>().prop_map(|is_compacted| Event::Restart { is_compacted }),
        8 => Just(Event::Round),
    ]
}

#[derive(Default)]
struct Model {
    source: Vec<bool>,
    /// The next source offset to copy.
    position: usize,
    /// For each offset of the target, the offset of its record in the present source topic.
    target: Vec<Option<usize>>,
    /// Whether the records have topic ids. With them, any sync may be lost.
    has_ids: bool,
    recreations: u8,
    /// Without ids, the first record in a new remote topic must get a sync.
    is_target_new: bool,
    /// Whether the target was recreated, and no round has seen its first sync yet.
    is_loss_unseen: bool,
    topic: Vec<(Pair, RemoteId)>,
    read: usize,
    syncs: Syncs,
    committed: Option<usize>,
    latest: Option<Latest>,
    /// Whether something has happened that allows the checkpoint to go back.
    may_go_back: bool,
}

fn number(index: usize) -> i64 {
    i64::try_from(index).unwrap()
}

impl Model {
    fn apply(&mut self, event: Event) {
        match event {
            Event::Produce(offsets) => self.source.extend(offsets),
            Event::Copy(synced) => self.copy(&synced),
            Event::LateSync(choice) => {
                let index = choice % self.target.len().max(1);
                if let Some(Some(offset)) = self.target.get(index) {
                    self.sync(*offset, index);
                }
            }
            Event::CopyAgain(count) => self.position = self.position.saturating_sub(count),
            Event::RecreateSource => {
                (self.source, self.position, self.committed) = (Vec::new(), 0, None);
                self.target.fill(None);
            }
            Event::RecreateTarget => {
                self.target.clear();
                self.recreations += 1;
                (self.is_target_new, self.is_loss_unseen) = (!self.has_ids, !self.has_ids);
                self.may_go_back = true;
            }
            Event::Commit(choice) => {
                let end = self.source.len();
                self.committed = Some((choice % (end + end / 4 + 1)).min(end));
            }
            Event::Restart { is_compacted } => {
                // Compaction can remove the only evidence of a loss.
                if is_compacted && !self.is_loss_unseen {
                    // A late sync that is left alone looks like a loss.
                    self.may_go_back |= !self.topic.is_sorted_by_key(|it| it.0.downstream);
                    self.topic.drain(..self.topic.len().saturating_sub(1));
                }
                (self.syncs, self.read) = (Syncs::default(), 0);
                self.latest = self.latest.map(|it| Latest::stored(it.pair, it.remote_id));
            }
            Event::Round => self.round(),
        }
    }

    fn remote_id(&self) -> RemoteId {
        let id = RemoteId(ottla_client::Uuid([self.recreations + 1; 16]));
        if self.has_ids { id } else { UNKNOWN }
    }

    fn sync(&mut self, upstream: usize, downstream: usize) {
        let pair = pair((number(upstream), number(downstream)));
        self.topic.push((pair, self.remote_id()));
    }

    fn copy(&mut self, synced: &[bool]) {
        let before = self.target.len();
        for (is_synced, offset) in synced.iter().zip(self.position..self.source.len()) {
            if self.source[offset] {
                if std::mem::take(&mut self.is_target_new) || *is_synced {
                    self.sync(offset, self.target.len());
                }
                self.target.push(Some(offset));
            }
            self.position = offset + 1;
        }
        if self.target.len() > before {
            self.target.push(None);
        }
    }

    fn round(&mut self) {
        for (sync, remote_id) in &self.topic[self.read..] {
            self.syncs.add(*sync, *remote_id);
        }
        self.read = self.topic.len();
        assert!(self.syncs.pairs.len() <= MOST_SYNCS, "T3");
        let Some(committed) = self.committed else {
            return;
        };
        let bounds = Bounds {
            source_end: number(self.source.len()),
            target: 0..=number(self.target.len()),
            remote_id: self.remote_id(),
        };
        let Some(next) = self
            .syncs
            .checkpoint(self.latest, number(committed), &bounds)
        else {
            return;
        };
        self.is_loss_unseen &= self.is_target_new;

        let (skipped, read) = self
            .target
            .split_at(next.pair.downstream.try_into().unwrap());
        for offset in skipped.iter().flatten().filter(|it| **it >= committed) {
            let is_copied_again = *offset >= self.position || read.contains(&Some(*offset));
            assert!(is_copied_again, "T1: {next:?} skips {offset}");
        }
        if let Some(before) = self.latest.replace(next)
            && next.pair.downstream < before.pair.downstream
        {
            let has_rewound = number(committed) < before.pair.upstream;
            let is_in_doubt = self.may_go_back || self.syncs.setbacks > 0;
            assert!(has_rewound || is_in_doubt, "T2: {before:?} to {next:?}");
        }
    }
}

proptest! {
    #![proptest_config(Config {
        cases: 500,
        failure_persistence: None,
        ..Config::default()
    })]

    #[test]
    fn a_group_that_fails_over_never_skips_a_record(events in vec(event(), 1..80), has_ids: bool) {
        let mut model = Model { has_ids, ..Model::default() };
        for event in events {
            model.apply(event);
        }
    }
}
