//! The verdict on tiered storage: the store, the catalogue, uploads and the backup.

use std::{collections::BTreeSet, time::Duration};

use ottla_types::text::{Escaped, counted, duration, size};

use super::{BrokerStates, Report};
use crate::{
    health::{PartitionState, Status, observations::Observations},
    text::{capitalized, listed, named},
    tiering::{METADATA_TOPIC, PartitionReport, TieringReport},
    why::{Cause, Finding},
};

/// The time for which calls may fail before it counts. Stores refuse single requests in normal operation.
const FAILURE_LIMIT: Duration = Duration::from_secs(10);
/// The time within which the store should answer a call other than an upload.
const CALL_LIMIT: Duration = Duration::from_secs(10);
/// The most problems of partitions whose text is shown.
const SHOWN_PROBLEMS: usize = 3;

/// The reports of the brokers that have tiered storage.
type Reports<'a> = [(i32, &'a TieringReport)];

pub(super) fn check(seen: &Observations, states: &BrokerStates) -> Report {
    let mut report = Report::default();
    let all = states
        .keys()
        .filter_map(|id| Some((*id, seen.tiering(*id)?)));
    let (reports, off): (Vec<_>, Vec<_>) = all.partition(|(_, it)| it.is_enabled);
    let mut partitions = seen.partitions().iter();
    if reports.is_empty() && !partitions.any(|it| it.is_tiered || &*it.id.topic == METADATA_TOPIC) {
        check_unused(&mut report, seen);
        return report;
    }
    skip_unreported(&mut report, seen, states);
    check_off(&mut report, seen, &off);
    check_bucket(&mut report, &reports);
    check_store(&mut report, &reports);
    check_catalogue(&mut report, &reports);
    check_uploads(&mut report, seen, &reports);
    check_partitions(&mut report, &reports);
    if !reports.is_empty() {
        let led = reports.iter().map(|(_, it)| u64::from(it.led_partitions));
        let bytes = reports.iter().map(|(_, it)| it.remote_bytes);
        report.detail = format!(
            "{} with {} in the bucket",
            counted(led.sum::<u64>(), "tiered partition"),
            size(bytes.fold(0, u64::saturating_add))
        );
        // Only leaders report their partitions.
        let tiered = seen.partitions().iter().filter(|it| it.is_tiered);
        if let offline @ 1.. = tiered
            .filter(|it| seen.state_of(it) == PartitionState::Offline)
            .count()
        {
            let offline = counted(offline, "offline partition");
            report.detail += &format!(", not counting {offline}");
            report
                .skipped
                .get_or_insert_with(|| format!("Tiered storage was not checked for {offline}."));
        }
    } else if report.skipped.is_none() {
        "off on all brokers".clone_into(&mut report.detail);
    }
    check_backup(&mut report, &reports);
    report
}

/// Nothing shows that tiered storage is in use. That counts only if the brokers say so, or all topics are known.
fn check_unused(report: &mut Report, seen: &Observations) {
    let mut answering = seen
        .brokers
        .keys()
        .filter(|id| seen.answers(**id))
        .peekable();
    let is_off = answering.peek().is_some() && answering.all(|id| seen.tiering(*id).is_some());
    let omission = match &seen.topology {
        Ok(topology) => topology.omission.as_ref(),
        Err(error) => Some(error),
    };
    match omission.filter(|_| !is_off) {
        Some(error) => report.skip("Tiered storage was not checked", error),
        None => "not in use".clone_into(&mut report.detail),
    }
}

fn skip_unreported(report: &mut Report, seen: &Observations, states: &BrokerStates) {
    let (mut without, mut silent) = (Vec::new(), Vec::new());
    for &id in states.keys() {
        let broker = seen.brokers.get(&id).filter(|_| seen.answers(id));
        match broker.map(|it| &it.tiering) {
            Some(Ok(Some(_))) => {}
            Some(Ok(None)) => without.push(id),
            Some(Err(error)) => {
                report.skip(
                    &format!("Tiered storage was not checked on broker {id}"),
                    error,
                );
            }
            None => silent.push(id),
        }
    }
    let reasons = [(without, ": only Ottla reports its state"), (silent, "")];
    for (ids, reason) in reasons.iter().filter(|(ids, _)| !ids.is_empty()) {
        let brokers = named("broker", ids);
        let text = || format!("Tiered storage was not checked on {brokers}{reason}.");
        report.skipped.get_or_insert_with(text);
    }
}

fn check_off(report: &mut Report, seen: &Observations, off: &Reports<'_>) {
    let tiered = seen.partitions().iter().filter(|it| it.is_tiered);
    let hosts = BTreeSet::from_iter(tiered.flat_map(|it| &it.metadata.replicas));
    let ids = Vec::from_iter(off.iter().map(|it| it.0).filter(|id| hosts.contains(id)));
    if !ids.is_empty() {
        let brief = format!("tiered storage is off on {}", named("broker", &ids));
        let text = format!(
            "{}, so the replicas of tiered topics there are refused. Set ottla.tiering.url as on the other brokers, \
             and restart.",
            capitalized(&brief)
        );
        let finding = Finding::new(Cause::TieringOff, text).about(ids);
        report.add(Status::Degraded, brief, finding);
    }
}

/// The brokers for which `fault` gives a value, and the greatest value.
fn affected<'a, T: Ord>(
    reports: &Reports<'a>,
    fault: impl Fn(&'a TieringReport) -> Option<T>,
) -> Option<(Vec<i32>, T)> {
    let found = reports
        .iter()
        .filter_map(|(id, it)| Some((*id, fault(it)?)));
    let (ids, values): (Vec<_>, Vec<_>) = found.unzip();
    Some((ids, values.into_iter().max()?))
}

/// A broker's text as a sentence on one line.
fn sentence(text: &str) -> String {
    format!("{}.", Escaped(text.trim_end_matches('.')))
}

fn failure(report: &TieringReport) -> Option<&(Duration, String)> {
    let failure = report.store_failure.as_ref();
    failure.filter(|(time, _)| *time >= FAILURE_LIMIT && wrong_bucket(report).is_none())
}

fn wrong_bucket(report: &TieringReport) -> Option<&str> {
    let (_, error) = report.store_failure.as_ref()?;
    error
        .starts_with(TieringReport::WRONG_BUCKET)
        .then_some(error.as_str())
}

/// A wrong location counts at once, since retries do not help.
fn check_bucket(report: &mut Report, reports: &Reports<'_>) {
    if let Some((ids, error)) = affected(reports, wrong_bucket) {
        let brief = format!("{} cannot find the cluster's bucket", named("broker", &ids));
        let text = format!(
            "{}. {} Meanwhile uploads, remote reads and the backup wait, and the disks fill.",
            capitalized(&brief),
            sentence(error)
        );
        let finding = Finding::new(Cause::StoreFailing, text).about(ids);
        report.add(Status::Degraded, brief, finding);
    }
}

fn check_store<'a>(report: &mut Report, reports: &Reports<'a>) {
    let of_object = |it: &'a TieringReport| failure(it).filter(|_| it.is_object_fault);
    if let Some((ids, (_, error))) = affected(reports, of_object) {
        let brief = format!(
            "{} cannot use an object in the store",
            named("broker", &ids)
        );
        let text = format!(
            "{}. {} The store answers, so retries do not help. Check that the brokers have the same bucket, prefix \
             and keys. `ottla tiering audit` lists the offsets whose objects are missing or damaged.",
            capitalized(&brief),
            sentence(error)
        );
        let finding = Finding::new(Cause::ObjectFault, text).about(ids);
        report.add(Status::Degraded, brief, finding);
    }
    let of_store = |it: &'a TieringReport| failure(it).filter(|_| !it.is_object_fault);
    if let Some((ids, (since, error))) = affected(reports, of_store) {
        let brief = format!("the object store fails for {}", named("broker", &ids));
        let text = format!(
            "{}. Calls have failed for {}, last with: {} Meanwhile uploads and remote reads may wait, and the disks \
             keep all that is not uploaded. Check the store, the network and the credentials. The brokers retry by \
             themselves.",
            capitalized(&brief),
            duration(*since),
            sentence(error)
        );
        let finding = Finding::new(Cause::StoreFailing, text).about(ids);
        let finding = finding.step("Watch the disks", "log-dirs --describe", &[]);
        report.add(Status::Degraded, brief, finding);
    }
    let wait = |it: &TieringReport| {
        let call = it.oldest_call.filter(|it| *it >= CALL_LIMIT);
        call.filter(|_| failure(it).is_none() || it.is_object_fault)
    };
    if let Some((ids, wait)) = affected(reports, wait) {
        let brief = format!("the object store is slow for {}", named("broker", &ids));
        let text = format!(
            "{}. A call has had no answer for {}. Uploads and reads of old records are delayed. Check the latency \
             and the request limits of the store, and the network.",
            capitalized(&brief),
            duration(wait)
        );
        let finding = Finding::new(Cause::StoreSlow, text).about(ids);
        report.add(
            Status::Degraded,
            brief,
            finding.step("Check again", "health", &[]),
        );
    }
}

fn check_catalogue(report: &mut Report, reports: &Reports<'_>) {
    let mut add = |cause, ids: Vec<i32>, state: &str, advice: String| {
        let brokers = named("broker", &ids);
        let brief = format!("the catalogue of remote segments {state} on {brokers}");
        let text = format!("{}. {advice}", capitalized(&brief));
        let finding = Finding::new(cause, text).about(ids);
        let command = "topics --describe --topic {}";
        let finding = finding.step("Show its topic", command, &[METADATA_TOPIC]);
        report.add(Status::Degraded, brief, finding);
    };
    if let Some((ids, problem)) = affected(reports, |it| it.catalogue_problem.as_deref()) {
        let advice = format!(
            "The reason: {} Uploads, expiry and remote reads may wait until that is resolved. Never delete or shorten \
             {METADATA_TOPIC}: it is the only list of the uploaded segments.",
            sentence(problem)
        );
        add(Cause::CatalogueProblem, ids, "has a problem", advice);
    }
    let is_loading = |it: &TieringReport| !it.is_catalogue_loaded && it.catalogue_problem.is_none();
    if let Some((ids, ())) = affected(reports, |it| is_loading(it).then_some(())) {
        let advice = format!(
            "Uploads and remote reads wait for it. That is normal shortly after a start. Otherwise check that all \
             partitions of {METADATA_TOPIC} have a leader."
        );
        add(Cause::CatalogueLoading, ids, "is not loaded", advice);
    }
}

/// The brokers whose `count` is not 0, and the sum of the counts.
fn counts(reports: &Reports<'_>, count: fn(&TieringReport) -> u32) -> Option<(Vec<i32>, u64)> {
    let (ids, _) = affected(reports, |it| (count(it) > 0).then_some(()))?;
    Some((
        ids,
        reports.iter().map(|(_, it)| u64::from(count(it))).sum(),
    ))
}

fn name(partition: &PartitionReport) -> String {
    format!("{}-{}", Escaped(&partition.topic), partition.partition.0)
}

fn check_uploads(report: &mut Report, seen: &Observations, reports: &Reports<'_>) {
    let Some((ids, count)) = counts(reports, |it| it.overdue_partitions) else {
        return;
    };
    let all = reports.iter().flat_map(|(_, it)| &it.partitions);
    let mut overdue = Vec::from_iter(all.filter(|it| it.is_upload_overdue));
    overdue.sort_by_key(|it| std::cmp::Reverse(it.upload_lag));
    let brief = format!("the uploads of {} are overdue", counted(count, "partition"));
    let mut text = format!("{}.", capitalized(&brief));
    if let Some(lag) = overdue.first().and_then(|it| it.upload_lag) {
        let names = listed(overdue.iter().take(5).map(|it| name(it)));
        text += &format!(
            " Records have waited for up to {} in {names}.",
            duration(lag)
        );
    }
    text += " They are only on the brokers' disks, so a restore would lack them.";
    let mut damaged = ids
        .iter()
        .filter_map(|id| seen.scrub(*id))
        .flat_map(|it| &it.damaged);
    let blocked = damaged.find_map(|range| {
        overdue
            .iter()
            .find(|it| *it.topic == *range.topic && it.partition == range.partition)
    });
    if let Some(partition) = blocked {
        text += &format!(
            " {} has damaged records, and a damaged segment is not uploaded. Resolve that first.",
            name(partition)
        );
        return report.add(
            Status::Degraded,
            brief,
            Finding::new(Cause::UploadOverdue, text).about(ids),
        );
    }
    text += " If the store works, end long \
             transactions, or raise remote.log.manager.copy.max.bytes.per.second and \
             remote.log.manager.copier.thread.pool.size.";
    let finding = Finding::new(Cause::UploadOverdue, text).about(ids);
    let finding = finding.step(
        "List the transactions",
        "transactions {connection} list",
        &[],
    );
    report.add(Status::Degraded, brief, finding);
}

fn check_partitions(report: &mut Report, reports: &Reports<'_>) {
    let Some((ids, count)) = counts(reports, |it| it.problem_partitions) else {
        return;
    };
    let brief = format!(
        "tiered storage has a problem with {}",
        counted(count, "replica")
    );
    let mut text = format!("{}.", capitalized(&brief));
    let problems = reports.iter().flat_map(|(id, it)| {
        let partitions = it.partitions.iter();
        partitions.filter_map(move |it| Some((id, it, it.problem.as_deref()?)))
    });
    for (id, partition, problem) in problems.take(SHOWN_PROBLEMS) {
        text += &format!(" {} on broker {id}: {}", name(partition), sentence(problem));
    }
    text += " The topic's page in the console shows each partition. If records are missing, `ottla tiering audit` \
             compares the bucket with the catalogue.";
    let finding = Finding::new(Cause::TieredPartition, text).about(ids);
    report.add(Status::Degraded, brief, finding);
}

fn check_backup(report: &mut Report, reports: &Reports<'_>) {
    let backups = reports
        .iter()
        .filter_map(|(id, it)| Some((*id, it.backup.as_ref()?)));
    // The oldest part limits what a restore brings back.
    let worst = backups.max_by_key(|(_, it)| (it.is_overdue, it.age.is_none(), it.age));
    let Some((id, backup)) = worst else {
        return;
    };
    let state = match backup.age {
        Some(age) => format!("the last backup is {} old", duration(age)),
        None => "no backup is known yet".to_owned(),
    };
    report.detail += &format!("; {state}");
    if backup.unprotected_topics > 0 {
        let topics = counted(backup.unprotected_topics, "topic");
        report.detail +=
            &format!(", and lacks the records of {topics} (see the log of broker {id})");
    }
    if backup.is_overdue {
        let reason = backup.problem.as_deref().map(sentence);
        let reason = reason.map(|it| format!(" The reason: {it}"));
        let text = format!(
            "The backup is overdue. {}, so a restore would lack later records, settings and group \
             offsets.{} Read the log of broker {id}.",
            capitalized(&state),
            reason.unwrap_or_default()
        );
        let finding = Finding::new(Cause::BackupOverdue, text).about([id]);
        report.add(
            Status::Degraded,
            "the backup is overdue".to_owned(),
            finding,
        );
    } else if let Some(problem) = &backup.problem {
        // One attempt may fail in normal operation, as during an election.
        let text = format!(
            "The backup is not overdue, but its last attempt had a problem: {} Read the log of broker {id}.",
            sentence(problem)
        );
        let finding = Finding::new(Cause::BackupProblem, text).about([id]);
        let brief = "the last backup attempt had a problem".to_owned();
        report.add(Status::Healthy, brief, finding);
    }
}
