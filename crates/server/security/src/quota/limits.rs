//! [`Limits`]: the configured quotas of one kind, and their precedence.

use std::collections::BTreeMap;

/// A client as quotas see it.
#[derive(Clone, Copy, Debug)]
pub struct Client<'a> {
    pub(super) user: &'a str,
    pub(super) id: &'a str,
}

impl<'a> Client<'a> {
    /// The client with the name of this principal, and this client id.
    #[must_use]
    pub const fn new(user: &'a str, id: &'a str) -> Self {
        Self { user, id }
    }
}

/// The user or the client id of a quota's entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Name<'a> {
    /// This one.
    Exact(&'a str),
    /// The default: each one, separately.
    Default,
    /// The entity does not have this part: all of them, together.
    Absent,
}

/// A value for each [`Name`].
#[derive(Clone, Debug, Default, PartialEq)]
struct ByName<T> {
    exact: BTreeMap<Box<str>, T>,
    default: Option<T>,
    absent: Option<T>,
}

impl<T: Default> ByName<T> {
    fn entry(&mut self, name: Name<'_>) -> &mut T {
        match name {
            Name::Exact(name) => self.exact.entry(name.into()).or_default(),
            Name::Default => self.default.get_or_insert_default(),
            Name::Absent => self.absent.get_or_insert_default(),
        }
    }

    /// The values that apply to `name`, by precedence. Each comes with the name if that has its own usage.
    fn matches<'n>(&self, name: &'n str) -> impl Iterator<Item = (&T, Option<&'n str>)> {
        let levels = [
            (self.exact.get(name), Some(name)),
            (self.default.as_ref(), Some(name)),
            (self.absent.as_ref(), None),
        ];
        levels
            .into_iter()
            .filter_map(|(value, name)| Some((value?, name)))
    }
}

/// The user and the client id whose clients share their usage. `None` stands for all.
pub(super) type Sharers<'a> = (Option<&'a str>, Option<&'a str>);

/// The quotas of one kind, by user and client id.
///
/// The user decides first, then the client id. For both, the exact name precedes the default, which precedes an entity
/// without that part.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Limits(ByName<ByName<f64>>);

impl Limits {
    /// Sets the quota of an entity, in units per second.
    pub fn set(&mut self, user: Name<'_>, client_id: Name<'_>, quota: f64) {
        *self.0.entry(user).entry(client_id) = quota;
    }

    /// Whether no quota is set.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The quota of a client, and the clients with which it shares it.
    pub(super) fn find<'c>(&self, client: Client<'c>) -> Option<(f64, Sharers<'c>)> {
        self.0.matches(client.user).find_map(|(of_user, user)| {
            let (quota, id) = of_user.matches(client.id).next()?;
            Some((*quota, (user, id)))
        })
    }
}
