//! Reads a file, and adds it to those that were read before.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    path::Path,
    str::FromStr,
    sync::Arc,
};

use ottla_client::admin::{
    acls::{Acl, AclOperation, CLUSTER_NAME, PatternType, Permission, ResourceType},
    credentials::ScramMechanism,
    quotas::{EntityType, QuotaEntity},
};
use ottla_types::text::{Escaped, Quoted, joined};
use ottla_types::units;
use serde_saphyr::{Spanned, UserMessageFormatter};

use super::{
    ClusterFile, DEFAULT_ENTITY, Limits, Password, Place, Settings, Subject, Topic, User,
    rights::{self, Role},
    settings,
    syntax::{self, Document, Entries, Text},
};

/// The size of the largest file.
pub const MAX_BYTES: usize = 16 << 20;
pub(super) const MAX_DEPTH: usize = 16;
/// The most keys and values of a file, with its aliases expanded.
const MAX_NODES: usize = 1_000_000;
/// The most ACLs of all files, with their short forms expanded.
const MAX_ACLS: usize = 250_000;
/// The longest string of the protocol.
const MAX_NAME_BYTES: usize = 32_767;

const PASSWORD_FORMS: &str = "A password is either {env: NAME}, without a $, or {file: PATH}.";

/// A mistake in a file. The text names the file, and the line if there is one.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Mistake(String);

type Result<T> = std::result::Result<T, Mistake>;

impl ClusterFile {
    /// Adds the file `path`, whose content is `text`. Password files are relative to `path`.
    ///
    /// # Errors
    /// If the file has a mistake, exceeds a limit, describes nothing, or describes a subject for the second time.
    pub fn read(&mut self, path: &str, text: &str) -> Result<()> {
        let document = parse(text).map_err(|it| Mistake(format!("{}: {it}", Escaped(path))))?;
        let mut reader = Reader {
            state: self,
            file: path.into(),
        };
        reader.document(document)
    }
}

fn parse(text: &str) -> Result<Document> {
    if text.len() > MAX_BYTES {
        let limit = MAX_BYTES >> 20;
        return Err(Mistake(format!(
            "The file is larger than the limit of {limit} MiB."
        )));
    }
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_depth: MAX_DEPTH,
            max_nodes: MAX_NODES,
            max_events: 2 * MAX_NODES,
            max_aliases: MAX_NODES,
            max_merge_keys: MAX_NODES,
            enforce_alias_anchor_ratio: false,
        },
        reject_unsupported_tags: true,
        // A snippet could show a password that was put into the file by mistake.
        with_snippet: false,
    };
    let document = serde_saphyr::from_str_with_options::<Option<Document>>(text, options)
        .map_err(|error| explain(&error, text))?;
    match document.unwrap_or_default() {
        Document {
            owns: None,
            brokers: None,
            topics: None,
            groups: None,
            users: None,
            acls: None,
            quotas: None,
        } => Err(Mistake(
            "The file describes nothing. `ottla export` prints an example.".to_owned(),
        )),
        document => Ok(document),
    }
}

/// Words an error of the YAML library for people, without the text of a line that may have a password.
fn explain(error: &serde_saphyr::Error, text: &str) -> Mistake {
    let number = error.location().map_or(0, |it| it.line());
    let line = (1..).zip(text.lines()).find(|(it, _)| *it == number);
    let line = line.map_or("", |(_, line)| line);
    let expected = match error.original_error() {
        serde_saphyr::Error::Unexpected { expected, .. } => *expected,
        _ => "",
    };
    let advice = match expected {
        _ if line.contains("password:") => {
            return Mistake(format!(
                "There is a mistake in line {number}. {PASSWORD_FORMS}"
            ));
        }
        _ if line.contains(|it: char| it.is_whitespace() && it != ' ') => {
            " The line has a tab or an unusual space."
        }
        "mapping start" => " Keys with values belong there, as in {name: value}.",
        "sequence start" => " A list belongs there, as in [a, b].",
        "string scalar" => {
            " One value belongs there. Put a list of a setting in quotes, as in \"compact,delete\"."
        }
        _ if line.contains('*') => " Put a name that begins with * in quotes.",
        _ => "",
    };
    Mistake(format!(
        "{}.{advice}",
        Escaped(error.render_with_formatter(&UserMessageFormatter))
    ))
}

struct Reader<'a> {
    state: &'a mut ClusterFile,
    file: Arc<str>,
}

impl Reader<'_> {
    fn document(&mut self, document: Document) -> Result<()> {
        if let Some(prefixes) = &document.owns {
            let prefixes: Result<Vec<_>> = prefixes.iter().map(|it| self.prefix(it)).collect();
            let all = self.state.owns.prefixes.get_or_insert_default();
            all.extend(prefixes?);
        }
        if let Some(brokers) = document.brokers {
            self.claim(&Subject::Brokers, &brokers)?;
            self.state.brokers = Some(self.settings(&Subject::Brokers, brokers.value.config)?);
        }
        if let Some(topics) = document.topics {
            let topics = self.entries(topics, Self::topic)?;
            self.state.topics.get_or_insert_default().extend(topics);
        }
        if let Some(groups) = document.groups {
            let groups = self.entries(groups, |reader, name, group| {
                let subject = Subject::Group(name.value.clone());
                reader.claim(&subject, name)?;
                reader.settings(&subject, group.config)
            })?;
            self.state.groups.get_or_insert_default().extend(groups);
        }
        if let Some(users) = document.users {
            self.state.acls.get_or_insert_default();
            let users = self.entries(users, Self::user)?;
            self.state.users.get_or_insert_default().extend(users);
        }
        if let Some(rules) = &document.acls {
            self.state.has_acl_section = true;
            self.state.acls.get_or_insert_default();
            rules.iter().try_for_each(|it| self.rule(it))?;
        }
        self.state.has_quota_section |= document.quotas.is_some();
        (document.quotas.into_iter().flatten()).try_for_each(|it| self.quota(it))
    }

    fn entries<D: Default, T>(
        &mut self,
        entries: Entries<Option<D>>,
        read: impl Fn(&mut Self, &Text, D) -> Result<T>,
    ) -> Result<BTreeMap<String, T>> {
        let entry = |(name, body): (Text, Option<D>)| {
            if name.value.is_empty() || name.value.len() > MAX_NAME_BYTES {
                return Err(self.mistake(&name, format!("A name has 1 to {MAX_NAME_BYTES} bytes.")));
            }
            let value = read(self, &name, body.unwrap_or_default())?;
            Ok((name.value, value))
        };
        entries.all.into_iter().map(entry).collect()
    }

    fn place<T>(&self, at: &Spanned<T>) -> Place {
        Place {
            file: Arc::clone(&self.file),
            line: at.referenced.line(),
        }
    }

    fn mistake<T>(&self, at: &Spanned<T>, reason: impl Display) -> Mistake {
        Mistake(format!("{}: {reason}", self.place(at)))
    }

    /// Records the place of a subject's setting, and refuses a second one.
    fn record<T>(&mut self, subject: &Subject, key: &str, at: &Spanned<T>) -> Result<()> {
        let place = self.place(at);
        let places = self.state.places.entry(subject.clone()).or_default();
        match places.insert(key.to_owned(), place) {
            Some(first) => Err(self.mistake(
                at,
                format!("This repeats the entry for the {subject} in {first}."),
            )),
            None => Ok(()),
        }
    }

    fn claim<T>(&mut self, subject: &Subject, at: &Spanned<T>) -> Result<()> {
        self.record(subject, "", at)
    }

    fn prefix(&self, text: &Text) -> Result<String> {
        let prefix = text.value.strip_suffix('*').unwrap_or(&text.value);
        if text.value.is_empty() || prefix.contains(['*', ' ']) {
            let reason =
                r#"An entry of `owns` is one prefix, such as shop., or "*" for everything."#;
            return Err(self.mistake(text, reason));
        }
        Ok(prefix.to_owned())
    }

    fn topic(&mut self, name: &Text, topic: syntax::Topic) -> Result<Topic> {
        let subject = Subject::Topic(name.value.clone());
        self.claim(&subject, name)?;
        Ok(Topic {
            partitions: topic.partitions.map(|it| self.count(&it)).transpose()?,
            replicas: topic.replicas.map(|it| self.count(&it)).transpose()?,
            config: self.settings(&subject, topic.config)?,
        })
    }

    fn count<N: FromStr + PartialOrd + Default>(&self, text: &Text) -> Result<N> {
        match text.value.parse() {
            Ok(count) if count > N::default() => Ok(count),
            _ => Err(self.mistake(
                text,
                format!(
                    "{} is not a valid count. Write a whole number from 1.",
                    Quoted(&text.value)
                ),
            )),
        }
    }

    fn settings(&mut self, subject: &Subject, config: Option<Entries<String>>) -> Result<Settings> {
        let setting = |(key, text): (Text, String)| {
            let value = settings::checked(subject, &key.value, &text);
            let value = value.map_err(|it| self.mistake(&key, it))?;
            self.record(subject, &key.value, &key)?;
            Ok((key.value, value))
        };
        config
            .into_iter()
            .flat_map(|it| it.all)
            .map(setting)
            .collect()
    }

    fn user(&mut self, name: &Text, user: syntax::User) -> Result<User> {
        self.claim(&Subject::User(name.value.clone()), name)?;
        let principal = format!("User:{}", name.value);
        let consume = user.consume.unwrap_or_default();
        for (role, patterns) in [
            (Role::Produce, user.produce),
            (Role::ConsumeTopics, consume.topics),
            (Role::ConsumeGroups, consume.groups),
            (Role::Transactions, user.transactions),
        ] {
            for pattern in patterns.iter().flatten() {
                self.grant(role.acls(&principal, &pattern.value), pattern)?;
            }
        }
        if let Some(limits) = user.quotas {
            let entity = QuotaEntity::named(EntityType::User, &name.value);
            self.limits(entity, limits, name)?;
        }
        let mut mechanisms = BTreeSet::new();
        for text in user.mechanisms.iter().flatten() {
            if user.password.is_none() {
                return Err(self.mistake(text, "`mechanisms` needs a `password`."));
            }
            let all = [ScramMechanism::Sha256, ScramMechanism::Sha512];
            mechanisms.insert(self.choice(text, &all, |it| it.mechanism_name().to_owned())?);
        }
        Ok(User {
            password: user.password.map(|it| self.password(&it)).transpose()?,
            mechanisms,
        })
    }

    fn password(&self, source: &Spanned<syntax::Password>) -> Result<Password> {
        let is_variable = |name: &str| {
            !name.is_empty() && (name.bytes()).all(|it| it.is_ascii_alphanumeric() || it == b'_')
        };
        match (&source.value.env, &source.value.file) {
            (Some(name), None) if is_variable(name) => Ok(Password::Variable(name.clone())),
            (None, Some(path)) => Ok(Password::File(
                Path::new(&*self.file).with_file_name("").join(path),
            )),
            _ => Err(self.mistake(source, PASSWORD_FORMS)),
        }
    }

    /// The one of `all` whose name is `text`, in any case and with any separators.
    fn choice<T: Copy>(&self, text: &Text, all: &[T], name: impl Fn(T) -> String) -> Result<T> {
        let letters = |text: &str| text.replace(['-', '_'], "").to_ascii_lowercase();
        let wanted = letters(&text.value);
        let found = all.iter().find(|it| letters(&name(**it)) == wanted);
        found.copied().ok_or_else(|| {
            let names = joined(all.iter().copied().map(&name));
            self.mistake(
                text,
                format!("{} is not one of {names}.", Quoted(&text.value)),
            )
        })
    }

    fn rule(&mut self, rule: &syntax::Rule) -> Result<()> {
        let resource = self.choice(&rule.resource, &rights::RESOURCES, rights::word)?;
        let name = match &rule.name {
            Some(name) => &name.value,
            None if resource == ResourceType::CLUSTER => CLUSTER_NAME,
            None => return Err(self.mistake(&rule.resource, "The resource needs a `name`.")),
        };
        let patterns = [PatternType::LITERAL, PatternType::PREFIXED];
        let pattern = match &rule.pattern {
            Some(text) => self.choice(text, &patterns, rights::word)?,
            None => PatternType::LITERAL,
        };
        let permission = match &rule.permission {
            Some(text) => {
                self.choice(text, &[Permission::ALLOW, Permission::DENY], rights::word)?
            }
            None => Permission::ALLOW,
        };
        if rule.operations.is_empty() {
            return Err(self.mistake(&rule.principal, "The entry has no operations."));
        }
        let known = (AclOperation::ALL.0..=i8::MAX).map(AclOperation);
        let known = Vec::from_iter(known.take_while(|it| it.name().is_some()));
        let host = rule.host.as_ref().map_or("*", |it| &it.value);
        let acls = rule.operations.iter().map(|text| {
            Ok(Acl::new(
                (resource, name, pattern),
                (&rule.principal.value, host),
                self.choice(text, &known, rights::operation_name)?,
                permission,
            ))
        });
        self.grant(acls.collect::<Result<_>>()?, &rule.principal)
    }

    fn grant(&mut self, acls: Vec<Acl>, at: &Text) -> Result<()> {
        for acl in acls {
            acl.validate().map_err(|it| self.mistake(at, Escaped(it)))?;
            let place = self.place(at);
            let subject = Subject::Rights(acl.principal.clone());
            let places = self.state.places.entry(subject).or_default();
            places.entry(String::new()).or_insert_with(|| place.clone());
            places.entry(acl.resource_name.clone()).or_insert(place);
            let all = self.state.acls.get_or_insert_default();
            all.insert(acl);
            if all.len() > MAX_ACLS {
                return Err(self.mistake(at, format!("The files have more than {MAX_ACLS} ACLs.")));
            }
        }
        Ok(())
    }

    fn quota(&mut self, quota: Spanned<syntax::Quota>) -> Result<()> {
        let at = Spanned::new((), quota.referenced, quota.defined);
        let mut entity = QuotaEntity::default();
        for (kind, name) in [
            (EntityType::User, quota.value.user),
            (EntityType::ClientId, quota.value.client_id),
            (EntityType::Ip, quota.value.ip),
        ] {
            if let Some(name) = name {
                entity = entity.and(kind, Some(name.value).filter(|it| it != DEFAULT_ENTITY));
            }
        }
        if entity.names.is_empty() {
            return Err(self.mistake(&at, "The entry needs a `user`, a `client-id` or an `ip`."));
        }
        self.limits(entity, quota.value.limits, &at)
    }

    fn limits<T>(
        &mut self,
        entity: QuotaEntity,
        entries: Entries<String>,
        at: &Spanned<T>,
    ) -> Result<()> {
        let subject = Subject::Quota(entity.clone());
        self.claim(&subject, at)?;
        let mut limits = Limits::new();
        for (key, text) in entries.all {
            let number = units::convert(&key.value, &text).map(|it| it.to_string());
            let value = match number.as_deref().unwrap_or(&text).parse::<f64>() {
                Ok(value) if value.is_finite() => value,
                _ => {
                    let reason = "is neither a number nor a rate such as 10MiB.";
                    return Err(self.mistake(&key, format!("{} {reason}", Quoted(text))));
                }
            };
            self.record(&subject, &key.value, &key)?;
            limits.insert(key.value, value);
        }
        self.state.quotas.insert(entity, limits);
        Ok(())
    }
}
