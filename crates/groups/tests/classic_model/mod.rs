//! A classic group with its clients, coordinator and log, for the property tests and the fuzz target.
//!
//! Each step checks the coordinator's invariants, that no request is answered twice, and that the fetched offset is
//! the one in the log. When a forced reset appends its offset, no member may hold partitions.

use std::collections::{BTreeMap, BTreeSet};

use ottla_groups::broker::Hosted as _;
use ottla_groups::{
    Call, CallDetails, Coordinator, GroupConfig, GroupReply, GroupRequest, KeyValue, Output,
    WriteId,
};
use ottla_protocol::{
    Reader,
    messages::{
        DeleteGroupsRequest, GroupMetadataKey, HeartbeatRequest, JoinGroupRequest,
        LeaveGroupRequest, OffsetCommitKey, OffsetCommitRequest, OffsetCommitValue,
        SyncGroupRequest,
        join_group_request::JoinGroupRequestProtocol,
        leave_group_request::MemberIdentity,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
        offset_fetch_request::OffsetFetchRequestGroup,
        sync_group_request::SyncGroupRequestAssignment,
    },
};
use ottla_types::{ErrorCode, Mono, Now, Offset, RequestToken, WallMs, extensions::tags};

pub(crate) const CLIENTS: usize = 5;
/// The offset that resets write. It is above those of all commits.
const RESET_OFFSET: i64 = 1 << 40;

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Join {
        client: usize,
        version: i16,
        changed: bool,
    },
    Sync {
        client: usize,
    },
    Heartbeat {
        client: usize,
    },
    Leave {
        client: usize,
    },
    CommitOffset {
        client: usize,
        in_group: bool,
    },
    Delete,
    /// A forced reset, with the tag of its partition unless that is empty.
    Reset {
        rule: Vec<u8>,
    },
    Settle {
        index: usize,
        fails: bool,
    },
    SettleAll,
    Advance {
        ms: u64,
    },
    Move,
}

/// The state of one client. The last two clients are static members.
#[derive(Clone, Default)]
pub(crate) struct Client {
    member_id: String,
    has_partitions: bool,
    pub(crate) generation: i32,
    pub(crate) members: Vec<String>,
}

/// The client and the generation of a request.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Asked {
    pub(crate) client: usize,
    generation: i32,
}

pub(crate) struct World {
    coordinator: Coordinator,
    now: Now,
    pub(crate) clients: Vec<Client>,
    /// Requests that have not been answered.
    pub(crate) open: BTreeMap<RequestToken, Asked>,
    next_token: u64,
    pending: BTreeMap<WriteId, Vec<KeyValue>>,
    log: Vec<KeyValue>,
    /// The protocol of each generation, in one life of the coordinator.
    protocols: BTreeMap<i32, String>,
    pub(crate) fetched: Option<i64>,
    has_appended_reset: bool,
    last_heartbeat: Option<ErrorCode>,
}

impl World {
    pub(crate) fn new() -> Self {
        let mut coordinator = Coordinator::new(GroupConfig::default(), 1);
        coordinator.loaded(Now::default());
        Self {
            coordinator,
            now: Now::default(),
            clients: vec![Client::default(); CLIENTS],
            open: BTreeMap::new(),
            next_token: 0,
            pending: BTreeMap::new(),
            log: Vec::new(),
            protocols: BTreeMap::new(),
            fetched: None,
            has_appended_reset: false,
            last_heartbeat: None,
        }
    }

    pub(crate) fn run(&mut self, step: &Step) {
        // A deleted group restarts its generations.
        if matches!(step, Step::Delete | Step::Settle { fails: true, .. }) {
            self.protocols.clear();
        }
        match *step {
            Step::Join {
                client,
                version,
                changed,
            } => self.join(client, version, changed),
            Step::Sync { client } => self.sync(client),
            Step::Heartbeat { client } => {
                let me = self.clients[client].clone();
                self.ask(
                    client,
                    4,
                    &GroupRequest::Heartbeat(HeartbeatRequest {
                        group_id: "g".into(),
                        generation_id: me.generation,
                        member_id: me.member_id.into(),
                        ..HeartbeatRequest::default()
                    }),
                );
            }
            Step::Leave { client } => {
                let member_id = std::mem::take(&mut self.clients[client].member_id).into();
                self.ask(
                    client,
                    5,
                    &GroupRequest::LeaveGroup(LeaveGroupRequest {
                        group_id: "g".into(),
                        members: vec![MemberIdentity {
                            member_id,
                            ..MemberIdentity::default()
                        }],
                        ..LeaveGroupRequest::default()
                    }),
                );
            }
            Step::CommitOffset { client, in_group } => self.commit_offset(client, in_group),
            Step::Reset { ref rule } => self.reset(rule),
            Step::Delete => self.ask(
                0,
                2,
                &GroupRequest::DeleteGroups(DeleteGroupsRequest {
                    groups_names: vec!["g".into()],
                    ..DeleteGroupsRequest::default()
                }),
            ),
            Step::Settle { index, fails } => {
                let Some(&write) = self.pending.keys().nth(index) else {
                    return;
                };
                if fails {
                    self.pending.remove(&write);
                    self.coordinator
                        .failed(self.now, write, ErrorCode::NOT_ENOUGH_REPLICAS);
                } else {
                    self.commit(write);
                }
            }
            Step::SettleAll => {
                if let Some((&write, _)) = self.pending.last_key_value() {
                    self.commit(write);
                }
            }
            Step::Advance { ms } => self.advance(ms),
            Step::Move => self.change_leader(),
        }
        self.drain();
        self.coordinator.check_invariants();
        self.check_offset();
        if std::mem::take(&mut self.has_appended_reset) {
            for client in 0..CLIENTS {
                if self.clients[client].has_partitions {
                    self.last_heartbeat = None;
                    self.run(&Step::Heartbeat { client });
                    assert_eq!(
                        self.last_heartbeat,
                        Some(ErrorCode::UNKNOWN_MEMBER_ID),
                        "R2"
                    );
                }
            }
        }
    }

    fn reset(&mut self, rule: &[u8]) {
        let mut partition = OffsetCommitRequestPartition {
            committed_offset: RESET_OFFSET,
            ..OffsetCommitRequestPartition::default()
        };
        if !rule.is_empty() {
            partition.unknown_tags.push(tags::FORCED_RESET, rule);
        }
        let mut request = OffsetCommitRequest {
            group_id: "g".into(),
            topics: vec![OffsetCommitRequestTopic {
                name: "t".into(),
                partitions: vec![partition],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        let order = [&[0, 1][..], &self.next_token.to_be_bytes()].concat();
        request.unknown_tags.push(tags::FORCED_RESET, &order);
        self.ask(0, 9, &GroupRequest::OffsetCommit(request));
    }

    fn join(&mut self, client: usize, version: i16, changed: bool) {
        let is_static = client >= CLIENTS - 2;
        let metadata = vec![u8::from(changed)];
        self.ask(
            client,
            version,
            &GroupRequest::JoinGroup(JoinGroupRequest {
                group_id: "g".into(),
                session_timeout_ms: 10_000,
                rebalance_timeout_ms: 6_000,
                member_id: self.clients[client].member_id.clone().into(),
                group_instance_id: is_static.then(|| format!("i{client}").into()),
                protocol_type: "consumer".into(),
                protocols: ["range", "sticky"]
                    .into_iter()
                    .skip(usize::from(changed))
                    .map(|name| JoinGroupRequestProtocol {
                        name: name.into(),
                        metadata: metadata.clone().into(),
                        ..JoinGroupRequestProtocol::default()
                    })
                    .collect(),
                ..JoinGroupRequest::default()
            }),
        );
    }

    /// A leader assigns each member its own name, with the generation.
    fn sync(&mut self, client: usize) {
        let me = self.clients[client].clone();
        let assignments = me.members.iter().map(|member| SyncGroupRequestAssignment {
            member_id: member.clone().into(),
            assignment: format!("{member} in {}", me.generation).into_bytes().into(),
            ..SyncGroupRequestAssignment::default()
        });
        self.ask(
            client,
            4,
            &GroupRequest::SyncGroup(SyncGroupRequest {
                group_id: "g".into(),
                generation_id: me.generation,
                member_id: me.member_id.into(),
                assignments: assignments.collect(),
                ..SyncGroupRequest::default()
            }),
        );
    }

    fn commit_offset(&mut self, client: usize, in_group: bool) {
        let me = self.clients[client].clone();
        let (member_id, generation) = if in_group {
            (me.member_id, me.generation)
        } else {
            (String::new(), -1)
        };
        self.ask(
            client,
            9,
            &GroupRequest::OffsetCommit(OffsetCommitRequest {
                group_id: "g".into(),
                member_id: member_id.into(),
                generation_id_or_member_epoch: generation,
                topics: vec![OffsetCommitRequestTopic {
                    name: "t".into(),
                    partitions: vec![OffsetCommitRequestPartition {
                        committed_offset: i64::try_from(self.next_token).unwrap(),
                        ..OffsetCommitRequestPartition::default()
                    }],
                    ..OffsetCommitRequestTopic::default()
                }],
                ..OffsetCommitRequest::default()
            }),
        );
    }

    fn ask(&mut self, client: usize, api_version: i16, request: &GroupRequest) {
        let token = RequestToken(self.next_token);
        self.next_token += 1;
        let generation = self.clients[client].generation;
        self.open.insert(token, Asked { client, generation });
        let call = Call {
            token,
            api_version,
            client_id: "c",
            client_host: "/127.0.0.1",
        };
        let mut details = CallDetails::default();
        details.allows_forced_reset = true;
        self.coordinator
            .handle_with(self.now, call, request, details);
    }

    fn commit(&mut self, write: WriteId) {
        while let Some(first) = self.pending.first_entry().filter(|e| *e.key() <= write) {
            self.log.extend(first.remove());
        }
        self.coordinator.committed(self.now, write);
    }

    fn advance(&mut self, ms: u64) {
        let end = Mono(self.now.mono.0 + ms * 1_000_000);
        while let Some(due) = self.coordinator.next_deadline().filter(|due| *due <= end) {
            self.set_time(due.max(self.now.mono));
            self.coordinator.tick(self.now);
            self.coordinator.check_invariants();
        }
        self.set_time(end);
    }

    fn set_time(&mut self, mono: Mono) {
        let wall = WallMs(i64::try_from(mono.0 / 1_000_000).unwrap());
        self.now = Now { mono, wall };
    }

    /// Another coordinator takes over from the log. Every request gets an answer.
    fn change_leader(&mut self) {
        self.drain();
        self.coordinator.unload();
        self.drain();
        assert_eq!(self.open, BTreeMap::new(), "unanswered");
        self.pending.clear();
        self.protocols.clear();
        self.coordinator = Coordinator::new(GroupConfig::default(), 2 + self.next_token);
        for (at, (key, value)) in self.log.iter().enumerate() {
            let offset = Offset(i64::try_from(at).unwrap());
            self.coordinator
                .load(key, value.as_deref(), offset)
                .unwrap();
        }
        self.coordinator.loaded(self.now);
    }

    fn drain(&mut self) {
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                Output::Append { write, records, .. } => {
                    // An empty group also expires without a request, and then restarts its generations.
                    if records.iter().any(is_group_tombstone) {
                        self.protocols.clear();
                    }
                    self.has_appended_reset |= offset_in(&records) == RESET_OFFSET;
                    assert_eq!(self.pending.insert(write, records), None);
                }
                Output::Reply { token, reply } => {
                    let asked = self.open.remove(&token).expect("answered once");
                    self.hear(asked, &reply);
                }
                other => panic!("{other:?} for a classic group"),
            }
        }
    }

    fn hear(&mut self, asked: Asked, reply: &GroupReply) {
        match reply {
            GroupReply::JoinGroup(join) => {
                let me = &mut self.clients[asked.client];
                if join.error_code == ErrorCode::NONE {
                    let protocol = join.protocol_name.clone().unwrap().into_owned();
                    let known = self
                        .protocols
                        .entry(join.generation_id)
                        .or_insert_with(|| protocol.clone());
                    assert_eq!(*known, protocol, "two protocols in one generation");
                    let members: BTreeSet<_> = join.members.iter().map(|m| &m.member_id).collect();
                    assert_eq!(members.len(), join.members.len());
                    assert!(members.is_empty() || members.contains(&join.member_id));
                    me.generation = join.generation_id;
                    me.members = members.into_iter().map(ToString::to_string).collect();
                }
                if matches!(
                    join.error_code,
                    ErrorCode::NONE | ErrorCode::MEMBER_ID_REQUIRED
                ) {
                    me.member_id = join.member_id.to_string();
                } else if join.error_code == ErrorCode::UNKNOWN_MEMBER_ID {
                    me.member_id.clear();
                }
            }
            GroupReply::SyncGroup(sync) => {
                // No member gets the assignment of another generation.
                let text = String::from_utf8(sync.assignment.to_vec()).unwrap();
                if sync.error_code.is_none() {
                    self.clients[asked.client].has_partitions = text.contains(" in ");
                }
                if let Some((_, generation)) = text.rsplit_once(" in ") {
                    assert_eq!(sync.error_code, ErrorCode::NONE);
                    assert_eq!(generation.parse(), Ok(asked.generation));
                }
            }
            GroupReply::Heartbeat(reply) => self.last_heartbeat = Some(reply.error_code),
            GroupReply::OffsetFetch(fetch) => {
                let topic = fetch.topics.first();
                self.fetched = Some(topic.map_or(-1, |t| t.partitions[0].committed_offset));
            }
            _ => {}
        }
    }

    /// A fetch sees exactly what a reader of the log would.
    fn check_offset(&mut self) {
        self.fetched = None;
        self.ask(
            0,
            9,
            &GroupRequest::OffsetFetch {
                group: OffsetFetchRequestGroup {
                    group_id: "g".into(),
                    topics: None,
                    ..OffsetFetchRequestGroup::default()
                },
                require_stable: false,
            },
        );
        self.drain();
        assert_eq!(self.fetched, Some(offset_in(&self.log)));
    }
}

fn is_group_tombstone((key, value): &KeyValue) -> bool {
    value.is_none() && Reader::new(key).i16().unwrap() == GroupMetadataKey::TYPE
}

/// The offset of the last commit; -1 if there is none, or it is deleted.
fn offset_in(log: &[KeyValue]) -> i64 {
    let is_commit = |(key, _): &&KeyValue| Reader::new(key).i16().unwrap() == OffsetCommitKey::TYPE;
    let Some((_, Some(value))) = log.iter().rfind(is_commit) else {
        return -1;
    };
    let mut value = Reader::new(value);
    let version = value.i16().unwrap();
    OffsetCommitValue::decode(&mut value, version)
        .unwrap()
        .offset
}
