//! `sasl.kerberos.principal.to.local.rules`: the user name of a Kerberos principal.

use regex::{Captures, Regex};

/// Rules that turn a Kerberos principal into a user name. The first that applies decides.
///
/// A rule is `DEFAULT`, which takes the first component of a principal of the default realm, or
/// `RULE:[n:format](pattern)s/from/to/g/L`. That applies to principals with `n` components. In `format`, `$0` is the
/// realm, and `$1` and `$2` are the components. All after the bracket is optional.
#[derive(Debug)]
pub struct NameRules {
    default_realm: String,
    /// Each rule with its text. `None` is `DEFAULT`.
    rules: Vec<(String, Option<Rule>)>,
}

#[derive(Debug)]
struct Rule {
    components: usize,
    format: String,
    pattern: Option<Regex>,
    substitution: Option<Substitution>,
    change_case: Option<fn(&str) -> String>,
}

#[derive(Debug)]
struct Substitution {
    from: Regex,
    to: String,
    is_global: bool,
}

impl NameRules {
    /// Parses a comma-separated list of rules. The error is a message about the first invalid one.
    pub fn parse(rules: &str, default_realm: &str) -> Result<Self, String> {
        let texts = rules.split(',').map(str::trim).filter(|it| !it.is_empty());
        let rules = texts.map(|text| {
            let rule = match text {
                "DEFAULT" => None,
                _ => Some(Rule::parse(text).ok_or_else(|| format!("Invalid rule: {text}"))?),
            };
            Ok((text.to_owned(), rule))
        });
        Ok(Self {
            default_realm: default_realm.to_owned(),
            rules: rules.collect::<Result<_, String>>()?,
        })
    }

    /// The user name of `principal`. The error is a message that says why there is none.
    pub fn apply(&self, principal: &str) -> Result<String, String> {
        let Some((name, realm)) = principal.split_once('@') else {
            return Ok(principal.to_owned());
        };
        let parts: Vec<&str> = std::iter::once(realm).chain(name.split('/')).collect();
        if parts.len() > 3 || realm.contains(['/', '@']) {
            return Err(format!("Malformed Kerberos name: {principal}"));
        }
        for (text, rule) in &self.rules {
            let result = match rule {
                Some(rule) => rule.apply(&parts)?,
                None => (realm == self.default_realm).then(|| parts[1].to_owned()),
            };
            match result {
                Some(name) if name.contains(['/', '@']) => {
                    return Err(format!(
                        "Non-simple name {name} after auth_to_local rule {text}"
                    ));
                }
                Some(name) => return Ok(name),
                None => {}
            }
        }
        let texts: Vec<&str> = self.rules.iter().map(|(text, _)| text.as_str()).collect();
        let texts = texts.join(", ");
        Err(format!("No rules apply to {principal}, rules [{texts}]"))
    }
}

impl Rule {
    fn parse(text: &str) -> Option<Self> {
        let (components, rest) = text.strip_prefix("RULE:[")?.split_once(':')?;
        let (format, mut rest) = rest.split_once(']')?;
        let (mut pattern, mut substitution) = (None, None);
        if let Some(after) = rest.strip_prefix('(') {
            let source;
            (source, rest) = after.split_once(')')?;
            pattern = Some(Regex::new(&format!("^(?:{source})$")).ok()?);
        }
        if let Some(after) = rest.strip_prefix("s/") {
            let (from, after) = after.split_once('/')?;
            let (to, after) = after.split_once('/')?;
            rest = after.strip_prefix('g').unwrap_or(after);
            substitution = Some(Substitution {
                from: Regex::new(from).ok()?,
                to: to.to_owned(),
                is_global: rest.len() < after.len(),
            });
        }
        let change_case: Option<fn(&str) -> String> = match rest.strip_prefix('/').unwrap_or(rest) {
            "" => None,
            "L" => Some(str::to_lowercase),
            "U" => Some(str::to_uppercase),
            _ => return None,
        };
        Some(Self {
            components: components.parse().ok()?,
            format: format.to_owned(),
            pattern,
            substitution,
            change_case,
        })
    }

    /// The name for a realm followed by components, or `None` if the rule does not apply.
    fn apply(&self, parts: &[&str]) -> Result<Option<String>, String> {
        if parts.len() - 1 != self.components {
            return Ok(None);
        }
        let mut name = self.formatted(parts)?;
        if self.pattern.as_ref().is_some_and(|it| !it.is_match(&name)) {
            return Ok(None);
        }
        if let Some(substitution) = &self.substitution {
            name = substitution.apply(&name)?;
        }
        if let Some(change_case) = self.change_case {
            name = change_case(&name);
        }
        Ok(Some(name))
    }

    fn formatted(&self, parts: &[&str]) -> Result<String, String> {
        let mut pieces = self.format.split('$');
        let mut name = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let text = piece.trim_start_matches(|c: char| c.is_ascii_digit());
            let index = &piece[..piece.len() - text.len()];
            let part = index.parse().ok().and_then(|it: usize| parts.get(it));
            name += part.ok_or_else(|| {
                let (format, last) = (&self.format, parts.len() - 1);
                format!("index {index} from {format} is outside of the valid range 0 to {last}")
            })?;
            name += text;
        }
        Ok(name)
    }
}

impl Substitution {
    fn apply(&self, name: &str) -> Result<String, String> {
        let count = if self.is_global { usize::MAX } else { 1 };
        let (mut result, mut copied) = (String::new(), 0);
        for captures in self.from.captures_iter(name).take(count) {
            let whole = captures.get_match();
            result += &name[copied..whole.start()];
            self.expand(&captures, &mut result)
                .ok_or_else(|| format!("Invalid group reference in {}", self.to))?;
            copied = whole.end();
        }
        Ok(result + &name[copied..])
    }

    /// Appends the replacement, in Java's syntax: `$1` is a group, and a backslash quotes the next character.
    fn expand(&self, captures: &Captures<'_>, result: &mut String) -> Option<()> {
        let mut chars = self.to.chars();
        while let Some(c) = chars.next() {
            match c {
                '\\' => result.push(chars.next()?),
                '$' => {
                    let group = usize::try_from(chars.next()?.to_digit(10)?).ok();
                    let group = group.filter(|group| *group < captures.len())?;
                    result.push_str(captures.get(group).map_or("", |it| it.as_str()));
                }
                _ => result.push(c),
            }
        }
        Some(())
    }
}
