//! CreateDelegationToken (key 38), RenewDelegationToken (39), ExpireDelegationToken (40) and
//! DescribeDelegationToken (41). The controller decides the changes.
//!
//! KIPs: 48, 373 (tokens for other users). A token's HMAC is computed from its id whenever it is needed.

use std::borrow::Cow;

use ottla_metadata::{
    commands::{ChangeTokenExpiry, CreateDelegationToken},
    state::DelegationToken,
};
use ottla_protocol::messages::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
    describe_delegation_token_response::{
        DescribedDelegationToken, DescribedDelegationTokenRenewer,
    },
};
use ottla_security::{
    Authentication, Principal,
    sasl::scram::{delegation_token_hmac, is_delegation_token_hmac},
};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{Call, Reply},
};

/// First version of Create and Describe with the requester.
const WITH_REQUESTER: i16 = 3;

/// The timestamps of a refused request.
const NO_TIME: i64 = -1;

/// Refuses clients that have not authenticated, or have used a token: a token must not prolong itself.
fn check_login(call: &Call<'_>) -> Result<(), ErrorCode> {
    let identity = call.connection.identity;
    if identity.authentication == Authentication::Anonymous || identity.is_delegation_token() {
        return Err(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    }
    Ok(())
}

pub(crate) fn create(call: &mut Call<'_>, request: CreateDelegationTokenRequest<'_>) -> Reply {
    let requester = call.connection.identity.principal.clone();
    let owner = match request.owner_principal_name.as_deref() {
        None | Some("") => requester.clone(),
        Some(name) => Principal::new(
            request.owner_principal_type.as_deref().unwrap_or_default(),
            name,
        ),
    };
    let admitted = check_login(call).and_then(|()| call.access().token_owner(&owner, request));
    let request = match admitted {
        Ok(request) => request.map(CreateDelegationTokenRequest::into_owned),
        Err(code) => return call.respond(created(call, &owner, Err(code))),
    };
    call.access()
        .log_changes(|| [format!("create a delegation token for {owner}")]);
    let renewers = request.renewers.iter();
    let renewers = renewers.map(|it| Principal::new(&it.principal_type, &it.principal_name));
    let command = CreateDelegationToken::new(
        owner.clone(),
        requester,
        renewers.collect(),
        request.max_lifetime_ms,
    );
    call.decide(request, command, move |call, outcome| {
        created(call, &owner, outcome.and_then(|it| it))
    })
}

fn created(
    call: &Call<'_>,
    owner: &Principal,
    outcome: Result<(String, DelegationToken), ErrorCode>,
) -> CreateDelegationTokenResponse<'static> {
    let mut response = CreateDelegationTokenResponse {
        principal_type: owner.principal_type().to_owned().into(),
        principal_name: owner.name().to_owned().into(),
        issue_timestamp_ms: NO_TIME,
        expiry_timestamp_ms: NO_TIME,
        max_timestamp_ms: NO_TIME,
        ..CreateDelegationTokenResponse::default()
    };
    if call.version() >= WITH_REQUESTER {
        let requester = &call.connection.identity.principal;
        response.token_requester_principal_type = requester.principal_type().to_owned().into();
        response.token_requester_principal_name = requester.name().to_owned().into();
    }
    match outcome.and_then(|created| Ok((created, key(call)?))) {
        Ok(((id, token), key)) => {
            call.access()
                .log_changes(|| [format!("issue delegation token {id} for {owner}")]);
            response.issue_timestamp_ms = token.issue_timestamp;
            response.expiry_timestamp_ms = token.expiration_timestamp;
            response.max_timestamp_ms = token.max_timestamp;
            response.hmac = delegation_token_hmac(key, &id).into();
            response.token_id = id.into();
        }
        Err(code) => response.error_code = code,
    }
    response
}

pub(crate) fn renew(call: &mut Call<'_>, request: RenewDelegationTokenRequest<'_>) -> Reply {
    let response = |outcome: Result<i64, ErrorCode>| RenewDelegationTokenResponse {
        error_code: outcome.err().unwrap_or(ErrorCode::NONE),
        expiry_timestamp_ms: outcome.unwrap_or(NO_TIME),
        ..RenewDelegationTokenResponse::default()
    };
    match admit_change(
        call,
        &request.hmac,
        ("renew", ChangeTokenExpiry::renew),
        request.renew_period_ms,
    ) {
        Ok(command) => call.decide(
            command.with(request.into_owned()),
            command.into_inner(),
            move |_, outcome| response(outcome.and_then(|it| it)),
        ),
        Err(code) => call.respond(response(Err(code))),
    }
}

pub(crate) fn expire(call: &mut Call<'_>, request: ExpireDelegationTokenRequest<'_>) -> Reply {
    let response = |outcome: Result<i64, ErrorCode>| ExpireDelegationTokenResponse {
        error_code: outcome.err().unwrap_or(ErrorCode::NONE),
        expiry_timestamp_ms: outcome.unwrap_or(NO_TIME),
        ..ExpireDelegationTokenResponse::default()
    };
    match admit_change(
        call,
        &request.hmac,
        ("expire", ChangeTokenExpiry::expire),
        request.expiry_time_period_ms,
    ) {
        Ok(command) => call.decide(
            command.with(request.into_owned()),
            command.into_inner(),
            move |_, outcome| response(outcome.and_then(|it| it)),
        ),
        Err(code) => call.respond(response(Err(code))),
    }
}

/// Creates a command from the token's id, the client and a period.
type ExpiryCommand = fn(Option<String>, Principal, i64) -> ChangeTokenExpiry;

/// The command for the token with this HMAC. No ACL applies: the controller accepts only owners and renewers.
fn admit_change(
    call: &Call<'_>,
    hmac: &[u8],
    (verb, command): (&str, ExpiryCommand),
    period_ms: i64,
) -> Result<Admitted<ChangeTokenExpiry>, ErrorCode> {
    check_login(call)?;
    let image = call.node.image();
    let mut ids = image.delegation_tokens().iter().map(|(id, _)| id);
    let id = key(call)
        .ok()
        .and_then(|key| ids.find(|id| is_delegation_token_hmac(key, id, hmac)));
    let own = &call.connection.identity.principal;
    let may_change = |id: &&str| {
        let token = image.delegation_tokens().by_id(id);
        token.is_some_and(|it| {
            it.renewers
                .iter()
                .chain([&it.owner])
                .any(|it| it == own.as_str())
        })
    };
    call.access().log_changes(|| {
        id.filter(may_change)
            .map(|id| format!("{verb} delegation token {id}"))
    });
    call.access()
        .token_owner(own, command(id.map(str::to_owned), own.clone(), period_ms))
}

pub(crate) fn describe(call: &mut Call<'_>, request: DescribeDelegationTokenRequest<'_>) -> Reply {
    let key = match check_login(call).and_then(|()| key(call)) {
        Ok(key) => key,
        Err(error_code) => {
            return call.respond(DescribeDelegationTokenResponse {
                error_code,
                ..DescribeDelegationTokenResponse::default()
            });
        }
    };
    let asked = request.owners.map(|owners| {
        let owners = owners
            .iter()
            .map(|it| format!("{}:{}", it.principal_type, it.principal_name));
        owners.collect::<std::collections::BTreeSet<_>>()
    });
    let (image, own) = (
        call.node.image(),
        call.connection.identity.principal.as_str(),
    );
    let tokens = image.delegation_tokens().iter().filter(|(id, token)| {
        asked
            .as_ref()
            .is_none_or(|asked| parties(token).any(|it| asked.contains(it)))
            && (parties(token).any(|it| it == own)
                || call.access().may_describe_token(id, &token.owner))
    });
    call.respond(DescribeDelegationTokenResponse {
        tokens: tokens
            .map(|(id, token)| described(call.version(), key, id, token))
            .collect(),
        ..DescribeDelegationTokenResponse::default()
    })
}

/// The principals that see a token without an ACL.
fn parties(token: &DelegationToken) -> impl Iterator<Item = &str> {
    let all = token
        .renewers
        .iter()
        .chain([&token.owner, &token.requester]);
    all.map(String::as_str)
}

fn described<'a>(
    version: i16,
    key: &[u8],
    id: &'a str,
    token: &'a DelegationToken,
) -> DescribedDelegationToken<'a> {
    let split = |principal: &'a str| {
        let (kind, name) = principal.split_once(':').unwrap_or(("", principal));
        (Cow::Borrowed(kind), Cow::Borrowed(name))
    };
    let renewers = token.renewers.iter().map(|renewer| {
        let (principal_type, principal_name) = split(renewer);
        DescribedDelegationTokenRenewer {
            principal_type,
            principal_name,
            ..DescribedDelegationTokenRenewer::default()
        }
    });
    let (principal_type, principal_name) = split(&token.owner);
    let requester = split(if version >= WITH_REQUESTER {
        &token.requester
    } else {
        ""
    });
    DescribedDelegationToken {
        principal_type,
        principal_name,
        token_requester_principal_type: requester.0,
        token_requester_principal_name: requester.1,
        issue_timestamp: token.issue_timestamp,
        expiry_timestamp: token.expiration_timestamp,
        max_timestamp: token.max_timestamp,
        token_id: Cow::Borrowed(id),
        hmac: delegation_token_hmac(key, id).into(),
        renewers: renewers.collect(),
        ..DescribedDelegationToken::default()
    }
}

fn key<'c>(call: &Call<'c>) -> Result<&'c [u8], ErrorCode> {
    let key = call.node.static_config().delegation_token_key();
    key.ok_or(ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED)
}
