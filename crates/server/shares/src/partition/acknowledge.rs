//! How members acknowledge records, and which acknowledgements are refused.

use std::{ops::Range, sync::Arc};

use ottla_types::{ErrorCode, Mono, Offset, RequestToken, Saturate};

use super::{
    DeadLetterCause, PartitionOutput, SharePartition,
    in_flight::{Lock, Outcome, RecordState},
};

/// AcknowledgementBatch of a ShareFetch or ShareAcknowledge request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcknowledgementBatch {
    /// First offset.
    pub first_offset: Offset,
    /// Last offset.
    pub last_offset: Offset,
    /// AcknowledgeTypes: one for all records, or one for each. 0 gap, 1 accept, 2 release, 3 reject, 4 renew.
    pub types: Vec<i8>,
}

/// A member's acknowledgements for one share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acknowledge {
    /// Returned with the answer.
    pub token: RequestToken,
    /// The member.
    pub member: Arc<str>,
    /// The batches. All are carried out, or none.
    pub batches: Vec<AcknowledgementBatch>,
    /// IsRenewAck of the request: whether it may renew locks.
    pub is_renewal: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AcknowledgeType {
    Gap,
    Accept,
    Release,
    Reject,
    Renew,
}

impl AcknowledgeType {
    const fn new(number: i8) -> Option<Self> {
        Some(match number {
            0 => Self::Gap,
            1 => Self::Accept,
            2 => Self::Release,
            3 => Self::Reject,
            4 => Self::Renew,
            _ => return None,
        })
    }
}

/// Consecutive records with the same acknowledgement.
type Decision = (Range<Offset>, AcknowledgeType);

impl SharePartition {
    /// Handles acknowledgements. [`poll_output`](Self::poll_output) returns the answer, usually after the
    /// decisions are stored.
    pub fn acknowledge(&mut self, now: Mono, request: &Acknowledge) {
        let token = request.token;
        let decisions = match self.check(request) {
            Ok(decisions) => decisions,
            Err(code) => return self.answer(token, code),
        };
        let until = now + self.config.record_lock_duration;
        let mut is_stored = true;
        let rejected = self.given_up(DeadLetterCause::Rejected);
        let released = if self.queue.has_backoff() {
            Outcome::Retry(now)
        } else {
            Outcome::Available
        };
        let at_limit = self.given_up(DeadLetterCause::DeliveryLimit);
        for (range, kind) in decisions {
            let limit = self.config.delivery_count_limit;
            self.records.update(range.clone(), |record| {
                let RecordState::Acquired(lock) = &mut record.state else {
                    return;
                };
                let decision = match kind {
                    AcknowledgeType::Renew => {
                        lock.until = until;
                        return;
                    }
                    AcknowledgeType::Accept => Outcome::Acknowledged,
                    AcknowledgeType::Gap => Outcome::Archived,
                    AcknowledgeType::Reject => rejected,
                    AcknowledgeType::Release if record.delivery_count >= limit => at_limit,
                    AcknowledgeType::Release => released,
                };
                record.state = RecordState::Storing(lock.clone(), decision);
            });
            if kind != AcknowledgeType::Renew {
                self.next.ranges.push(range);
                is_stored = false;
            }
        }
        if is_stored {
            return self.answer(token, ErrorCode::NONE);
        }
        self.next.waiting.push(token);
        self.write_due = true;
        self.write_state();
    }

    pub(super) fn answer(&mut self, token: RequestToken, code: ErrorCode) {
        let answer = PartitionOutput::Acknowledged { token, code };
        self.outputs.push_back(answer);
    }

    /// Checks a whole request, and returns its decisions about records that are still in flight.
    fn check(&self, request: &Acknowledge) -> Result<Vec<Decision>, ErrorCode> {
        if self.is_closed {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let mut decisions = Vec::new();
        let mut previous = None;
        let mut is_repeated = false;
        for batch in &request.batches {
            let (first, last) = (batch.first_offset, batch.last_offset);
            let is_falling = previous.is_some_and(|previous| first < previous);
            if first > last || is_falling || last >= self.records.end() {
                return Err(ErrorCode::INVALID_REQUEST);
            }
            is_repeated |= previous == Some(first) && first >= self.records.start();
            previous = Some(last);
            self.decisions(batch, request.is_renewal, &mut decisions)?;
        }
        let may_renew = self.config.renew_acknowledge_enable;
        let is_held = |(range, kind): &Decision| {
            let mut records = self.records.iter(range.clone());
            (may_renew || *kind != AcknowledgeType::Renew)
                && records.all(|(_, record)| {
                    matches!(&record.state, RecordState::Acquired(Lock { member, .. }) if *member == request.member)
                })
        };
        if is_repeated || !decisions.iter().all(is_held) {
            return Err(ErrorCode::INVALID_RECORD_STATE);
        }
        Ok(decisions)
    }

    /// Adds the decisions of one batch, without those about records below the start offset.
    fn decisions(
        &self,
        batch: &AcknowledgementBatch,
        is_renewal: bool,
        decisions: &mut Vec<Decision>,
    ) -> Result<(), ErrorCode> {
        let (first, end) = (batch.first_offset, batch.last_offset.next());
        let is_each = i64::try_from(batch.types.len()) == Ok(end.0.saturating_sub(first.0));
        if batch.types.len() != 1 && !is_each {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let mut begin = first;
        for equal in batch.types.chunk_by(|a, b| a == b) {
            let kind = AcknowledgeType::new(equal[0]);
            let kind = kind.filter(|kind| is_renewal || *kind != AcknowledgeType::Renew);
            let kind = kind.ok_or(ErrorCode::INVALID_REQUEST)?;
            let next = if is_each {
                begin.plus(equal.len().saturate())
            } else {
                end
            };
            let range = begin.max(self.records.start())..next;
            if !range.is_empty() {
                decisions.push((range, kind));
            }
            begin = next;
        }
        Ok(())
    }
}
