//! The numbers, names and versions of the APIs.

use std::{fmt, ops::RangeInclusive};

/// The number of an API, such as 3 for Metadata. A request and its response belong to one API.
///
/// Numbers that Kafka does not use are valid values too; [`versions`](Self::versions) is `None`
/// for them.
///
/// ```
/// use ottla_protocol::ApiKey;
///
/// assert_eq!(ApiKey::METADATA, ApiKey(3));
/// assert_eq!(ApiKey(3).name(), "Metadata");
/// assert_eq!(ApiKey::METADATA.versions(), Some(0..=13));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ApiKey(pub i16);

pub(crate) struct Entry {
    pub(crate) name: &'static str,
    pub(crate) versions: RangeInclusive<i16>,
    pub(crate) flexible_from: i16,
}

macro_rules! api_keys {
    ($($constant:ident = $key:literal, $name:literal, $versions:expr, $flexible:literal;)*) => {
        use crate::{ApiKey, api_key::Entry};

        impl ApiKey {
            $(pub const $constant: Self = Self($key);)*

            /// Every API, by number.
            pub const ALL: &'static [Self] = &[$(Self::$constant),*];

            pub(crate) fn entry(self) -> Option<Entry> {
                match self.0 {
                    $($key => Some(Entry { name: $name, versions: $versions, flexible_from: $flexible }),)*
                    _ => None,
                }
            }
        }
    };
}

pub(crate) use api_keys;

impl ApiKey {
    /// Kafka's name of the API, or `Unknown` if it is not among the [known](Self::ALL) ones.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.entry().map_or("Unknown", |entry| entry.name)
    }

    /// The versions of the API's request and response; `None` for an unknown API.
    #[must_use]
    pub fn versions(self) -> Option<RangeInclusive<i16>> {
        self.entry().map(|entry| entry.versions)
    }

    /// The highest version that this crate and `theirs` have in common, where `theirs` are the versions
    /// that another program supports; `None` if there is none.
    ///
    /// ```
    /// use ottla_protocol::ApiKey;
    ///
    /// assert_eq!(ApiKey::METADATA.highest_common_version(0..=9), Some(9));
    /// assert_eq!(ApiKey::METADATA.highest_common_version(50..=60), None);
    /// ```
    #[must_use]
    pub fn highest_common_version(self, theirs: RangeInclusive<i16>) -> Option<i16> {
        let ours = self.versions()?;
        let highest = *ours.end().min(theirs.end());
        (ours.contains(&highest) && theirs.contains(&highest)).then_some(highest)
    }

    /// Version of the [`RequestHeader`](crate::messages::RequestHeader) in front of a request of
    /// `version`.
    #[must_use]
    pub fn request_header_version(self, version: i16) -> i16 {
        if self.is_flexible(version) { 2 } else { 1 }
    }

    /// Version of the [`ResponseHeader`](crate::messages::ResponseHeader) in front of a response of
    /// `version`. For ApiVersions it is always 0, because clients read that response before they
    /// know which versions the broker supports.
    #[must_use]
    pub fn response_header_version(self, version: i16) -> i16 {
        i16::from(self != Self::API_VERSIONS && self.is_flexible(version))
    }

    fn is_flexible(self, version: i16) -> bool {
        self.entry()
            .is_some_and(|entry| version >= entry.flexible_from)
    }
}

/// Writes the [name](ApiKey::name).
impl fmt::Display for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl fmt::Debug for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({})", self.name(), self.0)
    }
}
