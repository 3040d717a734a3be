//! The way of commands and of clients' requests to a controller on another node.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use ottla_interbroker::{LinkEvent, LinkId, LinkOrder};
use ottla_metadata::{
    Refusal,
    commands::{
        AlterConfigs, ConfigChange, ConfigOperation, CreatePartitions, DeleteTopics, ElectLeaders,
        ElectionKind, FeatureUpdate, FeatureUpdateKind, IncrementalAlterConfigs, MorePartitions,
        ReassignPartitions, TopicSelector, UnregisterBroker, UpdateFeatures,
    },
    state::{ConfigKind, ConfigResource},
};
use ottla_node::{Admission, Answered, ConnectionFacts, Operation, Resource};
use ottla_protocol::{ApiKey, Request, messages as m};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_storage::fs::MemoryFileSystem;
use ottla_types::{BrokerId, ErrorCode, PartitionIndex, RequestToken, Uuid};

use super::Member;
use crate::{Answer, TestNode, config, world::Cluster};

/// An observer of the quorum, connected to its controller, which has the topic `t`.
struct Pair {
    observer: Member,
    controller: TestNode,
    unanswered: Vec<(LinkId, RequestToken)>,
}

impl Pair {
    fn new() -> Self {
        let disk = Arc::new(MemoryFileSystem::new());
        let mut controller = TestNode::start(disk, config(&[("node.id", "1")])).unwrap();
        controller.create_topic("t", 1, &[]);
        let observer = Member::open(config(&[
            ("process.roles", "broker"),
            ("node.id", "2"),
            ("controller.quorum.voters", "1@n1:9093"),
            ("controller.listener.names", "CONTROLLER"),
            ("listeners", "PLAINTEXT://n2:9092"),
        ]));
        Self {
            observer,
            controller,
            unanswered: Vec::new(),
        }
    }

    fn ask(&mut self, command: MetadataCommand) -> MetadataReply {
        self.observer.submit(command, true);
        // Ends at the latest when the command times out.
        loop {
            self.observer.turn();
            if let Some(reply) = self.observer.reply.take() {
                return reply;
            }
            self.exchange();
            self.observer.now.mono = self.observer.now.mono + Duration::from_millis(10);
        }
    }

    fn exchange(&mut self) {
        let (quorum, now) = (&mut self.observer.quorum, self.observer.now);
        for order in self.observer.orders.drain(..) {
            match order {
                LinkOrder::Connect { link, .. } => {
                    quorum.link_event(now, link, LinkEvent::Connected)
                }
                LinkOrder::Send { link, frame } => {
                    let token = self.controller.put_of_peer(&frame.to_vec().unwrap()[4..]);
                    self.unanswered.push((link, token));
                }
                LinkOrder::Close { .. } => {}
            }
        }
        self.unanswered.retain(|(link, token)| {
            let event = match self.controller.answer(*token) {
                Some(Answer::Response(response)) => LinkEvent::Frame(response.frame[4..].to_vec()),
                Some(_) => LinkEvent::Closed,
                None => return true,
            };
            quorum.link_event(now, *link, event);
            false
        });
    }
}

#[test]
fn hand_built_commands_about_topics_reach_the_controller() {
    let mut pair = Pair::new();
    let reply = pair.ask(MetadataCommand::CreatePartitions(CreatePartitions {
        topics: vec![MorePartitions {
            name: "t".to_owned(),
            count: 2,
            assignments: Some(vec![vec![BrokerId(1)]]),
        }],
        validate_only: false,
    }));
    assert!(
        matches!(&reply, MetadataReply::CreatePartitions(all) if *all == [("t".to_owned(), Ok(()))]),
        "{reply:?}"
    );

    let second = PartitionIndex(1);
    let election = MetadataCommand::ElectLeaders(ElectLeaders {
        kind: ElectionKind::Preferred,
        topics: Some(vec![("t".to_owned(), vec![second])]),
    });
    let reassignment = MetadataCommand::ReassignPartitions(ReassignPartitions {
        topics: vec![("t".to_owned(), vec![(second, Some(vec![BrokerId(9)]))])],
        allows_other_factor: true,
    });
    for (command, code) in [
        (election, ErrorCode::ELECTION_NOT_NEEDED),
        (reassignment, ErrorCode::INVALID_REPLICA_ASSIGNMENT),
    ] {
        let reply = pair.ask(command);
        let MetadataReply::ElectedLeaders(topics, ErrorCode::NONE) = &reply else {
            panic!("{reply:?}");
        };
        let (index, outcome) = &topics[0].1[0];
        assert_eq!((*index, outcome.as_ref().unwrap_err().code), (second, code));
    }

    let topics = vec![TopicSelector {
        name: Some("t".to_owned()),
        id: Uuid([0; 16]),
    }];
    let reply = pair.ask(MetadataCommand::DeleteTopics(DeleteTopics { topics }));
    assert!(
        matches!(&reply, MetadataReply::DeleteTopics(all) if all[0].outcome.is_ok()),
        "{reply:?}"
    );
    assert!(
        pair.controller
            .node()
            .image()
            .topics()
            .by_name("t")
            .is_none()
    );
}

#[test]
fn hand_built_changes_of_configurations_reach_the_controller() {
    let mut pair = Pair::new();
    let refusal = Refusal::bare(ErrorCode::POLICY_VIOLATION);
    let (name, refused) = (
        "retention.ms".to_owned(),
        vec![(ConfigResource::topic("u"), refusal.clone())],
    );
    let legacy = MetadataCommand::AlterConfigs(AlterConfigs {
        resources: vec![(
            ConfigResource::topic("t"),
            vec![(name.clone(), Some("1".to_owned()))],
        )],
        refused: refused.clone(),
        validate_only: false,
    });
    let change = ConfigChange {
        name: name.clone(),
        operation: ConfigOperation::Set,
        value: Some("2".to_owned()),
    };
    let incremental = MetadataCommand::IncrementalAlterConfigs(IncrementalAlterConfigs {
        resources: vec![(ConfigResource::topic("t"), vec![change])],
        refused,
        validate_only: false,
    });
    for (command, value) in [(legacy, "1"), (incremental, "2")] {
        let reply = pair.ask(command);
        let expected = [
            (ConfigResource::topic("t"), Ok(())),
            (ConfigResource::topic("u"), Err(refusal.clone())),
        ];
        assert!(
            matches!(&reply, MetadataReply::AlteredConfigs(all) if *all == expected),
            "{reply:?}"
        );
        let image = pair.controller.node().image();
        let stored = image.configs().value(ConfigKind::TOPIC, "t", &name);
        assert_eq!(stored, Some(value));
    }
}

#[test]
fn hand_built_commands_about_the_cluster_reach_the_controller() {
    let mut pair = Pair::new();
    let reply = pair.ask(MetadataCommand::DescribeQuorum);
    assert!(
        matches!(&reply, MetadataReply::Quorum(Ok(status)) if status.leader == BrokerId(1)),
        "{reply:?}"
    );

    let update = MetadataCommand::UpdateFeatures(UpdateFeatures {
        updates: vec![FeatureUpdate {
            name: "no.such.feature".to_owned(),
            level: 1,
            kind: FeatureUpdateKind::Upgrade,
        }],
        validate_only: false,
    });
    let broker = BrokerId(9);
    let removal = MetadataCommand::UnregisterBroker(UnregisterBroker { broker });
    for (command, code) in [
        (update, ErrorCode::INVALID_UPDATE_VERSION),
        (removal, ErrorCode::BROKER_ID_NOT_REGISTERED),
    ] {
        let reply = pair.ask(command);
        assert!(
            matches!(&reply, MetadataReply::Done(Err(refusal)) if refusal.code == code),
            "{reply:?}"
        );
    }
}

/// Records the APIs of the requests that a node receives.
#[derive(Debug, Default)]
struct Received(Mutex<Vec<ApiKey>>);

impl Admission for Received {
    fn accepts(&self, _: &ConnectionFacts, api_key: ApiKey) -> bool {
        self.0.lock().unwrap().push(api_key);
        true
    }

    fn allows(&self, _: &ConnectionFacts, _: Operation, _: Resource<'_>) -> bool {
        true
    }

    fn answered(&self, _: &ConnectionFacts, _: &Answered) -> i32 {
        0
    }
}

fn check_is_enveloped<R: Request>(cluster: &mut Cluster, received: &Received, request: &R) {
    received.0.lock().unwrap().clear();
    cluster.ask(1, *R::API_KEY.versions().unwrap().end(), request);
    cluster.run_for(Duration::from_secs(1));
    let mut keys = received.0.lock().unwrap().clone();
    let routine = [
        ApiKey::API_VERSIONS,
        ApiKey::FETCH,
        ApiKey::BROKER_HEARTBEAT,
    ];
    keys.retain(|key| !routine.contains(key));
    assert_eq!(keys, [ApiKey::ENVELOPE], "{}", R::API_KEY.name());
}

#[test]
fn no_request_of_a_client_is_forwarded_in_the_name_of_the_broker() {
    let (mut cluster, received) = (Cluster::separate(1, 1, &[]), Arc::new(Received::default()));
    cluster.node(2).node().set_admission(received.clone());
    macro_rules! check {
        ($($request:ident { $($field:ident: $value:expr),* })*) => {$(
            let request = m::$request { $($field: $value,)* ..Default::default() };
            check_is_enveloped(&mut cluster, &received, &request);
        )*};
    }
    let resource = m::incremental_alter_configs_request::AlterConfigsResource {
        resource_type: ConfigKind::TOPIC.0,
        resource_name: "t".into(),
        ..Default::default()
    };
    let metadata_log = m::describe_quorum_request::TopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![Default::default()],
        ..Default::default()
    };
    let absent = m::metadata_request::MetadataRequestTopic {
        name: Some("absent".into()),
        ..Default::default()
    };
    check! {
        CreateTopicsRequest {}
        DeleteTopicsRequest {}
        CreatePartitionsRequest {}
        AlterConfigsRequest {}
        IncrementalAlterConfigsRequest { resources: vec![resource] }
        ElectLeadersRequest { topic_partitions: None }
        AlterPartitionReassignmentsRequest {}
        DescribeQuorumRequest { topics: vec![metadata_log] }
        UpdateFeaturesRequest {}
        UnregisterBrokerRequest { broker_id: 9 }
        AddRaftVoterRequest { cluster_id: None }
        RemoveRaftVoterRequest { cluster_id: None }
        MetadataRequest { topics: Some(vec![absent]), allow_auto_topic_creation: true }
    }
}
