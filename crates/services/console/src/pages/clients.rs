//! The clients that are connected to the brokers: the list, and the topics and connections of one client.

use std::collections::BTreeMap;

use askama::Template;
use axum::{Router, response::Response};
use ottla_operations::clients::{self, Client, Connection, Filter, Flow, Identity, Version};
use ottla_types::text::{Escaped, abridged};

use crate::{
    error::{Error, Result},
    form::Fields,
    format,
    routing::get,
    ui::{Frame, Listing, Section, SortKey, render},
    urls,
    visit::Visit,
};

/// The most topics that a cell of the list names.
const NAMED_TOPICS: usize = 3;
/// The query fields of the list's filters, with their labels.
const FILTERS: [(&str, &str); 3] = [
    ("topic", "Topic (exact name)"),
    ("library", "Library"),
    ("older", "Older than version"),
];

pub(super) fn routes() -> Router {
    Router::new()
        .route("/clients", get(list))
        .route("/clients/details", get(detail))
}

/// The query fields that name a client.
fn fields(own: &Identity) -> [(&'static str, &str); 6] {
    [
        ("user", &own.user),
        ("address", &own.address),
        ("id", &own.client_id),
        ("library", &own.library),
        ("version", &own.version),
        ("listener", &own.listener),
    ]
}

fn path_of(own: &Identity) -> String {
    urls::with_query("/clients/details", fields(own))
}

/// A client's text, in which invisible characters cannot pass for others.
fn shown(text: &str) -> String {
    Escaped(text).to_string()
}

fn name_of(own: &Identity) -> String {
    match own.client_id.trim().is_empty() {
        true => "(no client id)".to_owned(),
        false => shown(&own.client_id),
    }
}

fn topics(flows: &BTreeMap<String, Flow>) -> String {
    abridged(flows.keys(), NAMED_TOPICS)
}

#[derive(Template)]
#[template(path = "clients/list.html")]
struct ListPage {
    frame: Frame,
    list: Listing,
    has_internal: bool,
    is_filtered: bool,
    rows: Vec<Client>,
    unanswered: Vec<String>,
    error: Option<Error>,
}

fn filter(query: &Fields) -> Result<Filter> {
    let field = |name| Some(query.text(name).trim()).filter(|it| !it.is_empty());
    let version = |text| {
        Version::parse(text)
            .ok_or_else(|| Error::invalid("A version begins with a number, as in 3.9.").at("older"))
    };
    Ok(Filter {
        topic: field("topic").map(str::to_owned),
        library: field("library").map(str::to_owned),
        older_than: field("older").map(version).transpose()?,
        has_internal: query.text("show") == "all",
        ..Filter::default()
    })
}

/// All text of a client that the search covers.
fn searched(client: &Client) -> String {
    let names = client
        .groups
        .iter()
        .chain(client.writes.keys())
        .chain(client.reads.keys());
    let own = fields(&client.identity).map(|it| it.1);
    Vec::from_iter(own.into_iter().chain(names.map(String::as_str))).join(" ")
}

async fn list(visit: Visit) -> Result<Response> {
    let (filter, mut list) = (filter(&visit.query)?, visit.listing("-bytes"));
    let (listing, error) = match clients::Listing::load(visit.admin()).await {
        Ok(listing) => (listing, None),
        Err(error) => (clients::Listing::default(), Some(error.into())),
    };
    let mut rows = listing.clients;
    rows.retain(|it| filter.accepts(it) && (!list.is_searching() || list.matches(&searched(it))));
    if list.is_sorted_by("library") {
        rows.sort_by_cached_key(|it| Version::parse(&it.identity.version));
    }
    list.sort(&mut rows, |row, column| match column {
        "name" => SortKey::Text(&row.identity.client_id),
        "library" => SortKey::Text(&row.identity.library),
        "requests" => SortKey::number(row.load().1),
        "connections" => SortKey::number(row.connections.len()),
        _ => SortKey::number(row.load().0),
    });
    render(&ListPage {
        frame: visit.frame(Section::Clients, "Clients"),
        has_internal: filter.has_internal,
        is_filtered: list.is_searching()
            || FILTERS.iter().any(|it| !visit.query.text(it.0).is_empty()),
        rows: list.page(rows),
        list,
        unanswered: listing.unanswered,
        error,
    })
}

#[derive(Template)]
#[template(path = "clients/detail.html")]
struct DetailPage<'a> {
    frame: Frame,
    list: Listing,
    /// `None` if it has no connection left.
    client: Option<&'a Client>,
    /// Each topic with its use, the busiest first.
    flows: Vec<(&'a str, &'static str, Flow)>,
    connections: Vec<&'a (i32, Connection)>,
    unanswered: &'a [String],
}

async fn detail(visit: Visit) -> Result<Response> {
    let listing = clients::Listing::load(visit.admin()).await?;
    let is_named = |it: &&Client| {
        fields(&it.identity)
            .iter()
            .all(|(name, value)| visit.query.get(name).unwrap_or_default() == *value)
    };
    let client = listing.clients.iter().find(is_named);
    let uses = client
        .into_iter()
        .flat_map(|it| [("Writes", &it.writes), ("Reads", &it.reads)]);
    let mut flows = Vec::from_iter(uses.flat_map(|(verb, flows)| {
        flows
            .iter()
            .map(move |(name, it)| (name.as_str(), verb, *it))
    }));
    flows.sort_by_key(|it| std::cmp::Reverse(it.2.bytes));
    let mut list = visit.listing("");
    render(&DetailPage {
        frame: visit.frame(
            Section::Clients,
            client.map_or_else(|| "Client".to_owned(), |it| name_of(&it.identity)),
        ),
        connections: list.page(client.into_iter().flat_map(|it| &it.connections).collect()),
        list,
        client,
        flows,
        unanswered: &listing.unanswered,
    })
}
