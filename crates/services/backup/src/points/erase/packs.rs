//! [`PackErasure`]: erases the entries of one topic from the packs that it shares with others.
//!
//! Each pack is replaced in one write, under the same key and with all other entries in their places. So no restore point
//! changes, and a job or a restore may read the pack at any time.

use std::collections::BTreeSet;

use futures_util::{StreamExt as _, stream};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::TopicId;

use crate::{
    archive::{Archive, CONCURRENT_REQUESTS, Object, about, is_unreadable},
    pack::{self, Entry, PackId, Slot},
};

#[derive(Debug, Default)]
pub(super) struct PackErasure {
    topic: TopicId,
    /// The entries of the topic that stay.
    spared: BTreeSet<Slot>,
    /// The packs that have other entries of the topic.
    pub(super) packs: Vec<PackId>,
}

impl PackErasure {
    /// Reads the directories of the chosen packs. Adds a sentence to `remaining` if one is unreadable.
    pub(super) async fn plan(
        archive: &Archive,
        topic: TopicId,
        spared: BTreeSet<Slot>,
        is_chosen: impl Fn(PackId) -> bool,
        remaining: &mut Vec<String>,
    ) -> Result<Self, StoreError> {
        let mut chosen = Vec::new();
        for folder in ["packs/", "parts/"] {
            for object in archive.bucket.list(&archive.id.key(folder)).await? {
                if let Some(Object::Pack(pack)) = archive.id.object(&object.key)
                    && is_chosen(pack)
                {
                    chosen.push((pack, object.size));
                }
            }
        }
        let reads = stream::iter(chosen)
            .map(|(pack, size)| async move { (pack, archive.directory(pack, size).await) });
        let (mut reads, mut unreadable) = (reads.buffered(CONCURRENT_REQUESTS), None);
        let mut plan = Self {
            topic,
            spared,
            packs: Vec::new(),
        };
        while let Some((pack, directory)) = reads.next().await {
            match directory {
                Err(error) if error.reason() == StoreCause::Missing => {}
                Err(error) if is_unreadable(&error) => unreadable = Some(error),
                directory => {
                    if directory?
                        .slots()
                        .any(|(slot, entry)| plan.erases(slot, entry))
                    {
                        plan.packs.push(pack);
                    }
                }
            }
        }
        remaining.extend(unreadable.as_ref().map(unreadable_pack));
        Ok(plan)
    }

    fn erases(&self, slot: Slot, entry: &Entry) -> bool {
        entry.folder == Some(self.topic) && !entry.is_erased && !self.spared.contains(&slot)
    }

    /// Replaces a pack, or deletes it if it has nothing else.
    pub(super) async fn erase(&self, archive: &Archive, pack: PackId) -> Result<(), StoreError> {
        let key = archive.id.key(pack);
        let object = match archive.bucket.get(&key).await {
            Err(error) if error.reason() == StoreCause::Missing => return Ok(()),
            object => object?,
        };
        let erased = pack::erase(&object, |slot, entry| self.erases(slot, entry));
        match erased.map_err(|it| about(&key, &it))? {
            Some(object) => archive.bucket.put(&key, object).await,
            None => archive.bucket.delete(&key).await,
        }
    }
}

pub(super) fn unreadable_pack(error: &StoreError) -> String {
    format!(
        "An unreadable object that topics share may have the topic until its restore points expire: {error}."
    )
}
