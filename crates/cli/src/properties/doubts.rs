//! Warnings about the properties of readers and formatters, whose mistakes Apache Kafka's tools ignore.

use ottla_config::Properties;
use ottla_types::text::Quoted;

use crate::io::Sink;

/// A property that a reader or a formatter knows.
#[derive(Clone, Debug)]
pub(crate) struct Known {
    pub(crate) key: String,
    /// Whether every value but `true` means false.
    pub(crate) is_switch: bool,
    /// The addition that the property needs to have an effect; `None` if it has one.
    pub(crate) lacks: Option<&'static str>,
}

impl Known {
    pub(crate) fn text(key: impl Into<String>) -> Self {
        Self {
            key: key.into(),
            is_switch: false,
            lacks: None,
        }
    }

    pub(crate) fn switch(key: &str) -> Self {
        Self {
            is_switch: true,
            ..Self::text(key)
        }
    }

    /// The property has an effect only if `is_met`, which `addition` brings about.
    pub(crate) fn needs(mut self, is_met: bool, addition: &'static str) -> Self {
        self.lacks = (!is_met).then_some(addition);
        self
    }
}

/// Whether a switch is on.
pub(crate) fn is_on(properties: &Properties, key: &str) -> bool {
    let value = properties.get(key);
    value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}

/// Under the name `ottla`, warns of the properties of `owner` that do not do what they seem to do. `arguments` are those of
/// the command line. `is_other` accepts the keys that are checked elsewhere.
pub(crate) fn warn(
    owner: &str,
    properties: &Properties,
    arguments: &[&str],
    known: &[Known],
    is_other: fn(&str) -> bool,
    err: &Sink,
) {
    if !err.is_ottla() {
        return;
    }
    for (key, value) in properties.iter() {
        let given = arguments
            .iter()
            .filter(|it| it.split('=').next() == Some(key));
        let doubt = match known.iter().find(|it| it.key == key) {
            None if !is_other(key) => Some(unknown(key, known)),
            Some(it) if it.is_switch && !is_boolean(value) => Some(format!(
                "is {}, which counts as false. Did you mean {key}=true?",
                Quoted(value)
            )),
            Some(Known {
                lacks: Some(addition),
                ..
            }) => Some(format!("has no effect without {addition}.")),
            _ => (given.count() > 1)
                .then(|| "is given more than once. The last value counts.".to_owned()),
        };
        if let Some(doubt) = doubt {
            err.line(format_args!(
                "warning: The {owner} property {} {doubt}",
                Quoted(key)
            ));
        }
    }
}

fn is_boolean(value: &str) -> bool {
    ["true", "false"]
        .iter()
        .any(|it| value.trim().eq_ignore_ascii_case(it))
}

fn unknown(key: &str, known: &[Known]) -> String {
    let plain = key.trim().to_lowercase().replace(['_', '-'], ".");
    let rated = known
        .iter()
        .map(|it| (strsim::damerau_levenshtein(&plain, &it.key), &it.key));
    match rated.min().filter(|it| it.0 <= (plain.len() / 3).max(1)) {
        Some((_, near)) => format!("is unknown, and is ignored. Did you mean {near}?"),
        None => {
            "is unknown, and is ignored. A property of the client belongs in --command-property."
                .to_owned()
        }
    }
}
