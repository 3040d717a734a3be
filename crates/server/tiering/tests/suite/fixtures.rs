//! Descriptions of segments, and catalogues that hold them.

use std::ops::Range;

use ottla_tiering::{
    Catalogue, Change, History, RemoteLog, RemoteSegment, SegmentState, Span, started_record,
    update_record,
};
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, SplitMix64, Uuid, WallMs};

pub(crate) const TOPIC: Uuid = Uuid([7; 16]);

/// Seeded random numbers.
pub(crate) struct Random(SplitMix64);

impl Random {
    #[expect(clippy::print_stdout, reason = "the last seed is the one that failed")]
    pub(crate) fn new(seed: u64) -> Self {
        println!("seed {seed}");
        Self(SplitMix64::new(seed))
    }

    pub(crate) fn below(&mut self, end: i64) -> i64 {
        self.0.below(end.cast_unsigned()).cast_signed()
    }

    pub(crate) fn index(&mut self, length: usize) -> usize {
        self.below(length.try_into().unwrap()).try_into().unwrap()
    }

    pub(crate) fn one_in(&mut self, count: i64) -> bool {
        self.below(count) == 0
    }
}

pub(crate) fn epochs(entries: &[(i32, i64)]) -> Vec<(LeaderEpoch, Offset)> {
    (entries.iter().map(|e| (LeaderEpoch(e.0), Offset(e.1)))).collect()
}

pub(crate) fn history(entries: &[(i32, i64)], log_end: i64) -> History {
    History::new(epochs(entries), Offset(log_end))
}

/// A segment with 10 bytes for each offset, whose largest timestamp is the end of `offsets`.
pub(crate) fn segment(id: i64, offsets: Range<i64>, entries: &[(i32, i64)]) -> RemoteSegment {
    let id = Uuid(i128::from(id).to_be_bytes());
    let mut segment = RemoteSegment::new("orders".into(), TOPIC, PartitionIndex(0), id);
    segment.start_offset = Offset(offsets.start);
    segment.end_offset = Offset(offsets.end - 1);
    segment.max_timestamp = WallMs(offsets.end);
    segment.size = (offsets.end - offsets.start).unsigned_abs() * 10;
    segment.epochs = epochs(entries);
    segment
}

pub(crate) fn id_of(segment: &RemoteSegment) -> i64 {
    i128::from_be_bytes(segment.id.0).try_into().unwrap()
}

/// Applies the record that moves `segment` to `state`.
pub(crate) fn step(
    catalogue: &mut Catalogue,
    segment: &RemoteSegment,
    state: SegmentState,
) -> Option<Change> {
    let value = match state {
        SegmentState::CopyStarted => started_record(segment),
        _ => update_record(segment, state, BrokerId(1), WallMs(0)),
    };
    catalogue.apply(&value.unwrap()).unwrap()
}

/// A catalogue in which all `segments` have finished.
pub(crate) fn uploaded(segments: impl IntoIterator<Item = RemoteSegment>) -> Catalogue {
    let mut catalogue = Catalogue::default();
    for segment in segments {
        step(&mut catalogue, &segment, SegmentState::CopyStarted).unwrap();
        step(&mut catalogue, &segment, SegmentState::CopyFinished).unwrap();
    }
    catalogue
}

pub(crate) fn log_of(catalogue: &Catalogue) -> &RemoteLog {
    catalogue.partition(TOPIC, PartitionIndex(0)).unwrap()
}

/// The id and the offsets of each span.
pub(crate) fn outline(spans: impl IntoIterator<Item = Span>) -> Vec<(i64, Range<i64>)> {
    let outline = |s: Span| (id_of(&s.segment), s.offsets.start.0..s.offsets.end.0);
    spans.into_iter().map(outline).collect()
}

pub(crate) fn from_hex(text: &str) -> Vec<u8> {
    let digits: Vec<_> = text.chars().filter(|c| !c.is_whitespace()).collect();
    let byte = |pair: &[char]| u8::from_str_radix(&String::from_iter(pair), 16).unwrap();
    digits.chunks(2).map(byte).collect()
}
