//! [`Packer`]: stores chunks, the small ones together in packs.

use std::{cell::RefCell, collections::BTreeMap, ops::Range};

use ottla_tiering::StoreError;

use super::Key;
use crate::{
    archive::Archive,
    pack::{PackBuilder, PackId},
    state::{Chunk, PackInfo, Window},
};

/// The size from which a chunk gets its own object, and is no longer merged.
pub(super) const LARGE_CHUNK_BYTES: u64 = 1 << 20;

/// A state may name the chunks of a packer only after [`Self::finish`] has succeeded.
pub(super) struct Packer<'a> {
    archive: &'a Archive,
    time: i64,
    window: Window,
    builder: RefCell<PackBuilder>,
    packs: RefCell<BTreeMap<PackId, PackInfo>>,
}

impl<'a> Packer<'a> {
    /// Creates a packer for the state of `time`, and for records from the rounds of `window`.
    pub(super) fn new(archive: &'a Archive, time: i64, window: Window) -> Result<Self, StoreError> {
        let builder = PackBuilder::new(&archive.bucket, false, time)?.into();
        Ok(Self {
            archive,
            time,
            window,
            builder,
            packs: RefCell::default(),
        })
    }

    pub(super) async fn store(
        &self,
        key: Key,
        offsets: Range<i64>,
        batches: &[u8],
    ) -> Result<Chunk, StoreError> {
        if batches.len() as u64 >= LARGE_CHUNK_BYTES {
            return self
                .archive
                .put_chunk(self.time, key, offsets, batches)
                .await;
        }
        self.write_closed().await?;
        let slot = self.builder.borrow_mut().add(Some(key.0), batches)?;
        let chunk = Chunk {
            slot: Some(slot),
            ..self.archive.new_chunk(offsets, batches)
        };
        let empty = PackInfo {
            window: self.window,
            bytes: 0,
        };
        self.packs
            .borrow_mut()
            .entry(slot.pack)
            .or_insert(empty)
            .bytes += chunk.size;
        Ok(chunk)
    }

    /// Writes the remaining packs, and describes all.
    pub(super) async fn finish(self) -> Result<BTreeMap<PackId, PackInfo>, StoreError> {
        self.builder.borrow_mut().close()?;
        self.write_closed().await?;
        Ok(self.packs.into_inner())
    }

    /// A pack that cannot be written stays for the next call, since other partitions already name its chunks.
    async fn write_closed(&self) -> Result<(), StoreError> {
        let next = || self.builder.borrow_mut().closed.pop();
        while let Some(pack) = next() {
            if let Err(error) = self.archive.put_pack(&pack).await {
                self.builder.borrow_mut().closed.push(pack);
                return Err(error);
            }
        }
        Ok(())
    }
}
