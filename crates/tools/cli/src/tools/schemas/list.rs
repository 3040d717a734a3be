//! `ottla schemas list`: the subjects with their latest versions, or the versions of one subject.

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_operations::schemas::{RegistryClient, RegistryError, Version, optional};
use ottla_types::text::Escaped;
use serde_json::{Value, json};

use super::{CONCURRENCY, FORBIDDEN, Session, options::List};
use crate::java::exception::Exception;
use crate::print::columns;

/// A version without its text.
struct Row {
    subject: String,
    version: i32,
    /// The id and the format need the right to read the schema.
    id: Option<i32>,
    format: Option<String>,
    is_deleted: bool,
}

pub(super) async fn run(list: &List, session: &Session<'_>) -> Result<(), Exception> {
    let client = &session.client;
    let rows = match &list.subject {
        Some(subject) => versions(client, subject, list.deleted).await?,
        None => subjects(client, list).await?,
    };
    let documents = rows.iter().map(|it| {
        json!({"subject": it.subject, "version": it.version, "id": it.id, "schemaType": it.format, "deleted": it.is_deleted})
    });
    let text = match (rows.is_empty(), &list.prefix) {
        (true, None) => {
            "There are no subjects. Add one with `ottla schemas register SUBJECT FILE`.\n"
                .to_owned()
        }
        (true, Some(_)) => "No subject has this prefix.\n".to_owned(),
        (false, _) => table(&rows),
    };
    session.print(&text, &Value::from_iter(documents));
    Ok(())
}

async fn subjects(client: &RegistryClient, list: &List) -> Result<Vec<Row>, RegistryError> {
    let mut subjects = client.subjects(list.deleted).await?;
    subjects.retain(|it| it.starts_with(list.prefix.as_deref().unwrap_or_default()));
    let rows = stream::iter(&subjects).map(async |subject| {
        // A subject may have been deleted since it was listed.
        match optional(row(client, subject, Version::Latest, false).await)? {
            None if list.deleted => {
                let numbers = optional(client.versions(subject, true).await)?;
                match numbers.into_iter().flatten().max() {
                    Some(last) => optional(row(client, subject, Version::Number(last), true).await),
                    None => Ok(None),
                }
            }
            row => Ok(row),
        }
    });
    let rows: Vec<_> = rows.buffered(CONCURRENCY).try_collect().await?;
    Ok(rows.into_iter().flatten().collect())
}

async fn versions(
    client: &RegistryClient,
    subject: &str,
    deleted: bool,
) -> Result<Vec<Row>, RegistryError> {
    let numbers = client.versions(subject, deleted).await?;
    let mut live = optional(client.versions(subject, false).await)?.unwrap_or_default();
    live.sort_unstable();
    let rows = stream::iter(numbers).map(|number| {
        let is_deleted = live.binary_search(&number).is_err();
        row(client, subject, Version::Number(number), is_deleted)
    });
    rows.buffered(CONCURRENCY).try_collect().await
}

async fn row(
    client: &RegistryClient,
    subject: &str,
    version: Version,
    is_deleted: bool,
) -> Result<Row, RegistryError> {
    let (version, id, format) = match (client.version(subject, version).await, version) {
        (Ok(it), _) => (it.version, Some(it.id), Some(it.definition.schema_type)),
        (Err(error), _) if error.status() != Some(FORBIDDEN) => return Err(error),
        (Err(_), Version::Number(number)) => (number, None, None),
        (Err(error), _) => {
            let latest = client.versions(subject, false).await?.into_iter().max();
            (latest.ok_or(error)?, None, None)
        }
    };
    Ok(Row {
        subject: subject.to_owned(),
        version,
        id,
        format,
        is_deleted,
    })
}

fn table(rows: &[Row]) -> String {
    let subjects = Vec::from_iter(rows.iter().map(|it| Escaped(&it.subject).to_string()));
    let lengths = subjects.iter().map(|it| it.chars().count());
    let width = columns::width(lengths).max("SUBJECT".len());
    let id = |row: &Row| row.id.map_or_else(|| "-".to_owned(), |it| it.to_string());
    let id_width = (rows.iter().map(|it| id(it).len())).fold("ID".len(), usize::max);
    let mut text = format!("{:width$}  VERSION  {:id_width$}  TYPE\n", "SUBJECT", "ID");
    for (row, subject) in rows.iter().zip(subjects) {
        let (version, id, format) = (
            row.version,
            id(row),
            Escaped(row.format.as_deref().unwrap_or("(not authorized)")),
        );
        let mark = if row.is_deleted { " (deleted)" } else { "" };
        text += &format!("{subject:width$}  {version:<7}  {id:<id_width$}  {format}{mark}\n");
    }
    text
}
