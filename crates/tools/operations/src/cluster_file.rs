//! The file of `ottla export` and `ottla apply`: a cluster's topics, users, rights, quotas and settings in YAML.
//!
//! ```
//! use ottla_operations::cluster_file::ClusterFile;
//!
//! let mut file = ClusterFile::default();
//! file.read("shop.yaml", "topics: {shop.orders: {config: {retention.ms: 1d}}}")?;
//! assert!(file.to_yaml()?.contains("retention.ms: 1d"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod read;
mod rights;
mod settings;
mod syntax;
#[cfg(test)]
mod tests;
mod write;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::PathBuf,
    sync::Arc,
};

use ottla_client::{
    ConfigResource,
    admin::{
        acls::{Acl, PatternType, ResourceType},
        credentials::ScramMechanism,
        quotas::{EntityType, QuotaEntity},
    },
};
use ottla_types::text::Escaped;
pub use read::{MAX_BYTES, Mistake};
pub use rights::{operation_name, resource_text};
pub use settings::{canonical, is_managed, with_unit};
pub use write::beyond_short_forms;

/// The JSON Schema of the file, for editors.
pub const SCHEMA: &str = include_str!("cluster_file/schema.json");

/// The name of the default entity of a quota.
const DEFAULT_ENTITY: &str = "<default>";

/// The settings that a resource has of its own, in their [`canonical`] form.
pub type Settings = BTreeMap<String, String>;

/// The quotas of one entity, by key.
pub type Limits = BTreeMap<String, f64>;

/// The state that one or more files describe, or that a cluster has. A section that is `None` is not described.
#[derive(Clone, Debug, Default)]
pub struct ClusterFile {
    /// The names that belong to the file's authors.
    pub owns: Owns,
    /// The topics.
    pub topics: Option<BTreeMap<String, Topic>>,
    /// The groups' settings.
    pub groups: Option<BTreeMap<String, Settings>>,
    /// The users, by name without `User:`.
    pub users: Option<BTreeMap<String, User>>,
    /// The rights of the sections `users` and `acls`.
    pub acls: Option<BTreeSet<Acl>>,
    /// Whether there is a section `acls`.
    pub has_acl_section: bool,
    /// The quotas of the sections `users` and `quotas`.
    pub quotas: BTreeMap<QuotaEntity, Limits>,
    /// Whether there is a section `quotas`.
    pub has_quota_section: bool,
    /// The defaults of all brokers.
    pub brokers: Option<Settings>,
    /// The place of each subject, under the empty key, and of each of its settings.
    places: BTreeMap<Subject, BTreeMap<String, Place>>,
}

impl ClusterFile {
    /// The line that describes `subject`. If `message` names one of its settings, this is the line of that setting.
    #[must_use]
    pub fn place(&self, subject: &Subject, message: &str) -> Option<&Place> {
        let places = self.places.get(subject)?.iter();
        let named = places.filter(|(key, _)| message.contains(*key));
        let longest = named.max_by_key(|(key, _)| key.len());
        longest.map(|(_, place)| place)
    }
}

/// A topic. Without a count, a new topic gets the brokers' default, and an existing one keeps its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topic {
    /// The number of partitions.
    pub partitions: Option<i32>,
    /// The number of replicas of each partition.
    pub replicas: Option<i16>,
    /// The topic's own settings.
    pub config: Settings,
}

/// The login of a user. The rights and quotas are in the [`ClusterFile`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct User {
    /// The source of the SCRAM password. Without it, the user's credentials are not described.
    pub password: Option<Password>,
    /// The mechanisms that have the password. If it is empty, an existing user keeps the mechanisms that it has.
    pub mechanisms: BTreeSet<ScramMechanism>,
}

/// The place where a password is kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Password {
    /// An environment variable.
    Variable(String),
    /// A file.
    File(PathBuf),
}

/// The prefixes of the names that belong to a file's authors. The empty prefix covers everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Owns {
    /// `None` if the file sets no limit.
    pub prefixes: Option<BTreeSet<String>>,
}

impl Owns {
    /// Whether the topic, group or user `name` is within the limit.
    #[must_use]
    pub fn covers(&self, name: &str) -> bool {
        (self.prefixes.as_ref()).is_none_or(|all| all.iter().any(|it| name.starts_with(it)))
    }

    /// Whether all resources to which `acl` applies are within the limit.
    #[must_use]
    pub fn covers_acl(&self, acl: &Acl) -> bool {
        let is_wildcard = acl.pattern_type == PatternType::LITERAL && acl.resource_name == "*";
        let has_names = [
            ResourceType::TOPIC,
            ResourceType::GROUP,
            ResourceType::TRANSACTIONAL_ID,
        ];
        match has_names.contains(&acl.resource_type) && !is_wildcard {
            true => self.covers(&acl.resource_name),
            false => self.covers(""),
        }
    }

    /// Whether all clients to which a quota of `entity` applies are within the limit.
    #[must_use]
    pub fn covers_entity(&self, entity: &QuotaEntity) -> bool {
        let name = |kind| entity.names.get(&kind).map(Option::as_deref);
        let owner = name(EntityType::User).or_else(|| name(EntityType::ClientId));
        self.covers(owner.flatten().unwrap_or_default())
    }
}

/// A part of a cluster that a file can describe.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The defaults of all brokers.
    Brokers,
    /// A topic.
    Topic(String),
    /// A group's settings.
    Group(String),
    /// A user's credentials.
    User(String),
    /// The ACLs of a principal.
    Rights(String),
    /// The quotas of an entity.
    Quota(QuotaEntity),
}

impl Subject {
    /// The resource that has the subject's settings, if it has any.
    #[must_use]
    pub fn resource(&self) -> Option<ConfigResource> {
        match self {
            Self::Brokers => Some(ConfigResource::new(ConfigResource::BROKER, "")),
            Self::Topic(name) => Some(ConfigResource::topic(name)),
            Self::Group(name) => Some(ConfigResource::new(ConfigResource::GROUP, name)),
            Self::User(_) | Self::Rights(_) | Self::Quota(_) => None,
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Brokers => f.write_str("defaults of the brokers"),
            Self::Topic(name) => write!(f, "topic {}", Escaped(name)),
            Self::Group(name) => write!(f, "group {}", Escaped(name)),
            Self::User(name) => write!(f, "user {}", Escaped(name)),
            Self::Rights(principal) => write!(f, "rights of {}", Escaped(principal)),
            Self::Quota(entity) => {
                f.write_str("quotas of")?;
                entity.names.iter().try_for_each(|(kind, name)| {
                    let name = Escaped(name.as_deref().unwrap_or(DEFAULT_ENTITY));
                    write!(f, " {} {name}", kind.name())
                })
            }
        }
    }
}

/// A line of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    file: Arc<str>,
    line: u64,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, line {}", Escaped(&self.file), self.line)
    }
}
