//! `ottla schemas export` and `import`.

use std::collections::BTreeSet;

use ottla_operations::schemas::{Entry, ImportPlan, Snapshot, qualified};
use ottla_types::{
    Saturate,
    text::{Escaped, Quoted, counted},
};
use serde_json::{Value, json};

use super::{DONE, REFUSED, Session, options::Import};
use crate::{
    java::exception::Exception,
    print::progress,
    shared::{
        connect,
        json_input::{self, Known},
        registry,
    },
};

/// The most conflicts that are printed as text.
const MAX_CONFLICTS: usize = 20;

/// The members of an export.
const MEMBERS: Known = &[
    ("", &["format", "settings", "versions", "highestIds"]),
    ("settings", &["scope", "config", "mode"]),
    (
        "versions",
        &[
            "subject",
            "version",
            "id",
            "guid",
            "schemaType",
            "references",
            "metadata",
            "ruleSet",
            "schema",
            "ts",
            "deleted",
        ],
    ),
    ("references", &["name", "subject", "version"]),
];

pub(super) async fn export(session: &Session<'_>) -> Result<(), Exception> {
    let snapshot = Snapshot::read(&session.client).await?;
    let subjects = BTreeSet::from_iter(snapshot.versions().iter().map(|it| &it.subject));
    let mut targets = snapshot.versions().iter().flat_map(|entry| {
        entry
            .definition
            .references
            .iter()
            .map(|it| qualified(&it.subject, &entry.subject))
    });
    if let Some(missing) = targets.find(|it| !subjects.contains(it)) {
        return Err(Exception::kafka(format!(
            "A schema refers to {}, which the registry does not list for this user, so the export could not be imported. Export as a user who may read that subject.",
            Quoted(missing)
        )));
    }
    let written = session.out.bytes(snapshot.to_json().as_bytes());
    written
        .and_then(|()| session.out.flush())
        .map_err(|error| Exception::kafka(format!("The export cannot be written: {error}")))?;
    let summary = versions(snapshot.versions());
    session.err.line(format_args!("Exported {summary}."));
    Ok(())
}

/// `text` is the content of the file, if the source is one.
pub(super) async fn import(
    import: &Import,
    text: &str,
    session: &Session<'_>,
) -> Result<i32, Exception> {
    let snapshot = source(import, text, session).await?;
    let plan = ImportPlan::new(&snapshot, &session.client).await?;
    let executes = import.execute && plan.conflicts.is_empty();
    if executes {
        let bar = progress::count(session.err, plan.additions.len().saturate(), "versions");
        let result = plan.execute(&session.client, || bar.inc(1)).await;
        bar.finish_and_clear();
        result.map_err(|error| {
            Exception::kafka(format!(
                "{error}\nThe import is incomplete, and subjects may be in the mode IMPORT. Repeat the command to continue."
            ))
        })?;
    }
    session.print(&summary(&plan, executes), &document(&plan, executes));
    Ok(if plan.conflicts.is_empty() {
        DONE
    } else {
        REFUSED
    })
}

async fn source(import: &Import, text: &str, session: &Session<'_>) -> Result<Snapshot, Exception> {
    let Some(urls) = &import.from else {
        json_input::check_members(import.file.as_deref().unwrap_or_default(), text, MEMBERS)?;
        return Ok(Snapshot::from_json(text)?);
    };
    let properties = connect::properties_of(import.from_config.as_deref(), session.err)?;
    let client = registry::connect_to(Some(urls), &properties, session.err)?;
    let client = client.ok_or_else(|| registry::unnamed("--from URL"))?;
    let snapshot = Snapshot::read(&client).await;
    snapshot.map_err(|error| Exception::kafka(format!("The source cannot be read. {error}")))
}

/// A phrase such as `3 versions of 2 subjects`.
fn versions<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> String {
    let subjects = Vec::from_iter(entries.into_iter().map(|it| &it.subject));
    let count = counted(subjects.len(), "version");
    let subjects = counted(BTreeSet::from_iter(subjects).len(), "subject");
    format!("{count} of {subjects}")
}

fn summary(plan: &ImportPlan<'_>, is_executed: bool) -> String {
    let mut lines = Vec::new();
    if !plan.conflicts.is_empty() {
        let count = counted(plan.conflicts.len(), "conflict");
        lines.push(format!("Nothing was imported, because of {count}:"));
        let shown = plan.conflicts.iter().take(MAX_CONFLICTS);
        lines.extend(shown.map(|it| format!("  {it}")));
        if plan.conflicts.len() > MAX_CONFLICTS {
            lines.push("  --output json lists the others.".to_owned());
        }
    } else if plan.changes() == 0 {
        let count = counted(plan.present, "version");
        lines.push(format!(
            "Nothing to import: the registry has the {count} and the settings of the source."
        ));
    } else {
        lines.push(
            if is_executed {
                "Imported:"
            } else {
                "The import would:"
            }
            .to_owned(),
        );
        lines.extend(
            changes(plan, is_executed)
                .iter()
                .map(|it| format!("  {it}")),
        );
        lines.extend((!is_executed).then(|| "Add --execute to make these changes.".to_owned()));
    }
    String::from_iter(lines.iter().map(|it| format!("{}\n", Escaped(it))))
}

fn changes(plan: &ImportPlan<'_>, is_executed: bool) -> Vec<String> {
    let verb = |future, past| if is_executed { past } else { future };
    let mut lines = Vec::new();
    for (verb, entries, reason) in [
        (verb("add", "added"), &plan.additions, ""),
        (
            verb("soft-delete", "soft-deleted"),
            &plan.deletions,
            ", as in the source",
        ),
        (
            verb("skip", "skipped"),
            &plan.superseded,
            ", deleted and registered again later",
        ),
    ] {
        if !entries.is_empty() {
            lines.push(format!(
                "{verb} {}{reason}",
                versions(entries.iter().copied())
            ));
        }
    }
    for (context, id) in &plan.reservations {
        let place = if context.is_empty() { "" } else { " in " };
        let verb = verb("reserve", "reserved");
        lines.push(format!(
            "{verb} the ids up to {id}{place}{context}, which the source has used"
        ));
    }
    // The settings of the registry affect other subjects too, so they are spelled out.
    for (_, config) in plan.configs.iter().filter(|it| it.0.is_none()) {
        lines.push(format!("set the registry's config to {}", json!(config)));
    }
    for (_, mode) in plan.modes.iter().filter(|it| it.0.is_none()) {
        lines.extend(
            mode.iter()
                .map(|it| format!("set the registry's mode to {it}")),
        );
    }
    let configs = plan.configs.iter().filter(|it| it.0.is_some()).count();
    let modes = plan.modes.iter().filter(|it| it.0.is_some()).count();
    for (count, noun) in [(configs, "config"), (modes, "mode")] {
        if count > 0 {
            lines.push(format!(
                "set {} of subjects or contexts",
                counted(count, noun)
            ));
        }
    }
    lines
}

fn document(plan: &ImportPlan<'_>, is_executed: bool) -> Value {
    let names = |entries: &[&Entry]| {
        let name = |it: &&Entry| json!({"subject": it.subject, "version": it.version, "id": it.id});
        Value::from_iter(entries.iter().map(name))
    };
    let configs = (plan.configs.iter()).map(|(scope, it)| json!({"scope": scope, "config": it}));
    let modes = (plan.modes.iter()).map(|(scope, it)| json!({"scope": scope, "mode": it}));
    let reservations =
        (plan.reservations.iter()).map(|(context, id)| json!({"context": context, "id": id}));
    json!({
        "executed": is_executed,
        "present": plan.present,
        "additions": names(&plan.additions),
        "deletions": names(&plan.deletions),
        "skipped": names(&plan.superseded),
        "reservations": Value::from_iter(reservations),
        "configs": Value::from_iter(configs),
        "modes": Value::from_iter(modes),
        "conflicts": plan.conflicts,
    })
}
