//! Pools of buffers for large reads.
//!
//! Allocating a megabyte for each fetch costs as much in page faults as copying it does. A buffer
//! returns to a pool when the last [`Bytes`] that shares it is dropped: when its bytes were sent.
//!
//! Each thread has a pool of its own: a buffer that another processor has just used costs twice as much to
//! fill as one that is still in this processor's cache.

use std::cell::RefCell;

use bytes::Bytes;

/// Smaller read buffers are allocated per read; only larger ones are pooled.
const POOLED_BYTES_MIN: usize = 64 << 10;
/// The most bytes in the pool of one thread.
const POOL_BYTES_MAX: usize = 1 << 20;
/// How much larger than the read a pooled buffer may be.
const SLACK: usize = 4 << 10;

#[derive(Debug)]
struct Pool {
    buffers: Vec<Vec<u8>>,
    bytes: usize,
}

thread_local! {
    static POOL: RefCell<Pool> = const {
        RefCell::new(Pool {
            buffers: Vec::new(),
            bytes: 0,
        })
    };
}

impl Pool {
    fn take(&mut self, len: usize) -> Option<Vec<u8>> {
        let fits =
            |buffer: &Vec<u8>| (len..=len.saturating_add(SLACK)).contains(&buffer.capacity());
        let index = self.buffers.iter().rposition(fits)?;
        let buffer = self.buffers.remove(index);
        self.bytes = self.bytes.saturating_sub(buffer.capacity());
        Some(buffer)
    }

    fn put_back(&mut self, mut buffer: Vec<u8>) {
        buffer.clear();
        let bytes = self.bytes.saturating_add(buffer.capacity());
        if bytes <= POOL_BYTES_MAX {
            self.bytes = bytes;
            self.buffers.push(buffer);
        }
    }
}

/// An empty buffer with room for `len` bytes.
pub(super) fn take(len: usize) -> Vec<u8> {
    let pooled = if len >= POOLED_BYTES_MIN {
        POOL.with_borrow_mut(|pool| pool.take(len))
    } else {
        None
    };
    pooled.unwrap_or_else(|| Vec::with_capacity(len))
}

/// The bytes of a buffer. The buffer returns to the pool when they are dropped.
pub(super) fn share(buffer: Vec<u8>) -> Bytes {
    if buffer.capacity() < POOLED_BYTES_MIN {
        return Bytes::from(buffer);
    }
    Bytes::from_owner(PooledBuffer(buffer))
}

struct PooledBuffer(Vec<u8>);

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        let buffer = std::mem::take(&mut self.0);
        // A thread that is exiting has no pool, so the buffer is freed.
        let _is_kept = POOL
            .try_with(|pool| pool.borrow_mut().put_back(buffer))
            .is_ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_comes_back_when_its_last_view_is_gone() {
        // A size of its own: other tests may run on this thread.
        let len = POOLED_BYTES_MIN + 12_345;
        let mut buffer = take(len);
        buffer.extend_from_slice(b"abc");
        let place = buffer.as_ptr();
        let bytes = share(buffer);
        let view = bytes.slice(1..);
        drop(bytes);
        assert_eq!(&*view, b"bc");
        drop(view);
        let again = take(len);
        assert_eq!((again.as_ptr(), again.len()), (place, 0));
    }
}
