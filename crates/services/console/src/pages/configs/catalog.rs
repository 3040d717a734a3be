//! The descriptions and the allowed values of settings, from the tables of `ottla-config`.

use ottla_client::ConfigResource;
use ottla_config::{Check, Key, Scope, Type};

pub(super) const fn scope(resource: &ConfigResource) -> Scope {
    if resource.kind == ConfigResource::TOPIC {
        Scope::Topic
    } else {
        Scope::Broker
    }
}

/// The definition of a setting, whose name may have the prefix of a listener and of a SASL mechanism.
pub(super) fn find(scope: Scope, name: &str) -> Option<&'static Key> {
    let Some(rest) = name.strip_prefix("listener.name.") else {
        return ottla_config::find(scope, name);
    };
    rest.match_indices('.')
        .find_map(|(dot, _)| ottla_config::find(scope, &rest[dot + 1..]))
}

/// The topic setting for which the broker setting `name` is the default.
pub(super) fn topic_key(name: &str) -> Option<&'static str> {
    let mut keys = ottla_config::keys(Scope::Topic).iter();
    keys.find(|it| it.synonyms.first() == Some(&name))
        .map(|it| it.name)
}

/// The values of an enumerated setting. They include `current`, which another server may allow.
pub(super) fn choices(key: &Key, current: &str) -> Option<Vec<String>> {
    let mut values: Vec<String> = match key.check {
        _ if key.kind == Type::Boolean => vec!["true".into(), "false".into()],
        Check::OneOf(values) | Check::OneOfIgnoringCase(values) => {
            values.iter().map(|it| (*it).into()).collect()
        }
        Check::AnyOf(&[one, other]) => vec![
            one.into(),
            other.into(),
            format!("{one},{other}"),
            String::new(),
        ],
        _ => return None,
    };
    if !values.iter().any(|it| it == current) {
        values.push(current.to_owned());
    }
    Some(values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_enumerated_setting_that_can_change_has_valid_choices() {
        let keys = [Scope::Topic, Scope::Broker]
            .into_iter()
            .flat_map(ottla_config::keys);
        for key in keys.filter(|it| it.is_dynamic()) {
            match choices(key, &key.default_value().to_text().unwrap_or_default()) {
                Some(values) => assert!(
                    values.iter().all(|it| key.parse(it).is_ok()),
                    "{}",
                    key.name
                ),
                None => assert!(
                    !matches!(key.check, Check::AnyOf(_) | Check::SomeOf(_)),
                    "{}",
                    key.name
                ),
            }
        }
    }

    #[test]
    fn the_current_value_is_a_choice() {
        let key = find(Scope::Broker, "listener.name.a.ssl.client.auth").expect("known");
        assert_eq!(
            choices(key, "new").expect("enumerated"),
            ["required", "requested", "none", "new"]
        );
    }
}
