//! The offsets that a copy lacks because its source has lost them.

use std::ops::Range;

use super::{Partition, Round};
use crate::{
    Cause, Position, Problem,
    copy::{
        gaps::GapFacts,
        holes::{begins_with_stand_in, blanks},
    },
    store::{Fact, Records, Value},
};

impl Partition {
    /// The offsets that `fetched` lacks because the source has lost them, unless they are stored as lost.
    ///
    /// The source's stand-ins end only the transactions that were open before a hole. So a copy that has records from within
    /// it skips them, and aborts all its open transactions.
    pub(super) fn pass_holes(
        &mut self,
        at: Position,
        fetched: &[u8],
        facts: &GapFacts,
        records: &Records,
    ) -> Result<Vec<Range<i64>>, Problem> {
        let Some(holes) = &facts.holes else {
            return Ok(Vec::new());
        };
        let holes = holes.get(&self.index()).map_or(&[][..], Vec::as_slice);
        let (tail, open) = (self.tail(at), self.replica.open_transactions());
        let mut lost = Vec::new();
        for blank in blanks(fetched, tail.from) {
            lost.extend(holes.iter().filter_map(|it| blank.within(it)));
        }
        let has_lost_records = |hole: &Range<i64>| {
            hole.start < at.end
                && self.after_losses(hole.start, records) == hole.start
                && open.iter().any(|it| it.first_offset < hole.end)
        };
        if let Some(first) = lost.first().filter(|it| it.start == tail.from)
            && tail.deleted_to.is_none()
            && holes.iter().any(has_lost_records)
            && !self.skip_lost(at, self.after_losses(first.end, records))
        {
            let text = format!(
                "The source has lost offsets {} to {} before they were copied, and with them the outcome of open \
                 transactions. --recover copies the topic again. --recover --accept-loss aborts them, and continues.",
                first.start,
                first.end - 1
            );
            return Err(Problem::new(Cause::NoRoom, text));
        }
        for it in &mut lost {
            it.start = self.after_losses(it.start, records);
        }
        lost.retain(|it| !it.is_empty());
        Ok(lost)
    }

    /// Whether `fetched` begins with a stand-in because the source has lost the record at `offset`.
    pub(super) fn is_lost_at_source(
        &self,
        offset: i64,
        fetched: &[u8],
        gap: Option<&Result<GapFacts, Problem>>,
    ) -> Result<bool, Problem> {
        let Some(facts) = gap.filter(|_| begins_with_stand_in(fetched)) else {
            return Ok(false);
        };
        let holes = facts.as_ref().map_err(Clone::clone)?.holes.as_ref();
        let holes = holes.and_then(|it| it.get(&self.index()));
        Ok(holes.into_iter().flatten().any(|it| it.contains(&offset)))
    }

    /// Stores the losses among `offsets` of a source that is a copy itself.
    pub(super) fn inherit_losses(
        &self,
        facts: &GapFacts,
        offsets: Range<i64>,
        round: &mut Round<'_>,
    ) {
        for &(start, end) in facts.lost.get(&self.index()).into_iter().flatten() {
            let (start, end) = (start.max(offsets.start), end.min(offsets.end));
            if start < end {
                let lost = Fact::Lost(self.index(), start);
                (round.changes).push(self.binding.fact(lost, Some(Value::Lost(end))));
            }
        }
    }
}
