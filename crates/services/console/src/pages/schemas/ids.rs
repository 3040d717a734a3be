//! The way from the id or GUID in a record to the versions that have this schema.

use askama::Template;
use axum::response::{IntoResponse, Redirect, Response};
use ottla_operations::schemas::{Definition, Guid, SchemaId, SubjectVersion};

use super::{format_label, text};
use crate::{
    error::{Error, Result},
    format,
    registry::{Registry, Right},
    ui::{Frame, Listing, Section, render},
    urls::{self, Name},
    visit::Visit,
};

/// The most contexts in which a GUID is looked up.
const MAX_CONTEXTS: usize = 20;

#[derive(Template)]
#[template(path = "schemas/id.html")]
struct Page {
    frame: Frame,
    id: SchemaId,
    definition: Definition,
    list: Listing,
    count: usize,
    versions: Vec<SubjectVersion>,
}

/// Leads to the version of the subject in the query, or to the only version. Otherwise it lists the versions.
pub(super) async fn page(visit: Visit, Name(id): Name) -> Result<Response> {
    let number = id.parse().ok().map(SchemaId::Number);
    let id = number.or_else(|| Guid::parse(&id).map(SchemaId::Guid));
    let id =
        id.ok_or_else(|| Error::invalid("A schema has a whole number as its id, or a GUID."))?;
    let (registry, subject) = (visit.registry()?, visit.query.get("subject"));
    let versions = versions_with(&registry, id, subject).await?;
    let named = versions.iter().rfind(|it| Some(&*it.subject) == subject);
    if let Some(it) = named.or_else(|| versions.first().filter(|_| versions.len() == 1)) {
        return Ok(Redirect::to(&urls::version(&it.subject, it.version)).into_response());
    }
    if versions.is_empty() && registry.rights.are_checked() {
        let message = format!("No subject that you may see has the schema {id}.");
        return Err(Error::forbidden(message));
    }
    let mut list = visit.listing("name");
    render(&Page {
        frame: visit.frame(Section::Schemas, format!("Schema {id}")),
        id,
        definition: registry.client.definition(id, subject).await?,
        count: versions.len(),
        versions: list.page(versions),
        list,
    })
}

/// The versions with this schema that are not deleted, and that the visitor may see. `subject` selects the context of an id.
pub(in crate::pages) async fn versions_with(
    registry: &Registry,
    id: SchemaId,
    subject: Option<&str>,
) -> Result<Vec<SubjectVersion>> {
    let (client, mut versions) = (&registry.client, Vec::new());
    match id {
        SchemaId::Number(id) => versions = client.versions_of(id, subject).await?,
        SchemaId::Guid(guid) => {
            for (context, id) in client.ids_of(guid).await?.into_iter().take(MAX_CONTEXTS) {
                versions.extend(client.versions_of(id, Some(&context)).await?);
            }
        }
    }
    versions.sort_by(|a, b| (&a.subject, a.version).cmp(&(&b.subject, b.version)));
    (registry
        .rights
        .filter(Right::Read, versions, |it| &it.subject))
    .await
}
