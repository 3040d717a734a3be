//! The data of the layout that surrounds every page.

use std::time::Duration;

use askama::Template;
use ottla_advisor::health::{Health, Status};

use super::{FormState, Verdict};
use crate::{session::Receipt, snapshot::Snapshot, verdicts::lacks_controller, visit::Visit};

/// An entry of the navigation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Section {
    Overview,
    Brokers,
    Topics,
    Schemas,
    Groups,
    Clients,
    Mirrors,
    Reassignments,
    Transactions,
    Backups,
    Security,
}

/// The link to a [`Section`].
pub(crate) struct Entry {
    pub(crate) section: Section,
    pub(crate) label: &'static str,
    pub(crate) path: &'static str,
    /// The key that follows `g`.
    pub(crate) key: char,
    /// An SVG path in a square of 20.
    pub(crate) icon: &'static str,
}

const NAVIGATION: &[Entry] = &[
    Entry {
        section: Section::Overview,
        label: "Overview",
        path: "/",
        key: 'o',
        icon: "M2 10h3.5l2.5-6 4 12 2.5-6H18",
    },
    Entry {
        section: Section::Brokers,
        label: "Brokers",
        path: "/brokers",
        key: 'b',
        icon: "M3 3.5h14v5H3zM3 11.5h14v5H3zM6 6h.1M6 14h.1",
    },
    Entry {
        section: Section::Topics,
        label: "Topics",
        path: "/topics",
        key: 't',
        icon: "M3 5h14M3 10h9M3 15h12",
    },
    Entry {
        section: Section::Schemas,
        label: "Schemas",
        path: "/schemas",
        key: 'c',
        icon: "M7.5 3.5c-2 0-2 1-2 3s0 3.5-2.5 3.5c2.5 0 2.5 1.5 2.5 3.5s0 3 2 3M12.5 3.5c2 0 2 1 2 3s0 3.5 2.5 3.5c-2.5 0-2.5 1.5-2.5 3.5s0 3-2 3",
    },
    Entry {
        section: Section::Groups,
        label: "Groups",
        path: "/groups",
        key: 'g',
        icon: "M7.5 9a2.75 2.75 0 1 0 0-5.5A2.75 2.75 0 0 0 7.5 9zM2 16.5a5.5 4.5 0 0 1 11 0M13.5 4a2.5 2.5 0 0 1 0 4.7M15.5 12.5a5 4.5 0 0 1 2.5 4",
    },
    Entry {
        section: Section::Clients,
        label: "Clients",
        path: "/clients",
        key: 'l',
        icon: "M4 4.5h12v8.5H4zM2 16h16",
    },
    Entry {
        section: Section::Mirrors,
        label: "Links and mirrors",
        path: "/mirrors",
        key: 'm',
        icon: "M7 7h10v10H7zM13 4V3H3v10h1",
    },
    Entry {
        section: Section::Reassignments,
        label: "Reassignments",
        path: "/reassignments",
        key: 'r',
        icon: "M3 6.5h13l-3-3M17 13.5H4l3 3",
    },
    Entry {
        section: Section::Transactions,
        label: "Transactions",
        path: "/transactions",
        key: 'x',
        icon: "M6 3.5H3v13h3M14 3.5h3v13h-3M7 10l2.2 2.2L13 8",
    },
    Entry {
        section: Section::Backups,
        label: "Backups",
        path: "/backups",
        key: 'u',
        icon: "M2.5 3.5h15v4h-15zM4 7.5v9h12v-9M8 11h4",
    },
    Entry {
        section: Section::Security,
        label: "Security",
        path: "/security",
        key: 's',
        icon: "M10 2.5l6.5 2.3v5c0 3.7-2.7 6.3-6.5 7.7-3.8-1.4-6.5-4-6.5-7.7v-5z",
    },
];

/// The field `frame` of each template that extends `layout.html`.
pub(crate) struct Frame {
    pub(crate) title: String,
    pub(crate) section: Option<Section>,
    /// The bootstrap addresses.
    pub(crate) cluster: String,
    pub(crate) user: Option<String>,
    pub(crate) csrf: String,
    /// Whether buttons that change something must be hidden.
    pub(crate) read_only: bool,
    pub(crate) receipt: Option<Receipt>,
    /// The age of the oldest figures on the page.
    pub(crate) age: Duration,
    /// The headline of the verdict, if the cluster has a problem.
    pub(crate) alarm: Option<Verdict>,
    pub(crate) form: FormState,
}

impl Visit {
    /// The data of `layout.html`.
    pub(crate) fn frame(&self, section: Section, title: impl Into<String>) -> Frame {
        let health = self.health.as_deref();
        let is_alarming = |it: &&Health| it.status >= Status::Degraded || lacks_controller(it);
        Frame {
            age: health.map_or(Duration::ZERO, Health::age),
            alarm: health.filter(is_alarming).map(Verdict::brief),
            form: FormState::of(self),
            title: title.into(),
            section: Some(section),
            cluster: self.settings.bootstrap_servers(),
            user: self.session.user.clone(),
            csrf: self.session.csrf.clone(),
            read_only: self.settings.read_only,
            receipt: self
                .query
                .get("done")
                .and_then(|id| self.session.receipt(id)),
        }
    }
}

/// See [`Frame::csrf_field`].
#[derive(Template)]
#[template(
    source = r#"<input type="hidden" name="csrf" value="{{ token }}">"#,
    ext = "html"
)]
pub(crate) struct CsrfField<'a> {
    token: &'a str,
}

impl askama::filters::HtmlSafe for CsrfField<'_> {}

impl Frame {
    /// For a page with the figures of `snapshot`, which may be older than the request.
    pub(crate) fn showing(mut self, snapshot: &Snapshot) -> Self {
        self.age = self.age.max(snapshot.began.elapsed());
        self
    }

    /// The hidden field that each form with `method="post"` needs.
    pub(crate) fn csrf_field(&self) -> CsrfField<'_> {
        CsrfField { token: &self.csrf }
    }

    /// The entries of the navigation, and whether each is the current one.
    pub(crate) fn navigation(&self) -> impl Iterator<Item = (&'static Entry, bool)> {
        NAVIGATION
            .iter()
            .map(|it| (it, Some(it.section) == self.section))
    }
}
