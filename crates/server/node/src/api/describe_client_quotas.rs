//! DescribeClientQuotas (key 48), versions 0-1: the quotas in the metadata log.
//!
//! KIPs: 546, 612 (addresses). The quotas may have been set by an Apache Kafka node. This node does not
//! enforce them.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_metadata::state::{ClientQuotas, QuotaEntity};
use ottla_protocol::messages::{
    DescribeClientQuotasRequest, DescribeClientQuotasResponse,
    describe_client_quotas_request::ComponentData,
    describe_client_quotas_response::{EntityData, EntryData, ValueData},
};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{Call, Refusal, Reply},
};

const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

/// The condition of a filter for one entity type.
enum Match<'r> {
    Name(&'r str),
    /// The default quota.
    Default,
    /// Any name, or the default quota.
    Any,
}

impl Match<'_> {
    fn accepts(&self, name: Option<&str>) -> bool {
        match self {
            Self::Name(wanted) => name == Some(*wanted),
            Self::Default => name.is_none(),
            Self::Any => true,
        }
    }
}

/// Conditions by entity type.
type Filter<'r> = BTreeMap<&'r str, Match<'r>>;

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<DescribeClientQuotasRequest<'_>>,
) -> Reply {
    call.respond(answer(call.node.image().client_quotas(), &request))
}

pub(crate) fn refuse(call: &Call<'_>, _: &DescribeClientQuotasRequest<'_>) -> Reply {
    let refusal = Refusal::of_right(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    call.respond(refused(refusal))
}

fn answer(
    quotas: &ClientQuotas,
    request: &DescribeClientQuotasRequest<'_>,
) -> DescribeClientQuotasResponse<'static> {
    let filter = match filter(&request.components) {
        Ok(filter) => filter,
        Err(refusal) => return refused(refusal),
    };
    let matching = quotas
        .iter()
        .filter(|(entity, _)| is_match(&filter, request.strict, entity));
    DescribeClientQuotasResponse {
        // Empty instead of null, as in Apache Kafka.
        error_message: Some(Cow::Borrowed("")),
        entries: Some(matching.map(entry).collect()),
        ..DescribeClientQuotasResponse::default()
    }
}

fn refused(refusal: Refusal) -> DescribeClientQuotasResponse<'static> {
    DescribeClientQuotasResponse {
        error_code: refusal.code,
        error_message: refusal.message.map(Cow::Owned),
        entries: None,
        ..DescribeClientQuotasResponse::default()
    }
}

fn filter<'r>(components: &'r [ComponentData<'_>]) -> Result<Filter<'r>, Refusal> {
    // As in Apache Kafka, errors in match types come before those in entity types.
    let matches = components
        .iter()
        .map(|component| Ok((&*component.entity_type, match_of(component)?)))
        .collect::<Result<Vec<_>, Refusal>>()?;
    let mut filter = Filter::new();
    for (entity_type, wanted) in matches {
        if entity_type.is_empty() {
            return Err(invalid("Invalid empty entity type."));
        }
        if filter.contains_key(entity_type) {
            return Err(invalid(format!(
                "Entity type {entity_type} cannot appear more than once in the filter."
            )));
        }
        if ![USER, CLIENT_ID, IP].contains(&entity_type) {
            let message = format!("Unsupported entity type {entity_type}");
            return Err(Refusal::new(ErrorCode::UNSUPPORTED_VERSION, message));
        }
        filter.insert(entity_type, wanted);
    }
    if filter.contains_key(IP) && filter.len() > 1 {
        return Err(invalid(
            "Invalid entity filter component combination. IP filter component should not be used with \
             user or clientId filter component.",
        ));
    }
    Ok(filter)
}

fn match_of<'r>(component: &'r ComponentData<'_>) -> Result<Match<'r>, Refusal> {
    match (component.match_type, component.match_.as_deref()) {
        (0, Some(name)) => Ok(Match::Name(name)),
        (1, None) => Ok(Match::Default),
        (2, None) => Ok(Match::Any),
        (0, None) => Err(invalid(
            "Request specified MATCH_TYPE_EXACT, but set match string to null.",
        )),
        (1, Some(_)) => Err(invalid(
            "Request specified MATCH_TYPE_DEFAULT, but also specified a match string.",
        )),
        (2, Some(_)) => Err(invalid(
            "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.",
        )),
        (unknown, _) => Err(invalid(format!("Unknown match type {unknown}"))),
    }
}

fn invalid(message: impl Into<String>) -> Refusal {
    Refusal::new(ErrorCode::INVALID_REQUEST, message)
}

/// Whether an entity fulfils all conditions, and has no other types if the filter is strict.
fn is_match(filter: &Filter<'_>, is_strict: bool, entity: &QuotaEntity) -> bool {
    let mut wanted = filter.iter();
    (!is_strict || entity.len() == filter.len())
        && wanted.all(|(entity_type, wanted)| {
            let name = entity.get(*entity_type);
            name.is_some_and(|name| wanted.accepts(name.as_deref()))
        })
}

fn entry((entity, values): (&QuotaEntity, &BTreeMap<String, f64>)) -> EntryData<'static> {
    let parts = entity.iter().map(|(entity_type, name)| EntityData {
        entity_type: Cow::Owned(entity_type.clone()),
        entity_name: name.clone().map(Cow::Owned),
        ..EntityData::default()
    });
    let values = values.iter().map(|(key, value)| ValueData {
        key: Cow::Owned(key.clone()),
        value: *value,
        ..ValueData::default()
    });
    EntryData {
        entity: parts.collect(),
        values: values.collect(),
        ..EntryData::default()
    }
}

#[cfg(test)]
mod tests {
    use ottla_metadata::{Image, Position};
    use ottla_protocol::metadata::{ClientQuotaRecord, MetadataRecord, client_quota_record};

    use super::*;

    /// Quotas of a user, of that user with a client, of a client, an address, and all defaults.
    fn image() -> Image {
        let entities: [&[(&str, Option<&str>)]; 7] = [
            &[(USER, Some("al"))],
            &[(USER, Some("al")), (CLIENT_ID, Some("c"))],
            &[(CLIENT_ID, Some("c"))],
            &[(IP, Some("1.2.3.4"))],
            &[(USER, None)],
            &[(USER, None), (CLIENT_ID, None)],
            &[(IP, None)],
        ];
        let mut image = Image::default();
        for entity in entities {
            let part = |(kind, name): &(&'static str, Option<&'static str>)| {
                client_quota_record::EntityData {
                    entity_type: Cow::Borrowed(*kind),
                    entity_name: name.map(Cow::Borrowed),
                    ..client_quota_record::EntityData::default()
                }
            };
            let record = MetadataRecord::ClientQuotaRecord(ClientQuotaRecord {
                entity: entity.iter().map(part).collect(),
                key: "rate".into(),
                value: 2.5,
                ..ClientQuotaRecord::default()
            });
            image.apply(Position::NONE, &record).unwrap();
        }
        image
    }

    fn ask(
        strict: bool,
        components: &[(&'static str, i8, Option<&'static str>)],
    ) -> DescribeClientQuotasResponse<'static> {
        let component =
            |(kind, match_type, name): &(&'static str, i8, Option<&'static str>)| ComponentData {
                entity_type: Cow::Borrowed(*kind),
                match_type: *match_type,
                match_: name.map(Cow::Borrowed),
                ..ComponentData::default()
            };
        let request = DescribeClientQuotasRequest {
            components: components.iter().map(component).collect(),
            strict,
            ..DescribeClientQuotasRequest::default()
        };
        answer(image().client_quotas(), &request)
    }

    /// The entities found, as `user=al client-id=`, the default without a name.
    fn found(strict: bool, components: &[(&'static str, i8, Option<&'static str>)]) -> Vec<String> {
        let entries = ask(strict, components).entries.expect("no refusal");
        let entity = |entry: &EntryData<'_>| {
            assert_eq!(entry.values.first().unwrap().value, 2.5);
            let parts = entry.entity.iter();
            let parts = parts.map(|part| {
                format!(
                    "{}={}",
                    part.entity_type,
                    part.entity_name.as_deref().unwrap_or("")
                )
            });
            parts.collect::<Vec<_>>().join(" ")
        };
        entries.iter().map(entity).collect()
    }

    #[test]
    fn entities_are_found_by_the_types_that_are_named() {
        assert_eq!(found(false, &[]).len(), 7);
        assert_eq!(found(true, &[]).len(), 0);
        let al = ("user", 0, Some("al"));
        let both = "client-id=c user=al";
        assert_eq!(found(false, &[al]), [both, "user=al"]);
        assert_eq!(found(true, &[al]), ["user=al"]);
        assert_eq!(found(true, &[al, ("client-id", 2, None)]), [both]);
        assert_eq!(found(true, &[("user", 1, None)]), ["user="]);
        assert_eq!(found(false, &[("ip", 2, None)]), ["ip=", "ip=1.2.3.4"]);
    }

    #[test]
    fn filters_without_sense_are_refused_in_the_words_of_apache_kafka() {
        let invalid = ErrorCode::INVALID_REQUEST;
        let any = |kind| (kind, 2, None);
        for (components, code, start) in [
            (
                &[("user", 7, None), any("")][..],
                invalid,
                "Unknown match type 7",
            ),
            (
                &[("user", 0, None)],
                invalid,
                "Request specified MATCH_TYPE_EXACT",
            ),
            (
                &[("user", 1, Some("x"))],
                invalid,
                "Request specified MATCH_TYPE_DEFAULT",
            ),
            (
                &[any("user"), any("user")],
                invalid,
                "Entity type user cannot appear more",
            ),
            (
                &[any("ip"), any("user")],
                invalid,
                "Invalid entity filter component",
            ),
            (
                &[any("bad")],
                ErrorCode::UNSUPPORTED_VERSION,
                "Unsupported entity type bad",
            ),
        ] {
            let answer = ask(false, components);
            assert_eq!((answer.error_code, answer.entries), (code, None), "{start}");
            let message = answer.error_message.unwrap();
            assert!(message.starts_with(start), "{message}");
        }
    }
}
