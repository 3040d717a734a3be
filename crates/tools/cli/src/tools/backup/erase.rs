//! `ottla backup erase`

use jiff::Timestamp;
use ottla_backup::points::{Erasure, ErasureStep};
use ottla_types::text::{Escaped, counted};
use serde_json::{Value, json};

use super::{INCOMPLETE, Options, failure};
use crate::{
    io::{Io, Sink},
    java::exception::Exception,
    print::output::{self, Format},
};

pub(super) async fn run(
    options: &Options,
    execute: bool,
    history: bool,
    io: &Io,
) -> Result<i32, Exception> {
    let store = options.open(execute, io).await?;
    let (cluster, now) = (
        options.cluster(io).await?,
        Timestamp::now().as_millisecond(),
    );
    let plan = if history {
        Erasure::plan_history(&store.bucket, &options.filter(), &cluster.topics).await
    } else {
        Erasure::plan(&store.bucket, &options.filter(), &cluster.topics, now).await
    };
    let mut plan = plan.map_err(failure)?;
    if execute {
        let unfinished =
            |error| Exception::kafka(format!("{error}. The same command continues the erasure."));
        plan.run().await.map_err(unfinished)?;
    }
    if options.output == Format::Json {
        let document = json!({
            "bucket": store.location,
            "executed": execute,
            "steps": Value::from_iter(plan.steps.iter().map(document)),
            "notes": plan.notes,
            "remaining": plan.remaining,
        });
        output::json(&io.out, &document);
    } else {
        io.out
            .line(format_args!("Bucket: {}", Escaped(&store.location)));
        write_plan(&io.out, &plan);
        io.out.line(match (execute, plan.remaining.is_empty()) {
            (false, _) => "Nothing was changed. Add --execute to erase. That cannot be undone.",
            (true, true) => "Erased. Earlier versions of the objects and replicas of the bucket are not affected.",
            (true, false) => "Erased in part.",
        });
    }
    Ok(if plan.remaining.is_empty() {
        0
    } else {
        INCOMPLETE
    })
}

fn write_plan(out: &Sink, plan: &Erasure) {
    for step in &plan.steps {
        let what = match &step.topic {
            Some((name, id)) => format!("Topic {} ({id}) in the backup", Escaped(name)),
            None => "Backup".to_owned(),
        };
        out.line(format_args!(
            "{what} {}: {}, {} and {}",
            step.backup,
            counted(step.restore_points, "restore point"),
            counted(step.objects(), "object"),
            counted(step.segments(), "segment")
        ));
    }
    for note in &plan.notes {
        out.line(format_args!("Note: {note}"));
    }
    for reason in &plan.remaining {
        out.line(format_args!("NOT ERASED: {reason}"));
    }
}

fn document(step: &ErasureStep) -> Value {
    json!({
        "backup": step.backup,
        "topic": step.topic.as_ref().map(|it| &it.0),
        "topicId": step.topic.as_ref().map(|it| it.1.to_string()),
        "restorePoints": step.restore_points,
        "objects": step.objects(),
        "segments": step.segments(),
    })
}
