//! `--stop`: opens copies without their source.

mod report;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{AlterConfig, OffsetSpec};
use ottla_types::{
    Saturate,
    cluster_mirror::{FAILOVER, LINK, MirrorState, STATE},
    text::{by_count, counted},
};

pub use self::report::Stopped;
use self::transactions::Evidence;
use super::{
    Switch, Tool, alter, glance,
    history::{offsets, partitions_of, settings_of},
    listed, names_of, set_state, states_of,
    wait::{Pending, Settled, all_reports, settled},
};
use crate::{
    Cause, Failure, PartitionStatus, Problem, State, TopicStatus, guarantees,
    report::{NO_COMMIT, PartitionReport},
    status::merge,
    store::{Action, Fact, Fork, Value},
};

impl Tool<'_> {
    /// Opens the selected copies as they are, and says what they may lack. `report` gets their forks, also if others fail.
    ///
    /// # Errors
    /// When the copies may have only a part of a transaction, unless `options` accept that loss. Also when a topic cannot be
    /// opened in time; the others are opened all the same.
    pub async fn stop(&self, options: &Switch, report: &mut Stopped) -> Result<(), Failure> {
        let mut topics = self.select(options).await?;
        // The output of an earlier run may be gone.
        for topic in topics.extract_if(.., |it| it.state == State::Stopped) {
            if !self.is_promoted(&topic.name) {
                self.report_fork(&topic, report);
            }
        }
        let is_deleted = |it: &mut TopicStatus| {
            it.problem
                .as_ref()
                .is_some_and(|it| it.cause == Cause::Deleted)
        };
        for topic in topics.extract_if(.., is_deleted) {
            self.say(format_args!(
                "{}: the copy was deleted, so it cannot be opened.",
                topic.name
            ));
        }
        // Topics, groups or users may be missing as a whole.
        let round = self.present_round().await?;
        let lockout = round.lockout(|it| options.selects(it));
        self.show_of(round, options);
        lockout
            .iter()
            .for_each(|it| self.say(format_args!("Note: {it}")));
        if topics.is_empty() {
            report.executed = options.executes;
            self.show_readers(report);
            self.say("No selected topic is left to stop.");
            return Ok(());
        }
        let mut evidence = Evidence::new();
        let (status, doubts) = self.look_patiently(&mut evidence, options).await?;
        self.say(status.groups_summary());
        self.say(status.unlisted_summary());
        let consent = Self::check_consent(&doubts, options);
        if options.executes && consent.is_ok() {
            return Box::pin(self.open(&topics, evidence, options, report)).await;
        }
        self.say(format_args!(
            "--stop would open {} for producers, without asking the source.",
            counted(topics.len(), "topic")
        ));
        let names = names_of(&topics);
        let planned = status.topics.iter().filter(|it| names.contains(&&*it.name));
        planned.for_each(|it| self.show_risks(it, report));
        self.show_readers(report);
        self.show_expiring(&Vec::from_iter(&topics)).await;
        self.show_repeats(&names).await;
        consent?;
        self.show_accepted(&doubts);
        self.proceeds(options);
        Ok(())
    }

    /// Carries out the plan of a stop.
    async fn open(
        &self,
        topics: &[TopicStatus],
        mut evidence: Evidence,
        options: &Switch,
        report: &mut Stopped,
    ) -> Result<(), Failure> {
        let (begun, new): (Vec<_>, Vec<_>) =
            topics.iter().partition(|it| it.state == State::Stopping);
        let new = names_of(new);
        // A copy without a binding may have lost the topic in which claims are stored.
        let bound = Vec::from_iter(new.iter().copied().filter(|it| {
            let records = self.store.read();
            records.binding(it).is_some() && records.fork_of(it).is_none()
        }));
        let claimed = self.claim(&bound, Action::Stop).await?;
        self.confirm(claimed, &bound).await?;
        let earlier = states_of(&self.target, &new).await?;
        set_state(&self.target, &new, MirrorState::Paused).await?;
        let (paused, failure) = self.settle_each(&new, MirrorState::Paused).await;
        let mut ready = names_of(begun);
        ready.extend(paused.keys().map(String::as_str));
        // The ends stand still now, so these figures are final.
        let (last, doubts) = self.look(&mut evidence, options).await?;
        self.confirm(claimed, &bound).await?;
        if let Err(refusal) = Self::check_consent(&doubts, options) {
            return Err(match self.unpause(&earlier).await {
                Ok(()) => refusal,
                Err(failure) => refusal.reworded(format!(
                    "{refusal}\nThe topics may still be paused. {failure}"
                )),
            });
        }
        self.show_accepted(&doubts);
        self.record_doubts(doubts, &ready).await?;
        self.store_forks(&paused, |_| false).await?;
        (last.topics.iter())
            .filter(|it| ready.contains(&&*it.name))
            .for_each(|it| self.show_risks(it, report));
        self.show_readers(report);
        self.show_repeats(&ready).await;
        self.finish(&ready).await?;
        report.executed = true;
        self.await_visible(&[]).await?;
        self.say(format_args!(
            "Stopped {}. Restart the clients on this cluster.",
            counted(ready.len(), "topic")
        ));
        let left = Vec::from_iter(
            names_of(topics)
                .into_iter()
                .filter(|it| !ready.contains(it)),
        );
        failure.map_or(Ok(()), |it| {
            Err(it.reworded(format!(
                "These topics are paused, and not open: {}. {it}",
                listed(&left)
            )))
        })
    }

    /// Returns topics to their `earlier` states. The claim of an interrupted promote stays, since its source may be sealed.
    async fn unpause(&self, earlier: &BTreeMap<&str, MirrorState>) -> Result<(), Failure> {
        for state in [MirrorState::Copy, MirrorState::Open, MirrorState::Sealed] {
            let topics = Vec::from_iter(earlier.iter().filter(|it| *it.1 == state).map(|it| *it.0));
            if !topics.is_empty() {
                set_state(&self.target, &topics, state).await?;
                self.applied(&self.target, &topics, state).await?;
            }
        }
        let topics = Vec::from_iter(earlier.keys().copied().filter(|it| !self.has_sealed(it)));
        self.write(&self.releases(&topics)).await?;
        self.await_visible(&[]).await
    }

    /// The topics that have settled in time, and the reason if some have not.
    async fn settle_each(&self, topics: &[&str], state: MirrorState) -> (Settled, Option<Failure>) {
        let mut ready = Settled::new();
        let waited = self.until(async || {
            let reports = all_reports(&self.target).await?;
            let (merged, mut outcome) = (merge(&reports), Ok(()));
            for name in topics {
                match settled(name, merged.get(name), (state, reports.len())) {
                    Ok(partitions) => drop(ready.insert((*name).to_owned(), partitions)),
                    Err(_) if ready.contains_key(*name) => {}
                    Err(reason) => outcome = Err(Pending::retry(reason)),
                }
            }
            outcome
        });
        let failure = waited.await.err();
        (ready, failure)
    }

    /// Says what a copy lacks, or may lack.
    fn show_risks(&self, topic: &TopicStatus, report: &mut Stopped) {
        let name = &topic.name;
        let behind = |it: &PartitionStatus| {
            Some((
                it.source_end?.saturating_sub(it.end?).max(0),
                it.source_end_age_ms?,
            ))
        };
        let known = topic
            .partitions
            .iter()
            .map(behind)
            .try_fold((0, 0), |(sum, age), it| Some((sum + it?.0, it?.1.max(age))));
        match known.filter(|_| !topic.partitions.is_empty() && topic.missing_partitions == 0) {
            Some((lag, age)) => self.say(format_args!(
                "{name}: lacks {} of those that the source had {:.1} s ago, and all that was written since.",
                counted(lag, "offset"),
                std::time::Duration::from_millis(age).as_secs_f64()
            )),
            None => self.say(format_args!("{name}: it is unknown how many records it lacks.")),
        }
        topic
            .problem
            .iter()
            .filter(|it| it.is_failure())
            .for_each(|it| self.say(format_args!("{name}: {}", it.text)));
        if self.may_lack_deletions(topic) {
            self.say(format_args!(
                "{name}: may have keys that the source has deleted, since that risk was accepted."
            ));
        }
        self.report_fork(topic, report);
        for partition in &topic.partitions {
            let index = partition.index;
            if !partition.open_transactions.is_empty() {
                self.say(format_args!(
                    "{name}-{index}: aborts the open {} {}. The source, and other partitions, may have the records as committed.",
                    by_count(partition.open_transactions.len(), "transaction from offset", "transactions from offsets"),
                    listed(&partition.open_transactions)
                ));
            }
            self.show_lost(name, partition);
        }
    }

    pub(super) fn show_lost(&self, topic: &str, partition: &PartitionStatus) {
        for (start, end) in &partition.lost {
            self.say(format_args!(
                "{topic}-{}: the source deleted offsets {start} to {} before they were copied, or has lost them.",
                partition.index,
                end - 1
            ));
        }
    }

    /// Shows the copies whose own retention can delete records as soon as they are open.
    pub(super) async fn show_expiring(&self, topics: &[&TopicStatus]) {
        let find = async {
            let names = names_of(topics.iter().copied());
            let settings = settings_of(&self.target, &names).await?;
            let partitions = Vec::from_iter(
                topics
                    .iter()
                    .flat_map(|it| partitions_of(&it.name, it.partitions.len())),
            );
            let starts = offsets(&self.target, &partitions, OffsetSpec::Earliest).await?;
            let ends = offsets(&self.target, &partitions, OffsetSpec::Latest).await?;
            let mut retained = self
                .first_retained(partitions.iter(), (&names, &settings))
                .await?;
            retained.retain(|it, first| starts.get(it) < ends.get(it).min(Some(&*first)));
            let by_size = names
                .iter()
                .zip(&settings)
                .filter(|it| guarantees::retention(it.1, "retention.bytes").is_some());
            let all = retained
                .keys()
                .map(|it| &*it.topic)
                .chain(by_size.map(|it| *it.0));
            Ok(BTreeSet::from_iter(all.map(str::to_owned)))
        };
        match glance(Box::pin(find)).await.map(Vec::from_iter) {
            Ok(names) if names.is_empty() => {}
            Ok(names) => self.say(format_args!(
                "Once they are open, these topics delete the records beyond their own retention.ms or retention.bytes: {}.",
                listed(&names)
            )),
            Err(failure) => self.say(format_args!("It is unknown whether retention deletes records once the topics are open. {failure}")),
        }
    }

    fn is_promoted(&self, topic: &str) -> bool {
        self.store
            .read()
            .fork_of(topic)
            .is_some_and(|it| it.is_promoted)
    }

    /// Passes the point of no return (L4).
    pub(super) async fn store_forks(
        &self,
        topics: &Settled,
        is_promoted: impl Fn(&str) -> bool,
    ) -> Result<(), Failure> {
        let mut changes = Vec::from_iter(topics.iter().filter_map(|(name, partitions)| {
            let ages = partitions.iter().map(|it| it.commit_age);
            let (time_ms, age) = ((self.clock)(), ages.min().filter(|it| *it != NO_COMMIT));
            let fork = Fork {
                ends: partitions.iter().map(|it| it.end).collect(),
                shared: partitions.iter().map(shared_of).collect(),
                is_promoted: is_promoted(name),
                time_ms,
                last_commit_ms: age.map(|it| time_ms.saturating_sub(it.saturate())),
            };
            Some(
                self.store
                    .read()
                    .binding(name)?
                    .fact(Fact::Fork, Some(Value::Fork(fork))),
            )
        }));
        changes.extend(self.releases(&Vec::from_iter(topics.keys().map(String::as_str))));
        self.write(&changes).await
    }

    /// Aborts the open transactions of topics that have their fork, and opens them.
    pub(super) async fn finish(&self, topics: &[&str]) -> Result<(), Failure> {
        let stopped = Vec::from_iter(topics.iter().copied().filter(|it| !self.is_promoted(it)));
        if !stopped.is_empty() {
            set_state(&self.target, &stopped, MirrorState::Stopping).await?;
            let is_aborted = |name: &str, it: &PartitionReport| match it.open.is_empty() {
                true => Ok(()),
                false => Err(Pending::retry(format!(
                    "{name}-{} still has open transactions.",
                    it.index
                ))),
            };
            self.settle(&self.target, (&stopped, MirrorState::Stopping), is_aborted)
                .await?;
        }
        // A registry on a topic with this note skips the ids that the source may have given out since.
        let note = AlterConfig::set(LINK, format!("{FAILOVER}{}", (self.clock)()));
        let changes = BTreeMap::from_iter(topics.iter().map(|name| {
            let link = if self.is_promoted(name) {
                AlterConfig::delete(LINK)
            } else {
                note.clone()
            };
            (*name, vec![AlterConfig::delete(STATE), link])
        }));
        alter(&self.target, changes).await?;
        self.applied(&self.target, topics, MirrorState::Open).await
    }
}

/// The offset up to which a copy has the source's records with the same outcome. `open` has its open transactions.
fn shared(end: i64, open: &[i64], problem: Option<&Problem>) -> i64 {
    let stable = open.first().map_or(end, |first| end.min(*first));
    match problem.map(|it| it.cause) {
        Some(Cause::Diverged(offset)) => offset.min(stable),
        // The source has records or deletions that the copy has missed, or is another topic.
        Some(Cause::MissedDeletions | Cause::Recreated) => 0,
        _ => stable,
    }
}

/// [`shared`] of a settled partition.
pub(super) fn shared_of(partition: &PartitionReport) -> i64 {
    shared(
        partition.stable,
        &partition.open,
        partition.problem.as_ref().map(|it| &it.0),
    )
}
