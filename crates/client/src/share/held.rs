//! The acknowledgement state of the records that a share consumer holds.

use std::{
    ops::RangeInclusive,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use ottla_types::{TopicPartition, Uuid};

use super::{AcknowledgeType, ShareRecords, records::Run};

/// The acknowledgement type of an offset without a record.
pub(super) const GAP: i8 = 0;

/// The acknowledgements for one partition in one request.
#[derive(Debug)]
pub(super) struct Acks {
    pub(super) partition: TopicPartition,
    pub(super) topic_id: Uuid,
    /// Offsets and their acknowledgement type, in ascending order.
    pub(super) batches: Vec<(RangeInclusive<i64>, i8)>,
    /// The offsets in `batches` that the application has acknowledged.
    pub(super) offsets: Vec<RangeInclusive<i64>>,
    /// Set if the acknowledgements fail.
    pub(super) failed: Arc<AtomicBool>,
}

impl Acks {
    pub(super) const fn id(&self) -> (Uuid, i32) {
        (self.topic_id, self.partition.partition.0)
    }

    pub(super) fn renews(&self) -> bool {
        let renew = AcknowledgeType::Renew.wire();
        self.batches.iter().any(|(_, kind)| *kind == renew)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mark {
    Open,
    Unsent(AcknowledgeType),
    Renewed,
    Done,
}

/// The acquired offsets of one partition from one response.
#[derive(Debug)]
pub(super) struct Held {
    pub(super) records: ShareRecords,
    /// For each run of `records`, the state of each of its records.
    marks: Vec<Vec<Mark>>,
    /// Offsets that the application does not see, with the type that they are acknowledged with.
    hidden: Vec<(RangeInclusive<i64>, i8)>,
    failed: Arc<AtomicBool>,
}

impl Held {
    /// `records`, and the offsets `hidden`, which are to be acknowledged with the type `kind`.
    pub(super) fn new(records: ShareRecords, hidden: &[Run], kind: i8) -> Self {
        let marks = records.runs.iter().map(|run| vec![Mark::Open; run.len()]);
        let hidden = hidden.iter().map(|run| (run.first..=run.last, kind));
        Self {
            marks: marks.collect(),
            hidden: hidden.collect(),
            records,
            failed: Arc::default(),
        }
    }

    /// Sets the acknowledgement of a record. False if the record is not held.
    pub(super) fn acknowledge(&mut self, offset: i64, kind: AcknowledgeType) -> bool {
        let mark = self.mark_mut(offset).filter(|mark| **mark != Mark::Done);
        mark.map(|mark| *mark = Mark::Unsent(kind)).is_some()
    }

    fn mark_mut(&mut self, offset: i64) -> Option<&mut Mark> {
        let runs = &self.records.runs;
        let index = runs.partition_point(|run| run.last < offset);
        let within = usize::try_from(offset.checked_sub(runs.get(index)?.first)?).ok()?;
        self.marks.get_mut(index)?.get_mut(within)
    }

    pub(super) fn accept_open(&mut self) {
        for mark in self.marks.iter_mut().flatten() {
            if *mark == Mark::Open {
                *mark = Mark::Unsent(AcknowledgeType::Accept);
            }
        }
    }

    pub(super) fn has_open(&self) -> bool {
        self.marks.iter().flatten().any(|mark| *mark == Mark::Open)
    }

    pub(super) fn has_renewals(&self) -> bool {
        let renews =
            |mark: &Mark| matches!(mark, Mark::Renewed | Mark::Unsent(AcknowledgeType::Renew));
        self.marks.iter().flatten().any(renews)
    }

    /// Takes out the acknowledgements that have not been sent.
    pub(super) fn take_acks(&mut self) -> Option<Acks> {
        let mut batches: Vec<(RangeInclusive<i64>, i8)> = Vec::new();
        for (run, marks) in self.records.runs.iter().zip(&mut self.marks) {
            for (offset, mark) in (run.first..=run.last).zip(marks) {
                let Mark::Unsent(kind) = *mark else {
                    continue;
                };
                *mark = match kind {
                    AcknowledgeType::Renew => Mark::Renewed,
                    _ => Mark::Done,
                };
                match batches.last_mut() {
                    Some((range, last)) if *last == kind.wire() && *range.end() == offset - 1 => {
                        *range = *range.start()..=offset;
                    }
                    _ => batches.push((offset..=offset, kind.wire())),
                }
            }
        }
        let offsets = batches.iter().map(|(range, _)| range.clone()).collect();
        batches.append(&mut self.hidden);
        batches.sort_by_key(|(range, _)| *range.start());
        (!batches.is_empty()).then(|| Acks {
            partition: self.records.partition().clone(),
            topic_id: self.records.topic_id(),
            batches,
            offsets,
            failed: Arc::clone(&self.failed),
        })
    }

    /// The records whose locks were renewed, to be returned again. `None` if there are none, or if
    /// an acknowledgement has failed, so that the locks may be gone.
    pub(super) fn into_renewed(mut self) -> Option<Self> {
        let mut renewed = Vec::new();
        for (run, marks) in self.records.runs.iter().zip(&self.marks) {
            let offsets = (run.first..=run.last).zip(marks);
            let offsets = offsets.filter(|(_, mark)| **mark == Mark::Renewed);
            renewed.extend(offsets.map(|(offset, _)| Run {
                first: offset,
                last: offset,
                ..*run
            }));
        }
        if renewed.is_empty() || self.failed.load(Ordering::Acquire) {
            return None;
        }
        self.records.runs = renewed;
        Some(Self::new(self.records, &[], GAP))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held() -> Held {
        let run = |first, last| Run {
            first,
            last,
            delivery_count: 1,
        };
        let mut records =
            ShareRecords::new(TopicPartition::new("t", 0), Uuid::ZERO, [].to_vec().into());
        records.runs = vec![run(0, 2), run(4, 5)];
        Held::new(records, &[run(3, 3)], GAP)
    }

    #[test]
    fn acknowledgements_are_merged_ordered_and_sent_once() {
        let mut held = held();
        assert!(held.acknowledge(2, AcknowledgeType::Reject));
        for missing in [-1, 3, 6] {
            assert!(!held.acknowledge(missing, AcknowledgeType::Accept));
        }
        held.accept_open();
        let acks = held.take_acks().expect("some");
        assert_eq!(
            acks.batches,
            [(0..=1, 1), (2..=2, 3), (3..=3, 0), (4..=5, 1)]
        );
        assert_eq!(acks.offsets, [0..=1, 2..=2, 4..=5]);
        assert!(held.take_acks().is_none());
        assert!(!held.acknowledge(2, AcknowledgeType::Accept));
    }

    #[test]
    fn renewed_records_return_unless_the_renewal_failed() {
        for fails in [false, true] {
            let mut held = held();
            held.acknowledge(4, AcknowledgeType::Renew);
            held.accept_open();
            let acks = held.take_acks().expect("some");
            acks.failed.store(fails, Ordering::Release);
            let again = held.into_renewed();
            let offsets = again.map(|held| held.records.offsets().collect::<Vec<_>>());
            assert_eq!(offsets, (!fails).then(|| vec![4]));
        }
    }
}
