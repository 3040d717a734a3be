//! `--promote`: opens copies once they have all that their source has, or refuses.
//!
//! An Ottla source is sealed first. Another source must stand still, and is checked again before and after the opening.

mod active_groups;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_client::{
    Admin, ClusterMetadata, ConfigResource, ErrorCode, Isolation, OffsetSpec, TopicPartition,
};
use ottla_types::cluster_mirror::{MirrorState, STATE};
use tokio::time::{Instant, sleep};

use super::{
    Switch, Tool, listed, names_of, refuse, set_state,
    wait::{Pending, Settled, all_reports},
};
use crate::{
    Context as _, Failure, Problem, Settings, State, Subject, TopicStatus,
    report::{self, PartitionReport},
    status::merge,
    store::Binding,
    sync::groups,
};

/// The time for which the ends of a source that cannot be sealed must not move.
const STILL_TIME: Duration = Duration::from_secs(2);

type Ends = BTreeMap<TopicPartition, i64>;

/// The topics of one promote, and their source.
struct Promotion<'a> {
    source: Admin,
    settings: Settings,
    topics: BTreeMap<Arc<str>, Binding>,
    names: Vec<&'a str>,
    can_seal: bool,
}

impl Tool<'_> {
    /// Opens the selected copies with all records and group offsets of the source.
    ///
    /// # Errors
    /// When anything could be lost. The topics are copies again then, and their source accepts records.
    pub async fn promote(&self, options: &Switch) -> Result<(), Failure> {
        let selected = self.select(options).await?;
        let of_state = |states: &[State]| {
            Vec::from_iter(selected.iter().filter(|it| states.contains(&it.state)))
        };
        let (new, begun) = (
            of_state(&[State::Mirroring, State::Paused, State::Failed]),
            of_state(&[State::Stopping]),
        );
        let (source, metadata) = self.source(options).await?;
        let (link, settings) = self.link().await?;
        let (states, topics) = (
            source_states(&source, &new).await?,
            self.bindings(new.iter().copied()),
        );
        let promotion = Promotion {
            can_seal: self.can_seal(&source).await?,
            source,
            settings,
            topics,
            names: names_of(new.iter().copied()),
        };
        let mut obstacles = self.obstacles(&promotion, (&new, &begun), (&metadata, &states));
        obstacles.extend(
            link.is_paused
                .then(|| "The link is paused. Resume it first.".to_owned()),
        );
        if !new.is_empty() {
            let left_out = self.left_out(&promotion.settings, (&selected, &metadata), options);
            obstacles.extend(left_out.await?);
        }
        obstacles.extend(active_groups::obstacles(&promotion, &self.target, options).await?);
        self.show_plan(&promotion, &new);
        refuse("promoted", &obstacles)?;
        if new.is_empty() && begun.is_empty() {
            self.say("All selected topics are stopped.");
        } else if !self.proceeds(options) {
            return Ok(());
        }
        let mut paused_at = None;
        if !new.is_empty() {
            set_state(&self.target, &promotion.names, MirrorState::Copy).await?;
            self.applied(&self.target, &promotion.names, MirrorState::Copy)
                .await?;
            self.last_round(&promotion, &link).await?;
            let ends = ends(
                &promotion.source,
                &promotion.topics,
                Isolation::ReadUncommitted,
            )
            .await?;
            self.catch_up(&promotion, &ends).await?;
            paused_at = Some(Instant::now());
            match self.close(&promotion, options).await {
                Ok(settled) => self
                    .store_forks(&settled, true)
                    .await
                    .map_err(|it| Failure(format!("{it} Repeat the command.")))?,
                Err(failure) => return Err(self.undo(&promotion, &failure).await),
            }
        }
        let all = names_of(new.iter().chain(&begun).copied());
        self.finish(&all)
            .await
            .map_err(|it| Failure(format!("{it} Repeat the command.")))?;
        if !all.is_empty() {
            let pause = paused_at.filter(|_| promotion.can_seal);
            let pause = pause.map(|it| {
                format!(
                    " Neither side accepted writes for {:.1} s.",
                    it.elapsed().as_secs_f64()
                )
            });
            self.say(format_args!(
                "Promoted {} topic(s).{} Restart their clients on this cluster.",
                all.len(),
                pause.unwrap_or_default()
            ));
        }
        self.check_afterwards(&promotion.source, &selected).await
    }

    /// Whether all brokers of the source refuse the producers of a sealed topic, and report on it.
    async fn can_seal(&self, source: &Admin) -> Result<bool, Failure> {
        self.until(async || {
            let answers = report::collect(source).await?;
            let problems = answers.into_iter().filter_map(Result::err);
            match problems.max_by_key(Problem::is_failure) {
                None => Ok(true),
                Some(problem) if problem.is_failure() => Ok(false),
                Some(problem) => Err(Pending::Retry(format!("The source: {}", problem.text))),
            }
        })
        .await
    }

    fn obstacles(
        &self,
        promotion: &Promotion<'_>,
        (new, begun): (&[&TopicStatus], &[&TopicStatus]),
        (metadata, states): (&ClusterMetadata, &BTreeMap<String, MirrorState>),
    ) -> Vec<String> {
        let mut obstacles = Vec::new();
        for topic in new {
            let name = &*topic.name;
            let (at_source, binding) = (metadata.topics.get(name), promotion.topics.get(name));
            let reason = match (&topic.problem, binding) {
                (Some(problem), _) if problem.is_failure() => &*problem.text,
                (_, None) => "The link has not begun to copy it.",
                (_, Some(it))
                    if at_source.is_none_or(|topic| topic.id.to_string() != it.source_id) =>
                {
                    "The source does not have the topic that it is a copy of."
                }
                _ if states.get(name).is_some_and(|it| it.is_copy()) => {
                    "The source's topic is a copy itself. Promote or stop that one first."
                }
                _ => continue,
            };
            obstacles.push(format!("{name}: {reason}"));
        }
        let records = self.store.read();
        let is_promoted = |name: &&str| {
            records
                .binding(name)
                .and_then(|it| records.fork(&it.run))
                .is_some_and(|it| it.is_promoted)
        };
        let stopping = names_of(begun.iter().copied())
            .into_iter()
            .filter(|it| !is_promoted(it));
        obstacles.extend(stopping.map(|name| format!("{name}: A --stop has begun. Repeat that.")));
        obstacles
    }

    /// A sentence for each selected topic of the source that this cluster lacks. Its clients would find nothing here.
    async fn left_out(
        &self,
        settings: &Settings,
        (known, source): (&[TopicStatus], &ClusterMetadata),
        options: &Switch,
    ) -> Result<Vec<String>, Failure> {
        let known = BTreeSet::from_iter(names_of(known));
        let unknown = source.topics.iter().filter(|(name, topic)| {
            !topic.is_internal
                && !known.contains(&***name)
                && settings.selects(name, "")
                && options.selects(name)
        });
        let unknown = Vec::from_iter(unknown.map(|it| Arc::clone(it.0)));
        let here = self.target.describe_partitions(&unknown).await;
        let here = here.context("list the topics")?;
        let is_missing = |name: &&Arc<str>| {
            (here.topics.get(*name))
                .is_none_or(|it| it.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        };
        let text = |name| {
            format!(
                "{name}: The link has no copy of it yet. --describe shows any problem, and --topics can leave it out."
            )
        };
        Ok(unknown.iter().filter(is_missing).map(text).collect())
    }

    fn show_plan(&self, promotion: &Promotion<'_>, topics: &[&TopicStatus]) {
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
        match (topics, promotion.can_seal) {
            ([], _) => {}
            (_, true) => self.say("The source seals these topics, and refuses their producers from then on. The copies open when they are equal."),
            (_, false) => self.say("This source cannot be sealed, so its producers must be stopped, and stay stopped. The copies open when they are equal."),
        }
    }

    /// Waits for a round that has copied the present partitions, settings and ACLs.
    async fn last_round(
        &self,
        promotion: &Promotion<'_>,
        link: &crate::store::Link,
    ) -> Result<(), Failure> {
        let mut round = self.store_and_await_round(link).await?;
        round.remarks.retain(|it| match &it.subject {
            Subject::Topic(name) => promotion.topics.contains_key(&**name),
            Subject::Group(_) => false,
            _ => true,
        });
        let problems = Vec::from_iter(
            round
                .remarks
                .iter()
                .filter(|it| it.is_problem)
                .map(|it| it.text.clone()),
        );
        refuse("promoted", &problems)?;
        self.show(&round);
        Ok(())
    }

    /// Waits until each partition of the copies has been compared with its source, and has reached its offset in `ends`.
    async fn catch_up(&self, promotion: &Promotion<'_>, ends: &Ends) -> Result<(), Failure> {
        self.until(async || {
            let reports = all_reports(&self.target).await?;
            let merged = merge(&reports);
            for (partition, end) in ends {
                let report = merged
                    .get(&*partition.topic)
                    .and_then(|it| it.partitions.get(&partition.partition.0));
                let report = report.ok_or_else(|| {
                    Pending::Retry(format!("The copy of {partition} has no leader."))
                })?;
                match &report.problem {
                    Some((problem, _)) if problem.is_failure() => {
                        return Err(Pending::Refused(problem.text.clone()));
                    }
                    Some((problem, _)) => {
                        return Err(Pending::Retry(format!("{partition}: {}", problem.text)));
                    }
                    None if report.end < *end || !report.is_checked => {
                        return Err(Pending::Retry(format!(
                            "The copy of {partition} ends at {}, and the source at {end}.",
                            report.end
                        )));
                    }
                    None => {}
                }
            }
            Ok(())
        })
        .await
        .map_err(|it| {
            Failure(format!(
                "The copies of {} have not caught up. {it}",
                listed(&promotion.names)
            ))
        })
    }

    /// Brings both sides to rest at equal ends, with the groups' last offsets on the target.
    async fn close(&self, promotion: &Promotion<'_>, options: &Switch) -> Result<Settled, Failure> {
        let last = match promotion.can_seal {
            true => self
                .seal(&promotion.source, &promotion.names)
                .await
                .map(|it| ends_of(&it))?,
            false => self.stand_still(promotion).await?,
        };
        self.catch_up(promotion, &last).await?;
        set_state(&self.target, &promotion.names, MirrorState::Paused).await?;
        let settled = self
            .settle(
                &self.target,
                (&promotion.names, MirrorState::Paused),
                has_no_open_transaction,
            )
            .await?;
        if let Some(obstacle) = active_groups::obstacles(promotion, &self.target, options)
            .await?
            .pop()
        {
            return Err(Failure(obstacle));
        }
        let sides = groups::Sides {
            source: &promotion.source,
            target: &self.target,
            store: &self.store,
            now_ms: (self.clock)(),
            is_last: true,
        };
        let notes = self.until(async || {
            self.store.refresh().await?;
            let remarks =
                groups::sync(&sides, &promotion.settings.groups, &promotion.topics).await?;
            match remarks.iter().find(|it| it.is_problem) {
                Some(problem) => Err(Pending::Retry(problem.text.clone())),
                None => Ok(remarks),
            }
        });
        notes
            .await?
            .iter()
            .for_each(|it| self.say(format_args!("Note: {}", it.text)));
        let now = ends(
            &promotion.source,
            &promotion.topics,
            Isolation::ReadUncommitted,
        )
        .await?;
        match first_difference(&now, &ends_of(&settled)) {
            Some(partition) => Err(Failure(format!(
                "The source and the copy of {partition} end at different offsets. Stop the source's producers."
            ))),
            None => Ok(settled),
        }
    }

    /// Closes topics of `cluster` to producers, and waits for their open transactions.
    pub(super) async fn seal(&self, cluster: &Admin, topics: &[&str]) -> Result<Settled, Failure> {
        set_state(cluster, topics, MirrorState::Sealed).await?;
        self.settle(
            cluster,
            (topics, MirrorState::Sealed),
            has_no_open_transaction,
        )
        .await
    }

    /// The ends of the source, if they do not move for [`STILL_TIME`] once no transaction is open.
    ///
    /// A movement is final, since further attempts would find a pause of a producer that still runs.
    async fn stand_still(&self, promotion: &Promotion<'_>) -> Result<Ends, Failure> {
        let read = async |isolation| ends(&promotion.source, &promotion.topics, isolation).await;
        let without_transactions = self.until(async || {
            let all = read(Isolation::ReadUncommitted).await?;
            let stable = read(Isolation::ReadCommitted).await?;
            match all.iter().find(|it| stable.get(it.0) < Some(it.1)) {
                Some((partition, _)) => Err(Pending::Retry(format!(
                    "The source has an open transaction in {partition}. Stop its producers."
                ))),
                None => Ok(all),
            }
        });
        let before = without_transactions.await?;
        sleep(STILL_TIME).await;
        match first_difference(&before, &read(Isolation::ReadUncommitted).await?) {
            Some(partition) => Err(Failure(format!(
                "The source still receives records in {partition}. Stop its producers."
            ))),
            None => Ok(before),
        }
    }

    /// Returns both sides to their state before the promote.
    async fn undo(&self, promotion: &Promotion<'_>, cause: &Failure) -> Failure {
        let mut undone = set_state(&self.target, &promotion.names, MirrorState::Copy).await;
        if promotion.can_seal {
            let opened = async {
                // Another run of this command may have passed the point of no return.
                self.store.refresh().await?;
                let is_new = |name: &&str| {
                    promotion
                        .topics
                        .get(*name)
                        .is_some_and(|it| self.store.read().fork(&it.run).is_none())
                };
                let names = Vec::from_iter(promotion.names.iter().copied().filter(is_new));
                set_state(&promotion.source, &names, MirrorState::Open).await
            };
            undone = opened.await.and(undone);
        }
        Failure(match undone {
            Ok(()) => format!("Nothing was promoted. {cause}"),
            Err(second) => format!(
                "Nothing was promoted. {cause}\nThe topics may still be paused here and sealed at the source; repeat the command. {second}"
            ),
        })
    }

    /// Fails if the source has records beyond the fork of a stopped topic.
    async fn check_afterwards(
        &self,
        source: &Admin,
        topics: &[TopicStatus],
    ) -> Result<(), Failure> {
        let unchecked = |it| {
            Failure(format!(
                "The topics are open, but it is unknown whether the source has received more records. {it}"
            ))
        };
        let metadata = source
            .describe_all_partitions()
            .await
            .context("reach the source")
            .map_err(unchecked)?;
        let resources = Vec::from_iter(
            topics
                .iter()
                .filter(|it| metadata.topics.contains_key(&*it.name)),
        );
        let states = source_states(source, &resources).await.map_err(unchecked)?;
        let mut bindings = self.bindings(resources);
        bindings.retain(|name, it| {
            // After a reverse, the source follows this cluster.
            !states.get(&**name).is_some_and(|it| it.is_copy())
                && metadata
                    .topics
                    .get(name)
                    .is_some_and(|topic| topic.id.to_string() == it.source_id)
        });
        let ends = ends(source, &bindings, Isolation::ReadUncommitted)
            .await
            .map_err(unchecked)?;
        let records = self.store.read();
        let late = Vec::from_iter(ends.iter().filter_map(|(partition, end)| {
            let fork = records.fork(&bindings.get(&partition.topic)?.run)?;
            let own = usize::try_from(partition.partition.0)
                .ok()
                .and_then(|it| fork.ends.get(it))
                .copied()
                .unwrap_or(0);
            (*end > own).then(|| format!("{partition} (offsets {own} to {})", end - 1))
        }));
        match late.is_empty() {
            true => Ok(()),
            false => Err(Failure(format!(
                "The source has records that the open topics lack: {}. Stop its producers, and send those records again.",
                listed(&late)
            ))),
        }
    }
}

fn has_no_open_transaction(topic: &str, partition: &PartitionReport) -> Result<(), Pending> {
    match partition.stable >= partition.end {
        true => Ok(()),
        false => Err(Pending::Retry(format!(
            "{topic}-{} has an open transaction from offset {}.",
            partition.index, partition.stable
        ))),
    }
}

fn ends_of(settled: &Settled) -> Ends {
    let all = settled.iter().flat_map(|(name, partitions)| {
        partitions
            .iter()
            .map(move |it| (TopicPartition::new(&**name, it.index), it.end))
    });
    all.collect()
}

fn first_difference<'a>(a: &'a Ends, b: &'a Ends) -> Option<&'a TopicPartition> {
    a.keys().chain(b.keys()).find(|it| a.get(it) != b.get(it))
}

/// The end of each partition that the bound topics of the source have now.
async fn ends(
    source: &Admin,
    topics: &BTreeMap<Arc<str>, Binding>,
    isolation: Isolation,
) -> Result<Ends, Failure> {
    let action = "read the ends of the source's topics";
    let metadata = source
        .describe_partitions(&Vec::from_iter(topics.keys().cloned()))
        .await
        .context(action)?;
    let mut partitions = Vec::new();
    for (name, binding) in topics {
        let topic = metadata
            .topics
            .get(name)
            .filter(|it| it.id.to_string() == binding.source_id);
        let topic = topic.ok_or_else(|| {
            Failure(format!(
                "The source does not have the topic that {name} is a copy of."
            ))
        })?;
        partitions.extend(
            topic
                .partitions
                .iter()
                .map(|it| TopicPartition::new(Arc::clone(name), it.index)),
        );
    }
    source
        .list_offsets(&partitions, OffsetSpec::Latest, isolation)
        .await
        .context(action)
}

/// `ottla.mirror.state` of topics at the source.
async fn source_states(
    source: &Admin,
    topics: &[&TopicStatus],
) -> Result<BTreeMap<String, MirrorState>, Failure> {
    let resources = Vec::from_iter(
        topics
            .iter()
            .filter(|it| it.state != State::Failed)
            .map(|it| ConfigResource::topic(&it.name)),
    );
    let mut states = BTreeMap::new();
    for batch in resources.chunks(1000) {
        for (topic, entries) in batch
            .iter()
            .zip(source.describe_config_keys(batch, &[STATE]).await)
        {
            let entries =
                entries.context(format_args!("read the source's settings of {}", topic.name))?;
            let value = entries
                .into_iter()
                .find(|it| it.name == STATE)
                .and_then(|it| it.value);
            let state = value
                .as_deref()
                .map_or(MirrorState::Open, MirrorState::named);
            states.insert(topic.name.clone(), state);
        }
    }
    Ok(states)
}
