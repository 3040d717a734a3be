//! The plan of a promote, and the obstacles that can be known before the source is sealed.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use ottla_client::{AlterConfig, ClusterMetadata, ConfigResource, admin::groups::GroupKind};
use ottla_types::{
    cluster_mirror::{MirrorState, STATE},
    system_topics::DEFAULT_REGISTRY_TOPIC,
};

use super::{Promotion, active_groups, states_of};
use crate::{
    Cause, Failure, State, Subject, Switch, Tool, TopicStatus, listed,
    report::Round,
    sync::{explain, groups},
};

/// The number of topics or groups that are asked about at a time.
const BATCH: usize = 100;

impl Tool<'_> {
    /// Shows the plan for `topics`, and returns its obstacles.
    pub(super) async fn plan(
        &self,
        promotion: &mut Promotion<'_>,
        (topics, source): (&[&TopicStatus], &ClusterMetadata),
        options: &Switch,
    ) -> Result<Vec<String>, Failure> {
        for topic in topics {
            let lag = topic
                .lag
                .map_or_else(|| "unknown".to_owned(), |it| it.to_string());
            self.say(format_args!(
                "{}: {} partition(s), lag {lag}",
                topic.name,
                topic.partitions.len()
            ));
            topic
                .partitions
                .iter()
                .for_each(|it| self.show_lost(&topic.name, it));
        }
        let mut obstacles = self.unfit(promotion, topics, source).await?;
        obstacles.extend(self.left_out(promotion, source, options).await?);
        obstacles.extend(self.unreadable_groups(promotion).await?);
        if obstacles.is_empty() {
            obstacles.extend(active_groups::obstacles(promotion, self, options).await?);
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
            obstacles.extend(self.problems_of(promotion, self.present_round().await?, true));
        }
        self.say(match &promotion.reports {
            Ok(_) => "The source seals these topics, and refuses their producers from then on. The copies open when they are equal.",
            Err(_) => "This source cannot be sealed, so its producers must be stopped, and stay stopped. The copies open when they are equal.",
        });
        if !obstacles.is_empty() && promotion.names.iter().any(|it| self.has_sealed(it)) {
            obstacles.push(
                "An earlier promote may have sealed the source. --resume undoes that.".to_owned(),
            );
        }
        Ok(obstacles)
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
        round.remarks.retain(|it| match &it.subject {
            Subject::Topic(name) => promotion.topics.contains_key(&**name),
            Subject::Group(_) => shows_groups && !it.is_problem,
            Subject::Link => true,
        });
        let problems = round
            .remarks
            .extract_if(.., |it| it.is_problem)
            .map(|it| it.text)
            .collect();
        self.show(&round);
        problems
    }

    /// A sentence for each copy that cannot become equal to its source.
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
                (Some(problem), ..) if problem.is_failure() => &*problem.text,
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
    async fn unreadable_groups(&self, promotion: &Promotion<'_>) -> Result<Vec<String>, Failure> {
        let all = groups::list(&promotion.source, &promotion.settings.groups)
            .await?
            .into_iter();
        let ids = Vec::from_iter(all.filter(|it| it.kind != GroupKind::Share).map(|it| it.id));
        let (mut readers, mut obstacles) = (Vec::new(), Vec::new());
        for batch in ids.chunks(BATCH) {
            for (id, offsets) in
                groups::read(&promotion.source, batch, &promotion.topics, false).await
            {
                match offsets {
                    Ok(offsets) => readers.extend((!offsets.is_empty()).then_some(id)),
                    Err(error) => obstacles.push(groups::failure(&id, &error).text),
                }
            }
        }
        let readers = if readers.is_empty() {
            "none".to_owned()
        } else {
            listed(&readers)
        };
        self.say(format_args!("Groups whose offsets are copied: {readers}"));
        Ok(obstacles)
    }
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
