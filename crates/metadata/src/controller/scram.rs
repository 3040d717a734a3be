//! Changes of SCRAM credentials. A user's delegation tokens are removed with its last credential.
//!
//! Spec: KIP-554, KIP-900.

use std::collections::{BTreeMap, BTreeSet};

use ottla_protocol::{
    messages::{
        AlterUserScramCredentialsRequest,
        alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion},
    },
    metadata::{MetadataRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord},
};
use ottla_security::{
    Principal,
    sasl::scram::{Credential, Hash, ITERATIONS},
};
use ottla_types::ErrorCode;

use super::{Command, Controller, Draft, delegation_tokens::removal};
use crate::{Image, Refusal, VersionedRecord};

impl Command for AlterUserScramCredentialsRequest<'_> {
    /// The outcome for each user.
    type Reply = Vec<(String, Result<(), Refusal>)>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let image = &controller.image;
        let deletions = self
            .deletions
            .iter()
            .map(|it| (&*it.name, delete(image, it)));
        let upsertions = self
            .upsertions
            .iter()
            .map(|it| (&*it.name, upsert(image, it)));
        let mut by_user = BTreeMap::new();
        for (user, change) in deletions.chain(upsertions) {
            let repeat = |earlier: &mut Result<_, _>| {
                if earlier.is_ok() {
                    let message = "A user credential cannot be altered twice in the same request";
                    *earlier = Err(Refusal::new(ErrorCode::DUPLICATE_RESOURCE, message));
                }
            };
            by_user.entry(user).and_modify(repeat).or_insert(change);
        }
        let is_last = |user: &str| image.scram().mechanisms_of(user).count() == 1;
        let deleted = by_user.iter().filter(|(user, change)| {
            matches!(
                change,
                Ok(MetadataRecord::RemoveUserScramCredentialRecord(_))
            ) && is_last(user)
        });
        let deleted = deleted
            .map(|(user, _)| Principal::user(user).to_string())
            .collect();
        let outcomes = by_user.into_iter().map(|(user, change)| {
            let outcome = change.map(|record| draft.push(VersionedRecord::new(record, 0)));
            (user.to_owned(), outcome)
        });
        let mut outcomes: Vec<_> = outcomes.collect();
        if let Err(refusal) = draft.discard_if_excessive() {
            outcomes
                .iter_mut()
                .for_each(|it| it.1 = Err(refusal.clone()));
        } else {
            remove_tokens(image, &deleted, draft);
        }
        outcomes
    }
}

/// Removes the tokens that `deleted` principals own or have requested. A requester knows the token's HMAC.
fn remove_tokens(image: &Image, deleted: &BTreeSet<String>, draft: &mut Draft) {
    let tokens = image.delegation_tokens().iter();
    let tokens =
        tokens.filter(|(_, it)| deleted.contains(&it.owner) || deleted.contains(&it.requester));
    // Many tokens must not prevent the deletion. They go first, so that a deletion which is cut short can be repeated.
    draft.records.splice(..0, tokens.map(|(id, _)| removal(id)));
    if draft.is_excessive() {
        draft.allow_splitting();
    }
}

fn delete(
    image: &Image,
    asked: &ScramCredentialDeletion<'_>,
) -> Result<MetadataRecord<'static>, Refusal> {
    check(image, &asked.name, asked.mechanism)?;
    if image.scram().of(asked.mechanism, &asked.name).is_none() {
        let message = "Attempt to delete a user credential that does not exist";
        return Err(Refusal::new(ErrorCode::RESOURCE_NOT_FOUND, message));
    }
    Ok(MetadataRecord::RemoveUserScramCredentialRecord(
        RemoveUserScramCredentialRecord {
            name: asked.name.to_string().into(),
            mechanism: asked.mechanism,
            ..RemoveUserScramCredentialRecord::default()
        },
    ))
}

fn upsert(
    image: &Image,
    asked: &ScramCredentialUpsertion<'_>,
) -> Result<MetadataRecord<'static>, Refusal> {
    let hash = check(image, &asked.name, asked.mechanism)?;
    let faults = [
        (asked.iterations < *ITERATIONS.start(), "Too few iterations"),
        (asked.iterations > *ITERATIONS.end(), "Too many iterations"),
        (asked.salt.is_empty(), "Salt must not be empty"),
        (
            asked.salted_password.is_empty(),
            "Salted password must not be empty",
        ),
    ];
    if let Some((_, message)) = faults.into_iter().find(|(applies, _)| *applies) {
        return Err(Refusal::new(ErrorCode::UNACCEPTABLE_CREDENTIAL, message));
    }
    let keys = Credential::from_salted_password(
        hash,
        &asked.salted_password,
        &asked.salt,
        asked.iterations,
    );
    Ok(MetadataRecord::UserScramCredentialRecord(
        UserScramCredentialRecord {
            name: asked.name.to_string().into(),
            mechanism: asked.mechanism,
            salt: keys.salt.into(),
            stored_key: keys.stored_key.into(),
            server_key: keys.server_key.into(),
            iterations: asked.iterations,
            ..UserScramCredentialRecord::default()
        },
    ))
}

/// The checks that deletions and new credentials share.
fn check(image: &Image, user: &str, mechanism: i8) -> Result<Hash, Refusal> {
    if !image.features().metadata_version().has_scram() {
        let message = "The current metadata.version does not support SCRAM";
        return Err(Refusal::new(ErrorCode::UNSUPPORTED_VERSION, message));
    }
    if user.is_empty() {
        return Err(Refusal::new(
            ErrorCode::UNACCEPTABLE_CREDENTIAL,
            "Username must not be empty",
        ));
    }
    Hash::of_code(mechanism).ok_or_else(|| {
        Refusal::new(
            ErrorCode::UNSUPPORTED_SASL_MECHANISM,
            "Unknown SCRAM mechanism",
        )
    })
}
