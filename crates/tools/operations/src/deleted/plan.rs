//! [`Plan`]: the effects of an undelete, and the reasons against it.

use std::collections::BTreeSet;

use ottla_client::{
    Admin, ClientError, ErrorCode,
    admin::acls::{Acl, AclFilter, AclOperation, lacks_authorizer, renaming},
};
use ottla_protocol::broker::{
    deleted_topics::{Action, PartitionPlan, Undelete},
    saved_offsets::SavedGroup,
};
use ottla_types::{
    PartitionIndex, TopicId,
    system_topics::{OFFSETS_TOPIC, TRANSACTION_TOPIC},
    text::{Escaped, by_count, counted, joined, plural},
};

use super::{
    DeletedTopic, Listing, Result, Selector, brokers, groups::SavedGroups, listing::not_kept,
};

/// The start of Apache Kafka's message for a cluster that checks no rights. Open Policy Agent causes another one.
const NO_AUTHORIZER: &str = "No Authorizer is configured";

/// The choices of an undelete.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Another name for the topic.
    pub new_name: Option<String>,
    /// Whether the ACLs of the old name are neither compared nor copied.
    pub skips_acls: bool,
    /// Whether the topic's retention applies at once.
    pub keeps_retention: bool,
    /// The label of the form's field for the new name. Advice then names that field, and no options of `ottla topics`.
    pub name_field: Option<&'static str>,
}

/// The plan of an undelete. Its texts are complete sentences.
#[derive(Debug)]
pub struct Plan {
    /// The deleted topic.
    pub topic: DeletedTopic,
    /// The name that the topic gets.
    pub name: String,
    /// The source of each partition. Empty if the controller refuses the undelete, or an earlier run has begun it.
    pub partitions: Vec<PartitionPlan>,
    /// The groups whose offsets return.
    pub groups: Vec<SavedGroup>,
    /// The ACLs that give a new name the rules of the old one.
    pub acls: Vec<Acl>,
    /// Facts to know before the run.
    pub notes: Vec<String>,
    /// The parts that may not return, apart from those in [`Self::loss`].
    pub unknown: Vec<String>,
    /// The reasons why the plan cannot run.
    pub obstacles: Vec<String>,
    pub(super) keeps_retention: bool,
    name_field: Option<&'static str>,
    /// The topic that has the name, and is deleted in the same step.
    replaced: Option<TopicId>,
}

impl Plan {
    /// Plans an undelete, and pins the topic's copies for a few minutes. The plan of a finished undelete has only
    /// the topic, which is then open, and the unknown parts.
    ///
    /// # Errors
    /// If `selector` does not mean one kept topic, or the cluster cannot be asked.
    pub async fn make(admin: &Admin, selector: &Selector, options: &Options) -> Result<Self> {
        let name = options.new_name.as_ref().unwrap_or(&selector.name);
        let id = find(admin, selector, name).await?;
        Self::with_id(admin, selector, id, options).await
    }

    /// Like [`Self::make`], for a topic whose id is known.
    ///
    /// # Errors
    /// If no broker reports the topic, or the cluster cannot be asked.
    pub async fn with_id(
        admin: &Admin,
        selector: &Selector,
        id: TopicId,
        options: &Options,
    ) -> Result<Self> {
        Self::replacing(admin, selector, id, options, None).await
    }

    /// Like [`Self::with_id`]. The copy of a repartition may take the place of the topic `replaced`.
    pub(crate) async fn replacing(
        admin: &Admin,
        selector: &Selector,
        id: TopicId,
        options: &Options,
        replaced: Option<TopicId>,
    ) -> Result<Self> {
        let name = options.new_name.as_ref().unwrap_or(&selector.name);
        let reports =
            brokers::reports(admin, id, true, |it| it.is_some_and(|it| !it.is_pending)).await?;
        let topic = DeletedTopic::merge(reports.given, reports.missing.len()).pop();
        let mut plan = Self {
            topic: topic.ok_or_else(|| not_kept(selector))?,
            name: name.clone(),
            partitions: Vec::new(),
            groups: Vec::new(),
            acls: Vec::new(),
            notes: reports.missing,
            unknown: Vec::new(),
            obstacles: Vec::new(),
            keeps_retention: options.keeps_retention,
            name_field: options.name_field,
            replaced,
        };
        plan.add_groups(admin).await?;
        if plan.topic.kept.is_open {
            return Ok(plan);
        }
        plan.add_partitions(admin).await?;
        plan.notes.extend(plan.lower_replication());
        if !reports.late.is_empty() && plan.loss().is_some() {
            plan.obstacles.push(format!(
                "No report came from the running broker{} {}, which may have better copies. Try again, or stop each such \
                 broker to undelete without it.",
                plural(reports.late.len()),
                joined(&reports.late)
            ));
        }
        if !plan.groups.is_empty() && plan.loss().is_some() {
            let text = "The offsets of groups may lie beyond the ends of the copies. Reset those offsets before producers \
                        continue, or their consumers may skip new records.";
            plan.notes.push(text.to_owned());
        }
        if plan.topic.kept.undeleted_as.is_none() && !options.skips_acls {
            plan.add_acls(admin).await?;
        }
        if plan.obstacles.is_empty() {
            plan.check_rights(admin).await?;
        }
        Ok(plan)
    }

    /// The partitions that may come back without some of their records.
    #[must_use]
    pub fn lossy_partitions(&self) -> Vec<PartitionIndex> {
        let lossy = self.partitions.iter().filter(|it| !it.is_complete);
        lossy.map(|it| it.partition).collect()
    }

    /// The description of the loss, if there is one.
    #[must_use]
    pub fn loss(&self) -> Option<String> {
        let lossy = self.partitions.iter().filter(|it| !it.is_complete);
        let brokers = BTreeSet::from_iter(lossy.clone().flat_map(|it| &it.in_sync));
        let count = lossy.count();
        (count > 0).then(|| {
            format!(
                "{} {} no complete copy on a running broker, and may lose records for good. The in-sync replicas were on \
                 broker{} {}; start those that are down first.",
                counted(count, "partition"),
                by_count(count, "has", "have"),
                plural(brokers.len()),
                joined(brokers)
            )
        })
    }

    /// The description of a replication factor that is lower than before the deletion.
    fn lower_replication(&self) -> Option<String> {
        let lower = self
            .partitions
            .iter()
            .filter(|it| it.replicas < it.former_replicas);
        let lowest = lower.clone().min_by_key(|it| it.replicas)?;
        Some(format!(
            "The replication factor of {} falls from {} to {}, since no broker can replace the unregistered ones. Add \
             brokers first, or raise it later with ottla reassign-partitions.",
            counted(lower.count(), "partition"),
            lowest.former_replicas,
            lowest.replicas
        ))
    }

    /// The index, source broker, first offset, end offset and condition of each partition.
    pub fn partition_rows(&self) -> impl Iterator<Item = [String; 5]> {
        self.partitions.iter().map(|it| {
            let [broker, start, end] = match it.source {
                Some(copy) => {
                    [copy.broker.0.into(), copy.start.0, copy.end.0].map(|it: i64| it.to_string())
                }
                None => ["-"; 3].map(str::to_owned),
            };
            let condition = match it.source {
                Some(_) if it.is_complete => "complete",
                Some(_) => "may lack records",
                None => "none: starts empty",
            };
            [
                it.partition.0.to_string(),
                broker,
                start,
                end,
                condition.to_owned(),
            ]
        })
    }

    /// Asks the controller for the undelete, or only for its plan.
    pub(super) async fn submit(
        &self,
        admin: &Admin,
        accept_loss: &[PartitionIndex],
        validate_only: bool,
    ) -> Result<Vec<PartitionPlan>> {
        let terms = Undelete {
            name: self.name.clone(),
            copies: self.topic.kept.copies.clone(),
            accept_loss: accept_loss.to_vec(),
            validate_only,
        };
        let action = match self.replaced {
            Some(replaced) => Action::Replace(terms, replaced),
            None => Action::Undelete(terms),
        };
        let outcome = admin.change_deleted_topic(self.topic.kept.id, action);
        Ok(outcome.await?.partitions)
    }

    async fn add_partitions(&mut self, admin: &Admin) -> Result<()> {
        match &self.topic.kept.undeleted_as {
            Some(name) if *name == self.name => {
                let text = "An earlier undelete was interrupted. The topic takes no records until this one finishes it.";
                self.notes.push(text.to_owned());
            }
            Some(name) => self.obstacles.push(format!(
                "An interrupted undelete has given the topic another name. Finish it with {} {}.",
                self.name_field
                    .map_or_else(|| "--as".to_owned(), |it| format!("“{it}” set to")),
                Escaped(name)
            )),
            None => match self.submit(admin, &[], true).await {
                Ok(partitions) => self.partitions = partitions,
                Err(error) if error.code().is_some() => {
                    self.obstacles.push(self.explain(error).to_string())
                }
                Err(error) => return Err(error),
            },
        }
        Ok(())
    }

    /// Adds the ways out to the refusal of a taken name.
    pub(super) fn explain(&self, error: ClientError) -> ClientError {
        if error.code() != Some(ErrorCode::TOPIC_ALREADY_EXISTS) {
            return error;
        }
        let (name, selector) = (Escaped(&self.name), self.topic.selector());
        let (renaming, undeleting) = match self.name_field {
            Some(label) => (format!("under “{label}”"), "this one".to_owned()),
            None => ("with --as".to_owned(), format!("with --topic {selector}")),
        };
        let rename = match self.topic.kept.is_tiered {
            true => "To get the records under another name, use ottla restore --as.".to_owned(),
            false => format!("To keep both, choose another name {renaming}."),
        };
        let text = format!(
            "Another topic has the name {name}; a client may have created it. Topics are never merged or overwritten. \
             {rename} To free the name, stop its clients, delete that topic, and undelete {undeleting}. \
             The other topic can then be undeleted too."
        );
        ClientError::api_with(ErrorCode::TOPIC_ALREADY_EXISTS, Some(&text))
    }

    async fn add_groups(&mut self, admin: &Admin) -> Result<()> {
        let saved = SavedGroups::load(admin, self.topic.kept.id, None).await?;
        self.unknown
            .extend(saved.gap().into_iter().chain(self.earlier_gaps()));
        self.groups = saved.groups;
        if self.topic.kept.lost_offset_topics.is_none() {
            self.notes.push(format!("The brokers run an older Ottla, and cannot tell whether {OFFSETS_TOPIC} was deleted too."));
        }
        let is_active = |it: &SavedGroup| it.has_members && !it.is_share;
        if self.name == self.topic.kept.name && self.groups.iter().any(is_active) {
            let text = "Groups with members get their offsets too. But first stop any consumer that has read a newer topic \
                        of this name, since it may keep its position from there.";
            self.notes.push(text.to_owned());
        }
        Ok(())
    }

    /// The parts that the deletion or an earlier undelete may have lost.
    pub(super) fn earlier_gaps(&self) -> impl Iterator<Item = String> + use<> {
        let kept = &self.topic.kept;
        let offsets = kept.had_other_brokers.then_some(
            "At the deletion, some brokers ran Apache Kafka or an older Ottla, which save no offsets. The offsets of \
             share groups, and of groups that are not listed, are unknown.",
        );
        let records = kept.may_lack_records.then_some(
            "Records may be missing: an earlier undelete has accepted a loss, or has aborted a transaction whose \
             outcome was unknown.",
        );
        let lost = BTreeSet::from_iter(kept.lost_offset_topics.iter().flatten().cloned());
        let lost = lost.into_iter().map(|topic| {
            let groups = if topic == OFFSETS_TOPIC { "consumer groups and share groups" } else { "share groups" };
            format!(
                "{topic} was deleted too, so the offsets of {groups} are unknown. Set them with --reset-offsets before \
                 the consumers start."
            )
        });
        offsets
            .into_iter()
            .chain(records)
            .map(str::to_owned)
            .chain(lost)
    }

    /// Checks the rights of the steps after the topic's return, whose failure would leave the topic closed.
    async fn check_rights(&mut self, admin: &Admin) -> Result<()> {
        let mut wanted = vec![AclOperation::READ];
        wanted.extend((!self.keeps_retention).then_some(AclOperation::ALTER_CONFIGS));
        let mut missing = admin.missing_rights(&self.name, &wanted).await?;
        if !self.acls.is_empty() {
            // The new name also gets the rights of the old one.
            missing = admin
                .missing_rights(&self.topic.kept.name, &missing)
                .await?;
        }
        if !missing.is_empty() {
            let names = missing.iter().map(|it| match *it {
                AclOperation::READ => "Read (to find open transactions)",
                _ => "AlterConfigs (to turn retention off, unless you add --keep-retention)",
            });
            self.obstacles.push(format!(
                "You need more rights on the topic {}: {}.",
                Escaped(&self.name),
                joined(names)
            ));
        }
        if !admin
            .missing_rights(TRANSACTION_TOPIC, &[AclOperation::READ])
            .await?
            .is_empty()
        {
            self.notes.push(format!(
                "You lack the right Read on {TRANSACTION_TOPIC}. If a transaction was open at the deletion, the topic \
                 takes no records until a user with that right repeats the undelete."
            ));
        }
        Ok(())
    }

    async fn add_acls(&mut self, admin: &Admin) -> Result<()> {
        let old_name = &self.topic.kept.name;
        let existing = match admin.describe_acls(&AclFilter::default()).await {
            Err(error) if lacks_authorizer(&error) => {
                if *old_name != self.name && !error.to_string().contains(NO_AUTHORIZER) {
                    self.obstacles.push(format!(
                        "{error} The readers of the two names cannot be compared. Check the policy for {}, and add --no-acls.",
                        Escaped(&self.name)
                    ));
                }
                return Ok(());
            }
            result => BTreeSet::from_iter(result?),
        };
        if !existing.iter().any(|it| renaming::covers(it, old_name)) {
            self.notes.push(format!(
                "No ACL covers {}. ACLs that were deleted with the topic do not return, so create them first.",
                Escaped(old_name)
            ));
        }
        if *old_name != self.name {
            let (acls, obstacle) = renaming::for_new_name(&existing, old_name, &self.name);
            self.acls.extend(acls);
            self.obstacles.extend(obstacle);
        }
        Ok(())
    }
}

/// The id of the topic that `selector` means. An undelete as `name` that an earlier run has begun comes first, then a
/// deleted topic, then an undelete that is finished.
async fn find(admin: &Admin, selector: &Selector, name: &str) -> Result<TopicId> {
    let listing = Listing::load(admin).await?;
    let matching = listing.matching(selector);
    if !matching.is_empty() {
        let begun = matching
            .into_iter()
            .find(|it| it.kept.undeleted_as.as_deref() == Some(name));
        return Ok(begun.map_or_else(|| listing.find(selector), Ok)?.kept.id);
    }
    let mut topics = admin.list_topics().await?.into_iter();
    let live = topics.find(|it| it.name == name && selector.id.is_none_or(|id| id == it.id));
    let id = live.ok_or_else(|| not_kept(selector))?.id;
    let is_found = was_deleted_as(admin, id, &selector.name).await?;
    is_found.then_some(id).ok_or_else(|| not_kept(selector))
}

/// Whether the existing topic `id` is an undeleted one that had the name `name`.
pub(crate) async fn was_deleted_as(admin: &Admin, id: TopicId, name: &str) -> Result<bool> {
    let reports = brokers::reports(admin, id, false, |_| true).await?.given;
    Ok(reports
        .into_iter()
        .filter_map(|it| it.1)
        .any(|it| it.name == name))
}
