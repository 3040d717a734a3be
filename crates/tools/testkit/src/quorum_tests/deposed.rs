//! Commands that arrive between the loss of the leadership and the next turn.

use std::{net::Ipv4Addr, path::Path};

use ottla_metadata::{commands::AlterConfigs, state::ConfigResource};
use ottla_protocol::messages::AlterConfigsRequest;
use ottla_quorum::{
    Envelope, ForwardedClient, METADATA_DIRECTORY, MemberCall, MetadataCommand, MetadataRequest,
};
use ottla_raft::machine::{BeginQuorumEpochRequest, Request};
use ottla_security::Identity;
use ottla_types::{BrokerId, LeaderEpoch, RequestToken};

use super::Member;

/// One command that writes a record, in each form that [`Quorum::submit`](ottla_quorum::Quorum::submit) accepts.
fn commands() -> [MetadataCommand; 4] {
    let entry = ("min.insync.replicas".to_owned(), Some("2".to_owned()));
    let command = AlterConfigs {
        resources: vec![(ConfigResource::broker_default(), vec![entry])],
        refused: Vec::new(),
        validate_only: false,
    };
    let address = Ipv4Addr::LOCALHOST.into();
    let client = ForwardedClient::new(Identity::anonymous(), address, String::new());
    let envelope = Envelope::new(client, 2, AlterConfigsRequest::default());
    let plain = MetadataCommand::AlterConfigs(command.clone());
    let generic = MetadataCommand::generic(command);
    [
        plain.clone().in_envelope(envelope.clone()),
        generic.clone().in_envelope(envelope),
        plain,
        generic,
    ]
}

fn log_bytes(member: &Member) -> usize {
    let directory = Path::new("/data").join(METADATA_DIRECTORY);
    let segment = directory.join("00000000000000000000.log");
    member.fs.read(&segment).unwrap().len()
}

/// Submits the announcement of another leader, without a turn.
fn depose(member: &mut Member) {
    let request = Request::BeginQuorumEpoch(BeginQuorumEpochRequest {
        leader: BrokerId(2),
        epoch: LeaderEpoch(member.quorum.leads().unwrap().0 + 1),
        voter: None,
    });
    let request = MetadataRequest {
        token: Some(RequestToken(2)),
        command: MetadataCommand::Member(Box::new(MemberCall {
            request,
            max_bytes: 0,
            leader_at: None,
        })),
        may_forward: false,
    };
    member.quorum.submit(member.now, request).unwrap();
}

#[test]
fn a_deposed_controller_appends_nothing() {
    for command in commands() {
        let mut leader = Member::leader(&[]);
        let before = log_bytes(&leader);
        let reply = leader.decide(command.clone());
        assert!(log_bytes(&leader) > before, "{command:?}: {reply:?}");

        for may_forward in [false, true] {
            let mut member = Member::leader(&[]);
            let before = log_bytes(&member);
            depose(&mut member);
            member.submit(command.clone(), may_forward);
            member.turn();
            assert_eq!(member.quorum.leads(), None);
            assert_eq!(log_bytes(&member), before, "{command:?}");
            // A command that may be forwarded waits for the new leader.
            let refused = member.reply.map(|reply| reply.is_not_controller());
            assert_eq!(refused, (!may_forward).then_some(true), "{command:?}");
        }
    }
}
