//! `ottla backup list`

use std::collections::BTreeSet;

use ottla_backup::points::{self, PointMark, RestorePoint, Stored};
use ottla_types::text::{Escaped, counted, joined, size, utc_millis};
use serde_json::{Value, json};

use super::{FAILED, Options, failure};
use crate::{
    io::{Io, Sink},
    java::exception::Exception,
    print::output::{self, Format},
};

/// The most marks and events that the text explains below one restore point.
const SHOWN_MARKS: usize = 10;
/// The number of the newest restore points that a table shows without a gap.
const SHOWN_NEWEST: usize = 30;
const HOUR_MS: i64 = 3_600_000;

pub(super) async fn run(options: &Options, io: &Io) -> Result<i32, Exception> {
    let store = options.open(false, io).await?;
    let own = options.own_backup(io).await;
    let points = points::list(&store.bucket, &options.filter())
        .await
        .map_err(failure)?;
    let mut backups = Vec::new();
    for points in points.chunk_by(|a, b| a.backup == b.backup) {
        let stored = Stored::count(&store.bucket, &points[0].backup).await;
        backups.push((points, stored.map_err(failure)?));
    }
    backups.sort_by_key(|it| it.0.last().map(|it| it.time));
    if options.output == Format::Json {
        let stored = Value::from_iter(backups.iter().map(|(points, stored)| {
            json!({
                "backup": points[0].backup.to_string(),
                "objects": stored.objects,
                "bytes": stored.bytes,
                "heldSegments": stored.held_segments,
            })
        }));
        let all = Value::from_iter(points.iter().map(document));
        let own = own.map(|it| it.to_string());
        output::json(
            &io.out,
            &json!({"bucket": store.location, "ownBackup": own, "stored": stored, "restorePoints": all}),
        );
    } else {
        io.out
            .line(format_args!("Bucket: {}", Escaped(&store.location)));
        for (points, stored) in backups {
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
            write_stored(&io.out, stored);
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

fn write_stored(out: &Sink, stored: Stored) {
    let held = match stored.held_segments {
        0 => String::new(),
        count => format!(
            " The backup also keeps {}.",
            counted(count, "deleted segment")
        ),
    };
    out.line(format_args!(
        "Stored for all its topics: {} in {}, without the segments of tiered storage.{held}",
        size(stored.bytes),
        counted(stored.objects, "object")
    ));
}

/// The rows of a table: the newest restore points, the first of each hour, and those at an event or a change of the marks.
fn notable(points: &[RestorePoint]) -> Vec<&RestorePoint> {
    let is_notable = |index: usize, point: &RestorePoint| {
        let previous = points[..index].last();
        let differs = |it: &RestorePoint| {
            (&it.marks, &it.events, it.topic_id, it.version)
                != (&point.marks, &point.events, point.topic_id, point.version)
        };
        index + SHOWN_NEWEST >= points.len()
            || previous.is_none_or(|it| it.time / HOUR_MS != point.time / HOUR_MS || differs(it))
            || points.get(index + 1).is_some_and(differs)
    };
    let all = points.iter().enumerate();
    all.filter(|it| is_notable(it.0, it.1))
        .map(|it| it.1)
        .collect()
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
    let shown = notable(points);
    for point in &shown {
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
            &known(size(point.bytes), 2),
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
    if shown.len() < points.len() {
        out.line(format_args!(
            "Not shown: {} between these. `ottla restore --until` finds them, and --output json lists them.",
            counted(points.len() - shown.len(), "restore point")
        ));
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
