//! [`Steps`]: the parts of a whole restore that belong to no topic and are done.
//!
//! Each is recorded as a cluster-wide broker setting. Without that record, a second run could not tell an ACL that is yet to
//! be restored from one that was revoked since. A step that takes several requests also records each item until it is done.

use ottla_client::{Admin, AlterConfig, ConfigResource};
use ottla_types::{system_topics::RESTORE_DONE, text::shell_word};

use super::origin::{Map, hash};
use crate::{BackupId, Context, Error};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Acls,
    /// The ACLs, of which some were withheld.
    SomeAcls,
    GroupSettings,
    Quotas,
}

#[derive(Debug, Default)]
pub(super) struct Steps {
    /// The hash of the backup's id.
    backup: u64,
    /// The settings of all brokers. A hidden value is empty.
    pub(super) settings: Map,
    /// The steps that the run records.
    pub(super) due: Vec<Step>,
}

pub(super) fn all_brokers() -> ConfigResource {
    ConfigResource::new(ConfigResource::BROKER, "")
}

impl Steps {
    pub(super) async fn read(admin: &Admin, backup: Option<&BackupId>) -> Result<Self, Error> {
        let described = admin.describe_configs(&[all_brokers()]).await;
        let entries = described
            .context_at(admin, "read the settings of the cluster")?
            .into_iter()
            .flat_map(|it| it.1);
        Ok(Self {
            backup: backup.map_or(0, |it| hash(&it.to_string())),
            settings: entries
                .map(|it| (it.name, it.value.unwrap_or_default()))
                .collect(),
            due: Vec::new(),
        })
    }

    fn key(&self, step: Step) -> String {
        let name = match step {
            Step::Acls => "acls",
            Step::SomeAcls => "some.acls",
            Step::GroupSettings => "group.settings",
            Step::Quotas => "quotas",
        };
        format!("{RESTORE_DONE}{name}.{:016x}", self.backup)
    }

    pub(super) fn is_done(&self, step: Step) -> bool {
        self.settings.contains_key(&self.key(step))
    }

    fn item_key(&self, step: Step, item: &str) -> String {
        format!("{}.{:016x}", self.key(step), hash(item))
    }

    /// Whether an earlier run has restored this item of `step`.
    pub(super) fn has_item(&self, step: Step, item: &str) -> bool {
        self.is_done(step) || self.settings.contains_key(&self.item_key(step, item))
    }

    /// The sentence that says how to repeat a step, after a space; empty if the step is not recorded.
    pub(super) fn remedy(&self, step: Step) -> String {
        if !self.is_done(step) {
            return String::new();
        }
        format!(
            " To restore them again, first run: ottla configs --alter --broker-defaults --delete-config {}",
            shell_word(&self.key(step))
        )
    }

    /// Records one item of `step`, if that step is due.
    pub(super) async fn finish_item(
        &self,
        admin: &Admin,
        step: Step,
        item: &str,
    ) -> Result<(), Error> {
        let change = [AlterConfig::set(self.item_key(step, item), "true")];
        self.record(admin, step, &change).await
    }

    /// Records `step` if it is due, in place of the items of earlier runs and the `items` of this one.
    pub(super) async fn finish(
        &self,
        admin: &Admin,
        step: Step,
        items: &[String],
    ) -> Result<(), Error> {
        let prefix = format!("{}.", self.key(step));
        let earlier = self
            .settings
            .keys()
            .filter(|it| it.starts_with(&prefix))
            .cloned();
        let keys = earlier.chain(items.iter().map(|it| self.item_key(step, it)));
        let mut changes = Vec::from_iter(keys.map(AlterConfig::delete));
        changes.push(AlterConfig::set(self.key(step), "true"));
        self.record(admin, step, &changes).await
    }

    async fn record(
        &self,
        admin: &Admin,
        step: Step,
        changes: &[AlterConfig],
    ) -> Result<(), Error> {
        if !self.due.contains(&step) || self.is_done(step) {
            return Ok(());
        }
        let altered = admin.alter_configs(&all_brokers(), changes).await;
        altered.context_at(admin, "record the progress of the restore")
    }
}
