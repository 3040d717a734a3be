//! The links of one broker: their tasks, and the report on them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::{
    StreamExt as _,
    future::{AbortHandle, abortable},
    stream::FuturesUnordered,
};
use ottla_client::{Admin, Connector};
use ottla_types::{
    Saturate,
    cluster_mirror::{CLIENT_ID, MirrorState, STATE, STATE_TOPIC},
    text::Escaped,
};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use crate::{
    Cause, ForkStatus, GroupStatus, Host, LocalTopic, Problem, Remark, Report, Settings, Subject,
    View, copy,
    report::{self, LinkReport, PartitionReport, Round, TopicReport},
    store::{self, Action, Binding, Link, Records, Store},
    sync,
};

/// The time between two looks at the broker's metadata.
pub(crate) const TICK: Duration = Duration::from_millis(50);
/// The time between two reads of the links' state.
const REFRESH_INTERVAL: Duration = Duration::from_millis(250);
/// The time limit of a call to the own cluster.
const LOCAL_TIMEOUT: Duration = Duration::from_secs(5);
/// The time for which a partition counts as throttled after a throttled response.
const THROTTLED_TIME: Duration = Duration::from_secs(30);

/// The links of a broker. Its state outlasts a call of [`Self::run`].
#[derive(Debug)]
pub struct Service {
    pub(crate) host: Arc<dyn Host>,
    records: store::Shared,
    /// The reason why the state cannot be read, and since when.
    problem: Mutex<Option<(String, Instant)>>,
    /// By run and partition.
    pub(crate) progress: Mutex<BTreeMap<(Arc<str>, i32), copy::Progress>>,
    /// The last round of each link, if this broker has run it.
    pub(crate) rounds: Mutex<BTreeMap<String, Round>>,
    /// By link and group, the last time at which this broker has found or made the offsets equal to the source's.
    pub(crate) groups: Mutex<BTreeMap<String, BTreeMap<String, Instant>>>,
}

/// All that the tasks of one link share.
#[derive(Debug)]
pub(crate) struct Context<'a> {
    pub(crate) service: &'a Service,
    pub(crate) store: &'a Store,
    /// A client of this cluster, whose commits are accepted only for copies (L3).
    pub(crate) target: &'a Admin,
    pub(crate) name: String,
    pub(crate) link: Link,
    pub(crate) settings: Settings,
}

impl Context<'_> {
    /// A new client of the source, with the present secrets and certificates.
    pub(crate) async fn connect(&self) -> Result<Connector, String> {
        let (host, name) = (Arc::clone(&self.service.host), self.name.clone());
        let settings = self.settings.clone();
        let create = move || settings.connector(&name, &host.resolve(&settings.security)?);
        let created = tokio::task::spawn_blocking(create).await;
        let created = created.map_err(|error| error.to_string())?;
        created.map_err(|reason| format!("Cannot set up a client of the source: {reason}"))
    }

    pub(crate) fn now_ms(&self) -> i64 {
        self.service.host.now_ms()
    }
}

impl Service {
    /// A service that has read nothing yet.
    #[must_use]
    pub fn new(host: Arc<dyn Host>) -> Self {
        Self {
            host,
            records: store::Shared::default(),
            problem: Mutex::default(),
            progress: Mutex::default(),
            rounds: Mutex::default(),
            groups: Mutex::default(),
        }
    }

    /// Runs the links until the future is dropped. `connector` reaches the own cluster as this broker.
    pub async fn run(&self, mut connector: Connector) {
        CLIENT_ID.clone_into(&mut connector.config.client_id);
        connector.config.api_timeout = LOCAL_TIMEOUT;
        connector.config.request_timeout = LOCAL_TIMEOUT;
        let store = Store::new(connector.clone(), self.records.clone());
        let target = Admin::new(connector);
        let follow_state = async {
            loop {
                self.refresh(&store).await;
                sleep(REFRESH_INTERVAL).await;
            }
        };
        tokio::join!(
            follow_state,
            self.run_links(&store, &target),
            copy::abort_when_stopping(&*self.host)
        );
    }

    async fn refresh(&self, store: &Store) {
        if (self.host.view()).is_none_or(|it| !it.ids.contains_key(STATE_TOPIC)) {
            *self.records.read() = Records::default();
            return;
        }
        self.set_problem(store.refresh().await.err().map(|it| it.to_string()));
    }

    /// Sets or clears the reason why this broker cannot run its links.
    pub fn set_problem(&self, problem: Option<String>) {
        let mut known = self.problem.lock();
        let since = known.take().map(|it| it.1);
        if let Some(problem) = problem.as_ref().filter(|_| since.is_none()) {
            warn!(
                "The links between clusters are held up: {}",
                Escaped(problem)
            );
        }
        *known = problem.map(|it| (it, since.unwrap_or_else(Instant::now)));
    }

    /// The reason why this broker cannot run its links, if that has lasted for `time`.
    #[must_use]
    pub fn lasting_problem(&self, time: Duration) -> Option<String> {
        let problem = self.problem.lock().clone();
        problem.filter(|it| it.1.elapsed() >= time).map(|it| it.0)
    }

    /// Whether this is the broker that speaks for the links as a whole.
    #[must_use]
    pub fn is_first(&self) -> bool {
        self.host.view().is_some_and(|it| it.is_first)
    }

    /// Keeps one task for each link, and replaces it when the link changes.
    async fn run_links(&self, store: &Store, target: &Admin) {
        let mut running = BTreeMap::<String, (Link, AbortHandle)>::new();
        let (mut tasks, mut revision) = (FuturesUnordered::new(), 0);
        loop {
            if std::mem::replace(&mut revision, store.read().revision) != revision {
                let links = readable_links(&store.read());
                let outdated = running.extract_if(.., |name, it| links.get(name) != Some(&it.0));
                for (name, (_, task)) in outdated {
                    if store.read().link(&name).is_none() {
                        self.groups.lock().remove(&name);
                        info!("The link {} is deleted.", Escaped(&name));
                    }
                    task.abort();
                    self.rounds.lock().remove(&name);
                }
                for (name, link) in links {
                    running.entry(name.clone()).or_insert_with(|| {
                        let (task, handle) =
                            abortable(self.run_link(store, target, name, link.clone()));
                        tasks.push(Box::pin(task));
                        (link, handle)
                    });
                }
                let runs = BTreeSet::from_iter(store.read().bindings().map(|it| it.1.run.clone()));
                self.progress.lock().retain(|key, _| runs.contains(&*key.0));
            }
            tokio::select! {
                () = sleep(TICK) => {}
                Some(_) = tasks.next() => {}
            }
        }
    }

    async fn run_link(&self, store: &Store, target: &Admin, name: String, link: Link) {
        let settings = match Settings::parse(link.settings.clone()) {
            Ok(settings) => settings,
            Err(failure) => return sync::report_failure(self, store, &name, failure),
        };
        let context = Context {
            service: self,
            store,
            target,
            name,
            link,
            settings,
        };
        let guard = sync::acls::Guard::default();
        let follow = async {
            if !context.link.is_paused {
                tokio::join!(
                    Box::pin(sync::run(&context, &guard)),
                    Box::pin(copy::run(&context))
                );
            }
        };
        tokio::join!(follow, Box::pin(guard.run(&context)));
    }

    /// Records that the groups `current` have the offsets that the source had at `time`.
    pub(crate) fn note_groups(&self, link: &str, current: Vec<String>, time: Instant) {
        let (records, mut all) = (self.records.read(), self.groups.lock());
        let (times, copied) = (
            all.entry(link.to_owned()).or_default(),
            copied_groups(&records, link),
        );
        times.extend(current.into_iter().map(|it| (it, time)));
        times.retain(|id, _| copied.contains(&**id));
    }

    fn group_ages(&self, records: &Records, link: &str) -> Vec<GroupStatus> {
        let all = self.groups.lock();
        let groups = copied_groups(records, link)
            .into_iter()
            .map(|id| GroupStatus {
                name: id.to_owned(),
                age_ms: all
                    .get(link)
                    .and_then(|it| it.get(id))
                    .map(|it| it.elapsed().as_millis().saturate()),
            });
        groups.collect()
    }

    /// The present state. It waits for neither a disk nor the network.
    #[must_use]
    pub fn report(&self) -> Report {
        let Some(view) = self.host.view() else {
            return Report {
                version: report::VERSION,
                offset: -1,
                problem: Some("It does not serve.".to_owned()),
                ..Report::default()
            };
        };
        let records = self.records.read();
        let links = records.links().map(|(name, link)| LinkReport {
            name: name.to_owned(),
            source: (link.settings.get("bootstrap.servers").cloned()).unwrap_or_default(),
            cluster: link.cluster.clone(),
            is_paused: link.is_paused,
            round: self.rounds.lock().get(name).map(Round::reported),
            unfinished: unfinished(&view, &records, name),
            groups: view.is_first.then(|| self.group_ages(&records, name)),
            settings: shown_settings(link),
        });
        let bound = records.bindings().map(|it| it.0);
        let names = BTreeSet::from_iter(bound.chain(view.closed.keys().map(|it| &**it)));
        let topics = names
            .into_iter()
            .filter_map(|it| self.topic(&view, &records, it));
        Report {
            version: report::VERSION,
            allows_without_acls: Some(view.allows_without_acls),
            broker: view.broker,
            offset: records.offset,
            problem: self.lasting_problem(Duration::ZERO),
            registry_topic: view.registry_topic.clone(),
            links: links.collect(),
            topics: topics.collect(),
        }
    }

    fn topic(&self, view: &View, records: &Records, name: &str) -> Option<TopicReport> {
        let local = view.closed.get(name);
        let state = local.map_or(MirrorState::Open, |it| it.state);
        let mut report = TopicReport::new(name, state);
        let id = view.ids.get(name).map(ToString::to_string);
        let stored = records.binding(name);
        let binding = stored.filter(|it| Some(&it.id) == id.as_ref());
        let named = local
            .filter(|it| it.state.is_copy())
            .and_then(|it| it.copy_of.as_ref());
        let unfinished = stored.filter(|it| records.fork(&it.run).is_none());
        report.has_fork = binding.is_some() && unfinished.is_none();
        report.fork = binding
            .and_then(|it| records.fork(&it.run))
            .map(|it| ForkStatus {
                ends: it.ends.clone(),
                is_promoted: it.is_promoted,
                time_ms: it.time_ms,
            });
        report.link = (binding.or(unfinished).map(|it| it.link.clone()))
            .or_else(|| Some(named?.link.clone()));
        report.reverses = binding.and_then(|it| it.reverses.clone());
        let is_unread = records.offset == 0 && view.ids.contains_key(STATE_TOPIC);
        let has_link =
            is_unread || (report.link.as_ref()).is_some_and(|it| records.link(it).is_some());
        report.problem = match (binding, unfinished) {
            (None, Some(_)) => Some(Problem::new(
                Cause::Deleted,
                "The copy was deleted. --recover copies the topic again, and topics.exclude gives it up.",
            )),
            // A reverse binds a sealed topic before it changes its state.
            (Some(_), Some(_)) if state == MirrorState::Sealed && records.claim(name).is_some() => {
                None
            }
            (Some(_), Some(_)) if !state.is_copy() => Some(Problem::new(
                Cause::Detached,
                format!(
                    "The topic has lost its setting {STATE}, so producers may have written to it. --stop ends the copy."
                ),
            )),
            (None, None) if local.is_none() => return None,
            _ if state.is_copy() && !has_link => Some(Problem::new(
                Cause::Detached,
                "The link of this copy does not exist. --stop opens the topic.",
            )),
            _ => None,
        };
        if let Some(local) = local {
            report.count = local.partitions;
            let of_source: usize = named.map_or(0, |it| it.partitions.saturate());
            report.missing = of_source.saturating_sub(local.partitions);
            report.partitions = self.partitions(local, binding, records);
        }
        Some(report)
    }

    fn partitions(
        &self,
        topic: &LocalTopic,
        binding: Option<&Binding>,
        records: &Records,
    ) -> Vec<PartitionReport> {
        let run: Arc<str> = binding.map_or("", |it| &it.run).into();
        let (all, age) = (self.progress.lock(), |at: Instant| {
            at.elapsed().as_millis().saturate()
        });
        let report = |(&index, replica): (&i32, &Arc<dyn crate::Replica>)| {
            let at = replica.position()?;
            let progress = all.get(&(Arc::clone(&run), index));
            let current =
                progress.filter(|it| it.epoch == at.epoch && at.state == MirrorState::Copy);
            let failure = records
                .failure(&run, index)
                .map(|it| (it.clone(), u64::MAX));
            let passing = current.and_then(|it| it.problem.as_ref());
            // The log start raises the last stable offset, and may so hide a transaction.
            let open = (at.stable < at.committed || at.stable <= at.start)
                .then(|| replica.open_transactions());
            let has_commits = records.has_commits(&run);
            let commit_at = match progress.filter(|it| it.epoch == at.epoch) {
                Some(progress) => progress.commit_at(has_commits),
                None => (has_commits || replica.has_markers()).then(Instant::now),
            };
            Some(PartitionReport {
                index,
                epoch: at.epoch,
                stable: at.stable,
                end: at.committed,
                is_settled: at.state == topic.state && !at.is_appending && at.committed == at.end,
                is_checked: current.is_some_and(|it| it.is_checked),
                source: progress
                    .and_then(copy::Progress::source)
                    .map(|it| (it.0, age(it.1))),
                progress_age: progress
                    .filter(|it| it.epoch == at.epoch)
                    .and_then(copy::Progress::advanced_at)
                    .map(age),
                is_throttled: current
                    .and_then(copy::Progress::throttled_at)
                    .is_some_and(|it| it.elapsed() < THROTTLED_TIME),
                commit_age: commit_at.map_or(report::NO_COMMIT, age),
                synced_age: progress.and_then(|it| it.synced_at(at.stable)).map(age),
                kept: progress.and_then(|it| it.kept),
                open: open.iter().flatten().map(|it| it.first_offset).collect(),
                lost: records.lost(&run, index),
                problem: failure.or_else(|| passing.map(|it| (it.0.clone(), age(it.1)))),
            })
        };
        topic.led.iter().filter_map(report).collect()
    }
}

/// The links that no unreadable record of their own holds up.
fn readable_links(records: &Records) -> BTreeMap<String, Link> {
    let links = records
        .links()
        .filter(|it| records.check_readable(Some(it.0)).is_ok());
    links.map(|it| (it.0.into(), it.1.clone())).collect()
}

/// The groups that have copied offsets in the topics of `link` that are not stopped.
fn copied_groups<'a>(records: &'a Records, link: &str) -> BTreeSet<&'a str> {
    let copies = records
        .bindings()
        .filter(|it| it.1.link == link && records.fork(&it.1.run).is_none());
    copies.flat_map(|it| records.groups(&it.1.run)).collect()
}

/// The stored settings have no secrets, but those of the login name users and the places of secrets.
fn shown_settings(link: &Link) -> BTreeMap<String, String> {
    let mut settings = link.settings.clone();
    for (key, value) in &mut settings {
        if key.starts_with("ssl.") || key.starts_with("sasl.") && key != "sasl.mechanism" {
            report::HIDDEN.clone_into(value);
        }
    }
    settings
}

/// A problem for each closed topic that a switch has claimed, and for an unreadable record of the link.
fn unfinished(view: &View, records: &Records, link: &str) -> Vec<Remark> {
    let claims = records
        .claims(link)
        .filter(|it| view.is_first && view.closed.contains_key(it.0));
    let remarks = claims.take(sync::MAX_REMARKS).map(|(topic, claim)| {
        let option = claim.action.option();
        let mut text =
            format!("A {option} of {topic} is not finished. If it no longer runs, repeat it");
        text += match claim.action {
            Action::Promote => {
                ", or undo it with --resume. Until then, both clusters may refuse producers."
            }
            Action::Reverse => {
                ". If the source is lost, set the topic's ottla.mirror.state to open."
            }
            _ => ".",
        };
        Remark::problem(Subject::Topic(topic.to_owned()), text)
    });
    let unreadable = records
        .check_readable(Some(link))
        .err()
        .filter(|_| view.is_first);
    remarks
        .chain(unreadable.map(|it| Remark::problem(Subject::Link, it)))
        .collect()
}
