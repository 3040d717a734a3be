//! The plan of a promote, and the obstacles that can be known before the source is sealed.

use std::{collections::BTreeMap, sync::Arc};

use futures_util::future::join_all;
use ottla_client::{Admin, AlterConfig, ClusterMetadata, ConfigResource};
use ottla_types::{
    cluster_mirror::{MirrorState, STATE},
    system_topics::DEFAULT_REGISTRY_TOPIC,
    text::counted,
};

use super::{Promotion, active_groups, none_of, states_of};
use crate::{
    Cause, Context as _, Failure, State, Subject, Switch, Tool, TopicStatus, guarantees, listed,
    report::Round,
    sync::{explain, groups},
    tool::{
        history::{older_than, settings_of},
        losses::named,
        save::replication_factor,
    },
};

/// The number of topics or groups that are asked about at a time.
pub(super) const BATCH: usize = 100;

impl Tool<'_> {
    /// Shows the plan for `topics`, and returns its obstacles.
    pub(super) async fn plan(
        &self,
        promotion: &mut Promotion<'_>,
        (topics, source): (&[&TopicStatus], &ClusterMetadata),
        options: &Switch,
    ) -> Result<Vec<String>, Failure> {
        for topic in topics {
            // The link may not have noticed new partitions yet.
            let count = source
                .topics
                .get(&*topic.name)
                .map_or(0, |it| it.partitions.len())
                .max(topic.partitions.len());
            let lag = topic
                .lag
                .filter(|_| count == topic.partitions.len())
                .map_or_else(|| "unknown".to_owned(), |it| it.to_string());
            self.say(format_args!(
                "{}: {}, lag {lag}",
                topic.name,
                counted(count, "partition")
            ));
            topic
                .partitions
                .iter()
                .for_each(|it| self.show_lost(&topic.name, it));
        }
        let mut unfit = self.unfit(promotion, topics, source).await?;
        let mut obstacles = Vec::from_iter(topics.iter().filter_map(|topic| {
            let problem = topic.problem.as_ref().filter(|it| it.is_failure())?;
            Some(format!("{}: {}", topic.name, problem.text))
        }));
        if unfit.is_empty() {
            let shown = Box::pin(self.show_lowered(promotion, source)).await;
            obstacles.extend(shown.err().map(|it| it.to_string()));
        }
        let or_reason = |found: Result<_, Failure>| found.unwrap_or_else(|it| vec![it.to_string()]);
        obstacles.extend(self.left_out(promotion, source, options).await?);
        obstacles.extend(or_reason(self.unreadable_groups(promotion, source).await));
        self.show_open_transactions(promotion, source).await;
        if unfit.is_empty() && (obstacles.is_empty() || options.accepts_loss) {
            obstacles.extend(or_reason(
                active_groups::obstacles(promotion, self, options).await,
            ));
            obstacles.extend(unsealable(promotion).await);
        }
        if promotion
            .reports
            .as_ref()
            .is_err_and(|it| it.cause == Cause::Denied)
            && !options.allows_active_groups
        {
            let text = "The source's user lacks Describe on the cluster, so groups may be hidden, and the source cannot be sealed. \
                        Grant that right, or check the groups above and add --allow-active-groups.";
            obstacles.push(text.to_owned());
        }
        if !options.executes {
            let mut round = self.present_round().await?;
            // An idle link may take minutes to notice that an obstacle is gone.
            let has_obstacle =
                round.remarks.iter().any(|it| it.is_problem) || round.lockout(|_| true).is_some();
            if has_obstacle && !self.link().await?.0.is_paused {
                round = self.next_round().await?;
            }
            obstacles.extend(self.problems_of(promotion, round, true));
            if unfit.is_empty() {
                self.show_expiring(topics).await;
                obstacles.extend(Box::pin(self.verify_deletions(&promotion.source, topics)).await);
            }
        }
        self.say(match &promotion.reports {
            Ok(_) => "The source seals these topics, and refuses their producers from then on. The copies open when they are equal.",
            Err(_) => "This source cannot be sealed, so its producers must be stopped, and stay stopped. The copies open when they are equal.",
        });
        if promotion
            .reports
            .as_ref()
            .is_err_and(|it| it.cause != Cause::Denied)
        {
            self.say("There is no way back to this source, unless you can run Ottla on its nodes.");
        }
        if options.accepts_loss {
            self.say("With --accept-loss, they also open if they are not equal after --timeout. Open transactions are then aborted, and the missing offsets are recorded as lost.");
        }
        match unfit.is_empty() {
            true => unfit.extend(
                self.guard(promotion, none_of(&obstacles))
                    .err()
                    .map(|it| it.to_string()),
            ),
            false => unfit.extend(obstacles),
        }
        if !unfit.is_empty() && promotion.names.iter().any(|it| self.has_sealed(it)) {
            unfit.push(
                "An earlier promote may have sealed the source. --resume undoes that.".to_owned(),
            );
        }
        Ok(unfit)
    }

    /// Shows the guarantees and the older records that the topics have at the source, and lack here.
    async fn show_lowered(
        &self,
        promotion: &Promotion<'_>,
        there: &ClusterMetadata,
    ) -> Result<(), Failure> {
        let here = self.target.describe_all_partitions().await;
        let here = here.context_at(&self.target, "list the topics")?;
        let pairs = promotion.names.iter();
        let pairs = Vec::from_iter(
            pairs.filter_map(|&it| Some((it, here.topics.get(it)?, there.topics.get(it)?))),
        );
        let names = Vec::from_iter(pairs.iter().map(|it| it.0));
        let (ours, theirs) = tokio::try_join!(
            settings_of(&self.target, &names),
            settings_of(&promotion.source, &names)
        )?;
        let mut changes = BTreeMap::<String, Vec<&str>>::new();
        for (&(name, here, there), (ours, theirs)) in pairs.iter().zip(ours.iter().zip(&theirs)) {
            let (from, to) = (replication_factor(there), replication_factor(here));
            let replicas =
                (to < from).then(|| format!("the replication factor falls from {from} to {to}"));
            let settings = guarantees::lowered(theirs, ours);
            for change in settings.iter().map(ToString::to_string).chain(replicas) {
                changes.entry(change).or_default().push(name);
            }
        }
        for (change, names) in changes {
            self.say(format_args!(
                "Lower than at the source: {change} for {}.",
                listed(&names)
            ));
        }
        let older = older_than(&promotion.source, &self.target, &pairs).await?;
        if !older.is_empty() {
            self.say(format_args!(
                "These older records stay only at the source: {}.",
                listed(&named(&older))
            ));
        }
        Ok(())
    }

    /// A sentence for each of the topics past their fork that a promote cannot finish.
    pub(super) fn begun_stops(&self, topics: &[&TopicStatus]) -> Vec<String> {
        let records = self.store.read();
        let stopping = topics
            .iter()
            .filter(|it| !records.fork_of(&it.name).is_some_and(|it| it.is_promoted));
        stopping
            .map(|it| format!("{}: A --stop has begun. Repeat that.", it.name))
            .collect()
    }

    /// Shows the notes of a round, and returns its problems. The promote copies the groups itself, so theirs do not count.
    pub(super) fn problems_of(
        &self,
        promotion: &Promotion<'_>,
        mut round: Round,
        shows_groups: bool,
    ) -> Vec<String> {
        let lockout = round.lockout(|it| promotion.topics.contains_key(it));
        round.remarks.retain(|it| match &it.subject {
            Subject::Topic(name) => promotion.topics.contains_key(&**name),
            Subject::Group(_) => shows_groups && !it.is_problem,
            Subject::Link => true,
        });
        let problems = round
            .remarks
            .extract_if(.., |it| it.is_problem && !it.is_blind_spot)
            .map(|it| it.text)
            .chain(lockout)
            .collect();
        self.show(&round);
        problems
    }

    /// A sentence for each topic that is no copy of an open source. Only `--stop` can open it.
    async fn unfit(
        &self,
        promotion: &Promotion<'_>,
        topics: &[&TopicStatus],
        source: &ClusterMetadata,
    ) -> Result<Vec<String>, Failure> {
        let states = states_of(&promotion.source, &promotion.names).await?;
        let mut obstacles = Vec::new();
        for topic in topics {
            let name = &*topic.name;
            let id = source.topics.get(name).map(|it| it.id.to_string());
            let reason = match (&topic.problem, promotion.topics.get(name), states.get(name)) {
                (Some(problem), ..)
                    if matches!(problem.cause, Cause::Deleted | Cause::Detached) =>
                {
                    "It is no longer a copy."
                }
                (_, None, _) => "The link has not begun to copy it.",
                (_, Some(binding), _) if id.as_ref() != Some(&binding.source_id) => {
                    "The source does not have the topic that it is a copy of."
                }
                (.., Some(state)) if state.is_copy() => {
                    "The source's topic is a copy itself. Promote or stop that one first."
                }
                (.., Some(MirrorState::Sealed)) if !self.has_sealed(name) => {
                    "The source's topic is sealed already, so another cluster may have taken over. --stop opens this copy too."
                }
                _ => continue,
            };
            obstacles.push(format!("{name}: {reason}"));
        }
        Ok(obstacles)
    }

    /// A sentence for each selected topic of the source that has no copy, and for schemas that are not being copied.
    async fn left_out(
        &self,
        promotion: &mut Promotion<'_>,
        source: &ClusterMetadata,
        options: &Switch,
    ) -> Result<Vec<String>, Failure> {
        let registry = self
            .reports()
            .await?
            .pop()
            .unwrap_or_default()
            .registry_topic;
        let of_source = promotion
            .reports
            .iter()
            .flatten()
            .next()
            .map(|it| it.registry_topic.clone())
            .unwrap_or_default();
        let status = self.status().await?;
        let known = BTreeMap::from_iter(status.topics.iter().map(|it| (&*it.name, it)));
        let (mut missing, mut obstacles) = (Vec::new(), Vec::new());
        for (name, topic) in &source.topics {
            let has_schemas = [&*registry, &*of_source, DEFAULT_REGISTRY_TOPIC].contains(&&**name);
            let is_needed = match has_schemas {
                true => promotion.settings.selects(name, name),
                false => options.selects(name) && promotion.settings.selects(name, ""),
            };
            match known.get(&**name) {
                _ if topic.is_internal || !is_needed => {}
                None if **name == of_source && of_source != registry => obstacles.push(format!(
"{name}: It has the source's schemas, but this cluster's registry reads {registry}. topics.exclude leaves it out."
)),
None => missing.push(&**name),
                Some(copy) if options.selects(name) || copy.state == State::Stopped => {}
                Some(&copy) if copy.state == State::Mirroring => {
                    promotion.schemas.extend(self.bindings([copy]))
                }
                Some(copy) => obstacles.push(format!(
                    "{name}: The copy is {}, so schemas may be missing.",
                    copy.state.name()
                )),
            }
        }
        let copies = status.topics.iter().filter(|it| it.state != State::Stopped);
        let copies = Vec::from_iter(copies.map(|it| Arc::from(&*it.name)));
        obstacles.extend(separated(&promotion.source, &copies, options).await?);
        let here = self.target.mirror_states(&missing).await;
        let states = states_of(&promotion.source, &missing).await?;
        for (name, own) in missing.into_iter().zip(here) {
            // The source's topic may be the copy of this cluster's.
            if own.is_err() || states.get(name).is_some_and(|it| !it.is_copy()) {
                obstacles.push(format!("{name}: The link has no copy of it yet. --describe shows any problem, and topics.exclude leaves it out."));
            }
        }
        Ok(obstacles)
    }

    /// Shows the groups that have offsets in the topics, and returns a sentence for each whose offsets cannot be read.
    async fn unreadable_groups(
        &self,
        promotion: &Promotion<'_>,
        source: &ClusterMetadata,
    ) -> Result<Vec<String>, Failure> {
        let all = groups::list(&promotion.source, &promotion.settings.groups).await?;
        let (mut readers, mut obstacles) = (Vec::new(), Vec::new());
        for batch in all.chunks(BATCH) {
            for (id, offsets) in
                groups::read_listed(&promotion.source, batch, &promotion.topics, false).await
            {
                match offsets {
                    Ok(offsets) => readers.extend((!offsets.is_empty()).then_some(id)),
                    Err(error) => obstacles.push(groups::failure(&id, &error).text),
                }
            }
        }
        let names = if readers.is_empty() {
            "none".to_owned()
        } else {
            listed(&readers)
        };
        self.say(format_args!("Groups whose offsets are copied: {names}"));
        self.show_other_topics(promotion, source, &all, &readers)
            .await;
        Ok(obstacles)
    }
}

/// A sentence for each waiting topic among the `copies` that would be promoted apart from its target.
async fn separated(
    source: &Admin,
    copies: &[Arc<str>],
    options: &Switch,
) -> Result<Vec<String>, Failure> {
    if copies.iter().all(|it| options.selects(it)) {
        return Ok(Vec::new());
    }
    let described = source.describe_partitions(copies).await;
    let topics = described
        .context_at(source, "look for waiting topics")?
        .topics;
    let pairs = topics
        .iter()
        .filter_map(|(name, it)| Some((name, &it.delays.as_ref()?.target)));
    let separated = pairs.filter(|(name, target)| {
        topics.contains_key(*target) && options.selects(name) != options.selects(target)
    });
    let sentences = separated.map(|(name, target)| {
        format!("{name}: It delivers to {target}, so promote both topics together.")
    });
    Ok(sentences.collect())
}

/// A sentence for the first topic that an Ottla source would refuse to seal.
async fn unsealable(promotion: &Promotion<'_>) -> Option<String> {
    let change = [AlterConfig::set(STATE, MirrorState::Sealed.name())];
    let refusal = async |name: &&str| {
        let error = promotion
            .source
            .validate_configs(&ConfigResource::topic(*name), &change)
            .await
            .err()?;
        Some(format!(
            "{name}: Cannot seal it at the source: {}",
            explain(
                &error,
                "AlterConfigs on the topic, and Alter on the cluster"
            )
        ))
    };
    for batch in promotion
        .names
        .chunks(BATCH)
        .filter(|_| promotion.can_seal())
    {
        if let Some(first) = join_all(batch.iter().map(&refusal))
            .await
            .into_iter()
            .flatten()
            .next()
        {
            return Some(first);
        }
    }
    None
}
