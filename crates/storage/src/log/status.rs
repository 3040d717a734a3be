//! Whether a log takes calls: until it is closed, or until its disk fails.

use std::sync::{
    OnceLock,
    atomic::{AtomicBool, Ordering},
};

use super::StorageError;
use crate::fault::Fault;

/// A log is in service once it is opened. Closing and failure are both final.
#[derive(Debug, Default)]
pub(super) struct Status {
    /// Set under `flushing` and `writer`: a thread that takes one of them later changes no file.
    is_closed: AtomicBool,
    fault: OnceLock<Box<Fault>>,
}

impl Status {
    pub(super) fn fault(&self) -> Option<&Fault> {
        self.fault.get().map(|fault| &**fault)
    }

    /// Takes the log out of service permanently, because the state of the disk is unknown. The
    /// first fault is kept.
    pub(super) fn latch(&self, fault: &Fault) {
        self.fault.get_or_init(|| Box::new(fault.clone()));
    }

    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Release);
    }

    /// For calls that only read: a closed log can still be read.
    pub(super) fn check_readable(&self) -> Result<(), StorageError> {
        match self.fault() {
            None => Ok(()),
            Some(fault) => Err(StorageError::Latched(fault.clone())),
        }
    }

    /// For calls that change the log.
    pub(super) fn check_open(&self) -> Result<(), StorageError> {
        self.check_readable()?;
        if self.is_closed.load(Ordering::Acquire) {
            return Err(StorageError::Closed);
        }
        Ok(())
    }
}
