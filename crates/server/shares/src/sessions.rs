//! The share sessions of a broker.
//!
//! Responsible for who may send which request next, and for the partitions that a session's fetches are about.
//! Not responsible for the records that a member has acquired: they stay with their share partitions.
//!
//! E1  each request of a session has the epoch that follows the last one, so a request that arrives twice is
//!     refused
//!
//! Spec: KIP-932; the answers of Apache Kafka 4.3.1 in `tests/recorded/partition/sessions.txt`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::{ErrorCode, PartitionIndex, Saturate, TopicId};

/// The epoch of a request that ends its session.
pub const FINAL_EPOCH: i32 = -1;

/// Limit for the partitions of one session. Requests that add more are refused with `INVALID_REQUEST`.
const MAX_PARTITIONS: usize = 100_000;

/// A session: a member of a share group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionKey {
    /// The share group.
    pub group: Arc<str>,
    /// The member's id.
    pub member: Arc<str>,
}

/// A partition, identified by the id of its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicIdPartition {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
}

/// Identifies a connection. The caller chooses the number, and does not use it twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// The part of a ShareFetch request that concerns its session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionRequest {
    /// ShareSessionEpoch: 0 begins a session, [`FINAL_EPOCH`] ends it.
    pub epoch: i32,
    /// The connection of the request. The session ends when this connection is closed.
    pub connection: ConnectionId,
    /// Topics: partitions to add to the session.
    pub added: Vec<TopicIdPartition>,
    /// ForgottenTopicsData: partitions to remove.
    pub forgotten: Vec<TopicIdPartition>,
    /// Whether the request acknowledges records.
    pub acknowledges: bool,
}

/// The partitions of a fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionFetch {
    /// The partitions to fetch from, in this order. They rotate, so that each comes first in turn.
    pub partitions: Vec<TopicIdPartition>,
    /// Whether the response names every partition. Otherwise it leaves out those without records, errors and
    /// acknowledgements.
    pub is_new: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Session {
    next_epoch: i32,
    connection: ConnectionId,
    partitions: BTreeSet<TopicIdPartition>,
}

/// The share sessions of a broker.
///
/// After a request with the [`FINAL_EPOCH`], the caller first handles its acknowledgements, and then calls
/// [`end`](Self::end). When a session has ended, also with its connection, the caller calls
/// [`release_member`](crate::SharePartition::release_member) on all share partitions of the group. If the group [has no session](Self::has_sessions) left, its share
/// partitions can be dropped from memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareSessions {
    limit: usize,
    sessions: BTreeMap<SessionKey, Session>,
    connections: BTreeMap<ConnectionId, BTreeSet<SessionKey>>,
}

impl ShareSessions {
    /// No sessions yet. `limit` is the setting `group.share.max.share.sessions`.
    #[must_use]
    pub const fn new(limit: usize) -> Self {
        Self {
            limit,
            sessions: BTreeMap::new(),
            connections: BTreeMap::new(),
        }
    }

    /// Handles the session of a ShareFetch request.
    ///
    /// # Errors
    /// The error code for the whole request. Nothing has changed then. Apache Kafka waits for MaxWaitMs before
    /// it answers `SHARE_SESSION_LIMIT_REACHED`.
    pub fn fetch(
        &mut self,
        key: &SessionKey,
        request: SessionRequest,
    ) -> Result<SessionFetch, ErrorCode> {
        if request.epoch == 0 {
            return self.begin(key, request);
        }
        let session = self.check(key, request.epoch)?;
        if request.epoch == FINAL_EPOCH {
            return Ok(SessionFetch {
                partitions: Vec::new(),
                is_new: false,
            });
        }
        if session.partitions.len() + request.added.len() > MAX_PARTITIONS {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        session.partitions.extend(request.added);
        for partition in &request.forgotten {
            session.partitions.remove(partition);
        }
        session.next_epoch = following(request.epoch);
        let mut partitions: Vec<_> = session.partitions.iter().copied().collect();
        if !partitions.is_empty() {
            let epoch: usize = request.epoch.saturate();
            let first = epoch % partitions.len();
            partitions.rotate_left(first);
        }
        Ok(SessionFetch {
            partitions,
            is_new: false,
        })
    }

    /// Handles the session of a ShareAcknowledge request.
    ///
    /// # Errors
    /// The error code for the whole request. Nothing has changed then.
    pub fn acknowledge(&mut self, key: &SessionKey, epoch: i32) -> Result<(), ErrorCode> {
        if epoch == 0 {
            return Err(ErrorCode::INVALID_SHARE_SESSION_EPOCH);
        }
        let session = self.check(key, epoch)?;
        if epoch != FINAL_EPOCH {
            session.next_epoch = following(epoch);
        }
        Ok(())
    }

    /// Ends the sessions of a closed connection, and returns them.
    pub fn connection_closed(&mut self, connection: ConnectionId) -> BTreeSet<SessionKey> {
        let ended = self.connections.remove(&connection).unwrap_or_default();
        for key in &ended {
            self.sessions.remove(key);
        }
        ended
    }

    /// Whether a member of the group has a session.
    #[must_use]
    pub fn has_sessions(&self, group: &Arc<str>) -> bool {
        let first = SessionKey {
            group: Arc::clone(group),
            member: "".into(),
        };
        let next = self.sessions.range(first..).next();
        next.is_some_and(|(key, _)| key.group == *group)
    }

    /// The number of a group's sessions that fetch from a partition.
    #[must_use]
    pub fn members_of(&self, group: &Arc<str>, partition: TopicIdPartition) -> usize {
        let first = SessionKey {
            group: Arc::clone(group),
            member: "".into(),
        };
        let sessions = self.sessions.range(first..);
        let sessions = sessions.take_while(|(key, _)| key.group == *group);
        sessions
            .filter(|(_, it)| it.partitions.contains(&partition))
            .count()
    }

    fn begin(
        &mut self,
        key: &SessionKey,
        request: SessionRequest,
    ) -> Result<SessionFetch, ErrorCode> {
        if request.acknowledges || request.added.len() > MAX_PARTITIONS {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        if self.sessions.len() >= self.limit && !self.sessions.contains_key(key) {
            return Err(ErrorCode::SHARE_SESSION_LIMIT_REACHED);
        }
        self.end(key);
        let session = Session {
            next_epoch: 1,
            connection: request.connection,
            partitions: request.added.into_iter().collect(),
        };
        let partitions = session.partitions.iter().copied().collect();
        self.sessions.insert(key.clone(), session);
        let of_connection = self.connections.entry(request.connection).or_default();
        of_connection.insert(key.clone());
        Ok(SessionFetch {
            partitions,
            is_new: true,
        })
    }

    /// The session, if a request with this epoch comes next (E1).
    fn check(&mut self, key: &SessionKey, epoch: i32) -> Result<&mut Session, ErrorCode> {
        let found = self.sessions.get_mut(key);
        let session = found.ok_or(ErrorCode::SHARE_SESSION_NOT_FOUND)?;
        if epoch == session.next_epoch || epoch == FINAL_EPOCH {
            Ok(session)
        } else {
            Err(ErrorCode::INVALID_SHARE_SESSION_EPOCH)
        }
    }

    /// Ends a session, if there is one.
    pub fn end(&mut self, key: &SessionKey) {
        let Some(session) = self.sessions.remove(key) else {
            return;
        };
        if let Some(keys) = self.connections.get_mut(&session.connection) {
            keys.remove(key);
            if keys.is_empty() {
                self.connections.remove(&session.connection);
            }
        }
    }

    /// Panics when an invariant is broken. For tests and simulation.
    pub fn check_invariants(&self) {
        assert!(self.sessions.len() <= self.limit);
        let keys = self.connections.iter();
        let keys =
            keys.flat_map(|(connection, keys)| keys.iter().map(move |key| (key, connection)));
        let by_connection: BTreeMap<_, _> = keys.collect();
        let sessions = self.sessions.iter();
        let sessions = sessions.map(|(key, session)| (key, &session.connection));
        assert_eq!(by_connection, sessions.collect());
    }
}

const fn following(epoch: i32) -> i32 {
    if epoch == i32::MAX { 1 } else { epoch + 1 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(member: &str) -> SessionKey {
        SessionKey {
            group: "g".into(),
            member: member.into(),
        }
    }

    fn request(epoch: i32, added: &[i32], forgotten: &[i32]) -> SessionRequest {
        let partitions = |indices: &[i32]| indices.iter().map(|index| partition(*index)).collect();
        SessionRequest {
            epoch,
            connection: ConnectionId(1),
            added: partitions(added),
            forgotten: partitions(forgotten),
            acknowledges: false,
        }
    }

    fn partition(index: i32) -> TopicIdPartition {
        TopicIdPartition {
            topic_id: TopicId::ZERO,
            partition: PartitionIndex(index),
        }
    }

    #[test]
    fn partitions_are_added_forgotten_and_rotated() {
        let mut sessions = ShareSessions::new(1);
        let mut fetch = |epoch, added: &[i32], forgotten: &[i32]| {
            let fetch = sessions.fetch(&key("a"), request(epoch, added, forgotten));
            let partitions = fetch.unwrap().partitions;
            partitions
                .iter()
                .map(|one| one.partition.0)
                .collect::<Vec<_>>()
        };
        assert_eq!(fetch(0, &[0, 1, 2], &[]), [0, 1, 2]);
        assert_eq!(fetch(1, &[], &[]), [1, 2, 0]);
        assert_eq!(fetch(2, &[3], &[1]), [3, 0, 2]);
        assert_eq!(fetch(3, &[], &[0, 2, 3]), [0; 0]);
    }

    #[test]
    fn sessions_are_limited() {
        let mut sessions = ShareSessions::new(1);
        assert!(sessions.fetch(&key("a"), request(0, &[], &[])).is_ok());
        let refused = sessions.fetch(&key("b"), request(0, &[], &[]));
        assert_eq!(refused, Err(ErrorCode::SHARE_SESSION_LIMIT_REACHED));
        assert!(sessions.fetch(&key("a"), request(0, &[], &[])).is_ok());
        let ended = sessions.connection_closed(ConnectionId(1));
        assert_eq!(ended, BTreeSet::from([key("a")]));
        assert!(!sessions.has_sessions(&"g".into()));
        assert!(sessions.fetch(&key("b"), request(0, &[], &[])).is_ok());
        sessions.check_invariants();
    }

    #[test]
    fn the_epoch_after_the_highest_one_is_1() {
        let mut sessions = ShareSessions::new(1);
        assert!(sessions.fetch(&key("a"), request(0, &[], &[])).is_ok());
        sessions.sessions.get_mut(&key("a")).unwrap().next_epoch = i32::MAX;
        assert_eq!(sessions.acknowledge(&key("a"), i32::MAX), Ok(()));
        assert_eq!(sessions.acknowledge(&key("a"), 1), Ok(()));
    }
}
