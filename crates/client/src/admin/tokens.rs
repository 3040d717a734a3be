//! Delegation tokens: short-lived SCRAM credentials that stand for their owner (KIP-48).
//!
//! These calls need a client that has authenticated, and not with a token.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! let token = admin.create_delegation_token(None, &[], -1).await?;
//! println!("{} is valid until {}", token.id, token.expiry_timestamp_ms);
//! admin.expire_delegation_token(&token.hmac, -1).await?;
//! # Ok(())
//! # }
//! ```

use std::fmt;

use ottla_protocol::messages::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
    create_delegation_token_request::CreatableRenewers,
    describe_delegation_token_request::DescribeDelegationTokenOwner,
    describe_delegation_token_response::DescribedDelegationToken,
};
pub use ottla_security::Principal;

use super::Admin;
use crate::ClientError;

/// A delegation token. Its `Debug` output leaves out the HMAC.
#[derive(Clone)]
#[non_exhaustive]
pub struct DelegationToken {
    /// The user name of a login with the token.
    pub id: String,
    /// The secret. In Base64 it is the password of a login with the token.
    pub hmac: Vec<u8>,
    /// The principal that a login with the token acts as.
    pub owner: Principal,
    /// The principal that created the token.
    pub requester: Principal,
    /// The principals that may renew or expire the token, apart from its owner.
    pub renewers: Vec<Principal>,
    /// The time of creation, in milliseconds since 1970.
    pub issue_timestamp_ms: i64,
    /// The time at which the token expires unless it is renewed.
    pub expiry_timestamp_ms: i64,
    /// The time beyond which the token cannot be renewed.
    pub max_timestamp_ms: i64,
}

impl fmt::Debug for DelegationToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DelegationToken")
            .field("id", &self.id)
            .field("owner", &self.owner)
            .finish_non_exhaustive()
    }
}

impl Admin {
    /// Creates a token for `owner`, or else for this client's principal. A lifetime of -1 means the broker's
    /// `delegation.token.max.lifetime.ms`.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn create_delegation_token(
        &self,
        owner: Option<&Principal>,
        renewers: &[Principal],
        max_lifetime_ms: i64,
    ) -> Result<DelegationToken, ClientError> {
        let allowed = renewers.iter().map(|it| CreatableRenewers {
            principal_type: it.principal_type().to_owned().into(),
            principal_name: it.name().to_owned().into(),
            ..CreatableRenewers::default()
        });
        let mut request = CreateDelegationTokenRequest {
            renewers: allowed.collect(),
            max_lifetime_ms,
            ..CreateDelegationTokenRequest::default()
        };
        if let Some(owner) = owner {
            request.owner_principal_type = Some(owner.principal_type().to_owned().into());
            request.owner_principal_name = Some(owner.name().to_owned().into());
        }
        let created = self.call_node(None, "createDelegationToken", request, |reply| {
            let it = reply.decode(CreateDelegationTokenResponse::decode)?;
            ClientError::check(it.error_code, None)?;
            Ok(DelegationToken {
                id: it.token_id.into_owned(),
                hmac: it.hmac.into_owned(),
                owner: Principal::new(&it.principal_type, &it.principal_name),
                requester: Principal::new(
                    &it.token_requester_principal_type,
                    &it.token_requester_principal_name,
                ),
                renewers: Vec::new(),
                issue_timestamp_ms: it.issue_timestamp_ms,
                expiry_timestamp_ms: it.expiry_timestamp_ms,
                max_timestamp_ms: it.max_timestamp_ms,
            })
        });
        Ok(DelegationToken {
            renewers: renewers.to_vec(),
            ..created.await?
        })
    }

    /// Extends a token's life to `period_ms` from now, and returns its new expiry time. A period of -1 means the
    /// broker's `delegation.token.expiry.time.ms`.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn renew_delegation_token(
        &self,
        hmac: &[u8],
        period_ms: i64,
    ) -> Result<i64, ClientError> {
        let request = RenewDelegationTokenRequest {
            hmac: hmac.to_vec().into(),
            renew_period_ms: period_ms,
            ..RenewDelegationTokenRequest::default()
        };
        self.call_node(None, "renewDelegationToken", request, |reply| {
            let response = reply.decode(RenewDelegationTokenResponse::decode)?;
            ClientError::check(response.error_code, None).map(|()| response.expiry_timestamp_ms)
        })
        .await
    }

    /// Makes a token expire `period_ms` from now, and returns its new expiry time. A negative period deletes it.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn expire_delegation_token(
        &self,
        hmac: &[u8],
        period_ms: i64,
    ) -> Result<i64, ClientError> {
        let request = ExpireDelegationTokenRequest {
            hmac: hmac.to_vec().into(),
            expiry_time_period_ms: period_ms,
            ..ExpireDelegationTokenRequest::default()
        };
        self.call_node(None, "expireDelegationToken", request, |reply| {
            let response = reply.decode(ExpireDelegationTokenResponse::decode)?;
            ClientError::check(response.error_code, None).map(|()| response.expiry_timestamp_ms)
        })
        .await
    }

    /// The tokens that `owners` own or may renew, as far as this client may see them. An empty list means all
    /// principals.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn describe_delegation_tokens(
        &self,
        owners: &[Principal],
    ) -> Result<Vec<DelegationToken>, ClientError> {
        let named = owners.iter().map(|it| DescribeDelegationTokenOwner {
            principal_type: it.principal_type().to_owned().into(),
            principal_name: it.name().to_owned().into(),
            ..DescribeDelegationTokenOwner::default()
        });
        let request = DescribeDelegationTokenRequest {
            owners: (!owners.is_empty()).then(|| named.collect()),
            ..DescribeDelegationTokenRequest::default()
        };
        self.call_node(None, "describeDelegationToken", request, |reply| {
            let response = reply.decode(DescribeDelegationTokenResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            Ok(response.tokens.iter().map(described).collect())
        })
        .await
    }
}

fn described(token: &DescribedDelegationToken<'_>) -> DelegationToken {
    let renewers = token.renewers.iter();
    DelegationToken {
        id: token.token_id.to_string(),
        hmac: token.hmac.to_vec(),
        owner: Principal::new(&token.principal_type, &token.principal_name),
        requester: Principal::new(
            &token.token_requester_principal_type,
            &token.token_requester_principal_name,
        ),
        renewers: renewers
            .map(|it| Principal::new(&it.principal_type, &it.principal_name))
            .collect(),
        issue_timestamp_ms: token.issue_timestamp,
        expiry_timestamp_ms: token.expiry_timestamp,
        max_timestamp_ms: token.max_timestamp,
    }
}
