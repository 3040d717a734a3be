//! One history: its steps, its disasters, and the check of its backups.

use std::{
    cell::Cell,
    collections::BTreeSet,
    fs,
    future::poll_fn,
    path::{Path, PathBuf},
    task::Poll,
    time::Duration,
};

use ottla_backup::{
    BackupId, Job, ListedTopic,
    restore::{Event, Options, Plan, RetentionPlan, Source},
};
use ottla_client::Admin;
use ottla_types::{TopicId, WallMs};

use crate::{
    model::{Log, Model},
    site::Site,
    store::{PAIRS, Store},
    workload::{Deleted, KINDS, Workload, now},
};

const STEPS: usize = 24;
pub(crate) const HOUR_MS: i64 = 3_600_000;
const RETENTION: Duration = Duration::from_hours(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Write,
    Backup,
    CreateTopic,
    ChangeTopic,
    ChangeAccess,
    DeleteTopic,
    Undelete,
    DeleteRecords,
    Expire,
    /// The clock of the backup advances, so that old backups are pruned.
    PassTime,
    ChangeKey,
    Snapshot,
    Rollback,
    /// All logs start empty. The metadata survives.
    LoseDisk,
    /// The history continues in a cluster that is restored from the last backup, with an interruption.
    LoseCluster,
    /// At the end, a backup is restored and compared.
    Check,
    /// At the end, a backup turns out to be pruned.
    Pruned,
    /// A topic is deleted and erased from the backups.
    Purge,
    /// At the end, a restore reports that it does not reach its point in time.
    FallShort,
    /// At the end, recent objects are withheld, and the restore of the newest backup goes on.
    Withhold,
    /// Then the restore stops, and offers an earlier backup.
    Offer,
}

const WEIGHTS: [(Step, usize); 15] = [
    (Step::Write, 24),
    (Step::Backup, 9),
    (Step::CreateTopic, 3),
    (Step::ChangeTopic, 3),
    (Step::ChangeAccess, 2),
    (Step::DeleteTopic, 3),
    (Step::Undelete, 8),
    (Step::DeleteRecords, 2),
    (Step::Expire, 1),
    (Step::PassTime, 4),
    (Step::ChangeKey, 1),
    (Step::Snapshot, 2),
    (Step::Rollback, 3),
    (Step::LoseDisk, 1),
    (Step::LoseCluster, 1),
];

/// A backup, and the expected result of its restore.
#[derive(Clone)]
struct Point {
    id: String,
    time: i64,
    /// `None` for the backup of a half restored cluster.
    model: Option<Model>,
    /// Whether the plan must report damage; `None` if either answer is right.
    is_damaged: Option<bool>,
    /// The objects of the bucket at that time.
    objects: BTreeSet<PathBuf>,
}

impl Point {
    fn name(&self) -> String {
        format!("{}/{}", self.id, self.time)
    }
}

struct History {
    work: Workload,
    job: Option<Job>,
    store: Store,
    /// The node's directory.
    data: PathBuf,
    /// The lead of the backup's clock.
    lead: i64,
    points: Vec<Point>,
    /// The model of the copy of the node's directory.
    snapshot: Option<Model>,
    /// The last deleted topic, while the node keeps it.
    deleted: Option<Deleted>,
    keeps_deleted: bool,
    undeleted: Vec<TopicId>,
    has_lost: bool,
    /// Whether records can have vanished since the last backup only by a loss.
    is_comparable: bool,
}

/// Runs a history, and adds each step to `steps` before it begins.
pub(crate) fn run(seed: u64, keys: &Path, steps: &mut Vec<Step>) {
    let (home, store) = Store::temporary(keys);
    let data = home.path().join("data");
    let choices = WEIGHTS.map(|(step, weight)| vec![step; weight]).concat();
    ottla_test_wait::block_on(Box::pin(async {
        let keeps_deleted = seed.is_multiple_of(2);
        let site = Site::start(&store, Some(&data), keeps_deleted);
        let mut work = Workload::new(site, Model::default(), seed);
        for kind in KINDS {
            work.create_topic(kind).await;
        }
        let mut history = History {
            work,
            job: None,
            store,
            data,
            lead: 0,
            points: Vec::new(),
            snapshot: None,
            deleted: None,
            keeps_deleted,
            undeleted: Vec::new(),
            has_lost: false,
            is_comparable: false,
        };
        while steps.len() < STEPS {
            let step = match steps.len() {
                0 | 1 => Step::Write,
                count if count == 2 || count == STEPS - 1 => Step::Backup,
                _ => history.work.pick(&choices).unwrap(),
            };
            if history.allows(step) {
                steps.push(step);
                history = Box::pin(history.take(step)).await;
            }
        }
        Box::pin(history.check(steps)).await;
    }));
}

impl History {
    fn allows(&self, step: Step) -> bool {
        match step {
            Step::Rollback => self.snapshot.is_some(),
            Step::Undelete => self.keeps_deleted && self.deleted.is_some(),
            Step::ChangeKey => self.store.pairs.len() < PAIRS.len(),
            _ => true,
        }
    }

    async fn take(mut self, step: Step) -> Self {
        let work = &mut self.work;
        if matches!(step, Step::DeleteTopic | Step::DeleteRecords | Step::Expire) {
            // A rollback would bring back a catalogue whose segments may be gone. The model cannot tell which.
            (self.snapshot, self.is_comparable) = (None, false);
        }
        self.is_comparable &=
            !matches!(step, Step::CreateTopic | Step::Undelete | Step::LoseCluster);
        match step {
            Step::Write => work.write().await,
            Step::CreateTopic => {
                let kind = work.pick(&KINDS).unwrap();
                work.create_topic(kind).await;
            }
            Step::ChangeTopic => work.change_topic().await,
            Step::ChangeAccess => work.change_access().await,
            Step::DeleteTopic => self.deleted = work.delete_topic().await,
            Step::Undelete => {
                let deleted = self.deleted.take().unwrap();
                self.undeleted.extend(deleted.selector.id);
                work.undelete(deleted).await;
            }
            Step::DeleteRecords => work.delete_records().await,
            Step::Expire => work.expire().await,
            Step::PassTime => self.lead += work.below(3 * HOUR_MS),
            Step::Backup => self.back_up(Some(self.work.model.clone())).await,
            Step::ChangeKey | Step::Snapshot | Step::Rollback | Step::LoseDisk => {
                return self.restart(step).await;
            }
            Step::LoseCluster => return self.restart(step).await.recover().await,
            Step::Check
            | Step::Pruned
            | Step::Purge
            | Step::FallShort
            | Step::Withhold
            | Step::Offer => {
                unreachable!("not among the choices")
            }
        }
        self
    }

    /// Stops the node, changes its files or settings, and starts it again.
    async fn restart(mut self, step: Step) -> Self {
        self.work.close_producers().await;
        let (seed, mut model) = (self.work.below(i64::MAX).cast_unsigned(), self.work.model);
        self.work.site.cluster.stop().unwrap();
        let snapshot = self.data.with_file_name("snapshot");
        self.has_lost |= matches!(step, Step::Rollback | Step::LoseDisk);
        self.deleted
            .take_if(|_| !matches!(step, Step::ChangeKey | Step::Snapshot));
        match step {
            Step::ChangeKey => self.store.pairs = &PAIRS[..=self.store.pairs.len()],
            Step::Snapshot => {
                replace(&snapshot, &self.data);
                self.snapshot = Some(model.clone());
            }
            Step::Rollback => {
                replace(&self.data, &snapshot);
                model = self.snapshot.clone().unwrap();
            }
            Step::LoseDisk => {
                remove_logs(&self.data.join("node-1"));
                model.offsets.clear();
                model
                    .topics
                    .values_mut()
                    .for_each(|it| it.logs.fill(Log::default()));
            }
            _ => {
                fs::remove_dir_all(&self.data).unwrap();
                self.snapshot = None;
            }
        }
        let site = Site::start(&self.store, Some(&self.data), self.keeps_deleted);
        self.work = Workload::new(site, model, seed);
        self.job = None;
        self
    }

    /// Restores the last whole backup into the empty cluster, which writes a backup of its own halfway.
    async fn recover(mut self) -> Self {
        let point = self
            .points
            .iter()
            .rfind(|it| it.model.is_some())
            .unwrap()
            .clone();
        let source = self.store.source();
        let stop = |_, has_copied| has_copied;
        if restore(&source, &self.work.site, &point, stop)
            .await
            .is_none()
        {
            self.back_up(None).await;
            restore(&source, &self.work.site, &point, |_, _| false).await;
        }
        let admin = &self.work.site.admin;
        let retention = RetentionPlan::make(admin, &Options::default())
            .await
            .unwrap();
        retention.run(admin).await.unwrap();
        self.work.model = point.model.unwrap();
        self
    }

    async fn back_up(&mut self, model: Option<Model>) {
        let site = &self.work.site;
        let id = BackupId::new(site.cluster.cluster_id(), site.catalogue().await);
        let job = self.job.get_or_insert_with(|| {
            let mut job = Job::new(self.store.bucket(), id.clone());
            job.set_retention(RETENTION);
            job.set_all_topics(true);
            job.cover_cluster("_schemas");
            job
        });
        let topics = site.topics().await.into_iter();
        let topics = Vec::from_iter(topics.map(|it| {
            let mut topic = ListedTopic::new(it.name, it.id, it.partitions.len(), 1);
            topic.is_undeleted = self.undeleted.contains(&it.id);
            topic
        }));
        let clock = || WallMs(now() + self.lead);
        let round = job.round(&site.admin, &topics, Duration::from_mins(1), &clock);
        let outcome = Box::pin(round).await.unwrap();
        let before = self.points.last().and_then(|it| it.model.as_ref());
        let is_damaged = match (&model, before.filter(|_| self.is_comparable)) {
            (None, _) => Some(true),
            (Some(now), Some(before)) if now.lacks_records_of(before) => Some(true),
            _ => (!self.has_lost).then_some(false),
        };
        self.is_comparable = model.is_some();
        assert!(
            is_damaged != Some(false) || outcome.problems.is_empty(),
            "{outcome:?}"
        );
        let id = id.to_string();
        let time = self.store.times(&id).pop().unwrap();
        self.points.push(Point {
            id,
            time,
            model,
            is_damaged,
            objects: self.store.objects(),
        });
    }

    async fn check(mut self, steps: &mut Vec<Step>) {
        let newest = self.points.last().unwrap().time;
        let limits = Vec::from_iter(self.points.iter().map(|_| self.work.below(150)));
        let dice = Vec::from_iter((0..64).map(|_| self.work.below(6)));
        drop(self.work);
        let source = self.store.source();
        for (point, limit) in self.points.iter().zip(limits) {
            if !self.store.times(&point.id).contains(&point.time) {
                steps.push(Step::Pruned);
                assert!(newest - point.time > 3 * HOUR_MS, "a recent backup is gone");
                continue;
            }
            steps.push(Step::Check);
            let site = Site::start(&self.store, None, false);
            let plan = plan(&source, &site.admin, point).await;
            assert_ne!(point.is_damaged, Some(!plan.has_damage()), "{plan}");
            let Some(model) = point.model.clone() else {
                continue;
            };
            if restore(&source, &site, point, |polls, _| polls > limit)
                .await
                .is_none()
            {
                restore(&source, &site, point, |_, _| false).await;
            }
            model.assert_matches(site.contents().await, &plan.to_string());
        }
        Box::pin(check_lagging_replica(
            &self.store,
            &self.points,
            &dice,
            steps,
        ))
        .await;
    }
}

/// Removes random objects that are newer than a sound backup, as a replica of the bucket may lack them. A restore that names no
/// time must then take a backup with all its objects, or offer one that is no older than the sound one.
async fn check_lagging_replica(
    store: &Store,
    points: &[Point],
    dice: &[i64],
    steps: &mut Vec<Step>,
) {
    let (newest, earlier) = points.split_last().unwrap();
    let (kept, mut dice) = (store.times(&newest.id), dice.iter().cycle());
    let is_sound = |it: &&Point| {
        let names = |it: &Point| {
            BTreeSet::from_iter(it.model.iter().flat_map(|it| it.topics.keys().cloned()))
        };
        it.id == newest.id
            && it.is_damaged == Some(false)
            && kept.contains(&it.time)
            && !names(it).is_disjoint(&names(newest))
    };
    let sound = earlier.iter().rev().filter(is_sound);
    let Some(sound) = sound.take(1 + usize::from(dice.next() < Some(&3))).last() else {
        return;
    };
    for file in store.objects().difference(&sound.objects) {
        if !file.parent().unwrap().ends_with("states") && dice.next() < Some(&3) {
            fs::remove_file(file).unwrap();
        }
    }
    let (source, site) = (store.source(), Site::start(store, None, false));
    let options = Options {
        backup: Some(newest.id.clone()),
        ..Options::default()
    };
    let (text, stops) = match Box::pin(Plan::make(source.clone(), &site.admin, &options)).await {
        Ok(plan) => (plan.to_string(), plan.has_obstacles()),
        Err(error) => (error.to_string(), true),
    };
    if text.contains("is marked") {
        return;
    }
    steps.push(if stops { Step::Offer } else { Step::Withhold });
    let start = if stops {
        "The newest whole backup"
    } else {
        "Backup: "
    };
    let line = text.lines().find_map(|it| it.split_once(start));
    let line = line.expect(&text).1.split("(recommended)").next().unwrap();
    let point = points.iter().find(|it| line.contains(&it.name()));
    let point = point.expect(&text);
    assert!(point.time >= sound.time, "{text}");
    assert!(stops || !text.contains("is unreadable"), "{text}");
    restore(&source, &site, point, |_, _| false).await;
    (point.model.clone().unwrap()).assert_matches(site.contents().await, &text);
}

async fn plan(source: &Source, admin: &Admin, point: &Point) -> Plan {
    let options = Options {
        backup: Some(point.name()),
        ..Options::default()
    };
    Box::pin(Plan::make(source.clone(), admin, &options))
        .await
        .unwrap()
}

/// Runs a restore, and returns `None` if `stop` has interrupted it. `stop` gets the number of times that the restore has waited,
/// and whether it has copied anything.
async fn restore(
    source: &Source,
    site: &Site,
    point: &Point,
    stop: impl Fn(i64, bool) -> bool,
) -> Option<()> {
    let admin = Admin::new(site.client.clone());
    let plan = plan(source, &admin, point).await;
    assert!(!plan.has_obstacles(), "{plan}");
    let (has_copied, mut polls) = (Cell::new(false), 0);
    let report =
        |event: Event<'_>| has_copied.update(|it| it || matches!(event, Event::Copied(1..)));
    let mut run = Box::pin(plan.run(&admin, &report));
    let result = poll_fn(|context| {
        polls += 1;
        match stop(polls, has_copied.get()) {
            true => Poll::Ready(None),
            false => run.as_mut().poll(context).map(Some),
        }
    });
    let summary = result.await?.unwrap();
    assert!(summary.failures.is_empty(), "{plan}{summary}");
    Some(())
}

/// Replaces the directory `target` with a copy of `source`.
fn replace(target: &Path, source: &Path) {
    if target.exists() {
        fs::remove_dir_all(target).unwrap();
    }
    fs::create_dir(target).unwrap();
    for entry in fs::read_dir(source).unwrap().map(Result::unwrap) {
        let (from, to) = (entry.path(), target.join(entry.file_name()));
        if from.is_dir() {
            replace(&to, &from);
        } else {
            fs::copy(from, to).unwrap();
        }
    }
}

/// Removes all of a log directory except its identity and the metadata.
fn remove_logs(directory: &Path) {
    let kept = [
        "__cluster_metadata-0",
        "meta.properties",
        "bootstrap.checkpoint",
    ];
    for path in fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path())
    {
        match kept.iter().any(|it| path.ends_with(it)) {
            true => {}
            false if path.is_dir() => fs::remove_dir_all(path).unwrap(),
            false => fs::remove_file(path).unwrap(),
        }
    }
}
