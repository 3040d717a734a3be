//! Records of `__ottla_mirrors` that this release cannot read.
//!
//! Such a record may be a later release's, so it is neither ignored nor deleted. It holds up the link that its key names, or else
//! all links, until a readable record or a tombstone replaces it. A key without a version is no release's, and is skipped.

use std::collections::BTreeMap;

use ottla_types::cluster_mirror::STATE_TOPIC;
use serde_json::Value as Json;
use tracing::warn;

use super::Records;
use crate::Failure;

/// The offset and the parsed key of each such record, by the bytes of its key.
#[derive(Debug, Default)]
pub(super) struct Unreadable(BTreeMap<Vec<u8>, (i64, Json)>);

impl Records {
    /// Takes note of any record. A tombstone counts as readable.
    pub(super) fn note_record(&mut self, offset: i64, key: Vec<u8>, is_readable: bool) {
        let mut has_changed = self.unreadable.0.remove(&key).is_some();
        if !is_readable {
            match serde_json::from_slice::<Json>(&key) {
                Ok(json) if json[0].is_u64() => {
                    self.unreadable.0.insert(key, (offset, json));
                    has_changed = true;
                }
                _ => warn!(
                    "The record at offset {offset} of {STATE_TOPIC} is skipped, since no link has written it."
                ),
            }
        }
        if has_changed {
            self.revision = offset + 1;
        }
    }

    /// Fails if an unreadable record belongs to `link`. With `None`, fails if one may belong to any link.
    pub(crate) fn check_readable(&self, link: Option<&str>) -> Result<(), Failure> {
        match self
            .unreadable
            .0
            .values()
            .find(|it| self.owner(&it.1) == link)
        {
            Some((offset, _)) => Err(Failure::new(format!(
                "The record at offset {offset} of {STATE_TOPIC} is not one that this release knows. Run the release that wrote it, \
                 or write a tombstone for its key."
            ))),
            None => Ok(()),
        }
    }

    /// Fails if any record is unreadable.
    pub(crate) fn check_all_readable(&self) -> Result<(), Failure> {
        let mut all = self.unreadable.0.values();
        all.try_for_each(|it| self.check_readable(self.owner(&it.1)))
    }

    fn owner<'a>(&'a self, key: &'a Json) -> Option<&'a str> {
        let (kind, name) = key[1].as_object().filter(|_| key[0] == 1)?.iter().next()?;
        let name = name.as_str().or_else(|| name[0].as_str())?;
        match kind.as_str() {
            "Link" | "Acl" => self.link(name).map(|_| name),
            "Binding" | "Claim" => Some(&self.binding(name)?.link),
            "Run" => Some(&self.bindings().find(|it| it.1.run == name)?.1.link),
            _ => None,
        }
    }
}
