//! One comparison of both clusters.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClusterMetadata, ConfigResource,
    admin::{acls::AclOperation, groups::GroupListing},
};
use ottla_types::{WallMs, system_topics::SystemTopic};
use tokio::time::Instant;
use tracing::debug;

use super::{
    acls::{self, Guard},
    foreign_broker, groups,
    pace::{self, ENTRY_BYTES, Pace, SETTINGS_BYTES},
    returned::Returned,
    settings,
    source::{self, Rights},
    topics::Topics,
};
use crate::{
    Context as _, Failure, Remark, Subject, View,
    copy::other_cluster,
    late::{self, Late, Span},
    report::Round,
    service::Context,
};

/// The topics and groups for which the settings take one more round, and the most rounds between two comparisons.
const SETTINGS_PACE: (usize, usize) = (200, 6);
/// The same for an idle link.
const IDLE_SETTINGS_PACE: (usize, usize) = (20, 30);
/// The time after which the link commits unchanged offsets again, so that they do not expire.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(600);

/// The findings that outlast a round.
#[derive(Default)]
pub(super) struct Memory {
    /// The client of the source, and whether it has reached all advertised addresses.
    pub(super) source: Option<(Admin, bool)>,
    pub(super) pace: Pace,
    pub(super) returned: Returned,
    pub(super) aborted: late::Aborted,
    /// The rounds since the settings were compared; `None` if that is due.
    settings_age: Option<usize>,
    of_settings: Vec<Remark>,
    group_settings: groups::settings::Seen,
    renewed_at: Option<Instant>,
}

impl Memory {
    /// Makes the next round compare everything.
    pub(super) fn reset(&mut self) {
        self.settings_age = None;
        self.note_new_rights();
    }

    /// Makes the next round come in time, and ask again for what the source has refused.
    pub(super) fn note_new_rights(&mut self) {
        self.group_settings.denied.clear();
        self.pace.wake();
    }
}

/// The time of the next round.
pub(super) enum Next {
    Now,
    Later,
}

/// A round that has reached the link's source.
struct Comparison<'a> {
    context: &'a Context<'a>,
    source: &'a Admin,
    metadata: &'a ClusterMetadata,
    /// The time of the request for `metadata`.
    asked_at: Instant,
    topics: Topics<'a>,
    memory: &'a mut Memory,
    round: &'a mut Round,
}

pub(super) async fn run(
    context: &Context<'_>,
    (view, guard): (&Arc<View>, &Guard),
    memory: &mut Memory,
    round: &mut Round,
) -> Result<Next, Failure> {
    context.store.refresh().await?;
    round.offset = context.store.read().offset;
    if context.store.read().link(&context.name) != Some(&context.link) {
        // This task is about to be replaced.
        return std::future::pending().await;
    }
    let topics = Topics::of(context, view);
    if let Some(id) = view.foreign_broker {
        return Err(Failure::new(foreign_broker(id)));
    }
    let (source, is_checked) = match memory.source.take() {
        Some(known) => known,
        None => (
            Admin::new(context.connect().await.map_err(Failure::new)?),
            false,
        ),
    };
    let asked_at = Instant::now();
    let metadata = source.describe_all_partitions().await;
    let metadata =
        metadata.map_err(|it| Failure::of(it.clone()).reworded(source.cluster().explain(&it)));
    let metadata = match metadata.context_at(&source, "reach the source") {
        // The source of a finished migration may be gone.
        Err(failure) if topics.are_all_stopped() => {
            round.remarks.push(Remark::note(Subject::Link, failure));
            return Ok(Next::Later);
        }
        metadata => metadata?,
    };
    let found = metadata.cluster_id.clone();
    let found = found.ok_or_else(|| Failure::new("The source names no cluster id."))?;
    let Some(expected) = &context.link.cluster else {
        round.remarks = check_first(context, view, &source, &metadata).await?;
        round.cluster = Some(found);
        return Ok(Next::Later);
    };
    if *expected != found {
        return Err(Failure::new(other_cluster(&found, expected)));
    }
    if !is_checked && !topics.are_all_stopped() {
        round.remarks = source::check_brokers(&source, &metadata).await?;
    }
    round.cluster = Some(found);
    memory.source = Some((source.clone(), round.remarks.is_empty()));
    memory.pace.bytes = pace::size_of(&metadata) + guard.count() * ENTRY_BYTES;
    let (source, metadata) = (&source, &metadata);
    Comparison {
        context,
        source,
        metadata,
        asked_at,
        topics,
        memory,
        round,
    }
    .run(guard)
    .await
}

/// The checks of `--create`, before anything is copied. An error refuses the link.
async fn check_first(
    context: &Context<'_>,
    view: &View,
    source: &Admin,
    metadata: &ClusterMetadata,
) -> Result<Vec<Remark>, Failure> {
    if let Some(problem) = source::check_brokers(source, metadata).await?.first() {
        return Err(Failure::new(&problem.text));
    }
    source::check_release(source, metadata).await?;
    let (settings, action) = (&context.settings, "check the rights at the source");
    let of_topics =
        source::check_topics(source, |it| settings.selects(it, &view.registry_topic)).await;
    let rights = Rights::on_cluster(source)
        .await
        .context_at(source, action)?;
    let listed = groups::list_available(source, &settings.groups).await?;
    Ok([
        of_topics.context_at(source, action)?,
        source::unseen_topics(settings, metadata),
        source::unseen_groups(settings, metadata, rights, &listed),
    ]
    .concat())
}

impl Comparison<'_> {
    async fn run(mut self, guard: &Guard) -> Result<Next, Failure> {
        let (context, metadata) = (self.context, self.metadata);
        self.topics.forget_retired(metadata).await?;
        self.topics
            .compare(self.source, metadata, &mut self.round.remarks)
            .await;
        let excluded = metadata.topics.keys().filter(|name| {
            SystemTopic::named(name).is_none()
                && !context
                    .settings
                    .selects(name, &self.topics.view.registry_topic)
                && context
                    .store
                    .read()
                    .binding(name)
                    .is_none_or(|it| it.link != context.name)
        });
        self.round.excluded = excluded.map(ToString::to_string).collect();
        if !self.topics.are_all_stopped() {
            self.round
                .remarks
                .extend(source::unseen_topics(&context.settings, metadata));
        }
        let next = match self.topics.are_none_copied() {
            true => Ok(Next::Later),
            false => self.follow(guard).await,
        };
        self.find_late_writes().await;
        let returned = (self.memory.returned).find(context, self.source, &self.topics);
        self.round.remarks.extend(returned.await);
        let orphans = Vec::from_iter(
            context
                .store
                .read()
                .orphans()
                .into_iter()
                .map(|it| (it, None)),
        );
        context.store.write(&orphans, context.now_ms()).await?;
        next
    }

    async fn follow(&mut self, guard: &Guard) -> Result<Next, Failure> {
        let (context, source, metadata) = (self.context, self.source, self.metadata);
        let listed = groups::list_available(source, &context.settings.groups).await;
        let rights = Rights::on_cluster(source)
            .await
            .context_at(source, "reach the source")?;
        let origin = acls::Source {
            admin: source,
            rights,
            groups: listed.as_deref().ok(),
        };
        // No record may be readable before its ACLs apply.
        let mut has_created = false;
        match acls::sync(context, guard, &origin, &self.topics, self.round).await {
            Ok(()) => {
                has_created = self
                    .topics
                    .create(source, metadata, &mut self.round.remarks)
                    .await?
            }
            Err(failure) => {
                let remarks = &mut self.round.remarks;
                remarks.push(Remark::problem(Subject::Link, failure));
                remarks.extend(self.topics.name_uncopied());
            }
        }
        self.topics.grow(metadata, &mut self.round.remarks).await?;
        if (has_created || self.topics.new.is_empty()) && !self.topics.are_outgrown(metadata) {
            self.round.listed_at = Some(self.asked_at);
        }
        let copied = match &listed {
            Ok(listed) => self.copy_offsets(listed, rights).await,
            Err(failure) => Err(failure.clone()),
        };
        self.copy_settings(listed.as_deref().unwrap_or_default(), rights)
            .await;
        copied.map(|()| if has_created { Next::Now } else { Next::Later })
    }

    async fn copy_offsets(
        &mut self,
        listed: &[GroupListing],
        rights: Rights,
    ) -> Result<(), Failure> {
        let (context, topics, began) = (self.context, &self.topics.following, Instant::now());
        let (filter, remarks) = (&context.settings.groups, &mut self.round.remarks);
        remarks.extend(source::unseen_groups(
            &context.settings,
            self.metadata,
            rights,
            listed,
        ));
        remarks.extend(groups::unlisted(self.metadata, filter, topics));
        let renews = self
            .memory
            .renewed_at
            .is_none_or(|it| it.elapsed() > RENEWAL_INTERVAL);
        let pass = if renews {
            groups::Pass::Renewal
        } else {
            groups::Pass::Changes
        };
        let outcome =
            groups::copy(&sides(context, self.source, pass), listed, filter, topics).await;
        if !outcome.as_ref().is_ok_and(|it| !it.has_changed) {
            self.round.offsets_changed_at = Some(Instant::now());
        }
        let outcome = outcome?;
        remarks.extend(outcome.remarks);
        context
            .service
            .note_groups(&context.name, outcome.current, began);
        self.memory.pace.bytes +=
            outcome.received * ENTRY_BYTES / 2 + listed.len() * ENTRY_BYTES * 4;
        if outcome.has_changed {
            self.memory.pace.wake();
        }
        if renews {
            self.memory.renewed_at = Some(began);
            self.memory.group_settings.denied.clear();
        }
        Ok(())
    }

    async fn copy_settings(&mut self, listed: &[GroupListing], rights: Rights) {
        let (context, source, topics, memory) = (
            self.context,
            self.source,
            &self.topics.following,
            &mut *self.memory,
        );
        let count = topics.len() + listed.len();
        let rounds = |(step, most): (usize, usize)| (1 + count / step).min(most);
        memory.pace.bytes += count * SETTINGS_BYTES / rounds(IDLE_SETTINGS_PACE);
        let period = match memory.pace.is_idle() {
            _ if memory.of_settings.iter().any(|it| it.is_problem) => 1,
            true => rounds(IDLE_SETTINGS_PACE),
            false => rounds(SETTINGS_PACE),
        };
        memory.settings_age = memory
            .settings_age
            .map(|it| it + 1)
            .filter(|it| *it < period);
        if memory.settings_age.is_none() {
            memory.settings_age = Some(0);
            memory.of_settings = settings::sync(context, source, topics).await;
            if !topics.is_empty() {
                let names = Vec::from_iter(topics.keys().map(|it| &**it));
                let states = source.mirror_states(&names).await;
                let has_copy = states.iter().flatten().any(|it| it.is_copy());
                // `settings::sync` has reported the topics whose settings cannot be read.
                self.round.is_chained =
                    (has_copy || states.iter().all(Result::is_ok)).then_some(has_copy);
                let mut ids = configured_groups(context, source, rights).await;
                ids.extend(listed.iter().map(|it| it.id.clone()));
                let sides = sides(context, source, groups::Pass::Changes);
                let remarks =
                    groups::settings::sync(&sides, ids, topics, &mut memory.group_settings).await;
                memory
                    .of_settings
                    .extend(remarks.unwrap_or_else(|it| vec![Remark::problem(Subject::Link, it)]));
            }
        }
        self.round
            .remarks
            .extend(memory.of_settings.iter().cloned());
    }

    async fn find_late_writes(&mut self) {
        let context = self.context;
        let stopped = self
            .topics
            .stopped
            .iter()
            .filter_map(|it| self.metadata.topics.get(it));
        // The search reads their metadata again, and their ends.
        self.memory.pace.bytes += stopped
            .map(|it| it.partitions.len() * 2 * ENTRY_BYTES)
            .sum::<usize>();
        let (clusters, now) = ([self.source, context.target], WallMs(context.now_ms()));
        let (link, aborted) = (&context.name, &mut self.memory.aborted);
        match late::find(clusters, self.metadata, context.store, link, now, aborted).await {
            Ok(found) => {
                let failure = found.record(context.target).await.err();
                self.round.remarks.extend(late_remarks(&found, failure));
                let ranges = found.spans.into_iter().map(|(it, range)| {
                    (it.topic.to_string(), it.partition.0, range.start, range.end)
                });
                self.round.late = Some(ranges.collect());
            }
            Err(failure) => {
                let text = format!(
                    "It is unknown whether the old cluster has received records since the switch. {failure}"
                );
                self.round
                    .remarks
                    .push(Remark::blind_spot(Subject::Link, text));
            }
        }
    }
}

/// The remarks on late records that their recorded losses, if there are any, do not cover.
fn late_remarks(late: &Late, failure: Option<Failure>) -> Vec<Remark> {
    let topics =
        |spans: &[Span]| BTreeSet::from_iter(spans.iter().map(|it| it.0.topic.to_string()));
    let sealed = topics(&late.of_sealed).into_iter().map(|topic| {
        let text = format!(
            "The topic {topic} is sealed here, and the old cluster has later records. Unless it has moved back there, send them to \
             its new cluster."
        );
        Remark::blind_spot(Subject::Topic(topic), text)
    });
    let unrecorded = failure.iter().flat_map(|failure| {
        topics(&late.spans).into_iter().map(move |topic| {
            let text =
                format!("The old cluster has records of {topic} that this one lacks. {failure}");
            Remark::problem(Subject::Topic(topic), text)
        })
    });
    let unread = late.unread.iter().map(|it| {
        let text = format!(
            "It is unknown whether the later records of {it} were committed or aborted: the old cluster has deleted them before \
             the link could read them. They count as lost."
        );
        Remark::blind_spot(Subject::Topic(it.topic.to_string()), text)
    });
    sealed.chain(unrecorded).chain(unread).collect()
}

fn sides<'a>(context: &Context<'a>, source: &'a Admin, pass: groups::Pass) -> groups::Sides<'a> {
    groups::Sides {
        source,
        target: context.target,
        store: context.store,
        now_ms: context.now_ms(),
        pass,
    }
}

/// The selected groups that have settings, including those that have never run. Only Kafka 4.1 and later list them, and only to
/// a user with a right that a link does not require.
async fn configured_groups(
    context: &Context<'_>,
    source: &Admin,
    rights: Rights,
) -> BTreeSet<String> {
    let filter = &context.settings.groups;
    if rights.allow(AclOperation::DESCRIBE_CONFIGS) != Some(true) || filter.include.items.is_empty()
    {
        return BTreeSet::new();
    }
    let ids = source.list_config_resources(ConfigResource::GROUP).await;
    let ids = ids.inspect_err(|it| debug!("The source lists no settings of groups: {it}"));
    ids.into_iter()
        .flatten()
        .filter(|it| filter.accepts(it))
        .collect()
}
