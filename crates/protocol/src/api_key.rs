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
    pub(crate) latest_versions: RangeInclusive<i16>,
    pub(crate) flexible_from: i16,
    /// The versions in Kafka 4.3, if that has the API.
    pub(crate) versions: Option<RangeInclusive<i16>>,
}

macro_rules! api_keys {
    (
        $($constant:ident = $key:literal, $name:literal, $latest:expr, $flexible:literal, $versions:expr;)*
        @later
        $($new:ident = $new_key:literal, $new_name:literal, $new_versions:expr, $new_flexible:literal;)*
    ) => {
        use crate::{ApiKey, api_key::Entry};

        impl ApiKey {
            $(pub const $constant: Self = Self($key);)*
            $(pub const $new: Self = Self($new_key);)*

            /// Every API of Kafka 4.3, by number.
            pub const ALL: &'static [Self] = &[$(Self::$constant),*];

            /// Every API of the latest Kafka release that this crate knows, by number.
            pub const KNOWN: &'static [Self] = &[$(Self::$constant,)* $(Self::$new),*];

            pub(crate) fn entry(self) -> Option<Entry> {
                match self.0 {
                    $($key => Some(Entry {
                        name: $name,
                        latest_versions: $latest,
                        flexible_from: $flexible,
                        versions: Some($versions),
                    }),)*
                    $($new_key => Some(Entry {
                        name: $new_name,
                        latest_versions: $new_versions,
                        flexible_from: $new_flexible,
                        versions: None,
                    }),)*
                    _ => None,
                }
            }
        }
    };
}

pub(crate) use api_keys;

impl ApiKey {
    /// Kafka's name of the API, or `Unknown` if it is not among the [known](Self::KNOWN) ones.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.entry().map_or("Unknown", |entry| entry.name)
    }

    /// The versions of the API's request and response in Kafka 4.3; `None` if that lacks the API. These
    /// are the versions of the types directly in [`messages`](crate::messages), and no later release changes them.
    #[must_use]
    pub fn versions(self) -> Option<RangeInclusive<i16>> {
        self.entry()?.versions
    }

    /// The versions of the API in the latest Kafka release that this crate knows; `None` for an unknown API. Those
    /// above [`versions`](Self::versions) need the types of a module such as [`v4_4`](crate::messages::v4_4).
    ///
    /// ```
    /// use ottla_protocol::ApiKey;
    ///
    /// assert_eq!(ApiKey::DELETE_GROUPS.versions(), Some(0..=2));
    /// assert_eq!(ApiKey::DELETE_GROUPS.latest_versions(), Some(0..=3));
    /// ```
    #[must_use]
    pub fn latest_versions(self) -> Option<RangeInclusive<i16>> {
        self.entry().map(|entry| entry.latest_versions)
    }

    /// The highest version that Kafka 4.3 and `theirs` have in common, where `theirs` are the versions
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
