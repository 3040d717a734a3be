//! Changes of the voter set. One may be uncommitted at a time, and each is in force as soon as it is appended.
//!
//! Spec: KIP-853.

use std::{borrow::Cow, time::Duration};

use ottla_interbroker::RequestResult;
use ottla_metadata::{Refusal, state::KRAFT_VERSION};
use ottla_protocol::messages::{VotersRecord, voters_record};
use ottla_raft::machine::ReplicaKey;
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Now, Offset, Uuid};

use super::{
    MetadataLogError, Quorum,
    command::{MetadataCommand, MetadataReply},
    forwarding::{RequestContext, Requester},
    quorum::Purpose,
};

/// A request to add, remove or update a voter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterChange {
    /// The kind of change.
    pub kind: VoterChangeKind,
    /// Id of the node, and id of its metadata log directory.
    pub voter: ReplicaKey,
    /// Names, hosts and ports of its controller listeners.
    pub endpoints: Vec<(String, String, u16)>,
    /// Lowest and highest level of `kraft.version` that it supports.
    pub levels: (i16, i16),
    /// Whether the leader answers before the change is committed.
    pub answers_early: bool,
    /// Epoch of the leader that must decide the request; `NONE` for any.
    pub epoch: LeaderEpoch,
}

/// The kind of a [`VoterChange`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoterChangeKind {
    /// AddRaftVoter.
    Add,
    /// RemoveRaftVoter.
    Remove,
    /// UpdateRaftVoter.
    Update,
    /// The leader hands over to the voter, or to any voter if its id is negative. The voter set stays as it is.
    Resign,
}

/// The levels of `kraft.version` that this node supports.
const SUPPORTED_LEVELS: (i16, i16) = (0, 1);

/// A new voter must have fetched from the leader within this time.
const MAX_FETCH_AGE: Duration = Duration::from_secs(3600);

impl VoterChange {
    /// A change without endpoints, which any leader may decide, and which is answered once it is committed.
    #[must_use]
    pub const fn new(kind: VoterChangeKind, voter: ReplicaKey) -> Self {
        Self {
            kind,
            voter,
            endpoints: Vec::new(),
            levels: SUPPORTED_LEVELS,
            answers_early: false,
            epoch: LeaderEpoch::NONE,
        }
    }

    pub(crate) fn to_record(&self) -> voters_record::Voter<'static> {
        let endpoints = self.endpoints.iter();
        let endpoints = endpoints.map(|(name, host, port)| voters_record::Endpoint {
            name: Cow::Owned(name.clone()),
            host: Cow::Owned(host.clone()),
            port: *port,
            ..voters_record::Endpoint::default()
        });
        let (min, max) = self.levels;
        voters_record::Voter {
            voter_id: self.voter.id.0,
            voter_directory_id: self.voter.directory,
            endpoints: endpoints.collect(),
            k_raft_version_feature: voters_record::KRaftVersionFeature {
                min_supported_version: min,
                max_supported_version: max,
                ..voters_record::KRaftVersionFeature::default()
            },
            ..voters_record::Voter::default()
        }
    }
}

/// The level of `kraft.version` that keeps the voters in the metadata log.
const DYNAMIC_VOTERS: i16 = 1;

/// Time limit of a new voter's ApiVersions response.
const API_VERSIONS_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval of the requests for a change of the voter set.
const VOTER_CHANGE_INTERVAL: Duration = Duration::from_secs(2);

impl Quorum {
    /// A change with the current facts about this node; `None` if it is no controller.
    pub(crate) fn own_voter(&self, kind: VoterChangeKind) -> Option<VoterChange> {
        let endpoints = self.registration.as_ref()?.listeners.iter();
        let endpoints = endpoints.map(|it| (it.name.clone(), it.host.clone(), it.port));
        Some(VoterChange {
            kind,
            voter: self.raft.local(),
            endpoints: endpoints.collect(),
            levels: SUPPORTED_LEVELS,
            answers_early: kind == VoterChangeKind::Add,
            epoch: self.raft.epoch(),
        })
    }

    /// Whether the endpoints in the voter set are the current ones of this node.
    fn has_endpoints(&self, voter: &voters_record::Voter<'_>) -> bool {
        let listeners = self.registration.iter().flat_map(|own| &own.listeners);
        let current = listeners.map(|it| (it.name.as_str(), it.host.as_str(), it.port));
        let known = voter.endpoints.iter();
        known.map(|it| (&*it.name, &*it.host, it.port)).eq(current)
    }

    /// The change of the voter set that this controller needs, if any:
    ///
    /// - with configured voters, a voter reports its endpoints and directory id to every leader;
    /// - a voter whose endpoints have changed updates them;
    /// - with `controller.quorum.auto.join.enable`, an observer adds itself, after the removal of the voter with
    ///   its node id and another directory id, whose disk is lost.
    pub(crate) fn needed_voter_change(&self) -> Option<VoterChange> {
        if !self.has_caught_up {
            return None;
        }
        let Some(voters) = self.log.voters() else {
            let is_untold = self.raft.is_voter() && self.reported_in_epoch < self.raft.epoch();
            let must_report = is_untold && self.leading.is_none();
            return must_report
                .then(|| self.own_voter(VoterChangeKind::Update))
                .flatten();
        };
        let voters = &voters.record.voters;
        let local = self.raft.local();
        let known = voters.iter().find(|voter| voter.voter_id == local.id.0);
        if self.raft.is_voter() {
            let is_known = known.is_some_and(|known| self.has_endpoints(known));
            // A single voter need not update its endpoints, since no other voter connects to it.
            let must_update = !is_known && voters.len() > 1;
            return must_update
                .then(|| self.own_voter(VoterChangeKind::Update))
                .flatten();
        }
        if !self.controller_config.broker.quorum.auto_join {
            return None;
        }
        Some(match known {
            Some(former) => VoterChange {
                voter: ReplicaKey {
                    directory: former.voter_directory_id,
                    ..local
                },
                ..self.own_voter(VoterChangeKind::Remove)?
            },
            None => self.own_voter(VoterChangeKind::Add)?,
        })
    }

    /// Requests the change that this controller needs, if that is due. Returns whether it was.
    pub(crate) fn request_voter_change(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        if now.mono < self.voter_change_at {
            return Ok(false);
        }
        let Some(change) = self.needed_voter_change() else {
            return Ok(false);
        };
        self.voter_change_at = now.mono + VOTER_CHANGE_INTERVAL;
        if self.leading.is_some() {
            self.change_voters(now, change, Requester::Nobody)?;
            return Ok(true);
        }
        Ok(self.send_once(now, MetadataCommand::ChangeVoters(change)))
    }

    /// Decides a change of the voter set. A new voter is first asked which levels of `kraft.version` it supports.
    pub(crate) fn change_voters(
        &mut self,
        now: Now,
        change: VoterChange,
        requester: Requester,
    ) -> Result<(), MetadataLogError> {
        let done = |outcome| Some(MetadataReply::Done(outcome));
        if change.kind == VoterChangeKind::Resign {
            let outcome = self.hand_over(now.mono, &change);
            self.answer(now, requester, done(outcome));
            return Ok(());
        }
        let record = match self.changed_voters(&change) {
            Ok(Some(record)) => record,
            unchanged => {
                self.answer(now, requester, done(unchanged.map(|_| ())));
                return Ok(());
            }
        };
        if change.kind == VoterChangeKind::Add {
            self.query_new_voter(now, change, requester);
            return Ok(());
        }
        self.append_voters(now, record, (requester, done(Ok(()))))
    }

    /// Sends an ApiVersions request to a new voter.
    fn query_new_voter(&mut self, now: Now, change: VoterChange, requester: Requester) {
        let Some(address) = self.members.address_in(&change.endpoints) else {
            let message = format!(
                "Add voter request didn't include the endpoint {} of the new voter",
                self.members.listener()
            );
            let refusal = Refusal::new(ErrorCode::INVALID_REQUEST, message);
            return self.answer(now, requester, Some(MetadataReply::Done(Err(refusal))));
        };
        let request = ottla_interbroker::api_versions_request();
        let context = RequestContext::NewVoter(change, requester);
        let to = (Purpose::Commands, &address);
        self.links
            .send(now.mono, to, request, context, API_VERSIONS_TIMEOUT);
    }

    /// Adds a voter, or refuses to, after its ApiVersions request has ended.
    pub(crate) fn add_voter(
        &mut self,
        now: Now,
        change: &VoterChange,
        requester: Requester,
        result: &RequestResult,
    ) -> Result<(), MetadataLogError> {
        let done = |outcome| Some(MetadataReply::Done(outcome));
        match self.voters_with_new(now, change, result) {
            Ok(record) if change.answers_early => {
                self.answer(now, requester, done(Ok(())));
                self.append_voters(now, record, (Requester::Nobody, None))
            }
            Ok(record) => self.append_voters(now, record, (requester, done(Ok(())))),
            Err(refusal) => {
                self.answer(now, requester, done(Err(refusal)));
                Ok(())
            }
        }
    }

    fn voters_with_new(
        &mut self,
        now: Now,
        change: &VoterChange,
        result: &RequestResult,
    ) -> Result<VotersRecord<'static>, Refusal> {
        let voter = key(&change.voter);
        let refuse = |code, message: String| Err(Refusal::new(code, message));
        let RequestResult::Answered(answer) = result else {
            let message = format!("New voter {voter} is not ready to receive requests");
            return refuse(ErrorCode::REQUEST_TIMED_OUT, message);
        };
        let levels = ottla_interbroker::supported_levels(answer, KRAFT_VERSION);
        if !(levels.0..=levels.1).contains(&DYNAMIC_VOTERS) {
            let (min, max) = levels;
            let message = format!(
                "Aborted add voter operation for {voter} since the {KRAFT_VERSION} range (min: {min}, max: {max}) \
                 doesn't support the finalized version {DYNAMIC_VOTERS}"
            );
            return refuse(ErrorCode::INVALID_REQUEST, message);
        }
        let replicas = self.raft.replicas(now.mono);
        let is_ready = replicas.iter().any(|replica| {
            let last = replica.last_caught_up.and(replica.last_fetch);
            replica.replica == change.voter
                && last.is_some_and(|last| now.mono.since(last) < MAX_FETCH_AGE)
        });
        if !is_ready {
            let message =
                format!("Aborted add voter operation for {voter} since it is lagging behind");
            return refuse(ErrorCode::REQUEST_TIMED_OUT, message);
        }
        let change = VoterChange {
            levels,
            ..change.clone()
        };
        // The voter set may have changed since the ApiVersions request.
        let record = self.changed_voters(&change)?;
        record.ok_or_else(|| Refusal::bare(ErrorCode::NOT_CONTROLLER))
    }

    /// Checks a change and returns the new voter set; `None` if there is nothing to append.
    fn changed_voters(
        &mut self,
        change: &VoterChange,
    ) -> Result<Option<VotersRecord<'static>>, Refusal> {
        let refuse = |code, message: &str| Err(Refusal::new(code, message));
        if change.epoch != LeaderEpoch::NONE && change.epoch != self.raft.epoch() {
            let is_old = change.epoch < self.raft.epoch();
            return Err(Refusal::bare(if is_old {
                ErrorCode::FENCED_LEADER_EPOCH
            } else {
                ErrorCode::UNKNOWN_LEADER_EPOCH
            }));
        }
        let id = change.voter.id;
        if id < BrokerId(0) || change.voter.directory == Uuid::ZERO {
            let what = match change.kind {
                VoterChangeKind::Add => "Add",
                VoterChangeKind::Remove | VoterChangeKind::Resign => "Remove",
                VoterChangeKind::Update => "Update",
            };
            let message = format!("{what} voter request didn't include a valid voter");
            return refuse(ErrorCode::INVALID_REQUEST, &message);
        }
        let Some(current) = self.log.voters() else {
            // The voters are configured. The leader only keeps their reports.
            let what = match change.kind {
                VoterChangeKind::Add => "adding",
                VoterChangeKind::Remove | VoterChangeKind::Resign => "removing",
                VoterChangeKind::Update => return self.keep_voter_report(change).map(|()| None),
            };
            let message = format!(
                "Cluster doesn't support {what} voter because the kraft.version feature is 0"
            );
            return refuse(ErrorCode::UNSUPPORTED_VERSION, &message);
        };
        if current.offset != Offset::NONE && current.offset >= self.high_watermark {
            let message = "Request timed out waiting for voters to commit the latest voter change";
            return refuse(ErrorCode::REQUEST_TIMED_OUT, message);
        }
        let mut record = current.record.clone();
        let place = record.voters.iter().position(|voter| {
            voter.voter_id == id.0 && voter.voter_directory_id == change.voter.directory
        });
        match (change.kind, place) {
            (VoterChangeKind::Add, _) => {
                if record.voters.iter().any(|voter| voter.voter_id == id.0) {
                    let message = format!(
                        "The voter id for {} is already part of the set of voters {}.",
                        key(&change.voter),
                        keys(&record)
                    );
                    return refuse(ErrorCode::DUPLICATE_VOTER, &message);
                }
                record.voters.push(change.to_record());
                record.voters.sort_by_key(|voter| voter.voter_id);
            }
            (_, None) => {
                let message = format!(
                    "Cannot remove voter {} from the set of voters {}",
                    key(&change.voter),
                    keys(&record)
                );
                return refuse(ErrorCode::VOTER_NOT_FOUND, &message);
            }
            (VoterChangeKind::Remove, Some(_)) if record.voters.len() == 1 => {
                let message = "Cannot remove the only voter";
                return refuse(ErrorCode::INVALID_REQUEST, message);
            }
            (VoterChangeKind::Remove, Some(place)) => drop(record.voters.remove(place)),
            (VoterChangeKind::Resign, Some(_)) => return Ok(None),
            (VoterChangeKind::Update, Some(place)) => {
                let updated = change.to_record();
                let known = record.voters.get_mut(place);
                if known.as_deref() == Some(&updated) {
                    return Ok(None);
                }
                if let Some(known) = known {
                    *known = updated;
                }
            }
        }
        Ok(Some(record))
    }
}

/// A replica in the format of Apache Kafka's error messages.
fn key(replica: &ReplicaKey) -> String {
    format!(
        "ReplicaKey(id={}, directoryId={})",
        replica.id, replica.directory
    )
}

fn keys(record: &VotersRecord<'_>) -> String {
    let keys: Vec<String> = voter_keys(record).iter().map(key).collect();
    format!("[{}]", keys.join(", "))
}

pub(crate) fn voter_keys(record: &VotersRecord<'_>) -> Vec<ReplicaKey> {
    let key = |voter: &voters_record::Voter<'_>| ReplicaKey {
        id: BrokerId(voter.voter_id),
        directory: voter.voter_directory_id,
    };
    record.voters.iter().map(key).collect()
}
