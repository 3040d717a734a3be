//! The topic settings and names of links between clusters.

use std::fmt;

pub use crate::extensions::{
    client_ids::LINK_TARGET as CLIENT_ID,
    names::LINKS_TOPIC as STATE_TOPIC,
    tags::LINK_REPORT as REPORT_TAG,
    topic_settings::{LINK, LINK_STATE as STATE},
};

/// The prefix of [`LINK`] on a topic that was opened without its source. The time follows.
pub const FAILOVER: &str = "failover@";
/// The value of [`LINK`] on a restored waiting topic, which takes over when it is resumed.
pub const RESTORED: &str = "failover@restore";

/// The writers that a topic accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MirrorState {
    /// Producers.
    #[default]
    Open,
    /// Its link.
    Copy,
    /// None. It is a copy.
    Paused,
    /// Its link, with the markers that abort the source's open transactions.
    Stopping,
    /// The coordinators of its open transactions. It is, or was, the source of a promoted copy.
    Sealed,
}

impl MirrorState {
    /// The value of [`STATE`].
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Copy => "copy",
            Self::Paused => "paused",
            Self::Stopping => "stopping",
            Self::Sealed => "sealed",
        }
    }

    /// The state of a value of [`STATE`]. An unknown one, from a later release, accepts no writer.
    #[must_use]
    pub fn named(value: &str) -> Self {
        let mut all = [Self::Open, Self::Copy, Self::Stopping, Self::Sealed].into_iter();
        all.find(|it| it.name() == value.trim())
            .unwrap_or(Self::Paused)
    }

    /// Whether the topic's records come from another cluster.
    #[must_use]
    pub const fn is_copy(self) -> bool {
        matches!(self, Self::Copy | Self::Paused | Self::Stopping)
    }
}

/// The value of [`LINK`] on a copy: `LINK:PARTITIONS:follow:CLUSTER`, or with `keep` in place of `follow`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CopyOf {
    /// The name of the link.
    pub link: String,
    /// The source's cluster id.
    pub source: String,
    /// The source's number of partitions, beyond which the copy cannot grow.
    pub partitions: i32,
    /// Whether the copy's log start follows the source's, in place of its own retention.
    pub follows_start: bool,
}

impl CopyOf {
    /// A value with these fields.
    #[must_use]
    pub fn new(link: &str, source: &str, partitions: i32, follows_start: bool) -> Self {
        Self {
            link: link.to_owned(),
            source: source.to_owned(),
            partitions,
            follows_start,
        }
    }

    /// `None` if `value` has another form.
    #[must_use]
    pub fn parse(value: &str) -> Option<Self> {
        let mut fields = value.trim().splitn(4, ':');
        let link = fields.next().filter(|it| is_link_name(it))?;
        let (partitions, start) = (fields.next()?.parse().ok()?, fields.next()?);
        Some(Self::new(link, fields.next()?, partitions, start != "keep"))
    }
}

impl fmt::Display for CopyOf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = if self.follows_start { "follow" } else { "keep" };
        write!(
            f,
            "{}:{}:{start}:{}",
            self.link, self.partitions, self.source
        )
    }
}

/// Whether a link may have this name.
#[must_use]
pub fn is_link_name(name: &str) -> bool {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
    (1..=64).contains(&name.len()) && name.chars().all(is_allowed)
}
