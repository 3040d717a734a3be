//! `ottla backup verify`

use ottla_backup::points::Verification;
use ottla_types::text::{Escaped, counted, joined, size, utc_millis};
use serde_json::json;

use super::{FAILED, INCOMPLETE, Options, failure, list};
use crate::{
    io::{Io, Sink},
    java::exception::Exception,
    print::output::{self, Format},
    shared::segments,
};

pub(super) async fn run(options: &Options, io: &Io) -> Result<i32, Exception> {
    let store = options.open(false, io).await?;
    let own = options.own_backup(io).await;
    let found = Verification::start(&store.bucket, &options.filter(), own.as_ref()).await;
    let mut found = found.map_err(failure)?;
    let checks = segments::check_all(&store.segments, found.segments.clone(), true, &io.err).await;
    for (segment, error) in &checks.failed {
        let (topic, partition, id) = (&segment.topic, segment.partition, segment.id);
        let (first, last) = (segment.start_offset, segment.end_offset);
        found.add(
            format_args!("{topic}-{partition}, offsets {first} to {last}, segment {id}"),
            error,
        );
    }
    if checks.untried > 0 {
        found.unchecked.push(format!(
            "{}: the store keeps failing",
            counted(checks.untried, "further segment")
        ));
    }
    found.finish().await.map_err(failure)?;
    let (status, code, summary) = verdict(&found);
    let bytes = found.chunk_bytes.saturating_add(checks.passed_bytes);
    if options.output == Format::Json {
        let document = json!({
            "status": status,
            "bucket": store.location,
            "restorePoint": list::document(&found.point),
            "verified": {"segments": checks.passed, "chunks": found.chunks, "bytes": bytes},
            "damaged": found.damaged,
            "unchecked": found.unchecked,
            "topicsWithoutRecords": found.unprotected,
        });
        output::json(&io.out, &document);
    } else {
        io.out
            .line(format_args!("Bucket: {}", Escaped(&store.location)));
        write_findings(&io.out, &found);
        let (segments, chunks) = (
            counted(checks.passed, "segment"),
            counted(found.chunks, "chunk"),
        );
        io.out.line(format_args!(
            "Verified {segments} and {chunks} with {}.\n{summary}",
            size(bytes)
        ));
    }
    Ok(code)
}

/// The status, the exit code and the last line.
fn verdict(found: &Verification) -> (&'static str, i32, &'static str) {
    if !found.damaged.is_empty() {
        ("damaged", INCOMPLETE, "The restore point is damaged.")
    } else if !found.unchecked.is_empty() {
        (
            "unknown",
            FAILED,
            "The restore point could not be checked completely.",
        )
    } else if found.point.marks.iter().any(|it| !it.is_of_copy()) {
        (
            "marked",
            INCOMPLETE,
            "The objects are readable, but the restore point is marked.",
        )
    } else {
        ("intact", 0, "The restore point is intact.")
    }
}

fn write_findings(out: &Sink, found: &Verification) {
    let point = &found.point;
    out.line(format_args!(
        "Restore point: {}, of {}",
        point.name(),
        utc_millis(point.time)
    ));
    for line in &found.damaged {
        out.line(format_args!("DAMAGED: {line}"));
    }
    for line in &found.unchecked {
        out.line(format_args!("NOT CHECKED: {line}"));
    }
    for mark in &point.marks {
        out.line(format_args!("MARKED {}: {mark}", mark.kind));
    }
    for event in &point.events {
        out.line(format_args!("Note: {event}"));
    }
    if !found.unprotected.is_empty() {
        let topics = Escaped(joined(&found.unprotected));
        out.line(format_args!(
            "Note: The records of these topics are not backed up: {topics}"
        ));
    }
}
