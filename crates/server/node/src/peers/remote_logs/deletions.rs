//! [`Deletions`]: removes remote segments, in the order in which they were added.
//!
//! Each gets DELETE_SEGMENT_STARTED, loses its objects, and gets DELETE_SEGMENT_FINISHED. If this broker stops in between,
//! the partition's leader or the janitor finds the segment in the catalogue, and adds it again.
//!
//! A deletion that the store refuses, as under a retention lock, is set aside, so that it holds up no other.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

use ottla_tiering::{RemoteSegment, SegmentState, StoreError, StoreRequest};
use ottla_types::{Mono, Uuid};

use super::{Caller, POLL, Turn, writer::CatalogueWriter};
use crate::{partitions::is_tiering_abandoned, remote::SharedCatalogue};

/// The number of deletions under way, as a multiple of the calls to the store. The others write their records meanwhile.
const WINDOW: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// No replica can need the segment again.
    Unneeded,
    /// This broker's own upload will never be finished. Its objects may be newer than their deletion by another broker.
    FailedUpload,
    /// An old upload is unfinished. The deletion does not start if it finishes after all.
    Abandoned,
    /// Tiering of the topic is off. The deletion does not start if it is turned on again.
    TieringOff,
}

#[derive(Debug)]
struct Deletion {
    segment: Arc<RemoteSegment>,
    reason: Reason,
    is_calling: bool,
    are_objects_gone: bool,
    failures: u32,
    not_before: Mono,
}

#[derive(Debug, Default)]
pub(super) struct Deletions {
    active: Vec<Deletion>,
    waiting: VecDeque<(Arc<RemoteSegment>, Reason)>,
    /// The deletions that have failed for another reason than an outage. They follow the waiting ones.
    refused: VecDeque<Deletion>,
    /// The end of the pause after a repeated refusal, which limits the requests however many deletions are refused.
    refused_wait_until: Mono,
    ids: BTreeSet<Uuid>,
    next_step: Option<Mono>,
}

impl Deletions {
    pub(super) fn add(&mut self, segment: Arc<RemoteSegment>, reason: Reason) {
        // A deletion that has begun may have missed the objects of the failed upload.
        if self.ids.insert(segment.id) || reason == Reason::FailedUpload {
            self.waiting.push_back((segment, reason));
            self.wake();
        }
    }

    pub(super) fn contains(&self, id: Uuid) -> bool {
        self.ids.contains(&id)
    }

    pub(super) const fn wake(&mut self) {
        self.next_step = Some(Mono(0));
    }

    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.next_step
    }

    /// Processes the store's reply. Its error is logged with the call.
    pub(super) fn deleted(&mut self, turn: &Turn<'_>, id: Uuid, error: Option<StoreError>) {
        self.wake();
        let mut active = self.active.iter_mut().enumerate();
        let Some((index, deletion)) = active.find(|(_, it)| it.is_calling && it.segment.id == id)
        else {
            return;
        };
        (deletion.is_calling, deletion.are_objects_gone) = (false, error.is_none());
        let Some(error) = error else { return };
        deletion.failures = deletion.failures.saturating_add(1);
        deletion.not_before = turn.retry_at(deletion.failures);
        if !error.reason().is_transient() {
            if deletion.failures > 1 {
                self.refused_wait_until = deletion.not_before;
            }
            self.refused.push_back(self.active.remove(index));
        }
    }

    /// The deletion that gets the next free place.
    fn admit(&mut self, now: Mono) -> Option<Deletion> {
        let new = self.waiting.pop_front().map(Deletion::new);
        let is_due = self.next_retry().is_some_and(|at| at <= now);
        new.or_else(|| self.refused.pop_front_if(|_| is_due))
    }

    /// The time from which the first refused deletion may be tried again.
    fn next_retry(&self) -> Option<Mono> {
        let first = self.refused.front()?;
        Some(first.not_before.max(self.refused_wait_until))
    }

    pub(super) fn step(
        &mut self,
        turn: &mut Turn<'_>,
        catalogue: &SharedCatalogue,
        writer: &mut CatalogueWriter,
    ) {
        let now = turn.now.mono;
        if self.next_step.is_none_or(|at| now < at) {
            return;
        }
        let mut calls = self.active.iter().filter(|it| it.is_calling).count();
        let mut unfinished = Vec::new();
        let mut active = std::mem::take(&mut self.active).into_iter();
        loop {
            let has_room = unfinished.len() < WINDOW.saturating_mul(turn.config.max_deletions);
            let admitted = || has_room.then(|| self.admit(now))?;
            let Some(mut deletion) = active.next().or_else(admitted) else {
                break;
            };
            if deletion.step(turn, catalogue, writer, &mut calls) {
                self.ids.remove(&deletion.segment.id);
            } else {
                unfinished.push(deletion);
            }
        }
        self.active = unfinished;
        let retries = self
            .active
            .iter()
            .map(|it| it.not_before)
            .chain(self.next_retry())
            .filter(|at| *at > now);
        self.next_step = retries
            .chain([now + POLL])
            .min()
            .filter(|_| !self.active.is_empty() || !self.refused.is_empty());
    }
}

impl Deletion {
    fn new((segment, reason): (Arc<RemoteSegment>, Reason)) -> Self {
        Self {
            segment,
            reason,
            is_calling: false,
            are_objects_gone: false,
            failures: 0,
            not_before: Mono(0),
        }
    }

    /// Returns whether nothing is left to do.
    fn step(
        &mut self,
        turn: &mut Turn<'_>,
        catalogue: &SharedCatalogue,
        writer: &mut CatalogueWriter,
        calls: &mut usize,
    ) -> bool {
        let segment = &self.segment;
        let id = (segment.topic_id, segment.partition);
        if self.is_calling || !catalogue.is_loaded(id) {
            return false;
        }
        match catalogue.log(id).and_then(|log| log.state(segment.id)) {
            Some(SegmentState::CopyFinished) if self.reason == Reason::Abandoned => return true,
            Some(SegmentState::CopyStarted | SegmentState::CopyFinished) => {
                if self.reason == Reason::TieringOff
                    && !(is_tiering_abandoned(turn.image, &segment.topic) && turn.may_delete())
                {
                    return true;
                }
                writer.write(turn, catalogue, segment, SegmentState::DeleteStarted);
            }
            None if self.are_objects_gone || self.reason != Reason::FailedUpload => return true,
            _ if self.are_objects_gone => {
                writer.write(turn, catalogue, segment, SegmentState::DeleteFinished)
            }
            _ if turn.now.mono >= self.not_before && *calls < turn.config.max_deletions => {
                self.is_calling = true;
                *calls += 1;
                turn.call(
                    Caller::Deletion(segment.id),
                    StoreRequest::Delete(Arc::clone(segment)),
                );
            }
            _ => {}
        }
        false
    }
}
