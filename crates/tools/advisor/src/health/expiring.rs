//! Certificates and revocation lists, whose validity ends.

use ottla_types::text::{Escaped, Quoted, counted};

const SECONDS_PER_DAY: i64 = 24 * 3600;
/// The time before its end from which a certificate is reported, in seconds.
const WARNING_PERIOD: i64 = 30 * SECONDS_PER_DAY;

/// A certificate or a revocation list, for [`Monitor::set_expiring`](super::Monitor::set_expiring).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expiring {
    pub(super) owner: String,
    pub(super) item: Item,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Item {
    Certificate { not_after: i64, subject: String },
    Warning(String),
}

impl Expiring {
    /// A certificate of `owner`, such as `listener SSL of node 1`. It is reported from 30 days before `not_after`,
    /// which is in seconds since the Unix epoch.
    #[must_use]
    pub fn certificate(owner: &str, subject: &str, not_after: i64) -> Self {
        Self {
            owner: owner.to_owned(),
            item: Item::Certificate {
                not_after,
                subject: subject.to_owned(),
            },
        }
    }

    /// A warning about `owner` that is always reported, such as one about a revocation list. `text` consists of
    /// whole sentences.
    #[must_use]
    pub fn warning(owner: &str, text: &str) -> Self {
        Self {
            owner: owner.to_owned(),
            item: Item::Warning(text.to_owned()),
        }
    }
}

impl Item {
    /// A clause for the headline and the full text, if the item is to be reported at `now` (in seconds).
    pub(super) fn report(&self, owners: &str, now: i64) -> Option<(String, String)> {
        let (not_after, subject) = match self {
            Self::Certificate { not_after, subject } => (not_after, Quoted(subject)),
            Self::Warning(text) => {
                let brief = format!("the TLS files of {owners} need to be renewed");
                return Some((brief, format!("{} This concerns {owners}.", Escaped(text))));
            }
        };
        let left = not_after.saturating_sub(now);
        let when = match left {
            ..0 => "has expired".to_owned(),
            0..SECONDS_PER_DAY => "expires in less than a day".to_owned(),
            SECONDS_PER_DAY..WARNING_PERIOD => {
                format!("expires in {}", counted(left / SECONDS_PER_DAY, "day"))
            }
            _ => return None,
        };
        Some((
            format!("a certificate {when}"),
            format!(
                "The certificate {subject} of {owners} {when}. Replace it: peers refuse an expired certificate."
            ),
        ))
    }
}
