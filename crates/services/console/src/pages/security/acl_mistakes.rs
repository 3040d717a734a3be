//! ACLs that cannot match what their author means, and the form that would.

use std::net::{IpAddr, SocketAddr};

use ottla_client::admin::acls::{Acl, CLUSTER_NAME, PatternType, ResourceType};

use super::acl_fields::{self, Kind, operation_name};
use crate::{
    change::{Alternative, Change},
    error::Error,
    form::Fields,
    format,
};

/// The characters with a meaning in globs and regular expressions, apart from the dot.
const PATTERN_CHARACTERS: [char; 8] = ['*', '?', '[', '(', '|', '^', '$', '\\'];

/// The mistakes in the form for a grant.
pub(super) struct Review {
    /// The reasons to refuse the form.
    mistakes: Vec<String>,
    /// The warning about a type of principal that only a plugin gives to clients.
    warning: Option<String>,
    /// The differences of `corrected` in words, such as `the topic prefix "shop."`.
    corrections: Vec<String>,
    corrected: Fields,
}

impl Review {
    pub(super) fn of(form: &Fields) -> Self {
        let mut review = Self {
            mistakes: Vec::new(),
            warning: None,
            corrections: Vec::new(),
            corrected: form.clone(),
        };
        review.principal(form.text("principal").trim());
        review.host(form.get("host").unwrap_or("*"));
        match (form.text("role"), Kind::chosen(form)) {
            ("producer", _) => {
                review.name(form, "topic", ResourceType::TOPIC);
                review.name(form, "transactional_id", ResourceType::TRANSACTIONAL_ID);
            }
            ("consumer", _) => {
                review.name(form, "topic", ResourceType::TOPIC);
                review.name(form, "group", ResourceType::GROUP);
            }
            ("custom", Some(kind)) => {
                match kind.code {
                    ResourceType::CLUSTER => review.cluster(form),
                    code => review.name(form, "name", code),
                }
                review.operations(form, kind);
            }
            _ => {}
        }
        review
    }

    /// Refuses `change` if the form has a mistake, and offers the corrected form if that is valid.
    pub(super) fn annotate(self, change: Change) -> Change {
        let mut change = self.warning.iter().fold(change, Change::warning);
        if !self.mistakes.is_empty() {
            change = change.refused(Error::invalid(self.mistakes.join(" ")));
        }
        if !self.has_correction() {
            return change;
        }
        change.alternative(Alternative {
            text: format!("Did you mean {}?", self.corrections.join(" and ")),
            button: "Preview the correction",
            form: self.corrected,
            input: None,
        })
    }

    /// Whether the form would be valid with the corrections.
    pub(super) fn has_correction(&self) -> bool {
        !self.corrections.is_empty() && acl_fields::granted(&self.corrected).is_ok()
    }

    fn correct(&mut self, field: &str, value: &str, summary: String) {
        self.corrected.set(field, [value]);
        self.corrections.push(summary);
    }

    fn set_pattern(&mut self, kind: ResourceType, pattern: &str) {
        self.corrected
            .set(&acl_fields::pattern_field(kind), [pattern]);
    }

    fn principal(&mut self, text: &str) {
        let (kind, name) = text.split_once(':').unwrap_or(("User", text));
        if !kind.trim().eq_ignore_ascii_case("User") {
            self.warning = Some(format!(
                "Clients have principals of the type User. The type \"{kind}\" matches nobody, unless the brokers have a plugin for it."
            ));
            return self.correct(
                "principal",
                &format!("User:{text}"),
                format!("the principal \"User:{text}\""),
            );
        }
        let mut meant = name.trim().trim_start_matches("User:").to_owned();
        if meant.contains('=') && !meant.contains(['\\', '"']) {
            // The subject of a certificate has the format of RFC 2253.
            meant = meant.replace(", ", ",").replace(" = ", "=");
        }
        if meant.contains("User:") || (meant.contains(',') && !meant.contains('=')) {
            self.mistakes.push(format!(
                "\"{text}\" would be taken as one principal. Grant access to one at a time."
            ));
        } else if meant != "*" && meant.contains('*') {
            self.mistakes.push(format!(
                "\"{text}\" matches only a user with exactly this name. The only wildcard is User:*, which is everybody."
            ));
        } else if kind != "User" || meant != name {
            let meant = format!("User:{meant}");
            self.mistakes.push(format!(
                "Principals are compared exactly, so \"{text}\" does not match \"{meant}\"."
            ));
            self.correct("principal", &meant, format!("the principal \"{meant}\""));
        }
    }

    /// A host that is no address is not noted here, since [`acl_fields::granted`] refuses it.
    fn host(&mut self, text: &str) {
        let address = text.parse::<IpAddr>().ok();
        if address.is_some_and(|it| it.is_unspecified() || it.is_multicast()) {
            self.mistakes
                .push(format!("No client has the address {text}."));
        }
        if address.is_some_and(|it| it.is_unspecified()) || matches!(text, "0.0.0.0/0" | "::/0") {
            self.correct("host", "*", "any host".to_owned());
        } else if let Some(meant) = single_address(text).filter(|_| address.is_none()) {
            self.correct("host", &meant.to_string(), format!("the host {meant}"));
        }
    }

    fn name(&mut self, form: &Fields, field: &str, kind: ResourceType) {
        let pattern = acl_fields::pattern(form, kind);
        let Some(name) = form
            .get(field)
            .filter(|it| (*it, pattern) != ("*", PatternType::LITERAL))
        else {
            return;
        };
        let noun = kind
            .name()
            .unwrap_or_default()
            .to_lowercase()
            .replace('_', " ");
        let is_topic = kind == ResourceType::TOPIC;
        let effect = if is_topic {
            "matches no topic"
        } else {
            "would be taken literally"
        };
        // Other resources may have these characters in their names, such as the group `$Default`.
        if name.contains('*') || (is_topic && name.contains(PATTERN_CHARACTERS)) {
            self.mistakes.push(format!(
                "The {noun} name \"{name}\" {effect}. ACLs have no wildcards or regular expressions: only exact names, \
                 prefixes, and the exact name * for all."
            ));
            match prefix_of(name) {
                Some(prefix) if prefix.is_empty() => {
                    self.set_pattern(kind, "literal");
                    self.correct(field, "*", format!("all {noun}s"));
                }
                Some(prefix) if !is_topic || is_topic_prefix(&prefix) => {
                    self.set_pattern(kind, "prefixed");
                    self.correct(field, &prefix, format!("the {noun} prefix \"{prefix}\""));
                }
                _ => {}
            }
        } else if kind == ResourceType::USER {
            if !name.contains(':') {
                self.mistakes.push(format!(
                    "A user resource is named by its principal, so \"{name}\" lacks its type."
                ));
                self.correct(
                    field,
                    &format!("User:{name}"),
                    format!("the resource \"User:{name}\""),
                );
            }
        } else if name.contains(',') {
            self.mistakes.push(format!(
                "The {noun} name \"{name}\" {effect}. Grant access to one {noun} at a time."
            ));
        } else if is_topic && !can_match_topic(name, pattern) {
            self.mistakes.push(format!(
                "The topic name \"{name}\" {effect}. A name has up to 249 ASCII letters, digits, dots, hyphens and \
                 underscores, and is not \".\" or \"..\"."
            ));
        }
    }

    fn cluster(&mut self, form: &Fields) {
        let is_prefixed = acl_fields::pattern(form, ResourceType::CLUSTER) == PatternType::PREFIXED;
        if is_prefixed || form.get("name").is_some_and(|it| it != CLUSTER_NAME) {
            self.set_pattern(ResourceType::CLUSTER, "literal");
            self.correct(
                "name",
                "",
                "the cluster, without a name or prefix".to_owned(),
            );
        }
    }

    fn operations(&mut self, form: &Fields, kind: &Kind) {
        let mut names: Vec<_> = kind.supported().map(operation_name).collect();
        if form
            .all("operation")
            .any(|it| !names.iter().any(|name| name == it))
        {
            names.retain(|name| form.all("operation").any(|it| it == name));
            self.corrections
                .push(format!("only {}", format::list(&names)));
            self.corrected.set("operation", names);
        }
    }
}

/// Whether `acl` is about topics that cannot exist.
pub(super) fn matches_no_topic(acl: &Acl) -> bool {
    acl.resource_type == ResourceType::TOPIC
        && !can_match_topic(&acl.resource_name, acl.pattern_type)
}

fn can_match_topic(name: &str, pattern: PatternType) -> bool {
    match (name, pattern) {
        ("*", PatternType::LITERAL) => true,
        ("." | "..", PatternType::LITERAL) => false,
        _ => is_topic_prefix(name),
    }
}

fn is_topic_prefix(text: &str) -> bool {
    text.len() <= 249
        && text
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
}

/// The prefix that a glob or regular expression stands for. `shop.*` is read as a glob, which matches fewer names.
fn prefix_of(pattern: &str) -> Option<String> {
    let stem = pattern
        .trim_start_matches('^')
        .trim_end_matches('$')
        .strip_suffix('*')?;
    let of_regex = stem
        .strip_suffix('.')
        .filter(|it| it.is_empty() || it.ends_with(['-', '_', '.']));
    let prefix = of_regex.unwrap_or(stem).replace(r"\.", ".");
    (!prefix.contains(PATTERN_CHARACTERS)).then_some(prefix)
}

/// The address in another notation for one host, such as `10.0.0.1/32` or `[::1]:9092`.
fn single_address(text: &str) -> Option<IpAddr> {
    if text.eq_ignore_ascii_case("localhost") {
        return Some([127, 0, 0, 1].into());
    }
    let full_mask = if text.contains(':') { "/128" } else { "/32" };
    let bare = text
        .trim_end_matches(full_mask)
        .trim_matches(['/', '[', ']']);
    let with_port = text.parse::<SocketAddr>().map(|it| it.ip());
    with_port.or_else(|_| bare.parse()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The review of a valid form, of which `fields` replace some.
    fn review(fields: &str) -> Review {
        let query = format!("{fields}&role=consumer&principal=a&topic=t&group=g&permission=Allow");
        Review::of(&Fields::decode(query.as_bytes()))
    }

    #[test]
    fn a_corrected_form_is_valid_and_has_no_mistake() {
        for (fields, expected) in [
            ("topic=shop.*", "the topic prefix \"shop.\""),
            (r"topic=^shop\..*$", "the topic prefix \"shop.\""),
            ("topic=shop*&prefixed=on", "the topic prefix \"shop\""),
            ("topic=*&prefixed=on", "all topics"),
            ("group=.*", "all groups"),
            (
                "role=producer&transactional_id=tx-.*",
                "the transactional id prefix \"tx-\"",
            ),
            ("principal=user:+a", "the principal \"User:a\""),
            ("principal=User:User:a", "the principal \"User:a\""),
            ("principal=CN=a,+O=b", "the principal \"User:CN=a,O=b\""),
            ("principal=spiffe://a", "the principal \"User:spiffe://a\""),
            ("host=0.0.0.0", "any host"),
            ("host=10.0.0.1/32", "the host 10.0.0.1"),
            ("host=[::1]:9092", "the host ::1"),
            (
                "role=custom&type=Group&name=g&operation=Write&operation=Read",
                "only Read",
            ),
            (
                "role=custom&type=User&name=b&operation=All",
                "the resource \"User:b\"",
            ),
            (
                "role=custom&type=Cluster&name=*&operation=All",
                "the cluster, without a name or prefix",
            ),
        ] {
            let found = review(fields);
            assert_eq!(found.corrections, [expected]);
            assert!(acl_fields::granted(&found.corrected).is_ok(), "{fields}");
            let again = Review::of(&found.corrected);
            assert!(
                again.mistakes.is_empty()
                    && again.warning.is_none()
                    && again.corrections.is_empty(),
                "{fields}"
            );
        }
    }

    #[test]
    fn a_prefix_for_the_topic_does_not_widen_the_group() {
        let acls = acl_fields::granted(&review("topic=shop.*").corrected).expect("valid");
        let is_prefixed = acls
            .iter()
            .map(|it| it.pattern_type == PatternType::PREFIXED);
        assert_eq!(Vec::from_iter(is_prefixed), [true, true, false]);
    }

    #[test]
    fn unusual_names_that_can_match_are_accepted() {
        for fields in [
            "group=$Default",
            "principal=Group:ops",
            r"principal=O=Acme\,+Inc.",
        ] {
            assert_eq!(review(fields).mistakes, [""; 0], "{fields}");
        }
    }

    #[test]
    fn an_unclear_intention_is_not_guessed() {
        for fields in [
            "topic=*.eu",
            "topic=a*b*",
            "topic=a,b",
            "topic=é",
            "topic=..",
            "principal=app-*",
            "principal=a,b",
        ] {
            let found = review(fields);
            assert_eq!(
                (found.mistakes.len(), found.corrections.len()),
                (1, 0),
                "{fields}"
            );
        }
        assert_eq!(
            ["10.0.0.0/8", "2001:db8::/32"].map(single_address),
            [None; 2]
        );
    }
}
