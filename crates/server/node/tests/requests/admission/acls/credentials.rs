//! Delegation tokens, SCRAM credentials and client quotas.

use std::time::Duration;

use ottla_protocol::messages as m;
use ottla_security::{
    Authentication, Identity, Principal,
    sasl::{
        Mechanism,
        scram::{Credential, Hash},
    },
};
use ottla_testkit::TestNode;

use super::{alice_with, codes, log_in, start};

fn create_token(
    node: &mut TestNode,
    owner: &str,
    renewers: &[&str],
) -> m::CreateDelegationTokenResponse<'static> {
    let renewers = renewers.iter().map(|renewer| {
        let (kind, name) = renewer.split_once(':').expect("a principal");
        with!(create_delegation_token_request::CreatableRenewers {
            principal_type: kind.into(),
            principal_name: name.into()
        })
    });
    ask!(node, 3, CreateDelegationTokenRequest {
        owner_principal_type: Some("User".into()),
        owner_principal_name: Some(owner.into()),
        renewers: renewers.collect(),
        max_lifetime_ms: 5000,
    } => CreateDelegationTokenResponse)
}

/// The error code, or else the milliseconds until the token expires.
fn renew(node: &mut TestNode, hmac: &[u8], renew_period_ms: i64) -> Result<i64, i16> {
    let response = ask!(node, 2, RenewDelegationTokenRequest { hmac: hmac.into(), renew_period_ms } => RenewDelegationTokenResponse);
    match response.error_code.0 {
        0 => Ok(response.expiry_timestamp_ms - node.now().wall.0),
        code => Err(code),
    }
}

fn expire(node: &mut TestNode, hmac: &[u8], expiry_time_period_ms: i64) -> Vec<i16> {
    codes(
        &ask!(node, 2, ExpireDelegationTokenRequest { hmac: hmac.into(), expiry_time_period_ms } => ExpireDelegationTokenResponse),
    )
}

fn visible_hmacs(node: &mut TestNode) -> Vec<Vec<u8>> {
    let response = ask!(node, 3, DescribeDelegationTokenRequest { owners: None } => DescribeDelegationTokenResponse);
    response
        .tokens
        .into_iter()
        .map(|it| it.hmac.into_owned())
        .collect()
}

#[test]
fn only_owners_and_renewers_change_a_token_and_only_acls_show_others() {
    let node = &mut start(&[]);
    let foreign = create_token(node, "bob", &["User:carol"]).hmac;
    assert_eq!(codes(&create_token(node, "bob", &["Group:g"])), [67]);
    assert_eq!(renew(node, &foreign, 1), Err(63));
    alice_with(node, &[]);
    assert_eq!(codes(&create_token(node, "bob", &[])), [65]);
    alice_with(node, &["ALLOW CREATE_TOKENS USER User:bob"]);
    let requested = create_token(node, "bob", &[]).hmac;
    assert_eq!(visible_hmacs(node), [requested.to_vec()]);
    alice_with(node, &["ALLOW ALL USER *", "ALLOW ALL DELEGATION_TOKEN *"]);
    assert_eq!(visible_hmacs(node).len(), 2);
    assert_eq!(
        (renew(node, &foreign, 1), expire(node, &foreign, -1)),
        (Err(63), vec![63])
    );

    log_in(node, "carol");
    assert_eq!(expire(node, &foreign, -1), [0]);
    assert_eq!(renew(node, &foreign, 1), Err(62));
    let by_token = Authentication::DelegationToken(Mechanism::Scram(Hash::Sha256));
    node.set_identity(Identity::new(Principal::user("bob"), by_token));
    assert_eq!(
        (
            codes(&create_token(node, "bob", &[])),
            renew(node, &requested, 1)
        ),
        (vec![64], Err(64))
    );
}

#[test]
fn a_token_is_renewed_up_to_its_lifetime_and_removed_after_its_expiry() {
    let node = &mut start(&[
        ("delegation.token.expiry.time.ms", "3000"),
        ("delegation.token.expiry.check.interval.ms", "8000"),
    ]);
    let token = create_token(node, "", &[]);
    let issued = token.issue_timestamp_ms;
    assert_eq!(
        (
            token.expiry_timestamp_ms - issued,
            token.max_timestamp_ms - issued
        ),
        (3000, 5000)
    );
    assert_eq!(renew(node, &token.hmac, 1000), Ok(1000));
    assert_eq!(renew(node, &token.hmac, i64::MAX), Ok(3000));
    node.advance(Duration::from_millis(2500));
    assert_eq!(renew(node, &token.hmac, -1), Ok(2500));
    node.advance(Duration::from_secs(3));
    assert_eq!(
        (renew(node, &token.hmac, -1), expire(node, &token.hmac, 1)),
        (Err(66), vec![66])
    );
    let fresh = create_token(node, "", &[]).hmac;
    node.advance(Duration::from_millis(2600));
    assert_eq!(visible_hmacs(node), [fresh.to_vec()]);
}

#[test]
fn tokens_need_a_secret_key() {
    let node = &mut start(&[("delegation.token.secret.key", "")]);
    assert_eq!(
        (codes(&create_token(node, "", &[])), renew(node, b"x", 1)),
        (vec![61], Err(61))
    );
}

#[test]
fn scram_credentials_are_checked_and_stored_as_keys() {
    let node = &mut start(&[]);
    let upsertions = [
        ("a", 1, 4096, "salt", "salted"),
        ("b", 1, 4095, "salt", "salted"),
        ("c", 2, 16_385, "salt", "salted"),
        ("d", 3, 4096, "salt", "salted"),
        ("e", 1, 4096, "", "salted"),
        ("f", 1, 4096, "salt", ""),
        ("g", 1, 4096, "salt", "salted"),
        ("g", 2, 4096, "salt", "salted"),
    ];
    let upsertions = upsertions.map(|(name, mechanism, iterations, salt, salted)| {
        with!(
            alter_user_scram_credentials_request::ScramCredentialUpsertion {
                name: name.into(),
                mechanism,
                iterations,
                salt: salt.as_bytes().into(),
                salted_password: salted.as_bytes().into(),
            }
        )
    });
    let response = ask!(node, 0, AlterUserScramCredentialsRequest { upsertions: upsertions.to_vec() } => AlterUserScramCredentialsResponse);
    assert_eq!(codes(&response), [0, 93, 93, 33, 93, 93, 92]);
    let image = node.node().image();
    let keys = image
        .scram()
        .iter()
        .map(|(_, user, it)| (user, it.stored_key.clone()));
    let expected = Credential::from_salted_password(Hash::Sha256, b"salted", b"salt", 4096);
    assert_eq!(Vec::from_iter(keys), [("a", expected.stored_key)]);

    for expected in [0, 91] {
        let deletions = vec![with!(
            alter_user_scram_credentials_request::ScramCredentialDeletion {
                name: "a".into(),
                mechanism: 1
            }
        )];
        let response = ask!(node, 0, AlterUserScramCredentialsRequest { deletions } => AlterUserScramCredentialsResponse);
        assert_eq!(codes(&response), [expected]);
    }
}

/// Sets one quota, or removes it. Returns the error message.
pub(super) fn alter_quota(
    node: &mut TestNode,
    entity: &str,
    key: &str,
    value: Option<f64>,
    validate_only: bool,
) -> Option<String> {
    let parts = entity.split_terminator(',').map(|part| {
        let (kind, name) = part
            .split_once('=')
            .map_or((part, None), |(kind, name)| (kind, Some(name)));
        with!(alter_client_quotas_request::EntityData {
            entity_type: kind.into(),
            entity_name: name.map(Into::into)
        })
    });
    let change = with!(alter_client_quotas_request::OpData {
        key: key.into(),
        value: value.unwrap_or(0.0),
        remove: value.is_none()
    });
    let entries = vec![with!(alter_client_quotas_request::EntryData {
        entity: parts.collect(),
        ops: vec![change]
    })];
    let response = ask!(node, 1, AlterClientQuotasRequest { entries, validate_only } => AlterClientQuotasResponse);
    response.entries[0]
        .error_message
        .as_deref()
        .map(str::to_owned)
}

#[test]
fn quotas_are_checked_stored_and_removed() {
    const PRODUCE: &str = "producer_byte_rate";
    const CONNECT: &str = "connection_creation_rate";
    let node = &mut start(&[]);
    let count = |node: &TestNode| node.node().image().client_quotas().iter().count();
    for (entity, key, value, message) in [
        ("", PRODUCE, 1.0, "Invalid empty client quota entity"),
        (
            "group=g",
            PRODUCE,
            1.0,
            "Unhandled client quota entity type: group",
        ),
        ("user=", PRODUCE, 1.0, "Empty user not supported"),
        ("user,ip", CONNECT, 1.0, "Invalid quota entity combination"),
        ("ip=host", CONNECT, 1.0, "host is not a valid IP"),
        ("ip", PRODUCE, 1.0, "Invalid configuration key"),
        ("ip", CONNECT, 3e9, "too large for an INT"),
        ("user", PRODUCE, 1.5, "cannot be a fractional value"),
        ("user", PRODUCE, 0.0, "must be greater than 0"),
        (
            "user",
            "request_percentage",
            f64::NAN,
            "must be greater than 0",
        ),
    ] {
        let said = alter_quota(node, entity, key, Some(value), false).expect(message);
        assert!(said.contains(message), "{said}");
    }
    assert_eq!(
        (
            alter_quota(node, "user=a", PRODUCE, Some(1.0), true),
            count(node)
        ),
        (None, 0)
    );
    assert_eq!(
        (
            alter_quota(node, "user=a,client-id", PRODUCE, Some(1.0), false),
            count(node)
        ),
        (None, 1)
    );
    assert_eq!(
        (
            alter_quota(node, "ip=::1", CONNECT, Some(1.0), false),
            count(node)
        ),
        (None, 2)
    );
    assert_eq!(
        (
            alter_quota(node, "client-id,user=a", PRODUCE, None, false),
            count(node)
        ),
        (None, 1)
    );
}
