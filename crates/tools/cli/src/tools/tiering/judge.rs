//! The report as a function of what an audit has read. Nothing here reads a clock or the network.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    sync::Arc,
};

use jiff::Timestamp;
use ottla_advisor::health::Status;
use ottla_client::{ClientError, ErrorCode, TopicPartition};
use ottla_objects::{
    ObjectName,
    holds::{self, Note},
};
use ottla_tiering::{METADATA_TOPIC, RemoteSegment, SegmentState, StoreError, StoreErrorKind};
use ottla_types::{
    Uuid,
    extensions::objects,
    text::{Escaped, Quoted, counted, size},
};
use serde_json::json;

use super::{
    catalogue::View,
    gaps::{Coverage, Covered},
    report::{Cause, Check, Item, Report, sentence},
    topics::Topics,
};
use crate::shared::segments::{Checks, is_fault};

const BACKUP_LIMIT: &str =
    "The backup below ottla/ is not checked. `ottla backup verify` reads it back.";

const MISSING: Cause = Cause {
    name: "missing-object",
    check: Check::Segments,
    status: Status::Failing,
    noun: "segment",
    state: "with a missing object",
    advice: "Consumers cannot read these offsets from the bucket. Check that this is the cluster's bucket and prefix, \
             and that no lifecycle rule expires its objects. Restore the objects from their versions. As a last \
             resort, `ottla delete-records` gives up these offsets and all earlier ones.",
};
const DAMAGED: Cause = Cause {
    name: "damaged-object",
    state: "with an incomplete or damaged object",
    advice: "Consumers cannot read all these offsets from the bucket. Restore the objects from their versions. As \
             a last resort, `ottla delete-records` gives up these offsets and all earlier ones.",
    ..MISSING
};
const LOCAL_COPY: Cause = Cause {
    name: "local-copy",
    state: "missing or damaged in the bucket, with records that the leader may still have",
    advice: "Do not delete these offsets: the brokers' disks may have their last copies. Raise the topic's \
             local.retention.ms and local.retention.bytes now. Then restore the objects from their versions, or copy \
             the records to another topic.",
    ..MISSING
};
const SECOND_COPY: Cause = Cause {
    name: "second-copy",
    state: "missing or damaged in the bucket, with offsets that another segment has too",
    advice: "Do not delete these offsets. Brokers may choose the faulty segment for a read, so restore its objects from \
             their versions.",
    ..MISSING
};
const GAP: Cause = Cause {
    name: "gap",
    check: Check::Offsets,
    status: Status::Failing,
    noun: "offset range",
    state: "neither on the leader's disk nor in a remote segment",
    advice: "Consumers cannot read past them. Check whether __remote_log_metadata has lost records, for example by \
             retention. Unknown objects may still hold the records. `ottla delete-records` gives the offsets up.",
};
const UNFINISHED_UPLOAD: Cause = Cause {
    name: "unfinished-upload",
    check: Check::Cleanup,
    status: Status::Degraded,
    noun: "upload",
    state: "not finished",
    advice: "No record is lost, but the objects take space. Leaders delete an abandoned upload, Apache Kafka's only when \
             it expires. `ottla health` shows whether the store fails.",
};
const UNFINISHED_DELETION: Cause = Cause {
    name: "unfinished-deletion",
    noun: "deletion",
    advice: "The objects may still exist. Check that the brokers may delete objects. `ottla health` shows whether the \
             store fails.",
    ..UNFINISHED_UPLOAD
};
const RETIRED: Cause = Cause {
    name: "deleted-topic",
    check: Check::Cleanup,
    status: Status::Healthy,
    noun: "topic",
    state: "deleted or no longer tiered, with segments left",
    advice: "Ottla's brokers delete the segments once the topic can no longer be undeleted. They keep those of a topic \
             whose deletion is not recorded, as after a recovery from older metadata. `ottla restore` can recover \
             these, and `ottla topics --purge --topic NAME:ID` deletes them. Apache Kafka does not retry after a failure.",
};
const UNKNOWN_TOPIC: Cause = Cause {
    name: "unknown-topic",
    noun: "topic",
    state: "in the bucket, but neither in this cluster nor in its catalogue",
    advice: "These directories may be the source of a restore, or belong to another cluster. Find their owner before \
             you delete them. Keep the source of a restore until `ottla get-offsets --time latest-tiered` has reached \
             the last restored offset of each partition. Do not delete a directory that a backup names.",
    ..UNKNOWN
};
const HELD: Cause = Cause {
    name: "held-for-backup",
    noun: "topic",
    state: "with deleted segments that are kept for backups",
    advice: "Do not delete these objects: restore points may need them. They go after ottla.backup.retention.ms, or \
             with `ottla backup erase`.",
    ..UNKNOWN
};
const UNKNOWN: Cause = Cause {
    name: "unknown-object",
    check: Check::Objects,
    status: Status::Healthy,
    noun: "object",
    state: "not in the catalogue",
    advice: "They may belong to another cluster, to an earlier life of this one, or to an upload that completed after \
             its deletion. Find their owner before you delete them, and keep the segments of a topic that a backup names.",
};

/// The facts that an audit has read.
pub(super) struct Evidence {
    /// The start of the audit, in ms since the Unix epoch.
    pub(super) started_ms: i64,
    /// The catalogue after the listing and the checks.
    pub(super) catalogue: View,
    /// The key and the size of each object.
    pub(super) listing: Result<Vec<(String, u64)>, StoreError>,
    /// The topics that restore points have.
    pub(super) backed_up: Result<BTreeSet<Uuid>, StoreError>,
    pub(super) checks: Checks,
    /// The topics after the catalogue was read.
    pub(super) topics: Topics,
    /// The reason why topics that the ACLs hide may have gone unnoticed.
    pub(super) hosted_error: Option<ClientError>,
    pub(super) coverage: Coverage,
}

pub(super) fn judge(seen: &Evidence, grace_ms: i64, report: &mut Report) {
    judge_catalogue(&seen.catalogue, report);
    match &seen.listing {
        Ok(_) => judge_segments(seen, report),
        Err(error) => {
            let reason = format!("The bucket was not listed: {}", sentence(error));
            report.skip(Check::Segments, reason.clone());
            report.skip(Check::Objects, reason);
        }
    }
    judge_offsets(seen, report);
    judge_unfinished(seen, grace_ms, report);
    judge_retired(seen, report);
    if let Ok(listing) = &seen.listing {
        judge_objects(seen, listing, report);
    }
}

fn total(sizes: impl Iterator<Item = u64>) -> String {
    size(sizes.fold(0, u64::saturating_add))
}

fn judge_catalogue(view: &View, report: &mut Report) {
    let logs = || view.readable().map(|(_, log)| log);
    let segments = counted(logs().map(|it| it.len()).sum::<usize>(), "segment");
    let detail = format!("{segments} of {}", counted(logs().count(), "partition"));
    report.set_detail(Check::Catalogue, detail);
    if let Some((index, reason)) = view.unread.first_key_value() {
        report.skip_all(&format!(
            "The segments in {} of {METADATA_TOPIC} were not checked. Partition {index}: {reason}",
            counted(view.unread.len(), "partition")
        ));
    }
}

fn segment_item(segment: &RemoteSegment, problem: impl Display) -> Item {
    let (topic, partition) = (&*segment.topic, segment.partition.0);
    let (first, last) = (segment.start_offset.0, segment.end_offset.0);
    let problem = problem.to_string();
    Item {
        line: format!(
            "{}-{partition}, offsets {first} to {last}: {}",
            Escaped(topic),
            sentence(&problem)
        ),
        fields: json!({
            "topic": topic,
            "topicId": segment.topic_id.to_string(),
            "partition": partition,
            "firstOffset": first,
            "lastOffset": last,
            "segmentId": segment.id.to_string(),
            "bytes": segment.size,
            "problem": problem,
        }),
    }
}

fn covered<'a>(seen: &'a Evidence, segment: &RemoteSegment) -> Option<&'a Covered> {
    let partition = TopicPartition::new(Arc::clone(&segment.topic), segment.partition.0);
    seen.coverage.0.get(&partition)
}

/// Whether consumers may still ask for records of `segment`.
fn is_needed(seen: &Evidence, segment: &RemoteSegment) -> bool {
    let (view, topic_id) = (&seen.catalogue, segment.topic_id);
    let log = view.catalogue.partition(topic_id, segment.partition);
    let log_start = covered(seen, segment).and_then(|it| it.log_start);
    view.knows(topic_id, segment.partition)
        && log.and_then(|it| it.state(segment.id)) == Some(SegmentState::CopyFinished)
        && !seen.topics.is_retired(&segment.topic, topic_id)
        && log_start.is_none_or(|it| it <= segment.end_offset.0)
}

/// Whether the leader's disk has records of `segment`, or that could not be checked.
fn may_be_local(seen: &Evidence, segment: &RemoteSegment) -> bool {
    let local_start = covered(seen, segment).and_then(|it| it.local_start);
    local_start.is_none_or(|it| it <= segment.end_offset.0)
}

/// Whether a finished segment that is not `faulty` has the last offset of `segment`, up to which a deletion would reach.
fn has_second_copy(seen: &Evidence, segment: &RemoteSegment, faulty: &BTreeSet<Uuid>) -> bool {
    let log = seen
        .catalogue
        .catalogue
        .partition(segment.topic_id, segment.partition);
    let last = log.zip(segment.epochs.last());
    last.is_some_and(|(log, (epoch, _))| {
        let copies = log.all_in_epoch(*epoch, segment.end_offset);
        copies.iter().any(|it| !faulty.contains(&it.id))
    })
}

fn judge_segments(seen: &Evidence, report: &mut Report) {
    let checks = &seen.checks;
    let failed = checks
        .failed
        .iter()
        .filter(|(segment, _)| is_needed(seen, segment));
    let (faults, unanswered): (Vec<_>, Vec<_>) = failed.partition(|(_, error)| is_fault(error));
    let faulty = BTreeSet::from_iter(faults.iter().map(|(segment, _)| segment.id));
    let (local, faults): (Vec<_>, Vec<_>) = faults
        .into_iter()
        .partition(|(segment, _)| may_be_local(seen, segment));
    let (doubled, faults): (Vec<_>, Vec<_>) = faults
        .into_iter()
        .partition(|(segment, _)| has_second_copy(seen, segment, &faulty));
    let (missing, damaged): (Vec<_>, Vec<_>) = faults
        .into_iter()
        .partition(|(_, error)| error.kind() == StoreErrorKind::NotFound);
    // The local copies come first, since they do not last.
    for (cause, faults) in [
        (LOCAL_COPY, local),
        (MISSING, missing),
        (DAMAGED, damaged),
        (SECOND_COPY, doubled),
    ] {
        report.add(cause, &faults, |(segment, error)| {
            segment_item(segment, error)
        });
    }
    let unchecked = unanswered.len() + checks.untried;
    if unchecked > 0 {
        let first = unanswered.first().copied().or_else(|| checks.failed.last());
        let reason = first.map(|(_, error)| sentence(error)).unwrap_or_default();
        report.skip(
            Check::Segments,
            format!(
                "{} could not be checked: {reason}",
                counted(unchecked, "segment")
            ),
        );
    }
    let depth = match checks.is_data_verified {
        true => "read and verified",
        false => "complete; the records were not read",
    };
    let (passed, bytes) = (counted(checks.passed, "segment"), size(checks.passed_bytes));
    report.set_detail(Check::Segments, format!("{passed} with {bytes} {depth}"));
}

fn judge_offsets(seen: &Evidence, report: &mut Report) {
    let (mut gaps, mut unchecked, mut passed) = (Vec::new(), Vec::new(), 0);
    for (partition, covered) in &seen.coverage.0 {
        match &covered.gaps {
            Ok(found) if found.is_empty() => passed += 1,
            Ok(found) if covered.is_confirmed => {
                gaps.extend(found.iter().map(|it| (partition, it)))
            }
            Ok(_) => unchecked.push((partition, "Its offsets kept changing.".to_owned())),
            Err(error) => unchecked.push((partition, sentence(error))),
        }
    }
    report.add(GAP, &gaps, |(partition, gap)| Item {
        line: format!(
            "{}, offsets {} to {}",
            Escaped(&partition.to_string()),
            gap.start,
            gap.end - 1
        ),
        fields: json!({
            "topic": *partition.topic,
            "partition": partition.partition.0,
            "firstOffset": gap.start,
            "lastOffset": gap.end - 1,
        }),
    });
    report.set_detail(
        Check::Offsets,
        format!("{} without a gap", counted(passed, "tiered partition")),
    );
    if let Some((partition, reason)) = unchecked.first() {
        let (count, name) = (counted(unchecked.len(), "partition"), partition.to_string());
        report.skip(
            Check::Offsets,
            format!(
                "The offsets of {count} were not checked. {}: {reason}",
                Escaped(&name)
            ),
        );
    }
    let described = seen.topics.described.iter();
    let unsure = described.filter_map(|(name, it)| Some((name, it.is_tiered.as_ref().err()?)));
    let unsure = Vec::from_iter(seen.topics.refused.iter().chain(unsure));
    if let Some((name, error)) = unsure.first() {
        let hint = match error.code() {
            Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                " The audit needs DESCRIBE and DESCRIBE_CONFIGS on all topics."
            }
            _ => "",
        };
        let count = counted(unsure.len(), "topic");
        let reason = format!(
            "{count} could not be described. {}: {}{hint}",
            Quoted(name),
            sentence(error)
        );
        report.skip(Check::Offsets, reason.clone());
        report.skip(Check::Cleanup, reason);
    }
    if let Some(error) = &seen.hosted_error {
        let reason = "ACLs may hide tiered topics, and the log directories that would show them were not described";
        report.skip(Check::Offsets, format!("{reason}: {}", sentence(error)));
    }
}

fn judge_unfinished(seen: &Evidence, grace_ms: i64, report: &mut Report) {
    let (mut uploads, mut deletions, mut recent) = (Vec::new(), Vec::new(), 0);
    for (segment, state) in seen
        .catalogue
        .readable()
        .flat_map(|(_, log)| log.unfinished())
    {
        let deleting_since = seen.catalogue.deleting_since.get(&segment.id);
        let since = deleting_since.copied().unwrap_or(segment.started_at.0);
        match state {
            _ if seen.started_ms.saturating_sub(since) < grace_ms => recent += 1,
            SegmentState::CopyStarted => uploads.push((segment, since)),
            _ => deletions.push((segment, since)),
        }
    }
    let describe = |(segment, since): &(&Arc<RemoteSegment>, i64)| {
        let time =
            Timestamp::from_millisecond(*since).map(|it| it.strftime("%F %T UTC").to_string());
        segment_item(
            segment,
            format_args!("started at {}", time.unwrap_or_else(|_| since.to_string())),
        )
    };
    report.add(UNFINISHED_UPLOAD, &uploads, describe);
    report.add(UNFINISHED_DELETION, &deletions, describe);
    let overdue = uploads.len() + deletions.len();
    report.set_detail(
        Check::Cleanup,
        format!("uploads and deletions: {recent} under way, {overdue} overdue"),
    );
}

fn judge_retired(seen: &Evidence, report: &mut Report) {
    let mut topics = BTreeMap::<_, (usize, u64)>::new();
    for ((id, _), log) in seen.catalogue.readable() {
        if seen.topics.is_retired(log.topic(), id) {
            let (count, bytes) = topics.entry((log.topic(), id)).or_default();
            *count += log.len();
            *bytes = log
                .segments()
                .map(|(it, _)| it.size)
                .fold(*bytes, u64::saturating_add);
        }
    }
    report.add(RETIRED, &Vec::from_iter(topics), |((name, id), (count, bytes))| {
        let expiry = seen.topics.kept.as_ref().map(|it| it.get(id).map(|it| it.0));
        let remark = match expiry {
            Some(Some(_)) => "; kept for an undelete",
            Some(None) => "; not kept for an undelete",
            None => "",
        };
        Item {
            line: format!("{} with the id {id}: {}, {}{remark}", Escaped(name), counted(*count, "segment"), size(*bytes)),
            fields: json!({"topic": name, "topicId": id.to_string(), "segments": count, "bytes": bytes, "keptUntilMs": expiry}),
        }
    });
}

/// Whether the catalogue had no segment with this object at any time during the listing.
fn is_unknown(view: &View, key: &str) -> bool {
    let Some(name) = ObjectName::parse(key) else {
        return !key.starts_with(objects::OWN);
    };
    let log = view.catalogue.partition(name.topic_id, name.partition);
    let segment = log.and_then(|it| it.segment(name.id));
    let is_listed = segment.is_some_and(|(it, _)| ObjectName::of(it, name.kind) == name);
    let is_just_deleted = view.just_deleted.iter().any(|it| it.contains(&name.id));
    view.knows(name.topic_id, name.partition) && !is_listed && !is_just_deleted
}

/// The number and the size of the objects in each directory `TOPIC-ID`.
type Directories = BTreeMap<(Arc<str>, Uuid), (usize, u64)>;

fn judge_objects(seen: &Evidence, listing: &[(String, u64)], report: &mut Report) {
    let view = &seen.catalogue;
    let noted = BTreeSet::from_iter(
        listing
            .iter()
            .filter_map(|it| Some(Note::parse(&it.0)?.segment.id)),
    );
    let backed_up = BTreeSet::from_iter(
        listing
            .iter()
            .filter_map(|it| holds::backed_up_topic(&it.0)),
    );
    let mut in_use = BTreeSet::from_iter(view.readable().map(|((id, _), _)| id));
    in_use.extend(seen.topics.described.values().map(|it| it.id));
    // A directory is named only if none of its objects can be in use, since somebody may delete it as a whole.
    let is_foreign = |it: &ObjectName| {
        view.unread.is_empty()
            && !in_use.contains(&it.topic_id)
            && seen.topics.is_retired(&it.topic, it.topic_id)
    };
    let (mut held, mut foreign, mut single) = (Directories::new(), Directories::new(), Vec::new());
    for (key, size) in listing.iter().filter(|(key, _)| is_unknown(view, key)) {
        let (directories, name) = match ObjectName::parse(key) {
            Some(name) if noted.contains(&name.id) => (&mut held, name),
            Some(name) if is_foreign(&name) => (&mut foreign, name),
            _ => {
                single.push((key, size));
                continue;
            }
        };
        let (count, bytes) = directories.entry((name.topic, name.topic_id)).or_default();
        (*count, *bytes) = (*count + 1, bytes.saturating_add(*size));
    }
    let unknown = single.len() + foreign.values().map(|it| it.0).sum::<usize>();
    for (cause, directories) in [(UNKNOWN_TOPIC, foreign), (HELD, held)] {
        report.add(cause, &Vec::from_iter(directories), |((name, id), (count, bytes))| {
            let is_named = if backed_up.contains(id) { Ok(true) } else { seen.backed_up.as_ref().map(|it| it.contains(id)) };
            let remark = match is_named {
                Ok(true) => "; a backup names this topic".to_owned(),
                Ok(false) => String::new(),
                Err(error) => format!("; an unreadable backup may name this topic: {}", Escaped(error)),
            };
            Item {
                line: format!("{}-{id}/: {}, {}{remark}", Escaped(name), counted(*count, "object"), size(*bytes)),
                fields: json!({"topic": **name, "topicId": id.to_string(), "objects": count, "bytes": bytes, "inBackup": is_named.ok()}),
            }
        });
    }
    if listing.iter().any(|(key, _)| key.starts_with(objects::OWN)) {
        report.note_limit(BACKUP_LIMIT);
    }
    report.add(UNKNOWN, &single, |(key, bytes)| Item {
        line: format!("{}, {}", Quoted(key), size(bytes)),
        fields: json!({"key": key, "bytes": bytes}),
    });
    let detail = format!(
        "{} with {}; {unknown} unknown",
        counted(listing.len(), "object"),
        total(listing.iter().map(|it| it.1)),
    );
    report.set_detail(Check::Objects, detail);
}
