//! A history whose older backups are thinned out, and restores of it to generated times.
//!
//! The clients and the backup use the real clock, as the broker does for its markers. Only afterwards does the clock of the
//! backup run a day ahead.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    time::Duration,
};

use ottla_backup::{
    BackupId, Job, ListedTopic,
    points::{Erasure, Filter},
    restore::{Options, Plan},
};
use ottla_types::WallMs;

use crate::{
    history::{HOUR_MS, Step},
    model::{Log, Model},
    site::Site,
    store::{PAIRS, Store},
    workload::{KINDS, Workload, instant, now},
};

/// Together with the rounds that pass the day, enough for two levels of merges.
const ROUNDS: usize = 10;
const CHECKS: usize = 4;
const INTERVAL_MS: i64 = 100;
/// The time that a plan allows for a cut.
const SLACK_MS: i64 = 500;
/// The age up to which all backups stay.
const DENSE_MS: i64 = 25 * HOUR_MS;
const WEIGHTS: [(Step, usize); 5] = [
    (Step::Write, 18),
    (Step::CreateTopic, 1),
    (Step::ChangeTopic, 2),
    (Step::DeleteTopic, 1),
    (Step::DeleteRecords, 1),
];

struct History {
    work: Workload,
    job: Job,
    store: Store,
    /// The times of all backups, including those that are thinned out.
    points: Vec<i64>,
    /// The name of the topic that was erased from the backups.
    purged: Option<String>,
}

/// Runs a history, and adds each step to `steps` before it begins.
pub(crate) fn run(seed: u64, keys: &Path, steps: &mut Vec<Step>) {
    let (_home, mut store) = Store::temporary(keys);
    store.pairs = &PAIRS[..usize::from(seed % 4 == 3)];
    let choices = WEIGHTS.map(|(step, weight)| vec![step; weight]).concat();
    ottla_test_wait::block_on(Box::pin(async {
        let mut history = Box::pin(History::start(store, seed)).await;
        // For each round, the times between its steps.
        let mut times = Vec::new();
        for _ in 0..ROUNDS {
            steps.push(Step::Backup);
            history.back_up(&|| WallMs(now())).await;
            let mut own = vec![instant().await];
            for _ in 0..history.work.below(4) {
                let step = history.work.pick(&choices).unwrap();
                steps.push(step);
                Box::pin(history.take(step)).await;
                own.push(instant().await);
            }
            times.push(own);
        }
        history.back_up(&|| WallMs(now())).await;
        if seed % 2 == 1 {
            steps.push(Step::Purge);
            Box::pin(history.purge()).await;
        }
        steps.push(Step::PassTime);
        let kept = history.thin_before(ROUNDS / 2).await;
        let thinned = history.points.iter().filter(|it| !kept.contains(it));
        steps.extend(thinned.map(|_| Step::Pruned));
        for half in times.chunks(ROUNDS / 2).cycle().take(CHECKS) {
            let until = history.work.pick(&half.concat()).unwrap();
            steps.push(Step::Check);
            let is_short = Box::pin(history.check(until, &kept)).await;
            steps.extend(is_short.then_some(Step::FallShort));
        }
    }));
}

impl History {
    async fn start(store: Store, seed: u64) -> Self {
        let mut work = Workload::new(Site::start(&store, None, false), Model::default(), seed);
        work.timeline = Some(BTreeMap::new());
        for kind in KINDS {
            work.create_topic(kind).await;
        }
        work.note(instant().await);
        let id = BackupId::new(work.site.cluster.cluster_id(), work.site.catalogue().await);
        let mut job = Job::new(store.bucket(), id);
        job.set_interval(Duration::from_millis(INTERVAL_MS.cast_unsigned()));
        job.set_all_topics(true);
        Self {
            work,
            job,
            store,
            points: Vec::new(),
            purged: None,
        }
    }

    async fn take(&mut self, step: Step) {
        let work = &mut self.work;
        match step {
            Step::CreateTopic => {
                let kind = work.pick(&KINDS).unwrap();
                work.create_topic(kind).await;
            }
            Step::ChangeTopic => work.change_topic().await,
            Step::DeleteTopic => drop(work.delete_topic().await),
            Step::DeleteRecords => work.delete_records().await,
            _ => work.write().await,
        }
        work.note(instant().await);
    }

    fn kept(&self) -> Vec<i64> {
        self.store.times(&self.job.id().to_string())
    }

    async fn back_up(&mut self, clock: &dyn Fn() -> WallMs) {
        let site = &self.work.site;
        let topics = site.topics().await.into_iter();
        let topics = topics.map(|it| ListedTopic::new(it.name, it.id, it.partitions.len(), 1));
        let topics = Vec::from_iter(topics);
        let round = self
            .job
            .round(&site.admin, &topics, Duration::from_mins(1), clock);
        let outcome = Box::pin(round).await.unwrap();
        assert!(
            outcome.problems.is_empty() && outcome.marks.is_empty(),
            "{outcome:?}"
        );
        self.points.extend(self.kept().pop());
    }

    /// Deletes a topic and erases it from the backups, where it shares objects with the others.
    async fn purge(&mut self) {
        let Some(deleted) = self.work.delete_topic().await else {
            return;
        };
        self.work.note(instant().await);
        self.back_up(&|| WallMs(now())).await;
        let all = self.work.site.admin.list_topics().await.unwrap();
        let existing = BTreeSet::from_iter(all.iter().map(|it| it.id));
        let (mut filter, bucket) = (Filter::default(), self.store.bucket());
        filter.topic = Some(deleted.selector.name);
        let erasure = Erasure::plan(&bucket, &filter, &existing, now()).await;
        erasure.unwrap().run().await.unwrap();
        self.purged = filter.topic;
    }

    /// Lets time pass until the backups before that of `round` are thinned out. Returns the times of those that stay.
    async fn thin_before(&mut self, round: usize) -> Vec<i64> {
        let end = self.points[round] + DENSE_MS;
        // One round adds at most two hours to the age of a backup.
        for hours in (0..=24).rev().step_by(2) {
            self.back_up(&|| WallMs(end - hours * HOUR_MS)).await;
        }
        let kept = self.kept();
        assert!(
            kept.ends_with(&self.points[round..]),
            "a backup of the last day is gone"
        );
        kept
    }

    /// The model at `time`, without the purged topic.
    fn at(&self, time: i64) -> Model {
        let mut earlier = self.work.timeline.as_ref().unwrap().range(..=time);
        let mut model = earlier.next_back().unwrap().1.clone();
        let is_kept = |name: &str| self.purged.as_deref() != Some(name);
        model.topics.retain(|name, _| is_kept(name));
        model.offsets.retain(|key, _| is_kept(&key.1.topic));
        model
    }

    /// Restores to `until`, and compares each part with the model at the time that the plan names for it. Returns whether
    /// the plan reports a shortfall.
    async fn check(&self, until: i64, kept: &[i64]) -> bool {
        let site = Site::start(&self.store, None, false);
        let options = Options {
            until: Some(until),
            ..Options::default()
        };
        let plan = Box::pin(Plan::make(self.store.source(), &site.admin, &options));
        let plan = plan.await.unwrap();
        let (document, after) = (plan.document(), kept.partition_point(|it| *it <= until));
        let (base, reached) = (kept[after - 1], document["reached"].as_i64().unwrap());
        assert_eq!(document["backup"]["timestamp"], base, "{plan}");
        assert!((base..=until).contains(&reached), "{plan}");
        match plan.has_damage() {
            true => assert!(until - reached > INTERVAL_MS, "{plan}"),
            false => assert!(until - reached <= INTERVAL_MS + SLACK_MS, "{plan}"),
        }
        let (mut expected, next) = (self.at(base), self.at(kept[after]));
        assert!(
            reached == base || expected.offsets == next.offsets,
            "{plan}"
        );
        let mut changes = self
            .work
            .timeline
            .as_ref()
            .unwrap()
            .range(base..kept[after]);
        assert!(reached == until || changes.next().is_some(), "{plan}");

        for topic in document["topics"].as_array().unwrap() {
            let name = topic["name"].as_str().unwrap();
            let partitions = topic["partitions"].as_array().unwrap();
            let own = expected.topics.entry(name.to_owned()).or_default();
            if own.logs.is_empty() {
                own.settings.clone_from(&next.topics[name].settings);
            }
            own.logs
                .resize(partitions.len().max(own.logs.len()), Log::default());
            for (index, (log, partition)) in own.logs.iter_mut().zip(partitions).enumerate() {
                let time = partition["reached"].as_i64().unwrap();
                assert!((reached..=until).contains(&time), "{plan}");
                let model = self.at(time);
                let later = model.topics.get(name).and_then(|it| it.logs.get(index));
                // The log start is that of the backup, so records that were deleted since come back.
                log.records
                    .extend(later.into_iter().flat_map(|it| it.records.clone()));
            }
        }
        let summary = Box::pin(plan.run(&site.admin, &|_| {})).await.unwrap();
        assert!(summary.failures.is_empty(), "{plan}{summary}");
        expected.assert_matches(site.contents().await, &format!("{plan}{document}"));
        plan.has_damage()
    }
}
