//! The settings of a link: the file of `--link-config`.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{ClientConfig, Connector, Notices, host_and_port};
use ottla_config::{
    Properties,
    patterns::{Filter, Patterns},
    references,
};
use ottla_types::{
    extensions::client_ids::LINK_SOURCE,
    system_topics::{DEFAULT_REGISTRY_TOPIC, is_of_users},
    text::Quoted,
};

use crate::Failure;

/// The most bytes of all keys and values together.
const MAX_BYTES: usize = 128 << 10;

/// The settings that describe the target cluster, not the topic's data.
const EXCLUDED_CONFIGS: &str = r"(leader|follower)\.replication\.throttled\.replicas,min\.insync\.replicas,unclean\.leader\.election\.enable";

/// The name of a topic with saved records ends with this text, and this many letters and digits.
pub(crate) const SAVED_SUFFIX: (&str, usize) = (".saved-", 8);

/// The topic whose records were saved in `topic`, if that has such a name.
pub(crate) fn original_of_saved(topic: &str) -> Option<&str> {
    let (original, id) = topic.rsplit_once(SAVED_SUFFIX.0)?;
    (id.len() == SAVED_SUFFIX.1 && id.bytes().all(|it| it.is_ascii_alphanumeric()))
        .then_some(original)
}

/// The checked settings of a link.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The values as they are stored.
    pub(crate) given: BTreeMap<String, String>,
    bootstrap: Vec<(String, u16)>,
    client_id: Option<String>,
    request_timeout: Duration,
    /// `security.protocol`, `ssl.*` and `sasl.*`, with their references.
    pub(crate) security: BTreeMap<String, String>,
    pub(crate) topics: Filter,
    pub(crate) groups: Filter,
    pub(crate) principals: Patterns,
    pub(crate) excluded_configs: [Patterns; 2],
    pub(crate) follows_start: bool,
    pub(crate) bytes_per_second: Option<u64>,
    pub(crate) replication_factor: Option<i16>,
    pub(crate) interval: Duration,
}

/// The values that have not been read.
struct Unread(BTreeMap<String, String>);

impl Unread {
    fn patterns(&mut self, key: &str, default: &str) -> Result<Patterns, Failure> {
        let text = self.0.remove(key);
        Patterns::parse(text.as_deref().unwrap_or(default)).map_err(|it| invalid(key, &it))
    }

    /// Patterns for topics. An exclusion that cannot match would silently copy its topic.
    fn topics(&mut self, key: &str, default: &str) -> Result<Patterns, Failure> {
        let patterns = self.patterns(key, default)?;
        let is_foreign = |it: char| !it.is_ascii_graphic() || "\"'#;".contains(it);
        match patterns.items.iter().find(|it| it.contains(is_foreign)) {
            Some(item) => {
                let advice = "Separate patterns by commas, without quotes or a comment";
                Err(invalid(
                    key,
                    &format!(
                        "{} has a character that no topic has. {advice}",
                        Quoted(item)
                    ),
                ))
            }
            None => Ok(patterns),
        }
    }

    fn number<T: TryFrom<u64>>(&mut self, key: &str, min: u64) -> Result<Option<T>, Failure> {
        let parse = |text: String| {
            let number = text.parse().ok().filter(|it| (min..1 << 40).contains(it));
            let number = number.and_then(|it: u64| T::try_from(it).ok());
            number.ok_or_else(|| invalid(key, &format!("expected a number from {min} on")))
        };
        self.0.remove(key).map(parse).transpose()
    }

    fn millis(&mut self, key: &str, default: u64) -> Result<Duration, Failure> {
        let millis: Option<u32> = self.number(key, 100)?;
        Ok(Duration::from_millis(millis.map_or(default, u64::from)))
    }
}

/// Refuses a pattern such as `pii*`, which is valid, but does not match `pii.users`. Links that have stored one keep running.
fn refuse_globs(key: &str, list: &str) -> Result<(), Failure> {
    if !matches!(key.rsplit('.').next(), Some("include" | "exclude")) {
        return Ok(());
    }
    let is_glob = |item: &&str| {
        !item.contains(['\\', '['])
            && (item.match_indices('*')).any(|(at, _)| !item[..at].ends_with(['.', ')']))
    };
    list.split(',').find(is_glob).map_or(Ok(()), |item| {
        let reason = format!(
            "in {}, the * only repeats the character before it. Patterns are regular expressions, so write .* for any text",
            Quoted(item.trim())
        );
        Err(invalid(key, &reason))
    })
}

fn invalid(key: &str, reason: &str) -> Failure {
    Failure::new(format!("{} is invalid: {reason}.", Quoted(key)))
}

impl Settings {
    /// Checks the contents of a file.
    ///
    /// # Errors
    /// When a key is unknown, a key has two values, a value is invalid, or a secret is given instead of a reference to it.
    pub fn of(properties: &Properties) -> Result<Self, Failure> {
        // A second line replaces the first, although it may look as if it added to a list.
        if let Some((key, ..)) = properties.contradicted().next() {
            let reason = "the file has it more than once. Give it once, and separate the items of a list by commas";
            return Err(invalid(key, reason));
        }
        for (key, value) in properties.iter() {
            refuse_globs(key, value)?;
        }
        let pairs = properties.iter();
        Self::parse(pairs.map(|(k, v)| (k.into(), v.trim().into())).collect())
    }

    pub(crate) fn parse(given: BTreeMap<String, String>) -> Result<Self, Failure> {
        if given.iter().map(|(k, v)| k.len() + v.len()).sum::<usize>() > MAX_BYTES {
            return Err(Failure::new(format!(
                "The settings exceed {MAX_BYTES} bytes."
            )));
        }
        for (key, value) in &given {
            references::check(key, value).map_err(|reason| invalid(key, reason))?;
        }
        let (security, rest) = given.clone().into_iter().partition(|it| is_security(&it.0));
        let mut rest = Unread(rest);
        let settings = Self {
            bootstrap: bootstrap(&rest.0.remove("bootstrap.servers").unwrap_or_default())?,
            client_id: rest.0.remove("client.id"),
            request_timeout: rest.millis("request.timeout.ms", 30_000)?,
            security,
            topics: Filter {
                include: rest.topics("topics.include", ".*")?,
                exclude: rest.topics("topics.exclude", "__.*")?,
            },
            groups: Filter {
                include: rest.patterns("groups.include", ".*")?,
                exclude: rest.patterns("groups.exclude", "")?,
            },
            principals: rest.patterns("acls.include", ".*")?,
            excluded_configs: [
                rest.patterns("config.properties.exclude", "")?,
                Patterns::parse(EXCLUDED_CONFIGS).map_err(Failure::new)?,
            ],
            follows_start: match rest
                .0
                .remove("follow.log.start")
                .map(|it| it.to_lowercase())
                .as_deref()
            {
                None | Some("true") => true,
                Some("false") => false,
                Some(_) => return Err(invalid("follow.log.start", "expected true or false")),
            },
            bytes_per_second: rest.number("max.bytes.per.second", 1024)?,
            replication_factor: rest.number("replication.factor", 1)?,
            interval: rest.millis("sync.interval.ms", 5000)?,
            given,
        };
        match rest.0.keys().next() {
            Some(key) if key.starts_with("config.providers") => Err(invalid(
                key,
                "a link uses the config providers in the target brokers' own configuration",
            )),
            Some(key) => Err(Failure::new(format!(
                "{} is not a setting of a link.",
                Quoted(key)
            ))),
            None => Ok(settings),
        }
    }

    /// Whether the link copies `topic`. The schemas go with any selection of topics, unless they are excluded. Saved records
    /// are copied only by their full name.
    pub(crate) fn selects(&self, topic: &str, registry_topic: &str) -> bool {
        let is_included = match original_of_saved(topic) {
            Some(_) => self.topics.include.items.iter().any(|it| it == topic),
            _ => {
                [registry_topic, DEFAULT_REGISTRY_TOPIC].contains(&topic)
                    || self.topics.include.matches(topic)
            }
        };
        is_included && !self.topics.exclude.matches(topic) && is_of_users(topic)
    }

    /// A client of the source. `security` is [`Self::security`] without references. May read files.
    pub(crate) fn connector(
        &self,
        link: &str,
        security: &BTreeMap<String, String>,
    ) -> Result<Connector, String> {
        // Host names are looked up at each connection: an unknown host is an outage like any other.
        let mut config = ClientConfig::new("127.0.0.1:9092").map_err(|it| it.to_string())?;
        config.bootstrap.clone_from(&self.bootstrap);
        config.client_id =
            (self.client_id.clone()).unwrap_or_else(|| format!("{LINK_SOURCE}{link}"));
        config.request_timeout = self.request_timeout;
        config.api_timeout = self.request_timeout.min(Duration::from_secs(10));
        config.notices = Notices::new(|notice| tracing::debug!("{}", notice.text));
        let pairs = security.iter().map(|(key, value)| (&**key, &**value));
        let connector = Connector::from(config).with_properties(pairs);
        connector.map_err(|error| error.to_string())
    }
}

fn is_security(key: &str) -> bool {
    key == "security.protocol" || references::security_keys().any(|it| it == key)
}

fn bootstrap(list: &str) -> Result<Vec<(String, u16)>, Failure> {
    let address = |text: &str| {
        let (host, port) = host_and_port(text.trim())?;
        Some((host.to_owned(), port.parse().ok()?))
    };
    let addresses: Option<Vec<_>> = list.split(',').map(address).collect();
    addresses.ok_or_else(|| {
        invalid(
            "bootstrap.servers",
            "expected the source's HOST:PORT list, without quotes",
        )
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn parse(lines: &str) -> Result<Settings, Failure> {
        let text = format!("bootstrap.servers=source:9092\n{lines}");
        Settings::of(&Properties::decode(text.as_bytes()).unwrap())
    }

    #[test]
    fn secrets_are_accepted_only_as_references() {
        let module = "sasl.jaas.config=a.ScramLoginModule required username=\"link\"";
        for good in [
            &format!("{module} password=\"${{file:/a:b}}\";"),
            "sasl.jaas.config=${env:JAAS}",
            "sasl.jaas.config=a.Krb5LoginModule required useKeyTab=true keyTab=\"/a\";",
            "ssl.keystore.password=${env:A}\nssl.keystore.location=/a",
        ] {
            assert!(parse(good).is_ok(), "{good}");
        }
        for bad in [
            &format!("{module} password=\"hunter2\";"),
            &format!("{module} password = hunter2;"),
            &format!("{module} password=\"hunter2${{env:A}}\";"),
            "sasl.jaas.config=a.B required clientSecret='hunter2' scope=\"${env:A}\";",
            "sasl.jaas.config=hunter2",
            "sasl.jaas.config=a.B required passwd=hunter2;",
            "sasl.jaas.config=a.B required oauth.client.assertion=\"hunter2\";",
            "sasl.jaas.config=a.B required /* password=hunter2 */ username=a;",
            "sasl.oauthbearer.client.credentials.client.secret=hunter2",
            "ssl.keystore.key=hunter2",
            "sasl.mechanism=${file:/a:hunter2}",
        ] {
            let error = parse(bad).unwrap_err().to_string();
            assert!(!error.contains("hunter2"), "{error}");
        }
    }

    #[test]
    fn a_wrong_setting_is_named() {
        for line in [
            "topics=a",
            "topics.exclude=a.*,pii*",
            "groups.include=shop-*",
            "topics.exclude=a # private",
            "topics.exclude=\"a\"",
            "sasl.username=a",
            "topics.include=(",
            "max.bytes.per.second=0",
            "replication.factor=40000",
            "follow.log.start=no",
            "config.providers=file",
            "bootstrap.servers=source",
            "topics.exclude=a\ntopics.exclude=b",
        ] {
            let key = line.split('=').next().unwrap();
            assert!(parse(line).unwrap_err().to_string().contains(key), "{line}");
        }
    }

    #[test]
    fn the_schemas_are_selected_and_system_topics_are_not() {
        let selects = |lines, topic| parse(lines).unwrap().selects(topic, "_schemas");
        assert!(selects("topics.include=a", "_schemas") && !selects("topics.include=a", "b"));
        assert!(!selects("topics.exclude=_schemas", "_schemas"));
        assert!(!selects("topics.exclude=", "__consumer_offsets"));
        assert!(!selects("topics.exclude=", "__ottla_mirrors"));
        assert!(!selects("", "a.saved-AbCd1234") && selects("", "a.saved-items"));
    }
}
