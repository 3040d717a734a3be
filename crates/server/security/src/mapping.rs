//! The rules that turn a certificate's subject into a principal's name (`ssl.principal.mapping.rules`, KIP-371).

use std::{fmt, str::FromStr};

use regex::{Captures, Regex};
use thiserror::Error;

/// An ordered list of mapping rules. The first rule that matches decides.
///
/// A rule is `DEFAULT`, which keeps the subject, or `RULE:pattern/replacement/`, optionally followed by `L` or `U` for
/// lower or upper case. The pattern must match the whole subject. It has Java's syntax, without look-around and
/// back references.
///
/// ```
/// let rules: ottla_security::MappingRules = "RULE:^CN=(.*?),OU=Ops$/$1/L, DEFAULT".parse()?;
/// assert_eq!(rules.name_of("CN=Alice,OU=Ops").as_deref(), Some("alice"));
/// assert_eq!(rules.name_of("CN=Bob").as_deref(), Some("CN=Bob"));
/// # Ok::<(), ottla_security::InvalidRule>(())
/// ```
#[derive(Clone, Debug)]
pub struct MappingRules(Vec<Rule>);

/// A mapping rule that cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("Invalid rule: `{rule}`, {reason}")]
pub struct InvalidRule {
    rule: String,
    reason: String,
}

#[derive(Clone, Debug)]
enum Rule {
    Default,
    Replace(Replacement),
}

#[derive(Clone, Debug)]
struct Replacement {
    text: String,
    pattern: Regex,
    /// `pattern`, anchored at both ends.
    whole: Regex,
    parts: Vec<Part>,
    case: Option<fn(&str) -> String>,
}

#[derive(Clone, Debug)]
enum Part {
    Literal(char),
    Group(usize),
}

impl MappingRules {
    /// The name for a subject in the format of RFC 2253. `None` if no rule matches.
    #[must_use]
    pub fn name_of(&self, subject: &str) -> Option<String> {
        self.0.iter().find_map(|rule| match rule {
            Rule::Default => Some(subject.to_owned()),
            Rule::Replace(replacement) => replacement.apply(subject),
        })
    }
}

impl FromStr for MappingRules {
    type Err = InvalidRule;

    fn from_str(text: &str) -> Result<Self, InvalidRule> {
        let mut rules = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            rest = rest.trim_start();
            // A pattern or a replacement may contain commas, so the rule's parts are found first.
            let fields = fields(rest);
            let tail = match fields {
                Some((_, _, tail)) => tail.strip_prefix(['L', 'U']).unwrap_or(tail),
                None => rest.strip_prefix("DEFAULT").unwrap_or(rest),
            };
            let (unmatched, next) = tail.split_once(',').unwrap_or((tail, ""));
            let rule = rest[..rest.len() - tail.len() + unmatched.len()].trim_end();
            let invalid = |reason| InvalidRule {
                rule: rule.to_owned(),
                reason,
            };
            if !unmatched.trim().is_empty() {
                return Err(invalid(format!(
                    "unmatched substring: `{}`",
                    unmatched.trim_end()
                )));
            }
            match fields {
                Some((pattern, replacement, _)) => {
                    rules.push(Rule::Replace(
                        Replacement::new(rule, pattern, replacement).map_err(invalid)?,
                    ));
                }
                None if rule.is_empty() => {}
                None => rules.push(Rule::Default),
            }
            rest = next;
        }
        Ok(Self(rules))
    }
}

impl fmt::Display for MappingRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rules = self.0.iter().map(|rule| match rule {
            Rule::Default => "DEFAULT",
            Rule::Replace(replacement) => &replacement.text,
        });
        f.write_str(&rules.collect::<Vec<_>>().join(","))
    }
}

/// The pattern and the replacement of a `RULE:`, and the text after them.
fn fields(text: &str) -> Option<(&str, &str, &str)> {
    let (pattern, rest) = until_slash(text.strip_prefix("RULE:")?)?;
    let (replacement, rest) = until_slash(rest)?;
    Some((pattern, replacement, rest))
}

/// Splits at the first slash that no backslash escapes.
fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    text.split_once(|char| {
        let is_end = char == '/' && !is_escaped;
        is_escaped = char == '\\' && !is_escaped;
        is_end
    })
}

impl Replacement {
    fn new(rule: &str, pattern: &str, replacement: &str) -> Result<Self, String> {
        let compile = |pattern: &str| {
            Regex::new(pattern).map_err(|error| {
                let text = error.to_string();
                let cause = text.rsplit("error: ").next().unwrap_or_default();
                format!("the pattern cannot be used: {cause}")
            })
        };
        let translated = translate(pattern);
        let pattern = compile(&translated)?;
        Ok(Self {
            text: rule.to_owned(),
            whole: compile(&format!(r"\A(?:{translated})\z"))?,
            parts: parts(replacement, &pattern)?,
            pattern,
            case: match rule.chars().last() {
                Some('L') => Some(str::to_lowercase),
                Some('U') => Some(str::to_uppercase),
                _ => None,
            },
        })
    }

    /// Replaces every match. Unlike `Regex::replace_all`, Java finds an empty match right after another one.
    fn apply(&self, subject: &str) -> Option<String> {
        if !self.whole.is_match(subject) {
            return None;
        }
        let (mut name, mut copied, mut from) = (String::new(), 0, Some(0));
        while let Some(captures) = from.and_then(|from| self.pattern.captures_at(subject, from)) {
            let found = captures.get(0)?;
            name.push_str(&subject[copied..found.start()]);
            self.expand(&captures, &mut name);
            copied = found.end();
            from = if found.is_empty() {
                subject[copied..]
                    .chars()
                    .next()
                    .map(|char| copied + char.len_utf8())
            } else {
                Some(copied)
            };
        }
        name.push_str(&subject[copied..]);
        Some(self.case.map(|change| change(&name)).unwrap_or(name))
    }

    fn expand(&self, captures: &Captures<'_>, name: &mut String) {
        for part in &self.parts {
            match *part {
                Part::Literal(char) => name.push(char),
                Part::Group(index) => {
                    name.push_str(captures.get(index).map_or("", |it| it.as_str()))
                }
            }
        }
    }
}

/// Rewrites the escapes that have another meaning in Java: its classes are ASCII only, and `\Q` quotes up to `\E`.
pub(crate) fn translate(pattern: &str) -> String {
    let mut translated = String::new();
    let mut rest = pattern;
    while let Some((before, after)) = rest.split_once('\\') {
        translated.push_str(before);
        let (escape, after) = after.split_at(after.chars().next().map_or(0, char::len_utf8));
        rest = after;
        match escape {
            "w" => translated.push_str("[[:word:]]"),
            "W" => translated.push_str("[[:^word:]]"),
            "d" => translated.push_str("[[:digit:]]"),
            "D" => translated.push_str("[[:^digit:]]"),
            "s" => translated.push_str("[[:space:]]"),
            "S" => translated.push_str("[[:^space:]]"),
            "<" | ">" => translated.push_str(escape),
            "Q" => {
                let quoted;
                (quoted, rest) = after.split_once("\\E").unwrap_or((after, ""));
                translated.push_str(&regex::escape(quoted));
            }
            _ => translated.extend(["\\", escape]),
        }
    }
    translated + rest
}

/// Parses a replacement. `$` takes as many digits as name a group; a number that names none stays text.
fn parts(replacement: &str, pattern: &Regex) -> Result<Vec<Part>, String> {
    let mut parts = Vec::new();
    let mut chars = replacement.chars().peekable();
    let number = |digit: char| digit.to_digit(10).and_then(|it| usize::try_from(it).ok());
    while let Some(char) = chars.next() {
        let first = chars.peek().copied().and_then(number);
        parts.push(match (char, first) {
            ('\\', _) => Part::Literal(chars.next().unwrap_or(char)),
            ('$', Some(first)) if first < pattern.captures_len() => {
                let mut index = 0;
                while let Some(longer) = chars
                    .peek()
                    .copied()
                    .and_then(number)
                    .map(|it| index * 10 + it)
                    && longer < pattern.captures_len()
                {
                    index = longer;
                    chars.next();
                }
                Part::Group(index)
            }
            ('$', Some(_)) if pattern.captures_len() > 1 => Part::Literal('$'),
            ('$', None) if chars.next_if_eq(&'{').is_some() => {
                let name: String = chars.by_ref().take_while(|char| *char != '}').collect();
                let index = pattern.capture_names().position(|it| it == Some(&name));
                Part::Group(index.ok_or_else(|| format!("the pattern has no group named {name}"))?)
            }
            ('$', _) => return Err("a $ in the replacement refers to no group".to_owned()),
            _ => Part::Literal(char),
        });
    }
    Ok(parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(rules: &str, subject: &str) -> Option<String> {
        rules.parse::<MappingRules>().unwrap().name_of(subject)
    }

    #[test]
    fn patterns_have_the_meaning_of_java() {
        assert_eq!(map(r"RULE:CN=(\w+)/$1/", "CN=Zoë"), None);
        assert_eq!(map(r"RULE:CN=([\w.]+)/$1/U", "CN=a.b").unwrap(), "A.B");
        assert_eq!(map(r"RULE:CN=\Qa.b\E/x/", "CN=a-b"), None);
        assert_eq!(map(r"RULE:CN=(?<id>.*)/\$${id}\//", "CN=a").unwrap(), "$a/");
        assert_eq!(map("RULE:x*/-/", "").unwrap(), "-");
        for rules in [
            "RULE:(?=a)a/x/",
            "RULE:a/$/",
            "RULE:a/$1/",
            "RULE:a)(b/x/",
            "DEFAULTS",
        ] {
            assert!(rules.parse::<MappingRules>().is_err(), "{rules}");
        }
    }
}
