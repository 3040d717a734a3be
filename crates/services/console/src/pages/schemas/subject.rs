//! The pages of a subject: one version, and the differences between two.

use askama::Template;
use axum::response::Response;
use ottla_operations::schemas::{Entry, Reference, RegistryClient, Version, context_prefix};

use super::{diff::Diff, format_label, text};
use crate::{
    error::{Error, Result},
    format,
    pages::records::Shown,
    registry::{Registry, Right},
    ui::{Frame, Options, Section, render},
    urls::{self, Name},
    visit::Visit,
};

/// The most versions that a page offers. The others can be named in the URL.
const MAX_VERSIONS: usize = 500;
/// The most referring schemas that a page links to.
const MAX_REFERRERS: usize = 100;

/// A subject that exists and that the visitor may see.
pub(super) struct Subject {
    pub(super) name: String,
    /// The versions that are not deleted, oldest first.
    pub(super) versions: Vec<i32>,
    pub(super) registry: Registry,
}

/// The top of each page of a subject: `{{ header }}`.
#[derive(Template)]
#[template(path = "schemas/header.html")]
pub(super) struct Header {
    name: String,
    /// The end of the path of the current tab.
    current: &'static str,
    read_only: bool,
}

impl askama::filters::HtmlSafe for Header {}

impl Header {
    fn draft_link(&self) -> String {
        urls::with_query("/schemas/draft", [("subject", &*self.name)])
    }
}

impl Subject {
    pub(super) async fn open(visit: &Visit, name: String) -> Result<Self> {
        let registry = visit.registry()?;
        registry.rights.check(Right::Read, &name).await?;
        let mut versions = registry.client.versions(&name, false).await?;
        versions.sort_unstable();
        Ok(Self {
            name,
            versions,
            registry,
        })
    }

    pub(super) fn heading(&self, visit: &Visit, current: &'static str) -> (Frame, Header) {
        let frame = visit.frame(Section::Schemas, &self.name);
        let header = Header {
            name: self.name.clone(),
            current,
            read_only: frame.read_only,
        };
        (frame, header)
    }

    pub(super) async fn entry(&self, version: Version) -> Result<Entry> {
        Ok(self.registry.client.version(&self.name, version).await?)
    }

    /// The newest versions and `chosen`, newest first.
    fn offered(&self, chosen: i32) -> Vec<i32> {
        let mut offered = Vec::from_iter(self.versions.iter().rev().take(MAX_VERSIONS).copied());
        if !offered.contains(&chosen) {
            offered.push(chosen);
            offered.sort_unstable_by(|a, b| b.cmp(a));
        }
        offered
    }

    /// The version before `version`.
    fn previous(&self, version: i32) -> Option<i32> {
        self.versions.iter().copied().rfind(|it| *it < version)
    }
}

/// The version in the query field `name`, if it has one.
fn chosen(visit: &Visit, name: &str) -> Result<Option<Version>> {
    let invalid = || Error::invalid("A version is a whole number from 1, or latest.");
    let parse = |text| Version::parse(text).ok_or_else(invalid);
    visit.query.get(name).map(parse).transpose()
}

#[derive(Template)]
#[template(path = "schemas/subject.html")]
struct Page {
    frame: Frame,
    header: Header,
    subject: Subject,
    entry: Entry,
    /// The compatibility level, and whether the subject has it as a setting of its own.
    level: Result<(String, bool)>,
    referrers: Result<Vec<i32>>,
}

pub(super) async fn page(visit: Visit, Name(name): Name) -> Result<Response> {
    let version = chosen(&visit, "version")?.unwrap_or(Version::Latest);
    let subject = Subject::open(&visit, name).await?;
    let entry = subject.entry(version).await?;
    let client = &subject.registry.client;
    let (level, referrers) = tokio::join!(
        level(client, &subject.name),
        client.referenced_by(&subject.name, Version::Number(entry.version))
    );
    let (frame, header) = subject.heading(&visit, "");
    render(&Page {
        frame,
        header,
        subject,
        entry,
        level,
        referrers: referrers.map_err(Into::into),
    })
}

/// The compatibility level of `subject`, and whether it has settings of its own.
pub(super) async fn level(client: &RegistryClient, subject: &str) -> Result<(String, bool)> {
    if let Some(level) = (client.own_config(Some(subject)).await?).and_then(|it| it.level) {
        return Ok((level, true));
    }
    let level = client.config(Some(subject)).await?.level;
    Ok((level.unwrap_or_else(|| "Unknown".to_owned()), false))
}

impl Page {
    fn is_deleted(&self) -> bool {
        !self.subject.versions.contains(&self.entry.version)
    }

    fn reference_link(&self, reference: &Reference) -> String {
        let context = match context_prefix(&reference.subject) {
            "" => context_prefix(&self.entry.subject),
            _ => "",
        };
        urls::version(format!("{context}{}", reference.subject), reference.version)
    }

    fn referrer_link(&self, id: &i32) -> String {
        urls::with_query(&urls::schema(id), [("subject", &*self.entry.subject)])
    }

    fn extras(&self) -> Vec<(&'static str, Shown)> {
        let extras = text::extras(&self.entry.definition).into_iter();
        let shown = |json: String| Shown::whole(Some(json.as_bytes()), "json", &[]);
        extras.map(|(label, json)| (label, shown(json))).collect()
    }
}

#[derive(Template)]
#[template(path = "schemas/differences.html")]
struct DifferencesPage {
    frame: Frame,
    header: Header,
    subject: Subject,
    new: Entry,
    /// The older side, and the differences. `None` if there is no version before `new`.
    compared: Option<(Entry, Diff)>,
}

pub(super) async fn differences(visit: Visit, Name(name): Name) -> Result<Response> {
    let (from, to) = (chosen(&visit, "from")?, chosen(&visit, "to")?);
    let subject = Subject::open(&visit, name).await?;
    let new = subject.entry(to.unwrap_or(Version::Latest)).await?;
    let mut compared = None;
    if let Some(from) = from.or_else(|| subject.previous(new.version).map(Version::Number)) {
        let old = subject.entry(from).await?;
        let diff = Diff::between(&old.definition, &new.definition).await?;
        compared = Some((old, diff));
    }
    let (frame, header) = subject.heading(&visit, "/diff");
    render(&DifferencesPage {
        frame,
        header,
        subject,
        new,
        compared,
    })
}

impl DifferencesPage {
    fn options(&self, entry: &Entry) -> Options {
        let offered = self.subject.offered(entry.version);
        Options::new(offered, &entry.version.to_string())
    }
}
