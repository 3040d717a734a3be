//! Changes of client quotas.
//!
//! Spec: KIP-546, KIP-599 (controller mutations), KIP-612 (connection rates).

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

use ottla_protocol::messages::{
    AlterClientQuotasRequest,
    alter_client_quotas_request::{EntryData, OpData},
};
use ottla_types::ErrorCode;

use super::{Command, Controller, Draft};
use crate::{
    Refusal, VersionedRecord,
    image::quota_record,
    state::{ClientQuotas, QuotaEntity},
};

const IP: &str = "ip";

impl Command for AlterClientQuotasRequest<'_> {
    /// The outcome for each entity. The changes of one entity apply together or not at all.
    type Reply = Vec<(QuotaEntity, Result<(), Refusal>)>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let mut by_entity = BTreeMap::new();
        for entry in &self.entries {
            let entity = quota_entity(entry);
            let mut keys = BTreeSet::new();
            let has_repeated_key = !entry.ops.iter().all(|change| keys.insert(&change.key));
            let records = if has_repeated_key || by_entity.contains_key(&entity) {
                Err(format!("Ignoring duplicate entity {}", describe(&entity)))
            } else {
                alter(controller.image.client_quotas(), &entity, &entry.ops)
            };
            by_entity.insert(entity, records);
        }
        let outcomes = by_entity.into_iter().map(|(entity, records)| {
            let records =
                records.map_err(|message| Refusal::new(ErrorCode::INVALID_REQUEST, message));
            (entity, records.map(|records| draft.extend(records)))
        });
        let mut outcomes: Vec<_> = outcomes.collect();
        if let Err(refusal) = draft.discard_if_excessive() {
            outcomes
                .iter_mut()
                .for_each(|it| it.1 = Err(refusal.clone()));
        }
        if self.validate_only {
            draft.records.clear();
        }
        outcomes
    }
}

/// The entity of an entry of an AlterClientQuotas request.
#[must_use]
pub fn quota_entity(entry: &EntryData<'_>) -> QuotaEntity {
    let parts = entry.entity.iter();
    parts
        .map(|part| {
            (
                part.entity_type.to_string(),
                part.entity_name.as_deref().map(str::to_owned),
            )
        })
        .collect()
}

fn describe(entity: &QuotaEntity) -> String {
    let parts = entity.iter();
    let parts = parts.map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or("null")));
    format!(
        "ClientQuotaEntity(entries={{{}}})",
        Vec::from_iter(parts).join(", ")
    )
}

/// The records that change the quotas of one entity.
fn alter(
    quotas: &ClientQuotas,
    entity: &QuotaEntity,
    changes: &[OpData<'_>],
) -> Result<Vec<VersionedRecord>, String> {
    let stored = quotas.of(entity);
    // Quotas that Apache Kafka has stored for a host name can be removed.
    if stored.is_none() || changes.iter().any(|change| !change.remove) {
        check_entity(entity)?;
    }
    let mut records = Vec::new();
    for change in changes {
        let value = (!change.remove).then_some(change.value);
        if let Some(value) = value {
            check_value(entity.contains_key(IP), &change.key, value)?;
        }
        if value != stored.and_then(|stored| stored.get(&*change.key)).copied() {
            records.push(quota_record(entity, &change.key, value));
        }
    }
    Ok(records)
}

fn check_entity(entity: &QuotaEntity) -> Result<(), String> {
    if entity.is_empty() {
        return Err("Invalid empty client quota entity".to_owned());
    }
    for (kind, name) in entity {
        if !["user", "client-id", IP].contains(&kind.as_str()) {
            return Err(format!("Unhandled client quota entity type: {kind}"));
        }
        if name.as_deref() == Some("") {
            return Err(format!("Empty {kind} not supported"));
        }
    }
    match entity.get(IP) {
        Some(_) if entity.len() > 1 => {
            // The missing space is Apache Kafka's.
            Err("Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId".to_owned())
        }
        // The controller does no I/O, so it resolves no host names.
        Some(Some(name)) if name.parse::<IpAddr>().is_err() => {
            Err(format!("{name} is not a valid IP or resolvable host."))
        }
        _ => Ok(()),
    }
}

fn check_value(is_for_address: bool, key: &str, value: f64) -> Result<(), String> {
    let integer = match (is_for_address, key) {
        (false, "producer_byte_rate" | "consumer_byte_rate") => Some((2f64.powi(63), "a LONG")),
        (false, "request_percentage" | "controller_mutation_rate") => None,
        (true, "connection_creation_rate") => Some((f64::from(i32::MAX), "an INT")),
        _ => return Err(format!("Invalid configuration key {key}")),
    };
    match integer {
        _ if value <= 0.0 || value.is_nan() => Err(format!("Quota {key} must be greater than 0")),
        Some((max, name)) if value > max => {
            Err(format!("Proposed value for {key} is too large for {name}."))
        }
        Some(_) if value.fract() > 1e-6 => Err(format!("{key} cannot be a fractional value.")),
        _ => Ok(()),
    }
}
