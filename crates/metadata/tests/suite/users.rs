//! The lifetime of SCRAM users, and of their delegation tokens.

use ottla_metadata::{
    MetadataVersion,
    commands::{CreateDelegationToken, MAX_RECORDS_PER_DECISION},
};
use ottla_protocol::messages::{
    AlterUserScramCredentialsRequest,
    alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion},
};
use ottla_security::Principal;
use ottla_types::ErrorCode;

use crate::support::{World, through_snapshot};

fn world() -> World {
    World::new(
        MetadataVersion::DEFAULT,
        &[("delegation.token.secret.key", "key")],
    )
}

/// Sets a user's password, or deletes it. Returns whether the records are one batch.
fn alter(world: &mut World, user: &str, password: Option<&str>) -> bool {
    let (mut request, name) = (AlterUserScramCredentialsRequest::default(), user.into());
    match password {
        Some(password) => request.upsertions.push(ScramCredentialUpsertion {
            name,
            mechanism: 1,
            iterations: 4096,
            salt: vec![1].into(),
            salted_password: password.as_bytes().into(),
            ..ScramCredentialUpsertion::default()
        }),
        None => request.deletions.push(ScramCredentialDeletion {
            name,
            mechanism: 1,
            ..ScramCredentialDeletion::default()
        }),
    }
    let decision = world.decide(request);
    assert!(decision.reply[0].1.is_ok());
    decision.atomic
}

fn create_token(world: &mut World, user: &str) -> Result<(), ErrorCode> {
    let command =
        CreateDelegationToken::new(Principal::user(user), Principal::user(user), Vec::new(), -1);
    world.decide(command).reply.map(drop)
}

#[test]
fn a_user_is_new_after_a_deletion_but_not_after_a_change_of_the_password() {
    let mut world = world();
    alter(&mut world, "alice", Some("first"));
    alter(&mut world, "bob", Some("first"));
    let earlier = world.image().clone();
    let same = |image: &ottla_metadata::Image| {
        ["alice", "bob"].map(|it| image.scram().created_at(it) == earlier.scram().created_at(it))
    };

    alter(&mut world, "alice", Some("second"));
    assert_eq!(same(world.image()), [true, true]);
    // A snapshot does not say why a credential differs.
    let mut loaded = through_snapshot(world.image());
    loaded.continue_from(&earlier);
    assert_eq!(same(&loaded), [false, true]);

    alter(&mut world, "bob", None);
    alter(&mut world, "bob", Some("first"));
    assert_eq!(same(world.image()), [true, false]);
}

#[test]
fn a_request_that_was_under_way_gives_a_deleted_user_no_token() {
    let mut world = world();
    alter(&mut world, "alice", Some("first"));
    alter(&mut world, "alice", None);
    assert_eq!(
        create_token(&mut world, "alice"),
        Err(ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED)
    );
    alter(&mut world, "alice", Some("first"));
    assert_eq!(create_token(&mut world, "alice"), Ok(()));
}

#[test]
fn many_tokens_do_not_prevent_a_deletion() {
    let mut world = world();
    alter(&mut world, "alice", Some("first"));
    create_token(&mut world, "bob").unwrap();
    for _ in 0..MAX_RECORDS_PER_DECISION {
        create_token(&mut world, "alice").unwrap();
    }
    assert!(!alter(&mut world, "alice", None));
    let tokens = world.image().delegation_tokens().iter();
    assert_eq!(
        Vec::from_iter(tokens.map(|(_, it)| &*it.owner)),
        ["User:bob"]
    );
}
