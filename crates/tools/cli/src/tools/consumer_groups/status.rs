//! `--list --status`: the groups with their statuses.

use std::cmp::Reverse;

use ottla_client::{
    admin::groups::{GroupFilter, GroupStatus, GroupVerdict},
    relay,
};
use ottla_types::text::{Quoted, counted};
use serde_json::{Value, json};

use crate::{
    java::exception::Exception,
    print::output::{self, Format},
    shared::group_tools::{
        list,
        session::{Failure, Session},
        table::{self, Width},
    },
};

/// The statuses that `text` selects; none if it is empty.
fn selected(text: &str) -> Result<Vec<GroupStatus>, Failure> {
    let mut statuses = Vec::new();
    for name in list::items(text).map(str::trim) {
        let mut all = GroupStatus::ALL.iter().copied();
        if name.eq_ignore_ascii_case("attention") {
            statuses.extend(all.filter(|it| it.needs_attention()));
        } else if let Some(status) = all.find(|it| it.name().eq_ignore_ascii_case(name)) {
            statuses.push(status);
        } else {
            let names = Vec::from_iter(GroupStatus::ALL.iter().map(|it| it.name())).join(", ");
            return Err(Failure::Usage(format!(
                "{} is not a status. Use attention, or any of {names}.",
                Quoted(name)
            )));
        }
    }
    Ok(statuses)
}

pub(super) async fn list(session: &Session<'_>) -> Result<(), Failure> {
    let wanted = selected(session.parsed.value("status")?.unwrap_or_default())?;
    let (admin, io) = (&session.admin, session.io);
    let groups = admin.list_groups(&GroupFilter::default()).await;
    let groups = groups.map_err(Exception::from)?;
    let verdicts = admin.group_statuses(&groups).await.into_iter();
    let (mut shown, others): (Vec<_>, Vec<_>) =
        verdicts.partition(|(_, it)| wanted.is_empty() || wanted.contains(&it.status));
    shown.sort_by_key(|(_, it)| Reverse(it.status));
    if session.format == Format::Json {
        output::json(
            &io.out,
            &json!({ "groups": Value::from_iter(shown.iter().map(document)) }),
        );
    } else if shown.is_empty() {
        io.err.line("No group matches.");
    } else {
        let columns = [
            ("GROUP", Width::AtLeast(5)),
            ("STATUS", Width::Fixed(8)),
            ("REASON", Width::Fixed(0)),
        ];
        let rows = shown
            .into_iter()
            .map(|(id, it)| [id, it.status.to_string(), it.reason]);
        table::print(&io.out, columns, rows);
    }
    let unknown = others
        .iter()
        .filter(|(_, it)| it.status == GroupStatus::Unknown)
        .count();
    if unknown > 0 {
        io.err.line(format_args!(
            "The status of {} is unknown. See --status unknown.",
            counted(unknown, "group")
        ));
    }
    // An empty list must not pass for an all-clear while a coordinator is offline.
    let complete = admin.check_group_coordinators().await;
    complete.map_err(|error| Failure::Terse(relay::Failure::of(error).into()))
}

fn document((id, verdict): &(String, GroupVerdict)) -> Value {
    let partitions = verdict.partitions.iter().map(|(it, status)| {
        json!({"topic": &*it.topic, "partition": it.partition.0, "status": status.name()})
    });
    json!({
        "group": id,
        "status": verdict.status.name(),
        "reason": verdict.reason,
        "partitions": Value::from_iter(partitions),
    })
}
