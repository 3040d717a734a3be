//! The verdict on damaged, lost and set-aside records, which is a part of the check of the disks.
//!
//! A broker without a report, such as one of Apache Kafka, is named in the detail, and does not change the status.

use std::collections::BTreeSet;

use ottla_client::admin::scrub::{ScrubCounts, ScrubReport};
use ottla_types::{
    loss::cause,
    system_topics::OFFSETS_TOPIC,
    text::{Escaped, counted, duration, utc},
};

use super::Report;
use crate::{
    health::{Status, observations::Observations},
    text::{capitalized, listed, named},
    why::{Cause, Finding},
};

const PROCEDURE: &str = "docs/operate/disks.md#damaged-records";

type Reports<'a> = [(i32, &'a ScrubReport)];

pub(super) fn check(report: &mut Report, seen: &Observations) {
    let (mut reports, mut unchecked) = (Vec::new(), Vec::new());
    // The check of the disks has already reported the other brokers.
    let all = seen.brokers.iter();
    for (&id, broker) in all.filter(|(id, it)| seen.answers(**id) && it.directories.is_ok()) {
        match &broker.scrub {
            Ok(Some(scrub)) => reports.push((id, scrub)),
            Ok(None) => unchecked.push(id),
            Err(error) => {
                unchecked.push(id);
                let what = format!("The records of broker {id} were not checked");
                report.skip(&what, error);
            }
        }
    }
    check_lost(report, &reports);
    check_recorded(report, &reports);
    check_damaged(report, &reports);
    check_set_aside(report, &reports);
    if !report.detail.is_empty() {
        for clause in details(&reports, unchecked) {
            report.detail.extend(["; ", clause.as_str()]);
        }
    }
}

/// The age of the oldest scan, the number of repairs, and the brokers to which that age does not apply.
fn details(reports: &Reports<'_>, unchecked: Vec<i32>) -> Vec<String> {
    let mut clauses = Vec::new();
    if let Some(age) = reports.iter().filter_map(|(_, it)| it.scan_age).max() {
        clauses.push(format!("scanned {} ago", duration(age)));
    }
    if !reports.is_empty() {
        let repairs = reports.iter().map(|(_, it)| it.repairs);
        clauses.push(counted(repairs.fold(0, u64::saturating_add), "repair"));
    }
    let pending = brokers(reports, |it| it.is_enabled && it.scan_age.is_none());
    for (ids, state) in [
        (pending, "no complete scan yet"),
        (brokers(reports, |it| !it.is_enabled), "the scan is off"),
        (unchecked, "records not checked"),
    ] {
        if !ids.is_empty() {
            clauses.push(format!("{state} on {}", named("broker", &ids)));
        }
    }
    clauses
}

fn check_lost(report: &mut Report, reports: &Reports<'_>) {
    let ids = brokers(reports, |it| it.totals().lost_ranges > 0);
    if ids.is_empty() {
        return;
    }
    let text = format!(
        "Records on {} are damaged, and no intact copy exists{} Consumers get CORRUPT_MESSAGE there. Put an \
         intact copy of the segment file in place, or acknowledge the loss.",
        named("broker", &ids),
        listing(&ranges(reports, true), reports, "range", |it| it
            .lost_ranges)
    );
    let brief = "damaged records have no intact copy".to_owned();
    report.add(
        Status::Failing,
        brief,
        finding(Cause::RecordsLost, &text, ids),
    );
}

/// Reports the recorded losses. Every broker knows those of the whole cluster.
fn check_recorded(report: &mut Report, reports: &Reports<'_>) {
    let all = reports.iter().flat_map(|(_, it)| &it.losses);
    let omitted = reports
        .iter()
        .map(|(_, it)| it.omitted_losses)
        .max()
        .filter(|it| *it > 0);
    let newest = all.clone().map(|it| it.loss.time).max();
    if newest.is_none() && omitted.is_none() {
        return;
    }
    let mut losses = Vec::from_iter(all.clone().map(|it| (&*it.topic, &it.loss)));
    losses.sort();
    // Several replicas may have recorded the same loss at once.
    losses.dedup_by_key(|(_, it)| (it.id, it.offsets(), it.epoch));
    let named = losses
        .iter()
        .map(|(topic, it)| format!("{}-{} has lost {it}", Escaped(topic), it.id.1.0));
    let sentences = [
        newest.map(|_| format!("Partition {}.", listed(named))),
        omitted.map(|it| format!("The brokers leave {} unnamed: this user may not describe the topics, or there are too many.", counted(it, "lost range"))),
        all.clone().any(|it| !it.is_stored).then(|| "The controller has not stored all of these losses, so a broker's restart may forget some.".to_owned()),
        losses.iter().any(|(_, it)| it.reuses_offsets()).then(|| "After an election or a lost replica, new records reuse the offsets, so check those of the consumer groups.".to_owned()),
        losses.iter().any(|(_, it)| it.cause == cause::MISSING).then(|| "Consumers skip missing records. To put segment files back, see docs/operate/disks.md#missing-segment-files.".to_owned()),
        losses.iter().any(|(_, it)| it.cause == cause::LATE).then(|| "Stop the old cluster's producers, read those offsets there with read_committed, and send the records to this cluster.".to_owned()),
        losses.iter().any(|(topic, _)| *topic == OFFSETS_TOPIC).then(|| "A group coordinator cannot load its partition until the records are back or given up. If it has not read them before the loss, their groups then have older offsets or none.".to_owned()),
        Some("Restore what you need first, since an acknowledgement is final. See docs/operate/disks.md#lost-records.".to_owned()),
    ];
    let text = Vec::from_iter(sentences.into_iter().flatten()).join(" ");
    let mut finding = Finding::new(Cause::RecordsLost, text);
    if let Some(time) = newest {
        finding = finding
            .step("List all losses", "health --output json", &[])
            .step(
                "Give the records up",
                "health --acknowledge-losses {}",
                &[&utc(time.0)],
            );
    }
    report.add(Status::Degraded, "records were lost".to_owned(), finding);
}

fn check_damaged(report: &mut Report, reports: &Reports<'_>) {
    let ids = brokers(reports, |it| it.totals().repairing_ranges > 0);
    if ids.is_empty() {
        return;
    }
    let brief = format!("records on {} are damaged", named("broker", &ids));
    let ranges = ranges(reports, false);
    let text = format!(
        "{}{} The repair is under way, or waits for another replica or the bucket. Start any broker that is down, and \
         check the kernel's log for errors of the disk.",
        capitalized(&brief),
        listing(&ranges, reports, "range", |it| it.repairing_ranges)
    );
    report.add(
        Status::Degraded,
        brief,
        finding(Cause::RecordsDamaged, &text, ids),
    );
}

/// Adds a notice about the files. The loss itself has a record.
fn check_set_aside(report: &mut Report, reports: &Reports<'_>) {
    let ids = brokers(reports, |it| it.totals().set_aside_files > 0);
    if ids.is_empty() {
        return;
    }
    let mut replicas = Vec::new();
    for (id, scrub) in reports {
        replicas.extend(scrub.set_aside.iter().map(|it| {
            let (files, topic) = (counted(it.files, "file"), Escaped(&*it.topic));
            format!("{files} of {topic}-{} on broker {id}", it.partition.0)
        }));
    }
    let text = format!(
        "Records were set aside, because their leader lacks them or they contradict the log{} Read the .truncated and \
         .atOFFSET.quarantined files in the partition's directory with ottla dump-log, produce again what you need, and delete the files.",
        listing(&replicas, reports, "file", |it| it.set_aside_files)
    );
    let brief = format!("records were set aside on {}", named("broker", &ids));
    report.add(
        Status::Healthy,
        brief,
        finding(Cause::RecordsSetAside, &text, ids),
    );
}

fn brokers(reports: &Reports<'_>, is_meant: fn(&ScrubReport) -> bool) -> Vec<i32> {
    let meant = reports.iter().filter(|(_, it)| is_meant(it));
    meant.map(|(id, _)| *id).collect()
}

/// The lost ranges, or the other damaged ones. A range that several replicas report appears once.
fn ranges(reports: &Reports<'_>, is_lost: bool) -> Vec<String> {
    let all = reports.iter().flat_map(|(_, it)| &it.damaged);
    let meant = all.filter(|it| it.is_lost == is_lost);
    let keys = meant.map(|it| (&*it.topic, it.partition.0, it.first.0, it.last.0));
    let describe = |(topic, partition, first, last): (&str, i32, i64, i64)| match first == last {
        true => format!("offset {first} of {}-{partition}", Escaped(topic)),
        false => format!(
            "offsets {first} to {last} of {}-{partition}",
            Escaped(topic)
        ),
    };
    BTreeSet::from_iter(keys)
        .into_iter()
        .map(describe)
        .collect()
}

/// The end of a sentence that lists `items`, and a sentence about the entries that the brokers have only counted.
fn listing(
    items: &[String],
    reports: &Reports<'_>,
    noun: &str,
    count: fn(&ScrubCounts) -> u64,
) -> String {
    let list = match items {
        [] => ".".to_owned(),
        _ => format!(": {}.", listed(items)),
    };
    let omitted = reports.iter().map(|(_, it)| count(&it.omitted));
    match omitted.fold(0, u64::saturating_add) {
        0 => list,
        omitted => format!(
            "{list} The brokers leave {} unnamed: this user may not describe the topics, or there are too many.",
            counted(omitted, noun)
        ),
    }
}

fn finding(cause: Cause, text: &str, brokers: Vec<i32>) -> Finding {
    let finding = Finding::new(cause, format!("{text} See {PROCEDURE}.")).about(brokers);
    finding.step("List them for each broker", "health --output json", &[])
}
