//! Loading: a coordinator replays the records of its partition before it serves requests.

use std::sync::Arc;

use ottla_types::{Now, Offset, ProducerId, WallMs};

use crate::{
    classic::group::Group,
    coordinator::Coordinator,
    offsets::{CommittedOffset, OffsetKey},
    record::{GroupRecord, RecordFault},
    saved::is_saved_offset,
    timers::TimerKey,
};

impl Coordinator {
    /// Replays one record of the partition. Records of unknown types are skipped.
    ///
    /// # Errors
    /// [`RecordFault`] when the record cannot be read; nothing has changed.
    pub fn load(
        &mut self,
        key: &[u8],
        value: Option<&[u8]>,
        offset: Offset,
    ) -> Result<(), RecordFault> {
        self.load_from(key, value, offset, None)
    }

    /// Replays one record of a transactional batch. An offset in it is valid once
    /// [`transaction_completed`](Self::transaction_completed) reports the commit of its transaction.
    ///
    /// # Errors
    /// The errors of [`load`](Self::load).
    pub fn load_transactional(
        &mut self,
        key: &[u8],
        value: Option<&[u8]>,
        offset: Offset,
        producer: ProducerId,
    ) -> Result<(), RecordFault> {
        self.load_from(key, value, offset, Some(producer))
    }

    fn load_from(
        &mut self,
        key: &[u8],
        value: Option<&[u8]>,
        offset: Offset,
        producer: Option<ProducerId>,
    ) -> Result<(), RecordFault> {
        if is_saved_offset(key) {
            return self.load_saved(key, value, offset);
        }
        match GroupRecord::decode(key, value, offset)? {
            None => {}
            Some(GroupRecord::Consumer { group, change }) => {
                self.consumer_groups.load(&group, &change);
            }
            Some(GroupRecord::Share { group, change }) => {
                if matches!(change, crate::share::Change::Epoch(None)) {
                    self.note_final_share_epoch(&group);
                }
                self.share_groups.load(&group, &change);
            }
            Some(GroupRecord::Streams { group, change }) => {
                self.streams_groups.load(&group, &change);
            }
            Some(GroupRecord::Group { key, value: None }) => {
                self.groups.remove(&*key.group);
            }
            Some(GroupRecord::Group {
                key,
                value: Some(value),
            }) => {
                let group = Group::restore(&key.group, &value);
                self.groups.insert(Arc::clone(&group.id), group);
            }
            Some(GroupRecord::Offset { key, value }) => {
                let key = OffsetKey {
                    group: key.group.as_ref().into(),
                    topic: key.topic.as_ref().into(),
                    partition: key.partition,
                };
                let value = value.as_ref().map(CommittedOffset::restore);
                if value.is_some() && !self.groups.contains_key(&key.group) {
                    // An offset without a group record: the group has never had members, and its age does not
                    // matter.
                    let mut group = Group::new(Arc::clone(&key.group), WallMs::NONE);
                    group.state_since = None;
                    self.groups.insert(Arc::clone(&key.group), group);
                }
                match (producer, value) {
                    (Some(producer), Some(value)) => {
                        self.offsets.load_transactional(&key, producer, value);
                    }
                    (_, value) => self.offsets.load(&key, value),
                }
            }
        }
        Ok(())
    }

    /// All records are replayed: requests are served from now on.
    pub fn loaded(&mut self, now: Now) {
        self.start();
        self.occupancy.loaded_at = now.mono;
        let next = now.mono + self.config.offsets_retention_check_interval;
        self.timers.set(TimerKey::Expiry, next);
        self.consumer_groups_loaded(now);
        self.share_groups_loaded(now);
        let (groups, mut cx) = self.split_all(now);
        groups.streams.loaded(&mut cx);
        // `load` has created classic groups for the offsets of groups of other types.
        let consumer_groups = &self.consumer_groups;
        let (share_groups, streams_groups) = (&self.share_groups, &self.streams_groups);
        self.groups.retain(|id, _| {
            consumer_groups.get(id).is_none()
                && share_groups.get(id).is_none()
                && streams_groups.get(id).is_none()
        });
        let ids: Vec<_> = self.groups.keys().map(Arc::clone).collect();
        for id in ids {
            let (groups, mut cx) = self.split(now);
            let Some(group) = groups.get_mut(&id) else {
                continue;
            };
            for member in group.members.keys() {
                group.renew_session(&mut cx, member);
            }
            // `group.max.size` may have been lowered: the members that rejoin first stay.
            if group.members.len() > cx.config.max_size
                && let Some(write) = group.prepare_rebalance(&mut cx)
            {
                cx.append(write);
            }
        }
        self.fail_unwritable(now);
    }
}
