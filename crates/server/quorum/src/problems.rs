//! Log lines about lasting problems between this node and the metadata quorum.
//!
//! A problem is logged when it begins, once a minute while it lasts, and when it ends.

use std::{collections::BTreeMap, time::Duration};

use ottla_interbroker::Address;
use ottla_metadata::{Image, Refusal};
use ottla_raft::machine::Response;
use ottla_types::{BrokerId, ErrorCode, Mono, Saturate, text::Escaped};
use tracing::{info, warn};

use super::{Quorum, QuorumOutput};

/// The likely cause of metadata logs that contradict each other, and the remedy.
pub(crate) const DIVERGED: &str = "A majority of the voters may have been reverted to an older copy, or formatted again. \
    To keep this node's metadata, stop all nodes, and see \"Lost metadata\" in operate/disks.md. To give it up, move this \
    node's __cluster_metadata-0 out of its log directory, and start the node again";

const REPEAT: Duration = Duration::from_secs(60);
/// The most problems that are remembered. Other nodes choose their ids and addresses.
const MAX_PROBLEMS: usize = 1024;

/// The subject of a problem. Subjects are ordered by how well they explain a failed start, best first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Registration,
    Member(Address),
    Leader,
    SilentLeader,
    FetchedRecords,
    Heartbeat,
    Fenced,
    VoterDirectory,
    ControllerRegistration,
    ConflictingLeaders,
    UndecodableReply,
    /// The controller refuses the Envelope requests of this broker.
    Envelope,
    /// The registration of another broker with this controller.
    Broker(BrokerId),
}

/// The current problems, each with its last line and the time of that.
#[derive(Debug, Default)]
pub(crate) struct Problems(BTreeMap<Subject, (String, Mono)>);

impl Problems {
    pub(crate) fn report(&mut self, now: Mono, subject: Subject, line: impl FnOnce() -> String) {
        if self
            .0
            .get(&subject)
            .is_none_or(|(_, at)| now >= *at + REPEAT)
        {
            let line = line();
            warn!("{line}");
            self.0.insert(subject, (line, now));
            if self.0.len() > MAX_PROBLEMS {
                self.0.pop_last();
            }
        }
    }

    /// Ends a problem. Returns whether it was reported.
    pub(crate) fn end(&mut self, subject: &Subject) -> bool {
        self.0.remove(subject).is_some()
    }
}

impl Quorum {
    /// The most fundamental of the current problems with the quorum, as it was logged.
    #[must_use]
    pub fn problem(&self) -> Option<&str> {
        self.problems.0.values().next().map(|(line, _)| &**line)
    }

    /// The log line about a quorum member of another cluster, unless this node has heard its own leader since.
    #[must_use]
    pub fn other_cluster(&self) -> Option<&str> {
        let mut problems = self.problems.0.iter();
        let found = problems.find(|(subject, (line, at))| {
            matches!(subject, Subject::Member(_))
                && self.leader_seen_at <= Some(*at)
                && line.ends_with(OTHER_CLUSTER)
        });
        found.map(|(_, (line, _))| &**line)
    }

    /// Announces a change of the leader. While no leader is reachable, the announcement waits for the first contact.
    pub(crate) fn note_leader(&mut self, leader: BrokerId) {
        if !self.is_leader_lost {
            self.outputs.push(QuorumOutput::Leader(leader));
        }
    }

    /// Reports that there is no leader, once that lasts longer than a failover.
    pub(crate) fn check_leader(&mut self, now: Mono) {
        if self.raft.is_leader() {
            self.leader_seen(now);
        }
        let quorum = &self.controller_config.broker.quorum;
        let failover_ms =
            i64::from(quorum.fetch_timeout_ms) + i64::from(quorum.election_timeout_ms) * 2;
        let silence = now.since(*self.leader_seen_at.get_or_insert(now));
        if silence > Duration::from_millis(failover_ms.saturate()) && self.shutdown_limit.is_none()
        {
            self.note_leader(BrokerId::NONE);
            self.is_leader_lost = true;
            let lacks_log = self.reason_to_wait();
            self.problems.report(now, Subject::Leader, || {
                format!(
                    "No leader of the metadata quorum has been reachable for {} s: without an active controller, \
                     brokers cannot register, and leaders and topics cannot change. A majority of the voters must \
                     run and reach each other; check the controllers at {}.{lacks_log}",
                    silence.as_secs(),
                    self.members.describe()
                )
            });
        }
    }

    /// The sentences that explain why this node does not help to elect a leader. Empty if it does.
    fn reason_to_wait(&self) -> String {
        const LOST: &str = "If a disk is not mounted, stop this node and mount it; otherwise see 'Lost metadata' in operate/disks.md.";
        if self.raft.lacks_records() {
            " This node has lost metadata records, so it votes only for a voter that has them. Start all voters, or \
             see 'A damaged metadata log' in operate/disks.md."
                .to_owned()
        } else if self.raft.is_voter() && self.raft.awaits_existing_log() {
            format!(
                " This voter has partitions but an empty metadata log, so it votes only for a voter that has a log. {LOST}"
            )
        } else if let Some(node) = self.raft.holder_of_existing_log() {
            format!(
                " This voter has an empty metadata log, and does not begin a new one, because node {node} has this cluster's log. {LOST}"
            )
        } else if self.raft.awaits_all_voters() {
            " This voter has an empty metadata log, and begins a new one only if all voters run and have none. Start all voters."
                .to_owned()
        } else {
            String::new()
        }
    }

    /// Reports that two nodes lead in the same epoch.
    pub(crate) fn report_conflict(&mut self, now: Mono, fault: &ottla_raft::machine::Fault) {
        self.problems.report(now, Subject::ConflictingLeaders, || {
            format!(
                "The members of the metadata quorum disagree about its leader ({fault}). {DIVERGED}"
            )
        });
    }

    fn leader_seen(&mut self, now: Mono) {
        self.leader_seen_at = Some(now);
        if std::mem::take(&mut self.is_leader_lost) {
            self.note_leader(self.raft.leader().unwrap_or(BrokerId::NONE));
        }
        if self.problems.end(&Subject::Leader) | self.problems.end(&Subject::SilentLeader) {
            info!("The metadata quorum has a reachable leader again.");
        }
    }

    /// Reports that the voters have this node with another directory id, as after the replacement of its disk.
    pub(crate) fn check_voter_directory(&mut self, now: Mono) {
        let local = self.raft.local();
        if self.raft.is_voter() {
            if self.problems.end(&Subject::VoterDirectory) {
                info!("This node is a voter of the metadata quorum again.");
            }
        } else if self.has_caught_up
            && let Some(old) = self.raft.voters().iter().find(|voter| voter.id == local.id)
        {
            self.problems.report(now, Subject::VoterDirectory, || {
                format!(
                    "This node cannot vote: voter {} has the directory id {}, but the metadata log directory now has \
                     {}. Run kafka-metadata-quorum.sh remove-controller for the old id, then add-controller.",
                    local.id, old.directory, local.directory
                )
            });
        }
    }

    /// Notes the response of a quorum member; `None` if it does not support the request, or has sent a malformed one.
    pub(crate) fn check_response(
        &mut self,
        now: Mono,
        from: &Address,
        response: Option<&Response>,
    ) {
        let error = response.map_or(ErrorCode::UNSUPPORTED_VERSION, |it| it.outcome().error);
        if error.is_none()
            && matches!(
                response,
                Some(Response::Fetch(_) | Response::FetchSnapshot(_))
            )
        {
            self.leader_seen(now);
            self.liveness.leader_answered();
        }
        let (subject, host, port) = (
            Subject::Member(from.clone()),
            Escaped(&from.host),
            from.port,
        );
        let remedy = match error {
            ErrorCode::INCONSISTENT_CLUSTER_ID => OTHER_CLUSTER,
            ErrorCode::INVALID_VOTER_KEY => {
                "It has another node id or directory id than the voter at this address. If its disk was replaced, run \
                 kafka-metadata-quorum.sh remove-controller, then add-controller."
            }
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED => NOT_AUTHORIZED,
            ErrorCode::UNSUPPORTED_VERSION
            | ErrorCode::UNKNOWN_TOPIC_ID
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                "Check that this is the address of a controller listener."
            }
            // The other errors are a normal part of elections.
            _ => {
                if self.problems.end(&subject) {
                    info!("The node at {host}:{port} accepts quorum requests again.");
                }
                return;
            }
        };
        let cluster = &self.controller_config.cluster_id;
        self.problems.report(now, subject, || {
            format!("The node at {host}:{port} refuses quorum requests of cluster {cluster} with {error}. {remedy}")
        });
    }

    /// Reports that `image`, the next committed one, fences this running broker, or unfences it again.
    pub(crate) fn check_fencing(&mut self, now: Mono, image: &Image) {
        let id = self.controller_config.node_id();
        let (Some(old), Some(new)) = (
            self.committed.cluster().broker(id),
            image.cluster().broker(id),
        ) else {
            return;
        };
        let is_running = self.lifecycle.is_some() && self.is_running();
        if new.fenced && !old.fenced && is_running {
            self.problems.report(now, Subject::Fenced, || {
                "The controller has fenced this broker, whose heartbeats did not arrive in time: it leads no \
                 partitions. Check the network to the controller, and whether this process was paused. If it \
                 stays fenced, the log of the active controller says why."
                    .to_owned()
            });
        } else if !new.fenced && self.problems.end(&Subject::Fenced) {
            info!("This broker is no longer fenced.");
        }
    }
}

const OTHER_CLUSTER: &str = "The nodes have different cluster ids: correct the controller addresses, or format the \
                             new node with the cluster id of the others. If a controller has formatted a new \
                             cluster by mistake, check its log.dirs and its working directory.";
const NOT_AUTHORIZED: &str = "Grant this node ClusterAction on the cluster.";

/// The error, its message if there is one, and the remedy.
pub(crate) fn explain(refusal: &Refusal) -> String {
    let remedy = match refusal.code {
        ErrorCode::DUPLICATE_BROKER_REGISTRATION => {
            "After a crash, this ends within broker.session.timeout.ms. If it lasts, another process uses this \
             node.id: give each node its own."
        }
        ErrorCode::INCONSISTENT_CLUSTER_ID => OTHER_CLUSTER,
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED => NOT_AUTHORIZED,
        ErrorCode::UNSUPPORTED_VERSION => {
            "Run a release that supports the feature levels of the cluster."
        }
        ErrorCode::INVALID_REGISTRATION => {
            "Check that no log directory is a copy of another broker's."
        }
        ErrorCode::STALE_BROKER_EPOCH | ErrorCode::BROKER_ID_NOT_REGISTERED => {
            "The broker was unregistered, or another process uses its node.id. It registers again."
        }
        _ => "See the log of the active controller.",
    };
    match &refusal.message {
        Some(message) => format!("{} ({}). {remedy}", refusal.code, Escaped(message)),
        None => format!("{}. {remedy}", refusal.code),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_is_logged_once_a_minute_and_ends_once() {
        let (mut problems, mut logged) = (Problems::default(), Vec::new());
        for second in 0..130 {
            problems.report(Mono::from_ms(second * 1000), Subject::Leader, || {
                logged.push(second);
                String::new()
            });
        }
        assert_eq!(logged, [0, 60, 120]);
        assert!(problems.end(&Subject::Leader));
        assert!(!problems.end(&Subject::Leader));
    }
}
