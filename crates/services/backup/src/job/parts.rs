//! Reads the settings, ACLs and quotas of a state. A failed read leaves its part as it is (B2).

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{ClientError, ConfigEntry, ConfigResource, admin::acls::AclFilter};
use ottla_types::{extensions::cluster_settings::SCHEMA_ID_FLOOR, loss::Loss};

use super::{
    ListedTopic, Round,
    marks::{Marks, UNREAD_SETTINGS},
};
use crate::{
    Context,
    state::{ChunkSet, GroupSettings, MarkKind, Settings, State},
};

impl Round<'_> {
    /// Reads the ACLs, the quotas, the settings of groups, the recorded losses, and the lowest unused schema id that a restore has set.
    pub(super) async fn read_cluster_settings(&self, state: &mut State, marks: &mut Marks<'_>) {
        let acls = self.admin.enforced_acls(&AclFilter::default()).await;
        if let Some(acls) = self.succeeded(acls.context_at(self.admin, "read the ACLs")) {
            state.acls = Some(self.part(acls.unwrap_or_default()));
        }
        if let Some(quotas) = self.succeeded(crate::restore::quotas_of(self.admin).await) {
            state.quotas = Some(self.part(quotas));
        }
        let settings = self.group_settings(state).await;
        if let Some(settings) =
            self.succeeded(settings.context_at(self.admin, "read the settings of groups"))
        {
            state.group_settings = Some(self.part(settings));
        }
        let floor = self.floor_and_losses().await;
        if let Some((floor, losses)) =
            self.succeeded(floor.context_at(self.admin, format_args!("read {SCHEMA_ID_FLOOR}")))
        {
            state.schema_id_floor = floor;
            marks.losses = Some(losses);
        } else {
            marks.add(MarkKind::Stale, None, None, UNREAD_SETTINGS);
        }
    }

    /// Reads the losses again after a copy, which may have skipped the records of one that has begun meanwhile.
    pub(super) async fn read_losses_again(&self, marks: &mut Marks<'_>) {
        let read = self.floor_and_losses().await;
        match self.succeeded(read.context_at(self.admin, "read the recorded losses")) {
            Some((_, losses)) => marks.note_copy(losses),
            None if marks.losses.is_some() => {
                marks.add(MarkKind::Stale, None, None, UNREAD_SETTINGS)
            }
            None => {}
        }
    }

    async fn floor_and_losses(&self) -> Result<(i32, Vec<Loss>), ClientError> {
        let cluster = [ConfigResource::new(ConfigResource::BROKER, "")];
        let mut described = self.admin.describe_each_config(&cluster, false).await;
        let entries = described.pop().transpose()?.unwrap_or_default();
        let entry = entries.iter().find(|it| it.name == SCHEMA_ID_FLOOR);
        let floor = entry.and_then(|it| it.value.as_ref()?.trim().parse().ok());
        Ok((
            floor.unwrap_or(0),
            Loss::all(entries.iter().map(|it| &it.name)),
        ))
    }

    async fn group_settings(&self, state: &State) -> Result<GroupSettings, ClientError> {
        let ids = match self
            .admin
            .list_config_resources(ConfigResource::GROUP)
            .await
        {
            // A broker before Kafka 4.1 cannot list the groups that have settings.
            Err(ClientError::UnsupportedApi(_) | ClientError::Encode(_)) => {
                let known = state.group_settings.iter().flat_map(|it| it.value.keys());
                let ids = state.groups.iter().map(|it| &it.id).chain(known);
                BTreeSet::from_iter(ids).into_iter().cloned().collect()
            }
            ids => ids?,
        };
        let resources = Vec::from_iter(
            ids.into_iter()
                .map(|it| ConfigResource::new(ConfigResource::GROUP, it)),
        );
        let results = self.admin.describe_each_config(&resources, false).await;
        let mut all = GroupSettings::new();
        for (resource, entries) in resources.into_iter().zip(results) {
            let own = entries?
                .into_iter()
                .filter(|it| it.is_set_on(&resource) && !it.is_sensitive);
            let own = BTreeMap::from_iter(own.filter_map(|it| Some((it.name, it.value?))));
            if !own.is_empty() {
                all.insert(resource.name, own);
            }
        }
        Ok(all)
    }

    /// Reads the settings of the topics. `listed` has the topics of `state`, in their order.
    pub(super) async fn read_settings(&self, state: &mut State, listed: &[ListedTopic]) {
        let resources = Vec::from_iter(listed.iter().map(|it| ConfigResource::topic(&it.name)));
        let results = self.admin.describe_each_config(&resources, false).await;
        for ((topic, listed), result) in state.topics.iter_mut().zip(listed).zip(results) {
            let result = result.context_at(
                self.admin,
                format_args!("read the settings of {}", topic.name),
            );
            let Some(settings) = self.succeeded(result).map(settings_of) else {
                continue;
            };
            let was_compacted = topic
                .settings
                .as_ref()
                .is_some_and(|it| it.value.is_compacted());
            if was_compacted && !settings.is_compacted() {
                // The chunks have records that compaction has removed, and a restored topic would keep them for good.
                for partition in &mut topic.partitions {
                    partition.next_set = Some(ChunkSet::starting(self.time));
                }
            }
            let is_wanted = listed.is_always_copied || self.options.copies_all_topics;
            topic.is_copied = settings.is_compacted() || is_wanted && !settings.is_uploaded();
            topic.settings = Some(self.part(settings));
        }
    }
}

/// The settings of a topic, without secrets.
fn settings_of(entries: Vec<ConfigEntry>) -> Settings {
    let (mut settings, any_topic) = (Settings::default(), ConfigResource::topic(""));
    for entry in entries {
        let is_own = entry.is_set_on(&any_topic);
        match entry.value.filter(|_| !entry.is_sensitive) {
            Some(value) if is_own => settings.own.insert(entry.name, value),
            Some(value) if Settings::INHERITED.contains(&&*entry.name) => {
                settings.inherited.insert(entry.name, value)
            }
            _ => None,
        };
    }
    settings
}
