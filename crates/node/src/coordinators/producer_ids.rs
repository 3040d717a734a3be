//! The producer ids that this broker can assign, from blocks that it gets from the controller.
//!
//! I1  each id is assigned once: blocks do not overlap, and a block is used from its start

use std::{
    collections::VecDeque,
    sync::atomic::{AtomicBool, Ordering},
};

use ottla_metadata::{ProducerIdBlock, Refusal};
use ottla_types::ProducerId;
use parking_lot::Mutex;
use tracing::{info, warn};

/// The next block is requested when fewer ids are left.
const FEW: i64 = 100;

#[derive(Debug, Default)]
pub(crate) struct ProducerIds {
    /// Unused ids, as ranges `[next, end)`.
    blocks: Mutex<VecDeque<(i64, i64)>>,
    /// Whether a block was requested that has not arrived.
    is_requested: AtomicBool,
    /// Whether the last request for a block has failed.
    has_failed: AtomicBool,
}

impl ProducerIds {
    /// The next unused id. `None` if a new block is needed.
    pub(crate) fn take(&self) -> Option<ProducerId> {
        take_first(&mut self.blocks.lock())
    }

    /// Adds a block and takes the next unused id.
    pub(crate) fn add_and_take(&self, block: ProducerIdBlock) -> ProducerId {
        let mut blocks = self.blocks.lock();
        add(&mut blocks, block);
        take_first(&mut blocks).unwrap_or(ProducerId::NONE)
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
                add(&mut self.blocks.lock(), *block);
                if self.has_failed.swap(false, Ordering::AcqRel) {
                    info!("The controller allocates producer ids again.");
                }
            }
            Err(refusal) => self.failed(refusal),
        }
        self.is_requested.store(false, Ordering::Release);
    }
}

fn add(blocks: &mut VecDeque<(i64, i64)>, block: ProducerIdBlock) {
    let end = block.first.0.saturating_add(i64::from(block.len));
    blocks.push_back((block.first.0, end));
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
        assert_eq!(ids.add_and_take(block(0)), ProducerId(0));
        assert_eq!(ids.add_and_take(block(1000)), ProducerId(1));
        assert_eq!(ids.take(), Some(ProducerId(1000)));
        assert_eq!(ids.take(), Some(ProducerId(1001)));
        assert_eq!(ids.take(), None);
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
