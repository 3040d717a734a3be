//! Waits for the brokers of a cluster to reach a state.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::Admin;
use ottla_types::cluster_mirror::MirrorState;
use tokio::time::{Instant, sleep};

use super::Tool;
use crate::{
    Cause, Failure, Problem, Report,
    report::{self, PartitionReport, Round},
    status::{Merged, merge},
    store::{Key, Link, Value},
};

/// The pause between two looks is a tenth of the time waited so far, within these bounds.
const PAUSE: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(250));

/// The reason why a wait goes on, or ends without success.
pub(super) enum Pending {
    Retry(Failure),
    Refused(Failure),
}

impl Pending {
    pub(super) fn retry(reason: String) -> Self {
        Self::Retry(Failure::new(reason))
    }
}

impl From<Failure> for Pending {
    fn from(failure: Failure) -> Self {
        Self::Retry(failure)
    }
}

/// The partitions of topics, in the order of their indexes.
pub(super) type Settled = BTreeMap<String, Vec<PartitionReport>>;

/// The reports of all unfenced brokers.
pub(super) async fn all_reports(cluster: &Admin) -> Result<Vec<Report>, Pending> {
    let answers = report::collect(cluster).await?.into_iter();
    let pending = |it: Problem| match it.is_failure() {
        true => Pending::Refused(Failure::new(it.text)),
        false => Pending::retry(it.text),
    };
    answers.map(|it| it.map_err(pending)).collect()
}

/// The partitions of a topic, if all brokers have applied `state` and all its records are committed.
pub(super) fn settled(
    name: &str,
    topic: Option<&Merged<'_>>,
    (state, brokers): (MirrorState, usize),
) -> Result<Vec<PartitionReport>, String> {
    let topic = topic.filter(|it| it.topic.state() == state && it.agreeing == brokers);
    let topic = topic
        .ok_or_else(|| format!("Not all brokers have {name} in the state {}.", state.name()))?;
    let partition = |index| match topic.partitions.get(&index) {
        Some(&it) if it.is_settled => Ok(it.clone()),
        Some(_) => Err(format!(
            "{name}-{index} has records that are not committed."
        )),
        None => Err(format!("{name}-{index} has no leader.")),
    };
    (0..).take(topic.topic.count).map(partition).collect()
}

impl Tool<'_> {
    /// Repeats `attempt` until it succeeds, or the time limit has passed.
    pub(super) async fn until<T>(
        &self,
        mut attempt: impl AsyncFnMut() -> Result<T, Pending>,
    ) -> Result<T, Failure> {
        let began = Instant::now();
        loop {
            match attempt().await {
                Ok(value) => return Ok(value),
                Err(Pending::Refused(reason)) => return Err(reason),
                Err(Pending::Retry(reason)) if began.elapsed() >= self.timeout => {
                    return Err(reason.reworded(format!(
                        "{reason} (Waited {} s; see --timeout.)",
                        self.timeout.as_secs()
                    )));
                }
                Err(Pending::Retry(_)) => {
                    sleep((began.elapsed() / 10).clamp(PAUSE.0, PAUSE.1)).await
                }
            }
        }
    }

    /// The reports of all brokers, each of which has read as much of the state as this tool.
    pub(super) async fn reports(&self) -> Result<Vec<Report>, Failure> {
        let offset = self.store.read().offset;
        self.until(async || {
            let reports = all_reports(&self.target).await?;
            match reports.iter().find(|it| it.offset < offset) {
                None => Ok(reports),
                Some(it) => Err(Pending::retry(format!(
                    "Broker {} has not read the state of the links. {}",
                    it.broker,
                    it.problem.as_deref().unwrap_or_default()
                ))),
            }
        })
        .await
    }

    /// Ends a command (L7): waits until all brokers have read the present state of the links, and have `copies` as copies.
    ///
    /// Brokers poll that state, so one that has applied a topic's setting may still lack the fork or the binding before it.
    pub(super) async fn await_visible(&self, copies: &[&str]) -> Result<(), Failure> {
        let has_copies = async || {
            for report in all_reports(&self.target).await? {
                let known = report.topics.iter().filter(|it| {
                    // A broker that still has a replaced topic misses the bound one.
                    let cause = it.problem.as_ref().map(|it| it.cause);
                    it.state().is_copy() && cause != Some(Cause::Deleted)
                });
                let known = BTreeSet::from_iter(known.map(|it| &*it.name));
                if let Some(name) = copies.iter().find(|it| !known.contains(**it)) {
                    let text = format!("Broker {} has no copy of {name}.", report.broker);
                    return Err(Pending::retry(text));
                }
            }
            Ok(())
        };
        let visible = async {
            self.load().await?;
            self.reports().await?;
            match copies {
                [] => Ok(()),
                _ => self.until(has_copies).await,
            }
        };
        visible.await.map_err(|it| {
            it.reworded(format!(
                "The change is made, but not all brokers show it yet. {it}"
            ))
        })
    }

    /// Waits until `topics` of `cluster` are settled in `state`, and `check` accepts each partition.
    pub(super) async fn settle(
        &self,
        cluster: &Admin,
        (topics, state): (&[&str], MirrorState),
        check: impl Fn(&str, &PartitionReport) -> Result<(), Pending>,
    ) -> Result<Settled, Failure> {
        self.until(async || {
            let reports = all_reports(cluster).await?;
            let (merged, mut all) = (merge(&reports), Settled::new());
            for name in topics {
                let partitions = settled(name, merged.get(name), (state, reports.len()))
                    .map_err(Pending::retry)?;
                partitions.iter().try_for_each(|it| check(name, it))?;
                all.insert((*name).to_owned(), partitions);
            }
            Ok(all)
        })
        .await
    }

    /// Waits until no broker of `cluster` has any of `topics` in another state.
    pub(super) async fn applied(
        &self,
        cluster: &Admin,
        topics: &[&str],
        state: MirrorState,
    ) -> Result<(), Failure> {
        if topics.is_empty() {
            return Ok(());
        }
        let topics = BTreeSet::from_iter(topics.iter().copied());
        self.until(async || {
            let reports = all_reports(cluster).await?;
            let mut all = reports
                .iter()
                .flat_map(|it| it.topics.iter().map(|topic| (it.broker, topic)));
            match all.find(|it| topics.contains(&*it.1.name) && it.1.state() != state) {
                Some((broker, topic)) => Err(Pending::retry(format!(
                    "Broker {broker} does not have {} in the state {}.",
                    topic.name,
                    state.name()
                ))),
                None => Ok(()),
            }
        })
        .await
    }

    /// The link's last round, which is empty while the link is paused.
    pub(super) async fn present_round(&self) -> Result<Round, Failure> {
        let links = self.reports().await?.into_iter().flat_map(|it| it.links);
        let rounds = links
            .filter(|it| it.name == self.name)
            .filter_map(|it| it.round);
        Ok(rounds.max_by_key(|it| it.offset).unwrap_or_default())
    }

    /// Waits for a round that begins after this call, with the link's present settings.
    pub(super) async fn next_round(&self) -> Result<Round, Failure> {
        match self.link().await?.0 {
            link if link.is_paused => Err(Failure::new("The link is paused.")),
            link => self.store_and_await_round(&link).await,
        }
    }

    /// Stores the link, and waits for a round that begins afterwards.
    pub(super) async fn store_and_await_round(&self, link: &Link) -> Result<Round, Failure> {
        self.write(&[(
            Key::Link(self.name.clone()),
            Some(Value::Link(link.clone())),
        )])
        .await?;
        let offset = self.store.read().offset;
        self.until(async || {
            let links = all_reports(&self.target)
                .await?
                .into_iter()
                .flat_map(|it| it.links);
            let mut rounds = links
                .filter(|it| it.name == self.name)
                .filter_map(|it| it.round);
            let round = rounds.find(|it| it.offset >= offset);
            round.ok_or_else(|| Pending::retry("No broker has finished comparing both clusters. Check their health, and repeat the command.".to_owned()))
        })
        .await
    }
}
