//! AlterUserScramCredentials (key 51), version 0. The controller decides.
//!
//! KIPs: 554.

use std::collections::BTreeSet;

use ottla_metadata::Refusal;
use ottla_protocol::messages::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    alter_user_scram_credentials_response::AlterUserScramCredentialsResult,
};

use crate::{
    admission::Admitted,
    request::{Call, Reply, code_and_message, lacks_cluster_right},
};

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<AlterUserScramCredentialsRequest<'_>>,
) -> Reply {
    let users = users(&request);
    let request = request.map(AlterUserScramCredentialsRequest::into_owned);
    let command = (*request).clone();
    call.decide(request, command, move |_, outcomes| match outcomes {
        Ok(outcomes) => response(outcomes),
        Err(code) => refused(users, &Refusal::bare(code)),
    })
}

pub(crate) fn refuse(call: &Call<'_>, request: &AlterUserScramCredentialsRequest<'_>) -> Reply {
    call.respond(refused(users(request), &lacks_cluster_right()))
}

fn users(request: &AlterUserScramCredentialsRequest<'_>) -> BTreeSet<String> {
    let deleted = request.deletions.iter().map(|it| it.name.to_string());
    deleted
        .chain(request.upsertions.iter().map(|it| it.name.to_string()))
        .collect()
}

fn refused(
    users: BTreeSet<String>,
    refusal: &Refusal,
) -> AlterUserScramCredentialsResponse<'static> {
    response(users.into_iter().map(|user| (user, Err(refusal.clone()))))
}

fn response(
    outcomes: impl IntoIterator<Item = (String, Result<(), Refusal>)>,
) -> AlterUserScramCredentialsResponse<'static> {
    let results = outcomes.into_iter().map(|(user, outcome)| {
        let (error_code, error_message) = code_and_message(outcome);
        AlterUserScramCredentialsResult {
            user: user.into(),
            error_code,
            error_message,
            ..AlterUserScramCredentialsResult::default()
        }
    });
    AlterUserScramCredentialsResponse {
        results: results.collect(),
        ..AlterUserScramCredentialsResponse::default()
    }
}
