//! The producer ids that this broker can assign, from blocks that it gets from the controller.
//!
//! I1  each id is assigned once: blocks do not overlap, and a block is used from its start
//! I2  no id below the floor of a restore is assigned, since producers of the lost cluster may still have it
//! I3  a broker with a backup assigns no id before the cluster has a floor, since a restore may be yet to come

use std::{
    collections::VecDeque,
    sync::atomic::{AtomicBool, AtomicI64, Ordering},
};

use ottla_metadata::{Image, Refusal, commands::ProducerIdBlock, state::ConfigKind};
use ottla_types::{ProducerId, system_topics::PRODUCER_ID_FLOOR};
use parking_lot::Mutex;
use tracing::{info, warn};

/// The next block is requested when fewer ids are left.
const FEW: i64 = 100;

#[derive(Debug, Default)]
pub(crate) struct ProducerIds {
    /// Unused ids, as ranges `[next, end)`.
    blocks: Mutex<VecDeque<(i64, i64)>>,
    /// The lowest id that may be assigned. Changed only with the lock of `blocks`.
    floor: AtomicI64,
    /// Whether the metadata has the setting of the floor.
    has_floor: AtomicBool,
    /// Whether ids are assigned only with that setting (I3).
    needs_floor: AtomicBool,
    /// Whether a block was requested that has not arrived.
    is_requested: AtomicBool,
    /// Whether the last request for a block has failed.
    has_failed: AtomicBool,
}

impl ProducerIds {
    pub(crate) fn set_needs_floor(&self, needs_floor: bool) {
        self.needs_floor.store(needs_floor, Ordering::Release);
    }

    /// Whether no id may be assigned yet (I3).
    pub(crate) fn awaits_floor(&self) -> bool {
        self.needs_floor.load(Ordering::Acquire) && !self.has_floor.load(Ordering::Acquire)
    }

    /// Whether another cluster may have assigned `id` too.
    pub(crate) fn may_be_shared(&self, id: ProducerId) -> bool {
        (0..self.floor.load(Ordering::Relaxed)).contains(&id.0)
    }

    /// The next unused id. `None` if a new block or the floor is needed.
    pub(crate) fn take(&self) -> Option<ProducerId> {
        if self.awaits_floor() {
            return None;
        }
        take_first(&mut self.blocks.lock())
    }

    /// Adds a block and takes the next unused id. `None` if the floor has passed the block since its allocation.
    pub(crate) fn add_and_take(&self, block: ProducerIdBlock) -> Option<ProducerId> {
        let mut blocks = self.blocks.lock();
        self.add(&mut blocks, block);
        take_first(&mut blocks)
    }

    fn add(&self, blocks: &mut VecDeque<(i64, i64)>, block: ProducerIdBlock) {
        if block.first.0 >= self.floor.load(Ordering::Relaxed) {
            let end = block.first.0.saturating_add(i64::from(block.len));
            blocks.push_back((block.first.0, end));
        }
    }

    /// Drops the blocks below the floor in `image` (I2).
    pub(crate) fn follow(&self, image: &Image) {
        let floor = image
            .configs()
            .value(ConfigKind::BROKER, "", PRODUCER_ID_FLOOR);
        let is_set = floor.is_some();
        let floor = floor.and_then(|it| it.trim().parse().ok());
        // A controller that does not know the setting would never allocate a usable block.
        if let Some(floor) = floor.filter(|it| *it <= image.producer_ids().next().0) {
            self.set_floor(floor);
        }
        self.has_floor.fetch_or(is_set, Ordering::AcqRel);
    }

    fn set_floor(&self, floor: i64) {
        let mut blocks = self.blocks.lock();
        self.floor.store(floor, Ordering::Relaxed);
        blocks.retain(|(next, _)| *next >= floor);
    }

    /// Whether the caller has to request a block: few ids are left, and none is requested yet.
    pub(crate) fn must_request(&self) -> bool {
        let left: i64 = self
            .blocks
            .lock()
            .iter()
            .map(|(next, end)| end - next)
            .sum();
        left < FEW && !self.is_requested.swap(true, Ordering::AcqRel)
    }

    /// Whether the last request for a block has failed.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Acquire)
    }

    /// Notes a failed request for a block.
    pub(crate) fn failed(&self, refusal: &Refusal) {
        if !self.has_failed.swap(true, Ordering::AcqRel) {
            warn!(
                "The controller did not allocate producer ids: {}. New idempotent and transactional producers \
                 wait when none are left. Check the controller quorum.",
                refusal.code
            );
        }
    }

    /// Processes the outcome of the request that followed [`Self::must_request`].
    pub(crate) fn received(&self, outcome: Result<&ProducerIdBlock, &Refusal>) {
        match outcome {
            Ok(block) => {
                self.add(&mut self.blocks.lock(), *block);
                if self.has_failed.swap(false, Ordering::AcqRel) {
                    info!("The controller allocates producer ids again.");
                }
            }
            Err(refusal) => self.failed(refusal),
        }
        self.is_requested.store(false, Ordering::Release);
    }
}

fn take_first(blocks: &mut VecDeque<(i64, i64)>) -> Option<ProducerId> {
    while let Some((next, end)) = blocks.front_mut() {
        if next < end {
            let id = ProducerId(*next);
            *next += 1;
            return Some(id);
        }
        blocks.pop_front();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hands_out_each_id_once() {
        let ids = ProducerIds::default();
        assert_eq!(ids.take(), None);
        let block = |first| ProducerIdBlock {
            first: ProducerId(first),
            len: 2,
        };
        assert_eq!(ids.add_and_take(block(0)), Some(ProducerId(0)));
        assert_eq!(ids.add_and_take(block(1000)), Some(ProducerId(1)));
        assert_eq!(ids.take(), Some(ProducerId(1000)));
        assert_eq!(ids.take(), Some(ProducerId(1001)));
        assert_eq!(ids.take(), None);
    }

    #[test]
    fn a_floor_drops_held_and_late_blocks() {
        let ids = ProducerIds::default();
        let block = |first| ProducerIdBlock {
            first: ProducerId(first),
            len: 1000,
        };
        ids.received(Ok(&block(0)));
        ids.set_floor(5000);
        assert_eq!(ids.add_and_take(block(1000)), None);
        assert!(ids.must_request());
        assert_eq!(ids.add_and_take(block(5000)), Some(ProducerId(5000)));
    }

    #[test]
    fn requests_one_block_at_a_time() {
        let ids = ProducerIds::default();
        assert!(ids.must_request());
        assert!(!ids.must_request());
        ids.received(Err(&Refusal::bare(ottla_types::ErrorCode::NOT_CONTROLLER)));
        assert!(ids.must_request());
        ids.received(Ok(&ProducerIdBlock {
            first: ProducerId(0),
            len: 1000,
        }));
        assert!(!ids.must_request());
        assert_eq!(ids.take(), Some(ProducerId(0)));
    }
}
