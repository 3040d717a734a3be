//! The list of subjects.

use askama::Template;
use axum::response::Response;
use futures_util::{StreamExt as _, stream};
use ottla_operations::schemas::{Entry, RegistryClient, Version};

use super::{CONCURRENT_CALLS, format_label};
use crate::{
    error::Result,
    format,
    registry::Right,
    ui::{Frame, Listing, Section, SortKey, render},
    urls,
    visit::Visit,
};

#[derive(Template)]
#[template(path = "schemas/list.html")]
struct Page {
    frame: Frame,
    list: Listing,
    matches: usize,
    /// The subjects of this page, with their latest versions.
    rows: Vec<(String, Result<Entry>)>,
}

#[derive(Template)]
#[template(path = "schemas/off.html")]
struct OffPage {
    frame: Frame,
}

pub(super) async fn page(visit: Visit) -> Result<Response> {
    let frame = visit.frame(Section::Schemas, "Schemas");
    if !visit.has_registry() {
        return render(&OffPage { frame });
    }
    let registry = visit.registry()?;
    let mut list = visit.listing("name");
    let mut subjects = registry.client.subjects(false).await?;
    subjects.retain(|subject| list.matches(subject));
    let mut subjects = (registry.rights.filter(Right::Describe, subjects, |it| it)).await?;
    list.sort(&mut subjects, |subject, _| SortKey::Text(subject));
    let matches = subjects.len();
    let rows = stream::iter(list.page(subjects)).map(|subject| row(&registry.client, subject));
    render(&Page {
        frame,
        matches,
        rows: rows.buffered(CONCURRENT_CALLS).collect().await,
        list,
    })
}

async fn row(client: &RegistryClient, subject: String) -> (String, Result<Entry>) {
    let latest = client.version(&subject, Version::Latest).await;
    (subject, latest.map_err(Into::into))
}
