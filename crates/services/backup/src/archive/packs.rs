//! The requests for packs. Entries that lie near each other are read together.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use ottla_objects::Cipher;
use ottla_tiering::{StoreCause, StoreError};
use tokio::task::spawn_blocking;

use super::{Archive, about, corrupt, is_unreadable, unavailable};
use crate::{
    pack::{Directory, NewPack, PackId, Slot, key_range},
    state::Chunk,
};

/// The most unwanted bytes between two entries that one request reads.
const MAX_GAP_BYTES: u64 = 1 << 20;
/// The number of packs that are read or written at once.
pub(crate) const CONCURRENT_PACKS: usize = 8;
/// The bytes at the end of a pack that usually include its directory.
const TAIL_BYTES: u64 = 32 << 10;

/// Decrypted entries, or the reasons why they are unreadable.
#[derive(Debug, Default)]
pub(crate) struct Entries(BTreeMap<Slot, Result<Bytes, StoreError>>);

impl Entries {
    pub(super) fn get(&self, slot: Slot) -> Result<Bytes, StoreError> {
        self.0
            .get(&slot)
            .cloned()
            .unwrap_or_else(|| Err(unavailable("an entry of a pack was not read")))
    }
}

impl Archive {
    pub(crate) async fn put_pack(&self, pack: &NewPack) -> Result<(), StoreError> {
        self.bucket
            .put(&self.id.key(pack.id), pack.object.clone())
            .await?;
        self.cache.add_cipher(pack.id, pack.cipher.clone());
        Ok(())
    }

    /// Reads the directory of a pack of `size` bytes.
    pub(crate) async fn directory(&self, pack: PackId, size: u64) -> Result<Directory, StoreError> {
        let mut tail = self
            .range(pack, size.saturating_sub(TAIL_BYTES)..size)
            .await?;
        let length = Directory::tail_length(&tail);
        if length > TAIL_BYTES && length <= size {
            tail = self.range(pack, size - length..size).await?;
        }
        Directory::parse(&tail).map_err(|it| about(&self.id.key(pack), &it))
    }

    /// Reads `slots`. Fails only if the fault is that of the store as a whole.
    pub(crate) async fn entries(&self, slots: BTreeSet<Slot>) -> Result<Entries, StoreError> {
        let slots = Vec::from_iter(slots);
        let groups = Vec::from_iter(
            slots
                .chunk_by(|a, b| {
                    a.pack == b.pack && b.position.saturating_sub(a.end()) <= MAX_GAP_BYTES
                })
                .map(<[Slot]>::to_vec),
        );
        let reads =
            stream::iter(groups).map(|group| async move { (self.neighbours(&group).await, group) });
        let (mut reads, mut entries) =
            (reads.buffer_unordered(CONCURRENT_PACKS), Entries::default());
        while let Some((result, group)) = reads.next().await {
            let results = match result {
                Err(error) if is_unreadable(&error) => vec![Err(error); group.len()],
                result => result?,
            };
            entries.0.extend(group.into_iter().zip(results));
        }
        Ok(entries)
    }

    /// Like [`Self::chunk`], but takes a packed chunk from `entries`.
    pub(crate) async fn chunk_from(
        &self,
        entries: &Entries,
        chunk: &Chunk,
    ) -> Result<Bytes, StoreError> {
        match chunk.slot {
            Some(slot) => self.checked(chunk, entries.get(slot)?),
            None => self.chunk(chunk).await,
        }
    }

    /// Reads ascending slots of one pack with one request.
    async fn neighbours(
        &self,
        slots: &[Slot],
    ) -> Result<Vec<Result<Bytes, StoreError>>, StoreError> {
        let Some((first, last)) = slots.first().zip(slots.last()) else {
            return Ok(Vec::new());
        };
        if !slots.is_sorted_by(|a, b| a.end() <= b.position) {
            return Err(about(
                &self.id.key(first.pack),
                &corrupt("its entries overlap"),
            ));
        }
        let (bytes, start) = match self.range(first.pack, first.position..last.end()).await {
            // A truncated pack may still have some of the entries.
            Err(error) if error.reason() == StoreCause::Damaged => {
                (self.bucket.get(&self.id.key(first.pack)).await?, 0)
            }
            bytes => (bytes?, first.position),
        };
        let cipher = self.cipher(*first).await?;
        Ok(slots
            .iter()
            .map(|it| self.decrypt(&cipher, *it, &bytes, start))
            .collect())
    }

    /// Reads one entry, together with the neighbours that the cache expects.
    pub(super) async fn entry(&self, slot: Slot) -> Result<Bytes, StoreError> {
        let cipher = self.cipher(slot).await?;
        if let Some((range, cell)) = self.cache.extent(slot) {
            match cell
                .get_or_try_init(|| self.range(slot.pack, range.clone()))
                .await
            {
                // A truncated pack may still have this entry.
                Err(error) if error.reason() == StoreCause::Damaged => {}
                bytes => return self.decrypt(&cipher, slot, bytes?, range.start),
            }
        }
        let bytes = self.range(slot.pack, slot.position..slot.end()).await?;
        self.decrypt(&cipher, slot, &bytes, slot.position)
    }

    fn decrypt(
        &self,
        cipher: &Cipher,
        slot: Slot,
        bytes: &[u8],
        start: u64,
    ) -> Result<Bytes, StoreError> {
        let plain = slot.within(bytes, start).and_then(|it| cipher.decrypt(it));
        plain.map_err(|it| about(&self.id.key(slot.pack), &it))
    }

    async fn cipher(&self, slot: Slot) -> Result<Cipher, StoreError> {
        if slot.key_length == 0 {
            return Ok(Cipher::default());
        }
        let open = || async move {
            let stored = self.range(slot.pack, key_range(slot.key_length)).await?;
            let bucket = self.bucket.clone();
            let opened = spawn_blocking(move || Cipher::open(&bucket, &stored)).await;
            opened
                .map_err(unavailable)?
                .map_err(|it| about(&self.id.key(slot.pack), &it))
        };
        self.cache
            .cipher(slot.pack)
            .get_or_try_init(open)
            .await
            .cloned()
    }

    async fn range(&self, pack: PackId, range: Range<u64>) -> Result<Bytes, StoreError> {
        self.bucket.get_range(&self.id.key(pack), range).await
    }
}
