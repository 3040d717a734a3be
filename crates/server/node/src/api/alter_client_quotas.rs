//! AlterClientQuotas (key 49), versions 0-1. The controller decides.
//!
//! KIPs: 546.

use ottla_metadata::{Refusal, commands::quota_entity, state::QuotaEntity};
use ottla_protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse,
    alter_client_quotas_response::{EntityData, EntryData},
};

use crate::{
    admission::Admitted,
    request::{Call, Reply, code_and_message, lacks_cluster_right},
};

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<AlterClientQuotasRequest<'_>>,
) -> Reply {
    let entities: Vec<_> = request.entries.iter().map(quota_entity).collect();
    let request = request.map(AlterClientQuotasRequest::into_owned);
    let command = (*request).clone();
    call.decide(request, command, move |_, outcomes| match outcomes {
        Ok(outcomes) => response(outcomes),
        Err(code) => response(
            entities
                .into_iter()
                .map(|entity| (entity, Err(Refusal::bare(code)))),
        ),
    })
}

pub(crate) fn refuse(call: &Call<'_>, request: &AlterClientQuotasRequest<'_>) -> Reply {
    let entities = request.entries.iter().map(quota_entity);
    call.respond(response(
        entities.map(|entity| (entity, Err(lacks_cluster_right()))),
    ))
}

fn response(
    outcomes: impl IntoIterator<Item = (QuotaEntity, Result<(), Refusal>)>,
) -> AlterClientQuotasResponse<'static> {
    let part = |(kind, name): (String, Option<String>)| EntityData {
        entity_type: kind.into(),
        entity_name: name.map(Into::into),
        ..EntityData::default()
    };
    let entries = outcomes.into_iter().map(|(entity, outcome)| {
        let (error_code, error_message) = code_and_message(outcome);
        EntryData {
            error_code,
            error_message,
            entity: entity.into_iter().map(part).collect(),
            ..EntryData::default()
        }
    });
    AlterClientQuotasResponse {
        entries: entries.collect(),
        ..AlterClientQuotasResponse::default()
    }
}
