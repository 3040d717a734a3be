//! Buffers that a stream borrows for one read or write, so that idle connections hold none.

use std::ops::{Deref, DerefMut};

use parking_lot::Mutex;

/// The most plaintext that one system call reads or writes: eight full records. With its ciphertext it fits the
/// processor's cache.
pub(super) const BATCH: usize = 128 << 10;
/// The size of the buffer for records: a batch, and a partial record or the overhead of encryption.
const RECORDS: usize = BATCH + (32 << 10);
/// The most unused buffers that are kept.
const KEPT: usize = 16;

static UNUSED: Mutex<Vec<Buffers>> = Mutex::new(Vec::new());

#[derive(Default)]
pub(super) struct Buffers {
    /// Encrypted bytes. The length is fixed.
    pub(super) records: Box<[u8]>,
    /// Bytes that are gathered for encryption. Empty when it is borrowed.
    pub(super) plaintext: Vec<u8>,
}

/// Borrowed [`Buffers`], which are returned when this is dropped.
pub(super) struct Scratch(Buffers);

impl Scratch {
    pub(super) fn take() -> Self {
        let unused = UNUSED.lock().pop();
        Self(unused.unwrap_or_else(|| Buffers {
            records: vec![0; RECORDS].into(),
            plaintext: Vec::with_capacity(BATCH),
        }))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        self.0.plaintext.clear();
        let mut unused = UNUSED.lock();
        if unused.len() < KEPT {
            unused.push(std::mem::take(&mut self.0));
        }
    }
}

impl Deref for Scratch {
    type Target = Buffers;

    fn deref(&self) -> &Buffers {
        &self.0
    }
}

impl DerefMut for Scratch {
    fn deref_mut(&mut self) -> &mut Buffers {
        &mut self.0
    }
}
