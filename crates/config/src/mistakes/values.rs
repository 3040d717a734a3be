//! Values that fit their key's type, but that Apache Kafka refuses or reads differently, or that cannot be meant.

use std::sync::LazyLock;

use ottla_types::{properties::is_invisible, text::Quoted};
use regex::Regex;

use crate::{
    error::Mistake,
    node::listeners::PROTOCOL_MAP,
    patterns::Patterns,
    schema::{
        key::Key,
        table::{base_name, find},
        value::{Value, split_list},
    },
    terms::Scope,
};

/// The only metrics reporter that every Apache Kafka broker can load.
const JMX_REPORTER: &str = "org.apache.kafka.common.metrics.JmxReporter";

pub(super) fn static_mistake(name: &str, text: &str) -> Option<Mistake> {
    match name {
        "super.users" => super_users(name, text),
        _ => closed_limit(name, text),
    }
}

pub(super) fn dynamic_mistake(scope: Scope, name: &str, text: &str) -> Option<Mistake> {
    let key = find(scope, base_name(name))?;
    invisible_character(name, key, text).or_else(|| match (scope, key.name) {
        (Scope::Broker, "metric.reporters") => reporters(name, text),
        (Scope::Broker, "ssl.engine.factory.class") => engine_factory(name, text),
        (Scope::Broker, PROTOCOL_MAP) => empty_pair(name, text),
        (Scope::Broker, "max.connections.per.ip.overrides") => {
            empty_pair(name, text).or_else(|| hosts(name, text))
        }
        (Scope::Broker, _) => closed_limit(name, text),
        (Scope::ClientMetrics, "match") => patterns(name, text),
        _ => None,
    })
}

/// Whether a character is invisible, and is trimmed from a value by Ottla but not by Java.
fn is_kept_by_java(character: char) -> bool {
    !character.is_ascii() && is_invisible(character)
}

/// The value as Ottla reads it.
pub(crate) fn without_invisible(text: &str) -> String {
    text.replace(is_kept_by_java, "")
}

fn invisible_character(name: &str, key: &Key, text: &str) -> Option<Mistake> {
    let text = text.trim_matches(|character| character <= ' ');
    let found = match key.is_sensitive() {
        // A password may have any character inside.
        true => [text.chars().next(), text.chars().next_back()]
            .into_iter()
            .flatten()
            .find(|end| is_kept_by_java(*end)),
        false => text.chars().find(|character| is_kept_by_java(*character)),
    };
    let code = u32::from(found?);
    Some(Mistake::new(
        name,
        format!(
            "{name} has the invisible character U+{code:04X} in its value, which Apache Kafka cannot read"
        ),
        "Type the value again, without that character.",
    ))
}

/// Whether a broker's setting allows no connection at all.
pub(crate) fn is_closed_limit(name: &str, text: &str) -> bool {
    let key = find(Scope::Broker, base_name(name));
    key.filter(|key| ["max.connections", "max.connection.creation.rate"].contains(&key.name))
        .and_then(|key| key.parse(text).ok())
        .is_some_and(|value| value == Value::Int(0))
}

fn closed_limit(name: &str, text: &str) -> Option<Mistake> {
    is_closed_limit(name, text).then(|| {
        let problem = format!("{name} is 0, which would admit no connection");
        Mistake::new(name, problem, "For no limit, remove the setting.")
    })
}

fn reporters(name: &str, text: &str) -> Option<Mistake> {
    let class = split_list(text.trim())
        .into_iter()
        .find(|class| class != JMX_REPORTER)?;
    Some(Mistake::new(
        name,
        format!(
            "{name} names the class {}, without which Apache Kafka ignores all dynamic settings beside it",
            Quoted(class)
        ),
        "Ottla loads no Java plugins, so remove the setting.",
    ))
}

fn engine_factory(name: &str, text: &str) -> Option<Mistake> {
    (text.trim() != "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory").then(|| {
        let problem = format!("{name} names another class than Apache Kafka's default");
        Mistake::new(
            name,
            problem,
            "Ottla loads no Java plugins, so remove the setting.",
        )
    })
}

/// Apache Kafka accepts empty entries only at the end of a list of pairs.
fn empty_pair(name: &str, text: &str) -> Option<Mistake> {
    let entries =
        split_list(text.trim_end_matches(|character| character == ',' || character <= ' '));
    entries.iter().any(String::is_empty).then(|| {
        Mistake::new(
            name,
            format!("{name} has an empty entry"),
            "Remove the extra comma.",
        )
    })
}

fn hosts(name: &str, text: &str) -> Option<Mistake> {
    let is_allowed =
        |character: char| character.is_ascii_alphanumeric() || "-%._:".contains(character);
    let entries = split_list(text);
    let mut hosts = entries
        .iter()
        .filter_map(|entry| Some(entry.rsplit_once(':')?.0.trim()));
    let host = hosts.find(|host| !host.chars().all(is_allowed))?;
    Some(Mistake::new(
        name,
        format!(
            "{name} has {}, which Apache Kafka does not accept as a host",
            Quoted(host)
        ),
        "Write HOST:COUNT without brackets, and separate the entries with commas.",
    ))
}

fn patterns(name: &str, text: &str) -> Option<Mistake> {
    let is_refused = |item: &String| {
        let pattern = item
            .split_once('=')
            .map_or("", |(_, pattern)| pattern.trim());
        !is_java_pattern(pattern)
    };
    let item = split_list(text.trim()).into_iter().find(is_refused)?;
    Some(Mistake::new(
        name,
        format!("Illegal client matching pattern: {item}"),
        "Correct it, using only the basic syntax of Java's regular expressions.",
    ))
}

/// Whether Java certainly compiles a regular expression. The `regex` crate checks its structure, and a second expression rules
/// out the constructs that only that crate has.
fn is_java_pattern(pattern: &str) -> bool {
    static COMMON_SYNTAX: LazyLock<Regex> = LazyLock::new(|| {
        let escape = r"\\(?:[dDsSwWtnrf[:punct:] ]|[pP]\{(?:Alnum|Alpha|Digit|Lower|Punct|Space|Upper|XDigit|L|Ll|Lu|N)\})";
        let atom =
            format!(r"[^\\(\[|*+?{{]|{escape}|\\[bB]|\\Q[^\\]+\\E|\[(?:[^\\\[\]&]|{escape})+\]");
        let quantifier = r"(?:[*+?]|\{[0-9]{1,9}\})\??";
        let opening = r"\((?:\?(?:[:=!]|[ims]+[:)]|<[A-Za-z][A-Za-z0-9]*>))?";
        Regex::new(&format!(r"^(?:(?:{atom})(?:{quantifier})?|{opening}|\|)*$"))
            .expect("invariant: the tests compile it")
    });
    COMMON_SYNTAX.is_match(pattern) && Patterns::parse(pattern).is_ok()
}

/// An entry that is not one user's principal matches nobody.
fn super_users(name: &str, text: &str) -> Option<Mistake> {
    text.split(';').map(str::trim).find_map(|entry| {
        let (kind, _) = entry.split_once(':')?;
        let correction = if entry.matches("User:").count() > 1 {
            "Write User: once for each user, and separate users with semicolons."
        } else if kind != "User" && kind.trim().eq_ignore_ascii_case("User") {
            "Begin it with exactly User:."
        } else {
            return None;
        };
        let problem = format!(
            "{name} has the entry {}, which matches no user",
            Quoted(entry)
        );
        Some(Mistake::new(name, problem, correction))
    })
}
