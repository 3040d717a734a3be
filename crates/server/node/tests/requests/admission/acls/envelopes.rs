//! The controller listener: forwarded requests, and clients that come before the ACLs are loaded.

use std::sync::Arc;

use ottla_node::{Caller, Directories, Node, Reply, open_storage};
use ottla_protocol::{ApiKey, Request, Writer, encode_request, messages as m, parse_response};
use ottla_security::{Authentication, Identity, Principal};
use ottla_storage::fs::{FileSystem, MemoryFileSystem};
use ottla_testkit::{TestNode, config};
use ottla_types::RequestToken;

use super::{SETTINGS, alice_with, codes, creation_of, exists, log_in, start};

/// Forwards a request for Alice. Returns the inner response, or the error of the Envelope.
pub(super) fn forward(
    node: &mut TestNode,
    host: &[u8],
    with_token: bool,
    version: i16,
    request: &impl Request,
) -> Result<Vec<u8>, i16> {
    let frame = encode_request(version, &m::RequestHeader::default(), request).expect("a request");
    let mut principal = Writer::new();
    principal.i16(0);
    let data = with!(DefaultPrincipalData {
        type_: "User".into(),
        name: "alice".into(),
        token_authenticated: with_token
    });
    data.encode(&mut principal, 0).expect("a principal");
    let response = ask!(node, 0, EnvelopeRequest {
        request_data: frame.to_vec().expect("bytes").split_off(4).into(),
        request_principal: Some(principal.into_vec().into()),
        client_host_address: host.into(),
    } => EnvelopeResponse);
    response
        .response_data
        .map(Into::into)
        .ok_or(response.error_code.0)
}

#[test]
fn the_controller_authorizes_the_client_in_an_envelope() {
    let node = &mut start(&[]);
    alice_with(
        node,
        &[
            "ALLOW CREATE TOPIC a User:alice 10.0.0.1",
            "ALLOW CLUSTER_ACTION CLUSTER kafka-cluster User:broker",
        ],
    );
    node.use_controller_listener(true);
    let create = |node: &mut TestNode, host: &[u8]| {
        let frame = forward(node, host, false, 7, &creation_of("a"))?;
        let (_, mut body) = parse_response(ApiKey::CREATE_TOPICS, 7, &frame).expect("a header");
        Ok::<_, i16>(codes(
            &m::CreateTopicsResponse::decode(&mut body, 7).expect("a response"),
        ))
    };
    assert_eq!(create(node, &[10, 0, 0, 1]), Err(31));
    log_in(node, "broker");
    assert_eq!(create(node, &[10, 0, 0]), Err(42));
    assert_eq!(
        forward(node, &[10, 0, 0, 1], false, 0, &m::VoteRequest::default()),
        Err(42)
    );
    // Neither before nor after the decision do the rights of a super user who forwards count.
    log_in(node, "admin");
    assert_eq!(create(node, &[10, 0, 0, 2]), Ok(vec![29, 0]));
    assert!(!exists(node, "a"));
    assert_eq!(create(node, &[10, 0, 0, 1]), Ok(vec![0, 29]));
    assert!(exists(node, "a"));

    for (with_token, expected) in [(true, 64), (false, 0)] {
        let frame = forward(
            node,
            &[0; 16],
            with_token,
            3,
            &m::CreateDelegationTokenRequest::default(),
        )
        .expect("a response");
        let (_, mut body) =
            parse_response(ApiKey::CREATE_DELEGATION_TOKEN, 3, &frame).expect("a header");
        let token = m::CreateDelegationTokenResponse::decode(&mut body, 3).expect("a response");
        assert_eq!(
            (token.error_code.0, &*token.token_requester_principal_name),
            (expected, "alice")
        );
    }
}

#[test]
fn before_the_acls_are_loaded_only_super_users_are_served_on_early_listeners() {
    let running = start(&[]);
    let frame = encode_request(
        12,
        &m::RequestHeader::default(),
        &m::MetadataRequest::default(),
    );
    let frame = frame.expect("a request").to_vec().expect("bytes");
    for (early, is_served) in [("PLAINTEXT", true), ("CONTROLLER", false)] {
        let settings = [
            ("allow.everyone.if.no.acl.found", "true"),
            ("early.start.listeners", early),
        ];
        let config = config(&[&SETTINGS[..], &settings].concat());
        // No quorum runs, so this node gets no metadata.
        let (fs, now): (Arc<dyn FileSystem>, _) =
            (Arc::new(MemoryFileSystem::new()), running.now());
        let opened = open_storage(&fs, &config, None, now.wall, 1).expect("storage");
        let directories =
            Directories::new(fs, opened.directories, Vec::new(), &config, 1).expect("directories");
        let node = Node::new("cluster".to_owned(), config, directories, Arc::default(), 1);
        for (user, expected) in [("alice", false), ("admin", is_served)] {
            let identity = Identity::new(Principal::user(user), Authentication::Certificate);
            let (caller, mut replies) = (Caller::new(running.connection(), &identity), Vec::new());
            let request = [(RequestToken(1), &frame[4..])];
            node.handle_each(
                now,
                caller,
                request,
                &mut Vec::new(),
                &mut replies,
                &mut |_, _| {},
            );
            assert_eq!(
                matches!(replies[..], [Reply::Ready(_)]),
                expected,
                "{early} {user}"
            );
        }
    }
}
