//! Follows the source's topics, settings, ACLs and groups, in rounds. Only the active broker with the lowest id does so.
//!
//! Every round compares both sides anew, so a failed step or another broker needs no special path.

pub(crate) mod acls;
pub(crate) mod groups;
mod pace;
mod returned;
mod round;
pub(crate) mod settings;
mod source;
mod topics;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::{ClientError, ErrorCode};
use ottla_types::text::Escaped;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use self::{
    acls::Guard,
    round::{Memory, Next},
};
use crate::{
    Failure, Remark, Service, Subject, listed,
    report::Round,
    service::{Context, TICK},
    store::Store,
};

/// The most remarks of a round that are kept.
pub(crate) const MAX_REMARKS: usize = 200;
/// The longest pause after a round that has failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Never returns.
pub(crate) async fn run(context: &Context<'_>, guard: &Guard) {
    let (service, interval, mut memory) = (
        context.service,
        context.settings.interval,
        Memory::default(),
    );
    let (mut due, mut ended, mut revision, mut acls) = (Instant::now(), Instant::now(), -1, 0);
    // The last complete round. A stop needs its findings when the source is gone.
    let mut complete = Round {
        locked: acls::closed_by_link(context),
        ..Round::default()
    };
    // Another broker, or an earlier task, may have changed offsets until now.
    let mut offsets_changed_at = Some(Instant::now());
    loop {
        let Some(view) = service.host.view().filter(|it| it.is_first) else {
            service.rounds.lock().remove(&context.name);
            service.groups.lock().remove(&context.name);
            (revision, offsets_changed_at) = (-1, Some(Instant::now()));
            sleep(TICK).await;
            continue;
        };
        if std::mem::replace(&mut acls, guard.version()) != acls {
            memory.note_new_rights();
        }
        if std::mem::replace(&mut revision, context.store.read().revision) != revision {
            memory.reset();
        } else if Instant::now() < due {
            sleep(TICK).await;
            continue;
        } else if !memory.pace.is_due(context, &view, ended.elapsed()).await {
            due = Instant::now() + interval;
            continue;
        }
        let mut round = Round::default();
        memory.pace.count_round();
        let outcome = Box::pin(round::run(context, (&view, guard), &mut memory, &mut round)).await;
        round.listed_at = round.listed_at.or(complete.listed_at);
        round.is_chained = round.is_chained.or(complete.is_chained);
        offsets_changed_at = offsets_changed_at.max(round.offsets_changed_at);
        round.offsets_changed_at = offsets_changed_at;
        round.late = round
            .late
            .or_else(|| complete.late.clone().filter(|it| !it.is_empty()));
        let pause = match outcome {
            Ok(next) => {
                if round.remarks != complete.remarks {
                    memory.pace.wake();
                }
                complete.clone_from(&round);
                match next {
                    Next::Now => {
                        memory.pace.wake();
                        TICK
                    }
                    Next::Later => interval,
                }
            }
            Err(failure) => {
                inherit(&mut round, &complete);
                round
                    .remarks
                    .insert(0, Remark::problem(Subject::Link, failure));
                memory.reset();
                // The next client has the present secrets and certificates.
                (memory.source, memory.returned.fetcher) = (None, None);
                memory.aborted.fetcher = None;
                interval.min(RETRY_INTERVAL)
            }
        };
        round.remarks.extend(late_writes(&round));
        round
            .remarks
            .extend(guard.failure().map(|it| Remark::problem(Subject::Link, it)));
        (ended, due) = (Instant::now(), Instant::now() + pause);
        publish(service, &context.name, round);
    }
}

/// Gives a round that has failed the findings that it could not renew.
fn inherit(round: &mut Round, complete: &Round) {
    let known = BTreeSet::from_iter(round.remarks.clone());
    let kept = complete.remarks.iter().filter(|it| {
        known.is_empty() || (it.is_blind_spot || !it.is_problem) && !known.contains(it)
    });
    round.remarks.extend(kept.cloned());
    round.locked.clone_from(&complete.locked);
    if round.cluster.is_none() {
        round.excluded.clone_from(&complete.excluded);
    }
}

/// A note for each topic that has records beyond its fork at the source. The text stays the same while more arrive.
fn late_writes(round: &Round) -> Vec<Remark> {
    let mut topics = BTreeMap::<_, Vec<_>>::new();
    for (topic, index, start, _) in round.late.iter().flatten() {
        topics
            .entry(topic)
            .or_default()
            .push(format!("{topic}-{index} from offset {start}"));
    }
    let remarks = topics.into_iter().map(|(topic, places)| {
        let text = format!(
            "The old cluster has records that were not copied before the switch: {}. Stop its producers, send those records \
             again, and acknowledge the loss as `ottla health` shows. --reverse saves those of an Ottla cluster.",
            listed(&places)
        );
        Remark::note(Subject::Topic(topic.clone()), text)
    });
    remarks.collect()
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
        remarks: vec![Remark::problem(Subject::Link, failure)],
        ..Round::default()
    };
    publish(service, name, round);
}

/// Replaces the link's round, and logs the remarks that are new.
fn publish(service: &Service, name: &str, mut round: Round) {
    round
        .remarks
        .sort_by_key(|it| (!it.is_problem, !it.is_blind_spot && !it.is_problem));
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
