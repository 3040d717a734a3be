//! `ottla backup list`

use std::collections::BTreeSet;

use indicatif::HumanBytes;
use ottla_backup::points::{self, PointMark, RestorePoint};
use ottla_types::text::{Escaped, counted, joined, utc_millis};
use serde_json::{Value, json};

use super::{FAILED, Options, failure};
use crate::{
    io::{Io, Sink},
    java::exception::Exception,
    print::output::{self, Format},
};

/// The most marks and events that the text explains below one restore point.
const SHOWN_MARKS: usize = 10;

pub(super) async fn run(options: &Options, io: &Io) -> Result<i32, Exception> {
    let store = options.open(false, io).await?;
    let own = options.own_backup(io).await;
    let points = points::list(&store.bucket, &options.filter())
        .await
        .map_err(failure)?;
    if options.output == Format::Json {
        let all = Value::from_iter(points.iter().map(document));
        let own = own.map(|it| it.to_string());
        output::json(
            &io.out,
            &json!({"bucket": store.location, "ownBackup": own, "restorePoints": all}),
        );
    } else {
        io.out
            .line(format_args!("Bucket: {}", Escaped(&store.location)));
        let mut backups = Vec::from_iter(points.chunk_by(|a, b| a.backup == b.backup));
        backups.sort_by_key(|it| it.last().map(|it| it.time));
        for points in backups {
            let name = &points[0].backup;
            let whose = if Some(name) == own.as_ref() {
                " (this cluster's)"
            } else {
                ""
            };
            io.out.line(format_args!(
                "\nBackup {name}{whose}: {}",
                counted(points.len(), "restore point")
            ));
            write_table(&io.out, points, options.topic.is_some());
        }
        io.out.line(match points.is_empty() {
            true => "No restore point was found.",
            false => "\n`ottla restore` and `ottla backup verify` take a restore point as --backup=BACKUP/TIME.",
        });
    }
    let is_read = points.iter().all(|it| it.version.is_some());
    Ok(if is_read { 0 } else { FAILED })
}

/// Writes the restore points of one backup. A mark is explained below the first of the consecutive restore points that have it.
fn write_table(out: &Sink, points: &[RestorePoint], is_of_topic: bool) {
    let (heading, width) = if is_of_topic {
        ("TOPIC-ID", 22)
    } else {
        ("TOPICS", 6)
    };
    let row = |[time, date, topics, offsets, size, marks]: [&str; 6]| {
        out.line(format_args!(
            "{time:15}{date:26}{topics:width$}{offsets:>15}{size:>13}  {marks}"
        ));
    };
    row(["TIME", "DATE", heading, "OFFSETS", "SIZE", "MARKS"]);
    let mut explained = BTreeSet::new();
    for point in points {
        let mut kinds = BTreeSet::from_iter(point.marks.iter().map(|it| it.kind));
        kinds.extend((point.version == Some(1)).then_some("format-1"));
        if point.topic_id.is_some() {
            kinds.extend((point.topics == 0).then_some("erased"));
            kinds.extend((point.topics_without_records > 0).then_some("no-records"));
        }
        let known = |text: String, since| {
            if point.version >= Some(since) {
                text
            } else {
                "?".to_owned()
            }
        };
        let topics = point
            .topic_id
            .map_or_else(|| point.topics.to_string(), |it| it.to_string());
        row([
            &point.time.to_string(),
            &utc_millis(point.time),
            &known(topics, 1),
            &known(point.offsets.to_string(), 1),
            &known(HumanBytes(point.bytes).to_string(), 2),
            &if kinds.is_empty() {
                "-".to_owned()
            } else {
                joined(kinds)
            },
        ]);
        let lines = point
            .marks
            .iter()
            .chain(&point.events)
            .map(|it| format!("  {}: {it}", it.kind));
        let new = Vec::from_iter(lines.clone().filter(|it| !explained.contains(it)));
        new.iter().take(SHOWN_MARKS).for_each(|it| out.line(it));
        if new.len() > SHOWN_MARKS {
            out.line(format_args!(
                "  and {} more; see --topic or --output json",
                new.len() - SHOWN_MARKS
            ));
        }
        // Each deletion is an event of its own, even if its text is the same.
        explained = lines.filter(|it| !it.starts_with("  before-")).collect();
    }
    if let Some(newest) = points.last().filter(|it| it.topics_without_records > 0) {
        out.line(format_args!(
            "The last one has no records of {}. See ottla.backup.all.topics.",
            counted(newest.topics_without_records, "topic")
        ));
    }
}

pub(super) fn document(point: &RestorePoint) -> Value {
    let mark = |it: &PointMark| {
        json!({
            "kind": it.kind,
            "topic": it.topic,
            "partition": it.partition,
            "lastGoodMs": it.last_good,
            "detail": it.detail,
        })
    };
    json!({
        "name": point.name(),
        "backup": point.backup.to_string(),
        "timeMs": point.time,
        "cutEndedMs": point.version.and(Some(point.cut_ended_at)),
        "version": point.version,
        "topicId": point.topic_id.map(|it| it.to_string()),
        "topics": point.version.and(Some(point.topics)),
        "topicsWithoutRecords": point.version.and(Some(point.topics_without_records)),
        "offsets": point.version.and(Some(point.offsets)),
        "bytes": (point.version > Some(1)).then_some(point.bytes),
        "marks": Value::from_iter(point.marks.iter().map(mark)),
        "events": Value::from_iter(point.events.iter().map(mark)),
    })
}
