//! `--trim`: deletes the records of a topic before an offset or a time.

use ottla_client::{Admin, OffsetSpec, TopicPartition};

use crate::{
    args::options::Parsed,
    io::Io,
    java::exception::Exception,
    print::{columns, log::now_ms, report},
    shared::{
        deletion,
        selection::{Offset, Partitions, time_of},
    },
};

/// Prints the plan, and carries it out with `--execute`. The result is the exit code.
pub(super) async fn run(parsed: &Parsed, admin: &Admin, io: &Io) -> Result<i32, Exception> {
    let target = match (Offset::of(parsed)?, time_of(parsed, "until")?) {
        (Some(offset), None) => offset,
        (None, Some(time)) if time > now_ms() => {
            return Err(Exception::illegal_argument(
                "--until is in the future. To delete all records, use --offset latest.",
            ));
        }
        (None, Some(time)) => Offset::Spec(OffsetSpec::Timestamp(time)),
        _ => {
            return Err(Exception::illegal_argument(
                "Name the records to delete with either --offset or --until.",
            ));
        }
    };
    let topic = parsed.value("topic")?.unwrap_or_default();
    let partitions = Partitions::of(parsed)?.look_up(admin, topic).await?;
    let mut kept = target.look_up(admin, &partitions).await?;
    let starts = Offset::Spec(OffsetSpec::Earliest)
        .look_up(admin, &partitions)
        .await?;
    let ends = Offset::Spec(OffsetSpec::Latest)
        .look_up(admin, &partitions)
        .await?;
    if parsed.has("until") {
        let dated = Offset::Spec(OffsetSpec::Timestamp(0))
            .look_up(admin, &partitions)
            .await?;
        let has_none = |it: &&TopicPartition| {
            dated.get(*it) >= ends.get(*it) && starts.get(*it) != ends.get(*it)
        };
        if let Some(partition) = partitions.iter().find(has_none) {
            return Err(Exception::illegal_argument(format!(
                "No record of {partition} has a timestamp. Nothing was deleted. Use --offset for this partition."
            )));
        }
    }
    let mut rows = Vec::new();
    for (partition, first) in &mut kept {
        let [start, end] = [&starts, &ends].map(|it| it.get(partition).copied().unwrap_or(0));
        if *first > end {
            return Err(Exception::illegal_argument(format!(
                "{partition} ends at offset {end}, before {first}. Nothing was deleted. Select partitions with --partitions, or use --offset latest."
            )));
        }
        *first = start.max(*first);
        let cells = [
            partition.partition.0.into(),
            start,
            *first,
            end,
            *first - start,
        ];
        rows.push(cells.map(|it| it.to_string()));
    }
    let headers = [
        "PARTITION",
        "START",
        "NEW-START",
        "END",
        "OFFSETS-TO-DELETE",
    ];
    io.out.text(columns::aligned(&headers, rows));
    Box::pin(super::delivery::name_undelivered(admin, &[topic], &io.err)).await?;
    if !parsed.has("execute") {
        io.err
            .line("note: Without --execute, nothing is deleted. A trim cannot be undone.");
        return Ok(0);
    }
    let results = admin.delete_records(&Vec::from_iter(kept)).await;
    deletion::explain_refusals(admin, &results, &io.err).await;
    let mut code = 0;
    for (partition, result) in results {
        if let Err(error) = result {
            let cause = report::cause(&io.err, &error.into());
            report::on_terminal(
                &io.err,
                &format!("{partition} was not trimmed. {cause}"),
                None,
            );
            code = 1;
        }
    }
    if code == 0 {
        io.out.line(format_args!("Trimmed topic {topic}."));
    }
    Ok(code)
}
