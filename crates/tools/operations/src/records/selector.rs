//! Applies a scan's filter to a record, and copies the record if it matches.

use std::ops::Range;

use super::{
    ahead::{Ahead, Shown, Weighed},
    decoding::{Lazy, Needed, Schemas},
    filter::Filter,
    query::Seen,
    record::{Borrowed, Keep, Marks, Record},
    unexamined::Reason,
};

pub(super) struct Selector {
    pub(super) filter: Filter,
    pub(super) schemas: Option<Schemas>,
    pub(super) keep: Keep,
}

/// The result for one record.
pub(super) struct Selection {
    /// A copy of the record, if it matches.
    pub(super) copy: Result<Option<Box<Record>>, Reason>,
    pub(super) seen: Seen,
}

impl Selector {
    /// Whether selecting a record can take far longer than fetching it.
    pub(super) fn is_costly(&self) -> bool {
        self.filter.query().is_some() || self.schemas.as_ref().is_some_and(Schemas::decodes)
    }

    /// A schema that has to be loaded before `record` is selected.
    pub(super) fn missing_schema(&self, record: &Borrowed<'_>) -> Option<Needed> {
        let schemas = (self.schemas.as_ref()).filter(|_| self.filter.is_in_time(&record.view));
        schemas?.missing(&record.view)
    }

    pub(super) fn select(&self, record: Borrowed<'_>, partition: i32) -> Selection {
        let lazy = Lazy::new(&record.view, self.schemas.as_ref());
        let mut seen = Seen::default();
        let matches = self.filter.matches(&lazy, &mut seen);
        let copy = matches.map(|it| it.then(|| self.copy(record, partition, lazy)));
        Selection { copy, seen }
    }

    /// Selects the records at `offsets` on all cores, until their copies weigh `max_weight`.
    pub(super) fn select_ahead(
        &self,
        batches: &[Shown<'_>],
        partition: i32,
        offsets: Range<i64>,
        max_weight: usize,
    ) -> Ahead<Selection> {
        Ahead::compute(batches, offsets, max_weight, |record| {
            let is_ready = self.missing_schema(&record).is_none();
            let result = is_ready.then(|| self.select(record, partition))?;
            let weight = result.copy.iter().flatten().map(|it| it.weight()).sum();
            Some(Weighed { result, weight })
        })
    }

    fn copy(&self, borrowed: Borrowed<'_>, partition: i32, lazy: Lazy<'_>) -> Box<Record> {
        let mut record = Box::new(borrowed.to_record(partition, self.keep));
        (record.decoded_key, record.decoded_value) = lazy.finish();
        if self.keep == Keep::Preview {
            let value = match &record.decoded_value {
                Some(Ok(decoded)) => Some(decoded.text.as_bytes()),
                _ => borrowed.view.value,
            };
            if let Some(value) = value {
                record.marks = Marks::new(value, self.filter.marks_in_value(value));
            }
            record.clip_decoded();
        }
        record
    }
}
