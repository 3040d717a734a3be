//! The content of a schema id, and its hash.

use std::collections::{BTreeMap, BTreeSet};

use md5::{Digest, Md5};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value, json};

use crate::{Format, wire::Guid};

/// The metadata property that holds the version number, if the registration has named one.
pub(super) const VERSION_PROPERTY: &str = "confluent:version";

const RULE_LISTS: [&str; 3] = ["migrationRules", "domainRules", "encodingRules"];

/// A schema as the registry stores it: its text, references, metadata and rules.
#[derive(Debug, PartialEq, Eq)]
pub struct Stored {
    pub(super) format: Format,
    pub(super) text: Box<str>,
    pub(super) references: Vec<Reference>,
    pub(super) extras: Extras,
    pub(super) guid: Guid,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(super) struct Reference {
    pub(super) name: String,
    pub(super) subject: String,
    pub(super) version: i32,
}

/// The parts of a schema that only clients interpret.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Extras {
    pub(super) metadata: Option<Box<Metadata>>,
    pub(super) rules: Option<Box<RuleSet>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Metadata {
    #[serde(
        deserialize_with = "or_empty",
        skip_serializing_if = "BTreeMap::is_empty"
    )]
    tags: BTreeMap<String, BTreeSet<String>>,
    #[serde(deserialize_with = "texts", skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) properties: BTreeMap<String, String>,
    #[serde(
        deserialize_with = "or_empty",
        skip_serializing_if = "BTreeSet::is_empty"
    )]
    sensitive: BTreeSet<String>,
}

/// Rules are kept as given, so that members which this code does not know survive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct RuleSet(Map<String, Value>);

pub(super) fn or_empty<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    input: D,
) -> Result<T, D::Error> {
    Option::deserialize(input).map(Option::unwrap_or_default)
}

/// A map of strings, in which numbers and booleans count as their text.
fn texts<'de, D: Deserializer<'de>>(input: D) -> Result<BTreeMap<String, String>, D::Error> {
    let values: BTreeMap<String, Value> = or_empty(input)?;
    let text = |(key, value)| match value {
        Value::String(text) => Ok((key, text)),
        Value::Number(_) | Value::Bool(_) => Ok((key, value.to_string())),
        _ => Err(serde::de::Error::custom(
            "the value of a property must be a string",
        )),
    };
    values.into_iter().map(text).collect()
}

impl Stored {
    pub(super) fn new(
        format: Format,
        text: String,
        references: Vec<Reference>,
        extras: Extras,
    ) -> Self {
        let mut hash = Md5::new_with_prefix(&text);
        for reference in &references {
            hash.update(&reference.name);
            hash.update(&reference.subject);
            hash.update(reference.version.to_be_bytes());
        }
        if let Some(metadata) = &extras.metadata {
            metadata.hash(&mut hash);
        }
        if let Some(rules) = &extras.rules {
            rules.hash(&mut hash);
        }
        let guid = Guid::new(hash.finalize().into());
        Self {
            format,
            text: text.into(),
            references,
            extras,
            guid,
        }
    }

    /// The schema's language.
    #[must_use]
    pub const fn format(&self) -> Format {
        self.format
    }

    /// The hash of the schema.
    #[must_use]
    pub const fn guid(&self) -> Guid {
        self.guid
    }

    pub(super) fn property(&self, key: &str) -> Option<&String> {
        self.extras.metadata.as_ref()?.properties.get(key)
    }

    /// Adds the members from `schemaType` to `schema`, in Confluent's order.
    pub(super) fn write(&self, object: &mut Value, text: &str) {
        object["schemaType"] = self.format.name().into();
        if !self.references.is_empty() {
            object["references"] = json!(self.references);
        }
        if let Some(metadata) = &self.extras.metadata {
            object["metadata"] = json!(metadata);
        }
        if let Some(rules) = &self.extras.rules {
            object["ruleSet"] = json!(rules);
        }
        object["schema"] = text.into();
    }
}

impl Extras {
    /// Adds `other`, whose entries take precedence.
    pub(super) fn merge(mut self, other: Self) -> Self {
        if let Some(other) = other.metadata {
            let own = self.metadata.get_or_insert_default();
            own.tags.extend(other.tags);
            own.properties.extend(other.properties);
            own.sensitive.extend(other.sensitive);
        }
        if let Some(other) = other.rules {
            self.rules.get_or_insert_default().merge(*other);
        }
        self
    }

    /// Whether a request with these extras means `stored`. It need not repeat the version property.
    pub(super) fn selects(&self, stored: &Stored) -> bool {
        if self.rules.as_deref().map(RuleSet::digest)
            != stored.extras.rules.as_deref().map(RuleSet::digest)
        {
            return false;
        }
        if self.metadata == stored.extras.metadata {
            return true;
        }
        let mut own = self.metadata.clone().unwrap_or_default();
        let Some(version) = stored.property(VERSION_PROPERTY) else {
            return false;
        };
        own.properties
            .entry(VERSION_PROPERTY.to_owned())
            .or_insert_with(|| version.clone());
        Some(own) == stored.extras.metadata
    }
}

impl Metadata {
    fn hash(&self, hash: &mut Md5) {
        hash.update([1]);
        let tags = self
            .tags
            .iter()
            .flat_map(|(path, tags)| [path].into_iter().chain(tags));
        let properties = self.properties.iter().flat_map(|(key, value)| [key, value]);
        tags.chain(properties)
            .chain(&self.sensitive)
            .for_each(|text| hash.update(text));
    }
}

impl RuleSet {
    fn list(&self, name: &str) -> &[Value] {
        self.0
            .get(name)
            .and_then(Value::as_array)
            .map_or(&[], Vec::as_slice)
    }

    pub(super) fn has_type(&self, kind: &str) -> bool {
        RULE_LISTS
            .iter()
            .flat_map(|it| self.list(it))
            .any(|rule| rule["type"] == kind)
    }

    /// Checks that each list holds rules with distinct names, and removes null members and empty lists.
    pub(super) fn check(&mut self) -> Result<(), String> {
        self.0.retain(|_, value| {
            !value.is_null() && value.as_array().is_none_or(|it| !it.is_empty())
        });
        for name in RULE_LISTS {
            let Some(list) = self.0.get_mut(name) else {
                continue;
            };
            let mut names = BTreeSet::new();
            for rule in list
                .as_array_mut()
                .ok_or_else(|| format!("{name} must be a list"))?
            {
                let rule = rule.as_object_mut().ok_or("A rule must be an object")?;
                rule.retain(|_, value| !value.is_null());
                let name = rule
                    .get("name")
                    .and_then(Value::as_str)
                    .filter(|it| !it.is_empty());
                let name = name.ok_or("A rule needs a name")?.to_owned();
                if names.contains(&name) {
                    return Err(format!("Two rules have the name '{name}'"));
                }
                names.insert(name);
            }
        }
        Ok(())
    }

    fn merge(&mut self, other: Self) {
        for (key, value) in other.0 {
            let value = match value {
                Value::Array(added) => {
                    let names: BTreeSet<_> = added.iter().map(|it| it["name"].as_str()).collect();
                    let kept = self
                        .list(&key)
                        .iter()
                        .filter(|it| !names.contains(&it["name"].as_str()));
                    kept.chain(&added).cloned().collect()
                }
                value => value,
            };
            self.0.insert(key, value);
        }
    }

    /// Rules are compared by their hash, since clients spell out different defaults.
    fn digest(&self) -> [u8; 16] {
        let mut hash = Md5::new();
        self.hash(&mut hash);
        hash.finalize().into()
    }

    fn hash(&self, hash: &mut Md5) {
        hash.update([1]);
        for rule in RULE_LISTS.iter().flat_map(|it| self.list(it)) {
            let texts = |keys: &'static [&str]| keys.iter().filter_map(|key| rule[key].as_str());
            let tags = rule["tags"].as_array().into_iter().flatten();
            let tags: BTreeSet<_> = tags.filter_map(Value::as_str).collect();
            let parameters: BTreeMap<_, _> =
                rule["params"].as_object().into_iter().flatten().collect();
            let parameters = parameters
                .into_iter()
                .flat_map(|(key, value)| [key, value.as_str().unwrap_or_default()]);
            texts(&["name", "doc", "kind", "mode", "type"])
                .chain(tags)
                .chain(parameters)
                .chain(texts(&["expr", "onSuccess", "onFailure"]))
                .for_each(|text| hash.update(text));
            hash.update([u8::from(rule["disabled"] == true)]);
        }
        if let Some(place) = self.0.get("enableAt").and_then(Value::as_str) {
            hash.update(place);
        }
    }
}
