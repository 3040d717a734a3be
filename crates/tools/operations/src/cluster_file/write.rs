//! Prints a state as a file, sorted and in the shortest form.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::{
    acls::{Acl, AclOperation, CLUSTER_NAME, PatternType, Permission, ResourceType},
    quotas::{EntityType, QuotaEntity},
};
use serde_json::{Map, Value, json};

use super::{
    ClusterFile, DEFAULT_ENTITY, Limits, Password, Settings, Subject, User,
    rights::{self, Role},
    with_unit,
};

type Object = Map<String, Value>;

/// The patterns of one user's short forms.
type Roles = BTreeMap<Role, BTreeSet<String>>;

impl ClusterFile {
    /// The text of a file that describes this state.
    ///
    /// # Errors
    /// If the YAML library cannot write a value.
    pub fn to_yaml(&self) -> Result<String, serde_saphyr::ser::Error> {
        let mut document = Object::new();
        if let Some(prefixes) = &self.owns.prefixes {
            let entries = prefixes
                .iter()
                .map(|it| if it.is_empty() { "*" } else { it });
            document.insert("owns".to_owned(), entries.collect());
        }
        if let Some(settings) = &self.brokers {
            let body = configured(Object::new(), &Subject::Brokers, settings);
            document.insert("brokers".to_owned(), body);
        }
        if let Some(topics) = &self.topics {
            let topics = topics.iter().map(|(name, topic)| {
                let counts = object([
                    ("partitions", json!(topic.partitions)),
                    ("replicas", json!(topic.replicas)),
                ]);
                let subject = Subject::Topic(name.clone());
                (name, configured(counts, &subject, &topic.config))
            });
            document.insert("topics".to_owned(), topics.collect());
        }
        if let Some(groups) = &self.groups {
            let groups = groups.iter().map(|(name, settings)| {
                let subject = Subject::Group(name.clone());
                (name, configured(Object::new(), &subject, settings))
            });
            document.insert("groups".to_owned(), groups.collect());
        }
        self.add_clients(&mut document);
        let options = serde_saphyr::ser_options! { prefer_block_scalars: false };
        serde_saphyr::to_string_with_options(&document, options)
    }

    /// Adds the sections `users`, `acls` and `quotas`. The last two hold only the entries that `users` cannot.
    fn add_clients(&self, document: &mut Object) {
        let mut acls = self.acls.clone().unwrap_or_default();
        let mut quotas = self.quotas.clone();
        if let Some(users) = &self.users {
            let roles = take_roles(&mut acls);
            let names = BTreeSet::from_iter(users.keys().chain(roles.keys()));
            let users = names.into_iter().map(|name| {
                let entity = QuotaEntity::named(EntityType::User, name);
                let limits = quotas.remove(&entity).map(|it| limits(entity, &it));
                (name, user(users.get(name), roles.get(name), limits))
            });
            document.insert("users".to_owned(), users.collect());
        }
        if self.acls.is_some() {
            document.insert("acls".to_owned(), rules(acls));
        }
        if self.has_quota_section || !quotas.is_empty() {
            let entries = quotas.into_iter().map(|(entity, values)| {
                let names = entity.names.iter();
                let mut entry = object(names.map(|(kind, name)| {
                    (
                        kind.name(),
                        json!(name.as_deref().unwrap_or(DEFAULT_ENTITY)),
                    )
                }));
                entry.insert("limits".to_owned(), limits(entity, &values));
                entry
            });
            document.insert("quotas".to_owned(), entries.collect());
        }
    }
}

/// An object without the entries that are null.
fn object<'a>(entries: impl IntoIterator<Item = (&'a str, Value)>) -> Object {
    let given = entries.into_iter().filter(|(_, value)| !value.is_null());
    given.map(|(key, value)| (key.to_owned(), value)).collect()
}

/// A value that is written without quotes where that keeps its text.
fn scalar(text: String) -> Value {
    match serde_json::from_str(&text) {
        Ok(value @ (Value::Number(_) | Value::Bool(_))) if value.to_string().eq(&text) => value,
        _ => Value::String(text),
    }
}

fn configured(mut body: Object, subject: &Subject, settings: &Settings) -> Value {
    if !settings.is_empty() {
        let values = settings.iter();
        let values = values.map(|(key, text)| (key, scalar(with_unit(subject, key, text))));
        body.insert("config".to_owned(), values.collect());
    }
    body.into()
}

fn limits(entity: QuotaEntity, limits: &Limits) -> Value {
    let subject = Subject::Quota(entity);
    let text = |key: &str, value: &f64| with_unit(&subject, key, &value.to_string());
    (limits
        .iter()
        .map(|(key, value)| (key, scalar(text(key, value)))))
    .collect()
}

fn user(login: Option<&User>, roles: Option<&Roles>, limits: Option<Value>) -> Object {
    let patterns = |role| json!(roles.and_then(|it| it.get(&role)));
    let password = match login.and_then(|it| it.password.as_ref()) {
        Some(Password::Variable(name)) => json!({"env": name}),
        Some(Password::File(path)) => json!({"file": path.to_string_lossy()}),
        None => Value::Null,
    };
    let mechanisms = login.map(|it| &it.mechanisms).filter(|it| !it.is_empty());
    let mechanisms = mechanisms.map(|all| Vec::from_iter(all.iter().map(|it| it.mechanism_name())));
    let consume = object([
        ("topics", patterns(Role::ConsumeTopics)),
        ("groups", patterns(Role::ConsumeGroups)),
    ]);
    object([
        ("password", password),
        ("mechanisms", json!(mechanisms)),
        ("produce", patterns(Role::Produce)),
        ("consume", json!(Some(consume).filter(|it| !it.is_empty()))),
        ("transactions", patterns(Role::Transactions)),
        ("quotas", json!(limits)),
    ])
}

/// Returns the ACLs that only the section `acls` can describe.
#[must_use]
pub fn beyond_short_forms(mut acls: BTreeSet<Acl>) -> BTreeSet<Acl> {
    take_roles(&mut acls);
    acls
}

/// Removes the ACLs that short forms stand for, and returns those forms by user.
fn take_roles(acls: &mut BTreeSet<Acl>) -> BTreeMap<String, Roles> {
    let mut users: BTreeMap<String, Roles> = BTreeMap::new();
    let mut expressed = BTreeSet::new();
    for acl in acls.iter() {
        let name = acl.principal.strip_prefix("User:");
        let Some(name) = name.filter(|it| !matches!(*it, "" | "*")) else {
            continue;
        };
        let pattern = rights::pattern(acl);
        for role in Role::ALL {
            let granted = role.acls(&acl.principal, &pattern);
            if granted.first() == Some(acl) && granted.iter().all(|it| acls.contains(it)) {
                let roles = users.entry(name.to_owned()).or_default();
                roles.entry(role).or_default().insert(pattern.clone());
                expressed.extend(granted);
            }
        }
    }
    acls.retain(|it| !expressed.contains(it));
    users
}

/// The entries of the section `acls`. ACLs that differ only in their operation share an entry.
fn rules(acls: BTreeSet<Acl>) -> Value {
    let mut entries: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for mut acl in acls {
        let operation = std::mem::replace(&mut acl.operation, AclOperation::ALL);
        let entry = entries.entry((acl.principal.clone(), acl)).or_default();
        entry.push(rights::operation_name(operation));
    }
    let rule = |((principal, acl), operations): ((String, Acl), Vec<String>)| {
        let is_cluster =
            acl.resource_type == ResourceType::CLUSTER && acl.resource_name == CLUSTER_NAME;
        let unless = |is_default: bool, text: String| json!((!is_default).then_some(text));
        let is_literal = acl.pattern_type == PatternType::LITERAL;
        let is_allow = acl.permission == Permission::ALLOW;
        object([
            ("principal", json!(principal)),
            ("resource", json!(rights::word(acl.resource_type))),
            ("name", unless(is_cluster, acl.resource_name)),
            (
                "pattern",
                unless(is_literal, rights::word(acl.pattern_type)),
            ),
            ("operations", json!(operations)),
            ("permission", unless(is_allow, rights::word(acl.permission))),
            ("host", unless(acl.host == "*", acl.host)),
        ])
    };
    entries.into_iter().map(rule).collect()
}
