//! File operations that differ between operating systems.
//!
//! Both implementations have the same functions and give the same durability. The `portable` feature selects the
//! portable one on Linux too, so that it can be tested there.

#[cfg(any(not(target_os = "linux"), feature = "portable", test))]
mod drive_cache;
#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod page_cache;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;
mod process_lock;

#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub(crate) use portable::*;
#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub(crate) use {linux::*, page_cache::is_cached};
