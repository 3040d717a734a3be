//! The keys of the file. All values are read as text, so that YAML's rules convert none of them.

use std::{fmt, marker::PhantomData};

use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, Visitor},
};
use serde_saphyr::Spanned;

pub(super) type Text = Spanned<String>;
pub(super) type List = Option<Vec<Text>>;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Document {
    pub(super) owns: List,
    pub(super) brokers: Option<Spanned<Configured>>,
    pub(super) topics: Option<Entries<Option<Topic>>>,
    pub(super) groups: Option<Entries<Option<Configured>>>,
    pub(super) users: Option<Entries<Option<User>>>,
    pub(super) acls: Option<Vec<Rule>>,
    pub(super) quotas: Option<Vec<Spanned<Quota>>>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Topic {
    pub(super) partitions: Option<Text>,
    pub(super) replicas: Option<Text>,
    pub(super) config: Option<Entries<String>>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Configured {
    pub(super) config: Option<Entries<String>>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct User {
    pub(super) password: Option<Spanned<Password>>,
    pub(super) mechanisms: List,
    pub(super) produce: List,
    pub(super) consume: Option<Consume>,
    pub(super) transactions: List,
    pub(super) quotas: Option<Entries<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Password {
    pub(super) env: Option<String>,
    pub(super) file: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Consume {
    pub(super) topics: List,
    pub(super) groups: List,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Rule {
    pub(super) principal: Text,
    pub(super) resource: Text,
    pub(super) name: Option<Text>,
    #[serde(default, deserialize_with = "required")]
    pub(super) pattern: Option<Text>,
    pub(super) operations: Vec<Text>,
    #[serde(default, deserialize_with = "required")]
    pub(super) permission: Option<Text>,
    #[serde(default, deserialize_with = "required")]
    pub(super) host: Option<Text>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Quota {
    #[serde(default, deserialize_with = "required")]
    pub(super) user: Option<Text>,
    #[serde(default, deserialize_with = "required")]
    pub(super) client_id: Option<Text>,
    #[serde(default, deserialize_with = "required")]
    pub(super) ip: Option<Text>,
    pub(super) limits: Entries<String>,
}

/// Refuses a key without a value. For a key that narrows an entry, its default would apply the entry to more clients.
fn required<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Text>, D::Error> {
    Text::deserialize(deserializer).map(Some)
}

/// A mapping whose keys know their lines.
pub(super) struct Entries<V> {
    pub(super) all: Vec<(Text, V)>,
}

impl<'de, V: Deserialize<'de>> Deserialize<'de> for Entries<V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(EntriesVisitor(PhantomData))
    }
}

struct EntriesVisitor<V>(PhantomData<V>);

impl<'de, V: Deserialize<'de>> Visitor<'de> for EntriesVisitor<V> {
    type Value = Entries<V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a mapping")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut all = Vec::new();
        while let Some(entry) = map.next_entry()? {
            all.push(entry);
        }
        Ok(Entries { all })
    }
}
