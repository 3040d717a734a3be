//! Follows the source's topics, settings, ACLs and groups, in rounds. Only the active broker with the lowest id does so.
//!
//! Every round compares both sides anew, so a failed step or another broker needs no special path.

pub(crate) mod acls;
pub(crate) mod groups;
pub(crate) mod settings;
mod topics;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_types::text::Escaped;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use self::topics::Topics;
use crate::{
    Context as _, Failure, Remark, Service, Subject, View,
    copy::other_cluster,
    report::Round,
    service::{Context, TICK},
    store::Store,
};

/// The most rounds between two comparisons of the settings. A link with few topics compares them in each.
const ROUNDS_PER_SETTINGS: usize = 6;
/// The time after which the link commits unchanged offsets again, so that they do not expire.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(600);
/// The most remarks of a round that are kept.
pub(crate) const MAX_REMARKS: usize = 200;
/// The longest pause after a round that has failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The findings that outlast a round.
#[derive(Default)]
struct Memory {
    source: Option<Admin>,
    /// The rounds until the settings are compared again.
    countdown: usize,
    of_settings: Vec<Remark>,
    /// The remarks of the last complete round. A stop needs them when the source is gone.
    complete: Vec<Remark>,
    renewed_at: Option<Instant>,
}

/// Never returns.
pub(crate) async fn run(context: &Context<'_>) {
    let (service, mut memory) = (context.service, Memory::default());
    let (mut due, mut revision) = (Instant::now(), -1);
    loop {
        let Some(view) = service.host.view().filter(|it| it.is_first) else {
            service.rounds.lock().remove(&context.name);
            sleep(TICK).await;
            continue;
        };
        if std::mem::replace(&mut revision, context.store.read().revision) != revision {
            memory.countdown = 0;
        } else if Instant::now() < due {
            sleep(TICK).await;
            continue;
        }
        let mut round = Round::default();
        let pause = match step(context, &view, &mut memory, &mut round).await {
            Ok(next) => {
                memory.complete.clone_from(&round.remarks);
                match next {
                    Next::Now => TICK,
                    Next::Later => context.settings.interval,
                }
            }
            Err(failure) => {
                if round.remarks.is_empty() {
                    round.remarks.clone_from(&memory.complete);
                }
                round
                    .remarks
                    .insert(0, Remark::problem(Subject::Link, failure));
                memory.countdown = 0;
                // The next client has the present secrets and certificates.
                memory.source = None;
                context.settings.interval.min(RETRY_INTERVAL)
            }
        };
        due = Instant::now() + pause;
        publish(service, &context.name, round);
    }
}

/// The time of the next round.
enum Next {
    Now,
    Later,
}

async fn step(
    context: &Context<'_>,
    view: &Arc<View>,
    memory: &mut Memory,
    round: &mut Round,
) -> Result<Next, Failure> {
    context.store.refresh().await?;
    round.offset = context.store.read().offset;
    if context.store.read().link(&context.name) != Some(&context.link) {
        // This task is about to be replaced.
        return std::future::pending().await;
    }
    let (topics, remarks) = (&mut Topics::of(context, view), &mut round.remarks);
    if let Some(id) = view.foreign_broker {
        return Err(Failure::new(foreign_broker(id)));
    }
    let source = match &memory.source {
        Some(source) => source,
        None => (memory.source).insert(Admin::new(context.connect().await.map_err(Failure::new)?)),
    };
    let metadata = source.describe_all_partitions().await;
    let metadata = match metadata.context_at(source, "reach the source") {
        // The source of a finished migration may be gone.
        Err(failure) if topics.are_all_stopped() => {
            remarks.push(Remark::note(Subject::Link, failure));
            memory.source = None;
            return Ok(Next::Later);
        }
        metadata => metadata?,
    };
    let found = metadata.cluster_id.clone();
    let found = found.ok_or_else(|| Failure::new("The source names no cluster id."))?;
    round.cluster = Some(found.clone());
    match &context.link.cluster {
        None => return Ok(Next::Later),
        Some(expected) if *expected != found => {
            return Err(Failure::new(other_cluster(&found, expected)));
        }
        Some(_) => {}
    }
    topics.forget_retired(&metadata).await?;
    topics.compare(source, &metadata, remarks).await;
    // No record may be readable before its ACLs apply.
    let mut has_created = false;
    match acls::sync(context, source, topics, remarks).await {
        Ok(()) => has_created = topics.create(source, &metadata, remarks).await?,
        Err(failure) => remarks.push(Remark::problem(Subject::Link, failure)),
    }
    topics.grow(&metadata, remarks).await?;
    let has_problem = memory.of_settings.iter().any(|it| it.is_problem);
    if memory.countdown == 0 || has_problem {
        memory.of_settings = settings::sync(context, source, &topics.following).await;
        memory.countdown =
            (1 + topics.following.len() / settings::TOPICS_PER_REQUEST).min(ROUNDS_PER_SETTINGS);
    }
    memory.countdown -= 1;
    remarks.extend(memory.of_settings.iter().cloned());
    let renews = memory
        .renewed_at
        .is_none_or(|it| it.elapsed() > RENEWAL_INTERVAL);
    let sides = groups::Sides {
        source,
        target: context.target,
        store: context.store,
        now_ms: context.now_ms(),
        pass: if renews {
            groups::Pass::Renewal
        } else {
            groups::Pass::Changes
        },
    };
    let filter = &context.settings.groups;
    remarks.extend(groups::unlisted(&metadata, filter, &topics.following));
    remarks.extend(groups::sync(&sides, filter, &topics.following).await?);
    if renews {
        memory.renewed_at = Some(Instant::now());
    }
    let orphans = Vec::from_iter(
        context
            .store
            .read()
            .orphans()
            .into_iter()
            .map(|it| (it, None)),
    );
    context.store.write(&orphans, context.now_ms()).await?;
    Ok(if has_created { Next::Now } else { Next::Later })
}

/// The reason why a link waits while the broker `id` of its own cluster runs Apache Kafka.
pub(crate) fn foreign_broker(id: i32) -> String {
    format!(
        "Broker {id} runs Apache Kafka, which accepts writes to copies and erases their settings. Nothing is copied until \
         that broker is shut down, or runs Ottla."
    )
}

/// The text of `error`. A refusal names the missing `right` instead, which Apache Kafka's own text does not.
pub(crate) fn explain(error: &ClientError, right: &str) -> String {
    match error.code() {
        Some(
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::GROUP_AUTHORIZATION_FAILED
            | ErrorCode::TOPIC_AUTHORIZATION_FAILED,
        ) => format!("the user needs {right}."),
        _ => error.to_string(),
    }
}

/// Reports a link that cannot run at all.
pub(crate) fn report_failure(service: &Service, store: &Store, name: &str, failure: Failure) {
    let round = Round {
        offset: store.read().offset,
        cluster: None,
        remarks: vec![Remark::problem(Subject::Link, failure)],
    };
    publish(service, name, round);
}

/// Replaces the link's round, and logs the remarks that are new.
fn publish(service: &Service, name: &str, mut round: Round) {
    round.remarks.sort_by_key(|it| !it.is_problem);
    if let Some(first) = round.remarks.get(MAX_REMARKS) {
        let text = format!(
            "{} more findings are not shown.",
            round.remarks.len() - MAX_REMARKS
        );
        let more = Remark {
            is_problem: first.is_problem,
            ..Remark::note(Subject::Link, text)
        };
        round.remarks.splice(MAX_REMARKS.., [more]);
    }
    let remarks = round.remarks.clone();
    let earlier = service.rounds.lock().insert(name.to_owned(), round);
    let earlier = BTreeSet::from_iter(earlier.into_iter().flat_map(|it| it.remarks));
    for remark in remarks.iter().filter(|it| !earlier.contains(it)) {
        match remark.is_problem {
            true => warn!("The link {name}: {}", Escaped(&remark.text)),
            false => info!("The link {name}: {}", Escaped(&remark.text)),
        }
    }
}
