//! `--promote`: opens copies once they have all that their source has, or refuses.
//!
//! An Ottla source is sealed first. Another source must stand still, and is checked again before and after the opening.

mod active_groups;
mod groups;
mod other_topics;
mod plan;
mod transactions;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_client::{Admin, Isolation, OffsetSpec, TopicPartition};
use ottla_types::{cluster_mirror::MirrorState, text::counted};
use tokio::time::{Instant, sleep};

use super::{
    Switch, Tool,
    claim::Claimed,
    listed,
    losses::{self, Span},
    names_of, refuse, set_state, states_of,
    stop::shared_of,
    wait::{Pending, Settled, all_reports},
};
use crate::{
    Context as _, Failure, Problem, Report, Settings, State, TopicStatus,
    report::{self, PartitionReport},
    status::merge,
    store::{Action, Binding},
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
    /// The copy of the schemas, if it is not among `topics`. It must have all that their records refer to.
    schemas: BTreeMap<Arc<str>, Binding>,
    /// The reports of the source's brokers, or the reason why it gives none and cannot be sealed.
    reports: Result<Vec<Report>, Problem>,
    /// Whether it goes past its guards.
    accepts_loss: bool,
}

impl Promotion<'_> {
    const fn can_seal(&self) -> bool {
        self.reports.is_ok()
    }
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
        let (source, metadata) = self
            .source(options)
            .await
            .map_err(|it| it.reworded(format!("{it}\nIf the source is lost, use --stop.")))?;
        let (link, settings) = self.link().await?;
        let mut promotion = Promotion {
            reports: self.source_reports(&source).await?,
            source,
            settings,
            topics: self.bindings(new.iter().copied()),
            names: names_of(new.iter().copied()),
            schemas: BTreeMap::new(),
            accepts_loss: options.accepts_loss,
        };
        let mut obstacles = self.begun_stops(&begun);
        if !new.is_empty() {
            obstacles.extend(
                link.is_paused
                    .then(|| "The link is paused. Resume it first.".to_owned()),
            );
            obstacles
                .extend(Box::pin(self.plan(&mut promotion, (&new, &metadata), options)).await?);
        }
        refuse("promoted", &obstacles)?;
        if new.is_empty() && begun.is_empty() {
            self.say("All selected topics are stopped.");
        } else if !self.proceeds(options) {
            return Ok(());
        }
        let mut paused_at = None;
        if !new.is_empty() {
            let claimed = self.claim(&promotion.names, Action::Promote).await?;
            let closed = async {
                self.approach(&promotion, claimed, &new).await?;
                paused_at = Some(Instant::now());
                Box::pin(self.close(&promotion, claimed, options)).await
            };
            match closed.await {
                Ok((settled, incomplete)) => self
                    .store_forks(&settled, |it| !incomplete.contains(it))
                    .await
                    .map_err(|it| it.reworded(format!("{it} Repeat the command.")))?,
                Err(cause) => {
                    return Err(cause.reworded(
                        match self
                            .undo(claimed, &promotion.names, &promotion.source)
                            .await
                        {
                            Ok(()) => format!("Nothing was promoted. {cause}"),
                            Err(second) => format!(
                                "Nothing was promoted. {cause}\nBoth clusters may refuse producers. Repeat the command, undo it with \
                             --resume, or use --stop if the source is lost. {second}"
                            ),
                        },
                    ));
                }
            }
        }
        let all = names_of(new.iter().chain(&begun).copied());
        self.finish(&all)
            .await
            .map_err(|it| it.reworded(format!("{it} Repeat the command.")))?;
        let pause = paused_at
            .filter(|_| promotion.can_seal())
            .map(|it| it.elapsed());
        if !all.is_empty() {
            self.await_visible(&[]).await?;
            let pause = pause.map(|it| {
                format!(
                    " Neither side accepted writes for {:.1} s.",
                    it.as_secs_f64()
                )
            });
            self.say(format_args!(
                "Promoted {}.{} Restart the clients on this cluster.",
                counted(all.len(), "topic"),
                pause.unwrap_or_default()
            ));
        }
        self.check_afterwards(&promotion, options).await
    }

    /// Passes on the outcome of a check. With `--accept-loss`, a failure is only shown, and gives `None`.
    fn guard<T>(
        &self,
        promotion: &Promotion<'_>,
        outcome: Result<T, Failure>,
    ) -> Result<Option<T>, Failure> {
        match outcome {
            Err(failure) if promotion.accepts_loss => {
                failure.to_string().lines().for_each(|it| self.say(format_args!("Accepted: {it}")));
                Ok(None)
            }
            Err(failure) => Err(failure.reworded(format!(
                "{failure}\nIf that cannot be resolved, --accept-loss promotes all the same, and records any missing offsets as lost."
            ))),
            Ok(value) => Ok(Some(value)),
        }
    }

    /// The value of [`Promotion::reports`].
    async fn source_reports(
        &self,
        source: &Admin,
    ) -> Result<Result<Vec<Report>, Problem>, Failure> {
        self.until(async || {
            let mut answers = report::collect(source).await?;
            answers.sort_by_key(|it| !it.as_ref().is_err_and(Problem::is_failure));
            match answers.into_iter().collect::<Result<_, _>>() {
                Err(problem) if !problem.is_failure() => {
                    Err(Pending::retry(format!("The source: {}", problem.text)))
                }
                reports => Ok(reports),
            }
        })
        .await
    }

    /// Copies the present partitions, settings, ACLs and records, while the source still accepts producers.
    async fn approach(
        &self,
        promotion: &Promotion<'_>,
        claimed: Claimed,
        topics: &[&TopicStatus],
    ) -> Result<(), Failure> {
        self.confirm(claimed, &promotion.names).await?;
        set_state(&self.target, &promotion.names, MirrorState::Copy).await?;
        self.applied(&self.target, &promotion.names, MirrorState::Copy)
            .await?;
        let problems = self.problems_of(promotion, self.next_round().await?, false);
        self.guard(promotion, none_of(&problems))?;
        let ends = ends(
            &promotion.source,
            &promotion.topics,
            Isolation::ReadUncommitted,
        )
        .await?;
        self.guard(promotion, self.catch_up(promotion, claimed, &ends).await)?;
        let differing = Box::pin(self.verify_deletions(&promotion.source, topics)).await;
        self.guard(promotion, none_of(&differing))?;
        let states = states_of(&promotion.source, &promotion.names).await?;
        if let Some((name, _)) = states
            .iter()
            .find(|it| *it.1 != MirrorState::Open && !self.has_sealed(it.0))
        {
            return Err(Failure::new(format!(
                "Another switch has closed {name} at the source."
            )));
        }
        self.confirm(claimed, &promotion.names).await?;
        self.write(
            &self.changed_claims(&promotion.names, |it| it.has_sealed |= promotion.can_seal()),
        )
        .await
    }

    /// Waits until each partition of the copies has been compared with its source, and has reached its offset in `ends`.
    async fn catch_up(
        &self,
        promotion: &Promotion<'_>,
        claimed: Claimed,
        wanted: &Ends,
    ) -> Result<(), Failure> {
        let of_schemas = ends(
            &promotion.source,
            &promotion.schemas,
            Isolation::ReadUncommitted,
        )
        .await?;
        self.until(async || {
            self.confirm(claimed, &promotion.names)
                .await
                .map_err(Pending::Refused)?;
            let reports = all_reports(&self.target).await?;
            let merged = merge(&reports);
            for (partition, end) in wanted.iter().chain(&of_schemas) {
                let report = merged
                    .get(&*partition.topic)
                    .and_then(|it| it.partitions.get(&partition.partition.0));
                let report = report.ok_or_else(|| {
                    Pending::retry(format!("The copy of {partition} has no leader."))
                })?;
                match &report.problem {
                    Some((problem, _)) if problem.is_failure() && promotion.accepts_loss => {}
                    Some((problem, _)) if problem.is_failure() => {
                        return Err(Pending::Refused(Failure::new(problem.text.clone())));
                    }
                    Some((problem, _)) => {
                        return Err(Pending::retry(format!("{partition}: {}", problem.text)));
                    }
                    None if report.end < *end || !report.is_checked => {
                        return Err(Pending::retry(format!(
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
            it.reworded(format!(
                "The copies of {} have not caught up. {it}",
                listed(&promotion.names)
            ))
        })
    }

    /// Brings both sides to rest at equal ends, with the groups' last offsets on the target. Also returns the topics that
    /// are not equal, which takes `--accept-loss`.
    async fn close(
        &self,
        promotion: &Promotion<'_>,
        claimed: Claimed,
        options: &Switch,
    ) -> Result<(Settled, BTreeSet<Arc<str>>), Failure> {
        let (source, names) = (&promotion.source, &promotion.names);
        let source_ends =
            async || ends(source, &promotion.topics, Isolation::ReadUncommitted).await;
        self.confirm(claimed, names).await?;
        let last = match promotion.can_seal() {
            true => self.seal(source, names).await.map(|it| ends_of(&it)),
            false => self.stand_still(promotion).await,
        };
        let last = match self.guard(promotion, last)? {
            Some(last) => last,
            None => source_ends().await?,
        };
        self.guard(promotion, self.catch_up(promotion, claimed, &last).await)?;
        self.confirm(claimed, names).await?;
        set_state(&self.target, names, MirrorState::Paused).await?;
        let is_ready = |topic: &str, partition: &PartitionReport| match promotion.accepts_loss {
            true => Ok(()),
            false => has_no_open_transaction(topic, partition),
        };
        let settled = self
            .settle(&self.target, (names, MirrorState::Paused), is_ready)
            .await?;
        let copied = ends_of(&settled);
        self.move_groups((promotion, claimed), &copied, options)
            .await?;
        let now = source_ends().await?;
        let difference = first_difference(&now, &copied).map(|partition| {
            format!("The source and the copy of {partition} end at different offsets. Stop the source's producers.")
        });
        self.guard(promotion, none_of(difference.as_slice()))?;
        self.confirm(claimed, names).await?;
        let lost = unshared(&settled, now);
        let lines = Vec::from_iter(
            losses::named(&lost)
                .iter()
                .map(|it| format!("The copy may lack {it}.")),
        );
        self.guard(promotion, none_of(&lines))?;
        self.record_losses(&lost).await?;
        Ok((settled, lost.into_iter().map(|it| it.0.topic).collect()))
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
                Some((partition, _)) => Err(Pending::retry(format!(
                    "The source has an open transaction in {partition}. Stop its producers."
                ))),
                None => Ok(all),
            }
        });
        let before = without_transactions.await?;
        sleep(STILL_TIME).await;
        match first_difference(&before, &read(Isolation::ReadUncommitted).await?) {
            Some(partition) => Err(Failure::new(format!(
                "The source still receives records in {partition}. Stop its producers."
            ))),
            None => Ok(before),
        }
    }

    /// Returns both sides to their state before a promote, apart from the topics that another command has taken over.
    async fn undo(&self, claimed: Claimed, topics: &[&str], source: &Admin) -> Result<(), Failure> {
        let topics = self.still_claimed(claimed, topics).await?;
        let resumed = set_state(&self.target, &topics, MirrorState::Copy).await;
        let sealed = Vec::from_iter(topics.iter().copied().filter(|it| self.has_sealed(it)));
        let mut states = states_of(source, &sealed).await?;
        states.retain(|_, it| *it == MirrorState::Sealed);
        let sealed = self
            .still_claimed(claimed, &Vec::from_iter(states.into_keys()))
            .await?;
        set_state(source, &sealed, MirrorState::Open).await?;
        self.applied(source, &sealed, MirrorState::Open).await?;
        resumed?;
        self.write(&self.releases(&self.still_claimed(claimed, &topics).await?))
            .await?;
        self.await_visible(&[]).await
    }

    /// Undoes the promote that has begun for any of `topics`.
    pub(super) async fn give_up_promote(
        &self,
        topics: &[&str],
        options: &Switch,
    ) -> Result<(), Failure> {
        let begun = Vec::from_iter(topics.iter().copied().filter(|it| self.has_sealed(it)));
        if begun.is_empty() {
            return Ok(());
        }
        let undone = async {
            let (source, _) = self.source(options).await?;
            let claimed = self.claim(&begun, Action::Promote).await?;
            self.undo(claimed, &begun, &source).await
        };
        undone
            .await
            .context(format_args!("undo the promote of {}", listed(&begun)))?;
        self.say(format_args!(
            "Undid the promote of {}. The source accepts producers.",
            listed(&begun)
        ));
        Ok(())
    }

    /// Fails if the source has records beyond the fork of a stopped topic.
    async fn check_afterwards(
        &self,
        promotion: &Promotion<'_>,
        options: &Switch,
    ) -> Result<(), Failure> {
        let late = self.late(&promotion.source, options).await.map_err(|it| {
            it.reworded(format!(
                "The topics are open, but it is unknown whether the source has received more records. {it}"
            ))
        })?;
        match promotion.accepts_loss {
            true => self
                .guard(promotion, losses::check_none(&late.spans))
                .map(drop),
            false => losses::check_none(&late.spans),
        }
    }
}

/// Fails with one line for each obstacle, if there is any.
fn none_of(obstacles: &[String]) -> Result<(), Failure> {
    match obstacles {
        [] => Ok(()),
        _ => Err(Failure::new(obstacles.join("\n"))),
    }
}

/// The offsets at which the copies may differ from a source that has `ends`.
fn unshared(copies: &Settled, ends: Ends) -> Vec<Span> {
    let spans = ends.into_iter().map(|(partition, end)| {
        let place = usize::try_from(partition.partition.0).ok();
        let copy = place.and_then(|it| copies.get(&*partition.topic)?.get(it));
        (
            partition,
            copy.map_or(0..end, |it| shared_of(it)..end.max(it.end)),
        )
    });
    spans.filter(|it| !it.1.is_empty()).collect()
}

fn has_no_open_transaction(topic: &str, partition: &PartitionReport) -> Result<(), Pending> {
    match partition.stable >= partition.end && partition.open.is_empty() {
        true => Ok(()),
        false => Err(Pending::retry(format!(
            "{topic}-{} has an open transaction from offset {}.",
            partition.index,
            partition.open.first().unwrap_or(&partition.stable)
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
    if topics.is_empty() {
        return Ok(Ends::new());
    }
    let action = "read the ends of the source's topics";
    let metadata = source
        .describe_partitions(&Vec::from_iter(topics.keys().cloned()))
        .await
        .context_at(source, action)?;
    let mut partitions = Vec::new();
    for (name, binding) in topics {
        let topic = metadata
            .topics
            .get(name)
            .filter(|it| it.id.to_string() == binding.source_id);
        let topic = topic.ok_or_else(|| {
            Failure::new(format!(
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
        .context_at(source, action)
}
