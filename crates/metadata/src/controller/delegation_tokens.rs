//! Creation, renewal and expiry of delegation tokens.
//!
//! Commands name a token by its id. Its HMAC is never stored, and the caller computes it from the id.
//!
//! Spec: KIP-48, KIP-373 (tokens for other users).

use ottla_protocol::metadata::{MetadataRecord, RemoveDelegationTokenRecord};
use ottla_security::Principal;
use ottla_types::ErrorCode;

use super::{Command, Controller, Draft};
use crate::{VersionedRecord, image::token_record, state::DelegationToken};

const MAX_LIFETIME: &str = "delegation.token.max.lifetime.ms";
const EXPIRY_TIME: &str = "delegation.token.expiry.time.ms";

/// Issues a delegation token. The caller has checked that the requester may act for the owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateDelegationToken {
    owner: Principal,
    requester: Principal,
    renewers: Vec<Principal>,
    max_lifetime_ms: i64,
}

impl CreateDelegationToken {
    /// A lifetime that is not positive, or above `delegation.token.max.lifetime.ms`, means that limit.
    #[must_use]
    pub const fn new(
        owner: Principal,
        requester: Principal,
        renewers: Vec<Principal>,
        max_lifetime_ms: i64,
    ) -> Self {
        Self {
            owner,
            requester,
            renewers,
            max_lifetime_ms,
        }
    }
}

impl Command for CreateDelegationToken {
    /// The token and its id.
    type Reply = Result<(String, DelegationToken), ErrorCode>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        controller.check_tokens_enabled()?;
        if self.renewers.iter().any(|it| it.principal_type() != "User") {
            return Err(ErrorCode::INVALID_PRINCIPAL_TYPE);
        }
        // The requester's broker may not know of the deletion yet.
        let users = controller.image.scram();
        if self.requester.principal_type() == "User"
            && users.was_just_deleted(self.requester.name(), draft.moment.now.wall)
        {
            return Err(ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED);
        }
        let now = draft.moment.now.wall.0;
        let max_timestamp =
            now.saturating_add(controller.limited(self.max_lifetime_ms, MAX_LIFETIME));
        let token = DelegationToken {
            owner: self.owner.to_string(),
            requester: self.requester.to_string(),
            renewers: self.renewers.iter().map(Principal::to_string).collect(),
            issue_timestamp: now,
            max_timestamp,
            expiration_timestamp: max_timestamp
                .min(now.saturating_add(controller.config.millis_of(EXPIRY_TIME))),
        };
        let id = controller.entropy.uuid().to_string();
        draft.push(token_record(&id, &token));
        draft
            .discard_if_excessive()
            .map_err(|refusal| refusal.code)?;
        Ok((id, token))
    }
}

/// Moves the expiry of a delegation token, for its owner or one of its renewers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeTokenExpiry {
    /// `None` if the client's HMAC is that of no token.
    token_id: Option<String>,
    requester: Principal,
    period_ms: i64,
    is_renewal: bool,
}

impl ChangeTokenExpiry {
    /// RenewDelegationToken. A period that is not positive, or above `delegation.token.expiry.time.ms`, means that
    /// limit.
    #[must_use]
    pub const fn renew(token_id: Option<String>, requester: Principal, period_ms: i64) -> Self {
        Self {
            token_id,
            requester,
            period_ms,
            is_renewal: true,
        }
    }

    /// ExpireDelegationToken. A negative period deletes the token.
    #[must_use]
    pub const fn expire(token_id: Option<String>, requester: Principal, period_ms: i64) -> Self {
        Self {
            token_id,
            requester,
            period_ms,
            is_renewal: false,
        }
    }
}

impl Command for ChangeTokenExpiry {
    /// The new expiry, in milliseconds since the epoch.
    type Reply = Result<i64, ErrorCode>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        controller.check_tokens_enabled()?;
        let id = self.token_id.ok_or(ErrorCode::DELEGATION_TOKEN_NOT_FOUND)?;
        let token = controller.image.delegation_tokens().by_id(&id);
        let token = token.ok_or(ErrorCode::DELEGATION_TOKEN_NOT_FOUND)?;
        let now = draft.moment.now.wall.0;
        let mut allowed = token.renewers.iter().chain([&token.owner]);
        let is_allowed = allowed.any(|principal| principal == self.requester.as_str());
        // Apache Kafka checks the expiry first for a renewal, and last otherwise.
        if !(is_allowed || self.is_renewal && has_expired(token, now)) {
            return Err(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH);
        }
        if !self.is_renewal && self.period_ms < 0 {
            draft.push(removal(&id));
            return Ok(now);
        }
        if has_expired(token, now) {
            return Err(ErrorCode::DELEGATION_TOKEN_EXPIRED);
        }
        let period_ms = if self.is_renewal {
            controller.limited(self.period_ms, EXPIRY_TIME)
        } else {
            self.period_ms
        };
        let changed = DelegationToken {
            expiration_timestamp: token.max_timestamp.min(now.saturating_add(period_ms)),
            ..token.clone()
        };
        draft.push(token_record(&id, &changed));
        Ok(changed.expiration_timestamp)
    }
}

impl Controller {
    /// Removes up to `limit` expired tokens. Returns whether more may be left.
    pub(super) fn remove_expired_tokens(&self, limit: usize, draft: &mut Draft) -> bool {
        let (now, before) = (draft.moment.now.wall.0, draft.records.len());
        let tokens = self.image.delegation_tokens().iter();
        let expired = tokens.filter(|(_, token)| has_expired(token, now));
        draft.extend(expired.take(limit).map(|(id, _)| removal(id)));
        draft.records.len() - before >= limit
    }

    fn check_tokens_enabled(&self) -> Result<(), ErrorCode> {
        if self.config.broker.delegation_token_key().is_none() {
            Err(ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED)
        } else if !self
            .image
            .features()
            .metadata_version()
            .has_delegation_tokens()
        {
            Err(ErrorCode::UNSUPPORTED_VERSION)
        } else {
            Ok(())
        }
    }

    /// A client's period, at most the value of the setting `limit`, which also replaces one that is not positive.
    fn limited(&self, period_ms: i64, limit: &str) -> i64 {
        let limit = self.config.millis_of(limit);
        if period_ms > 0 {
            period_ms.min(limit)
        } else {
            limit
        }
    }
}

fn has_expired(token: &DelegationToken, now: i64) -> bool {
    token.expiration_timestamp.min(token.max_timestamp) < now
}

pub(super) fn removal(id: &str) -> VersionedRecord {
    let record = RemoveDelegationTokenRecord {
        token_id: id.to_owned().into(),
        ..RemoveDelegationTokenRecord::default()
    };
    VersionedRecord::new(MetadataRecord::RemoveDelegationTokenRecord(record), 0)
}
