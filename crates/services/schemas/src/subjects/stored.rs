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
    #[serde(default, deserialize_with = "number")]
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

/// A number, which may be written as a string. Null is 0.
pub(super) fn number<'de, D: Deserializer<'de>>(input: D) -> Result<i32, D::Error> {
    match Value::deserialize(input)? {
        Value::String(text) => text.parse().map_err(serde::de::Error::custom),
        value => or_empty(value).map_err(serde::de::Error::custom),
    }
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
            hash.update([1]);
            rules.parts().iter().for_each(|it| hash.update(it.1));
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

    /// Rules are compared by their parts, since clients spell out different defaults.
    pub(super) fn has_rules_of(&self, other: &Self) -> bool {
        self.rules.as_deref().map(RuleSet::parts) == other.rules.as_deref().map(RuleSet::parts)
    }

    /// Whether a request with these extras means `stored`. It need not repeat the version property.
    pub(super) fn selects(&self, stored: &Stored) -> bool {
        if !self.has_rules_of(&stored.extras) {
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

    /// Checks that each list holds well-formed rules with distinct names, and removes null members and empty lists.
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
                for (key, value) in &mut *rule {
                    check_member(key, value)
                        .ok_or_else(|| format!("A rule has an invalid {key}"))?;
                }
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

    /// The texts that the GUID covers, in its order, each with the name of its member.
    fn parts(&self) -> Vec<(&'static str, &str)> {
        let mut parts = Vec::new();
        for list in RULE_LISTS {
            for rule in self.list(list) {
                let text = |key| Some((key, rule[key].as_str().filter(|it| !it.is_empty())?));
                parts.push((list, ""));
                parts.extend(
                    ["name", "doc", "kind", "mode", "type"]
                        .into_iter()
                        .filter_map(text),
                );
                let tags = rule["tags"].as_array().into_iter().flatten();
                let tags: BTreeSet<_> = tags.filter_map(Value::as_str).collect();
                parts.extend(tags.into_iter().map(|it| ("tags", it)));
                let parameters = rule["params"].as_object().into_iter().flatten();
                for (key, value) in parameters.collect::<BTreeMap<_, _>>() {
                    let texts = [key, value.as_str().unwrap_or_default()];
                    parts.extend(texts.map(|it| ("params", it)));
                }
                parts.extend(
                    ["expr", "onSuccess", "onFailure"]
                        .into_iter()
                        .filter_map(text),
                );
                let flag = if rule["disabled"] == true {
                    "\x01"
                } else {
                    "\0"
                };
                parts.push(("disabled", flag));
            }
        }
        let place = self.0.get("enableAt").and_then(Value::as_str);
        parts.extend(place.map(|it| ("enableAt", it)));
        parts
    }
}

/// Checks the type of a rule's member, and converts its parameters to strings.
fn check_member(key: &str, value: &mut Value) -> Option<()> {
    const MODES: [&str; 6] = [
        "UPGRADE",
        "DOWNGRADE",
        "UPDOWN",
        "WRITE",
        "READ",
        "WRITEREAD",
    ];
    let is_valid = match key {
        "name" | "doc" | "type" | "expr" | "onSuccess" | "onFailure" => value.is_string(),
        "kind" => matches!(value.as_str()?, "TRANSFORM" | "CONDITION"),
        "mode" => MODES.contains(&value.as_str()?),
        "tags" => value.as_array()?.iter().all(Value::is_string),
        "disabled" => value.is_boolean(),
        "params" => {
            *value = json!(texts(&*value).ok()?);
            true
        }
        _ => true,
    };
    is_valid.then_some(())
}
