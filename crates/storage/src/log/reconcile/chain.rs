//! Chooses the files that make up the log.
//!
//! Of two files that overlap, the earlier one stays, unless the evidence shows that the later one has replaced it. If they share a
//! batch, they are parts of one history, and the log gets the batches of both.

use super::{Case, Lines, Move, Owner, Plan, Source, Unread};
use crate::{fs::Reason, log::segment_list::file::ListEntry};

/// The relation of a file to the last one of the chain.
enum Verdict {
    Follows,
    /// It has the last batch of the chain, and continues at this position with this offset.
    Continues(u64, i64),
    /// The chain has its offsets, or compaction has removed them.
    Covered,
    /// It belongs to another history, such as that of a deleted topic with the same name.
    Foreign,
    /// The last file of the chain belongs to another history.
    Replaces,
    /// The file is an intact copy of the chain's last file, which has lost batches before its end.
    Completes,
}

impl Case<'_> {
    /// A plan without moves means that all files are segments, and follow each other.
    pub(super) fn choose_chain(self) -> Result<Plan, Unread> {
        if let Some(swap) = self.files.iter().position(|it| it.source == Source::Swap) {
            return self.settle_swap(swap);
        }
        let (mut plan, mut chain) = (Plan::default(), Vec::<usize>::new());
        for (index, file) in self.files.iter().enumerate() {
            let verdict = loop {
                match chain.last() {
                    Some(&last) => match self.judge(last, index)? {
                        verdict @ (Verdict::Replaces | Verdict::Completes) => {
                            chain.pop();
                            self.displace(&mut plan, last, matches!(verdict, Verdict::Replaces));
                        }
                        verdict => break verdict,
                    },
                    None if self.has_expired(index) => break Verdict::Covered,
                    None => break Verdict::Follows,
                }
            };
            match verdict {
                Verdict::Follows if file.source == Source::Loose => {
                    return self.install_loose(plan, chain.last().copied(), index);
                }
                Verdict::Follows | Verdict::Replaces | Verdict::Completes => chain.push(index),
                Verdict::Continues(position, base) => {
                    plan.moves.push(Move::CopyTail(index, position, base));
                    self.displace(&mut plan, index, false);
                    return Ok(plan);
                }
                Verdict::Covered => self.displace(&mut plan, index, false),
                Verdict::Foreign => self.displace(&mut plan, index, true),
            }
        }
        // Retention would delete the segments before the log start, which may be that of another topic with the same name.
        let start = self.claims.log_start;
        if !self.claims.is_start_confirmed {
            let passed = chain
                .windows(2)
                .filter(|it| self.files[it[1]].base <= start);
            let passed = passed.filter(|it| self.files[it[0]].len > 0);
            plan.moves
                .extend(passed.map(|it| Move::SetAside(it[0], Some(start))));
        }
        Ok(plan)
    }

    /// Whether a file is a loose one before the first segment, listed or present, so that retention has removed its records.
    fn has_expired(self, index: usize) -> bool {
        let file = &self.files[index];
        let first = self.files.iter().find(|it| it.source == Source::Segment);
        file.source == Source::Loose
            && first.is_some_and(|it| file.base < it.base)
            && self.line(file.base).is_none()
    }

    fn judge(self, last: usize, next: usize) -> Result<Verdict, Unread> {
        let (earlier, later) = (&self.files[last], &self.files[next]);
        let listed = self.listed(last);
        if earlier.base == later.base && self.run(last)?.end == earlier.base {
            return Ok(Verdict::Replaces);
        }
        let is_after = listed.is_some_and(|it| it.next <= later.base);
        if is_after || !self.overlaps(last, next)? {
            // Compaction gives its output the time of the last segment that it has merged.
            let is_merged = listed.is_some_and(|it| it.is_compacted && !is_after)
                && (later.modified_ms <= earlier.modified_ms || later.source == Source::Loose);
            return Ok(match is_merged {
                true => Verdict::Covered,
                false if self.is_left_behind(last, next)? => Verdict::Foreign,
                false
                    if later.source == Source::Loose
                        && self.run(next)?.last_epoch < self.run(last)?.last_epoch =>
                {
                    Verdict::Foreign
                }
                false => Verdict::Follows,
            });
        }
        if later.len == 0 {
            return Ok(Verdict::Covered);
        }
        // A file is searched for the last batches of the files that were read before it.
        self.run(next)?;
        let (first, second) = (self.whole_run(last)?, self.whole_run(next)?);
        let reach = listed.map_or(first.end, |it| it.next);
        let is_fuller_copy = later.source == Source::Loose
            && (later.base, second.end) == (earlier.base, first.end)
            && later.len > earlier.len
            && self.line(earlier.base).is_some_and(|it| it.is_short)
            && (self.claims.is_compacted || !second.is_sparse);
        Ok(match second.joints.iter().find(|it| it.0 == first.end) {
            Some(&(end, position)) if reach < second.end => Verdict::Continues(position, end),
            Some(_) if is_fuller_copy => Verdict::Completes,
            Some(_) => Verdict::Covered,
            None if first.joints.iter().any(|it| it.0 == second.end) && second.end < first.end => {
                Verdict::Covered
            }
            None if later.source == Source::Segment && self.replaces(last, next)? => {
                Verdict::Replaces
            }
            None if listed.is_some_and(|it| it.is_compacted) && second.end <= reach => {
                Verdict::Covered
            }
            None => Verdict::Foreign,
        })
    }

    /// Whether a file has batches from the base offset of the `next` one on. If only its last batch says so, the base offset of that
    /// batch may be damaged, and must not displace a segment.
    fn overlaps(self, last: usize, next: usize) -> Result<bool, Unread> {
        let (first, later) = (self.run(last)?, &self.files[next]);
        if first.end <= later.base || later.base < first.firm_end || later.source == Source::Loose {
            return Ok(later.base < first.end);
        }
        let second = self.whole_run(next)?;
        Ok(second.joints.iter().any(|it| it.0 == first.end)
            || self.claims.is_compacted && later.len > 0 && second.newest_ms < first.newest_ms)
    }

    /// Whether the file `next` is the current one of two that contradict each other.
    fn replaces(self, last: usize, next: usize) -> Result<bool, Unread> {
        let (first, second) = (self.whole_run(last)?, self.whole_run(next)?);
        let is_named = |index: usize| {
            let (base, lines) = (self.files[index].base, self.claims.list);
            lines.is_some_and(|it| it.values().any(|it| it.base == base || it.next == base))
        };
        Ok(if self.stored_end() == Some(first.end) {
            false
        } else if self.stored_end() == Some(second.end) && first.newest_ms < second.newest_ms {
            true
        } else if self.listed(last).is_some() || self.is_older(next, last)? {
            false
        } else {
            is_named(next) && !is_named(last) || self.is_older(last, next)?
        })
    }

    /// Whether a file after the stored end of the log is older than the file before it, so that it cannot continue that one.
    fn is_left_behind(self, last: usize, next: usize) -> Result<bool, Unread> {
        let (earlier, later) = (&self.files[last], &self.files[next]);
        let Some(end) = self.stored_end().filter(|it| *it <= later.base) else {
            return Ok(false);
        };
        if later.modified_ms >= earlier.modified_ms {
            return Ok(false);
        }
        let last_end = self.run(last)?.end;
        let is_separate = last_end < later.base || later.len > 0;
        Ok(end <= last_end && is_separate && self.is_older(next, last)?)
    }

    /// Whether both a file and its records are older than the `other` file. A copy can change the one, and a producer the other.
    fn is_older(self, index: usize, other: usize) -> Result<bool, Unread> {
        let (file, newer) = (&self.files[index], &self.files[other]);
        Ok(file.modified_ms < newer.modified_ms
            && (file.len == 0
                || newer.len == 0
                || self.whole_run(index)?.newest_ms < self.whole_run(other)?.newest_ms))
    }

    /// Takes a file out of the log. The lines that name a segment with other batches than the log's are outdated.
    fn displace(self, plan: &mut Plan, index: usize, is_foreign: bool) {
        let file = &self.files[index];
        plan.moves.push(match file.len {
            0 => Move::Remove(index, Reason::NoValidBatch),
            _ => Move::SetAside(index, is_foreign.then_some(file.base)),
        });
        let names = |it: &ListEntry| it.base == file.base || it.next == file.base;
        let is_outdated = file.source == Source::Segment && (is_foreign || file.len > 0);
        if is_outdated && self.claims.list.is_some_and(|it| it.values().any(names)) {
            let lines = plan.list.get_or_insert_with(|| self.lines());
            lines.retain(|_, it| !names(it));
        }
    }

    /// Makes a loose file the segment after `last`. Its batches were durable, so a gap before them is a hole.
    fn install_loose(
        self,
        mut plan: Plan,
        last: Option<usize>,
        index: usize,
    ) -> Result<Plan, Unread> {
        let base = self.files[index].base;
        if let Some(last) = last.filter(|it| self.listed(*it).is_none())
            && self.claims.owner != Owner::Caller
            && self.run(last)?.end < base
        {
            let line = ListEntry {
                next: base,
                is_short: true,
                size: self.files[last].len,
                ..ListEntry::start(self.files[last].base)
            };
            let lines = plan.list.get_or_insert_with(|| self.lines());
            lines.entry(line.base).or_insert(line);
        }
        plan.moves.push(Move::Install(index));
        plan.changed.push(base);
        Ok(plan)
    }

    /// Finishes the replacement of segments by a `.swap` file, unless a copy has brought that file back after a later one.
    fn settle_swap(self, swap: usize) -> Result<Plan, Unread> {
        let (file, mut plan) = (&self.files[swap], Plan::default());
        let segments =
            || (0..self.files.len()).filter(|it| self.files[*it].source == Source::Segment);
        let old = segments().find(|it| self.files[*it].base == file.base);
        let confirmation = self.line(file.base).filter(|it| {
            it.size == file.len
                && (it.is_replacing || old.is_none_or(|old| self.files[old].len != file.len))
        });
        let swap_end = self.whole_run(swap)?.end;
        if let Some(old) = old.filter(|_| confirmation.is_none()) {
            let is_newer = self.listed(old).is_some_and(|it| it.is_compacted)
                && self.files[old].modified_ms > file.modified_ms;
            if is_newer || self.whole_run(old)?.firm_end > swap_end || self.is_older(swap, old)? {
                self.displace(&mut plan, swap, false);
                return Ok(plan);
            }
        }
        // Without the list, the last batch tells which segments are replaced, as in Apache Kafka.
        let end = confirmation.map_or(swap_end, |it| it.next);
        let replaced = file.base..end.max(file.base.saturating_add(1));
        for index in segments().filter(|it| replaced.contains(&self.files[*it].base)) {
            plan.moves.push(match confirmation {
                Some(_) => Move::Remove(index, Reason::Compaction),
                None if self.files[index].len == 0 => Move::Remove(index, Reason::NoValidBatch),
                None => Move::SetAside(index, None),
            });
        }
        plan.moves.push(Move::Install(swap));
        if let Some(line) = self.line(file.base).filter(|it| !it.is_replacing) {
            let mut lines: Lines = self.lines();
            lines.retain(|base, _| !replaced.contains(base));
            let line = ListEntry {
                size: confirmation.map_or(line.size, |_| file.len),
                next: line.next.max(end),
                is_replacing: true,
                ..*line
            };
            lines.insert(file.base, line);
            plan.list = Some(lines);
        }
        Ok(plan)
    }
}
