//! A share partition with its log, the sessions of its members, and a share coordinator: together what a broker
//! has to do for ShareFetch and ShareAcknowledge.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_shares::{
    Acknowledge, AcknowledgementBatch, AcquireLimits, AcquireMode, AcquiredRecords, ConnectionId,
    FINAL_EPOCH, LogBatch, LogRead, PartitionOutput, Reply, Request, SessionKey, SessionRequest,
    ShareConfig, SharePartition, ShareSessions, StateWrite, StateWriteId, TopicIdPartition,
};
use ottla_types::{LeaderEpoch, Mono, Offset, PartitionIndex, RequestToken, TopicId};

use super::{
    Keeper, Line, code,
    coordinator::{batches, key},
    show, span,
};

const PARTITION: TopicIdPartition = TopicIdPartition {
    topic_id: TopicId::ZERO,
    partition: PartitionIndex(0),
};

pub(crate) struct Sharing {
    keeper: Keeper,
    sessions: ShareSessions,
    /// Connection and next session epoch of each member.
    members: BTreeMap<String, (ConnectionId, i32)>,
    last_connection: u64,
    config: ShareConfig,
    reads_committed: bool,
    leader_epoch: i32,
    /// In memory while the group has sessions.
    partition: Option<SharePartition>,
    log: Vec<LogBatch>,
    log_start: Offset,
    log_end: Offset,
    now: Mono,
    requests: Vec<String>,
    writes: BTreeMap<StateWriteId, StateWrite>,
    /// Whether writes are stored as soon as they are ordered, and not shown.
    settles: bool,
}

impl Sharing {
    pub(crate) fn new(settles: bool) -> Self {
        let mut keeper = Keeper::new(true);
        let initialize = Request::Initialize {
            key: key(0),
            state_epoch: 0,
            start_offset: Offset(0),
        };
        assert_eq!(keeper.ask(&initialize), Reply::Done);
        let config = ShareConfig {
            record_lock_duration: Duration::from_secs(10),
            ..ShareConfig::default()
        };
        Self {
            keeper,
            sessions: ShareSessions::new(2000),
            members: BTreeMap::new(),
            last_connection: 0,
            config,
            reads_committed: false,
            leader_epoch: 0,
            partition: None,
            log: Vec::new(),
            log_start: Offset(0),
            log_end: Offset(0),
            now: Mono(0),
            requests: Vec::new(),
            writes: BTreeMap::new(),
            settles,
        }
    }

    pub(crate) fn run(&mut self, line: &Line<'_>) -> Vec<String> {
        let mut answer = None;
        match line.verb {
            "produce" => self.produce(line.word(0), false),
            // Its marker is a batch of its own.
            "transaction" => {
                self.produce(line.word(0), line.words[1] == "abort");
                self.produce(1, false);
            }
            // As if compaction had removed the last records.
            "compact" => self.log_end = self.log_end.plus(line.word(0)),
            "cut" => self.log_start = Offset(line.word(0)),
            "set" => {
                self.set(line.words[0], line.words[1]);
                answer = Some("NONE".to_owned());
            }
            "fetch" => answer = Some(self.fetch(line)),
            "ack" => answer = self.ack(line, None),
            "close" => answer = self.ack(line, Some(FINAL_EPOCH)),
            "hang_up" => {
                let (connection, _) = self.members.remove(line.words[0]).unwrap();
                for session in self.sessions.connection_closed(connection) {
                    self.end_session(&session);
                }
            }
            "wait" => self.advance(Duration::from_secs_f64(line.word(0))),
            "stored" => self.store(StateWriteId(line.word(0))),
            "refused" => {
                let write = StateWriteId(line.word(0));
                self.writes.remove(&write);
                self.partition().failed(write, code(line.words[1]));
            }
            "initialize-anew" => {
                let request = Request::Initialize {
                    key: key(0),
                    state_epoch: 1,
                    start_offset: Offset(line.word(0)),
                };
                assert_eq!(self.keeper.ask(&request), Reply::Done);
            }
            "change-leader" => {
                self.partition().close();
                let shown = self.drain();
                self.partition = None;
                self.writes.clear();
                self.leader_epoch += 1;
                return shown;
            }
            other => panic!("{other}"),
        }
        let mut shown = self.drain();
        shown.extend(answer.map(|answer| format!("{} -> {answer}", line.text)));
        shown
    }

    fn produce(&mut self, len: i64, is_aborted: bool) {
        let first_offset = self.log_end;
        self.log_end = first_offset.plus(len);
        self.log.push(LogBatch {
            first_offset,
            last_offset: self.log_end.plus(-1),
            is_aborted,
        });
    }

    fn set(&mut self, key: &str, value: &str) {
        if key == "share.isolation.level" {
            self.reads_committed = value == "read_committed";
            return;
        }
        let value: u64 = value.parse().unwrap();
        match key {
            "share.delivery.count.limit" => {
                self.config.delivery_count_limit = value.try_into().unwrap()
            }
            "share.partition.max.record.locks" => {
                self.config.max_record_locks = value.try_into().unwrap();
            }
            "share.record.lock.duration.ms" => {
                self.config.record_lock_duration = Duration::from_millis(value);
            }
            "share.renew.acknowledge.enable" => self.config.renew_acknowledge_enable = value > 0,
            other => panic!("{other}"),
        }
        let config = self.config.clone();
        self.partition().set_config(config);
    }

    /// The share partition, loaded if it is not in memory.
    fn partition(&mut self) -> &mut SharePartition {
        self.partition.get_or_insert_with(|| {
            let leader_epoch = LeaderEpoch(self.leader_epoch);
            let request = Request::Read {
                key: key(0),
                leader_epoch,
            };
            let Reply::State(state) = self.keeper.ask(&request) else {
                panic!("no state");
            };
            SharePartition::new(self.config.clone(), leader_epoch, &state)
        })
    }

    /// The connection of a member, and the epoch of its next request.
    fn member(&mut self, name: &str) -> (ConnectionId, i32) {
        let next = ConnectionId(self.last_connection + 1);
        let member = self.members.entry(name.to_owned()).or_insert((next, 0));
        self.last_connection = self.last_connection.max(member.0.0);
        *member
    }

    fn fetch(&mut self, line: &Line<'_>) -> String {
        let name = line.words[0];
        let (connection, next) = self.member(name);
        let epoch = line.option("epoch", next);
        let session = session(name);
        let acknowledges = line.words.len() > 1;
        let request = SessionRequest {
            epoch,
            connection,
            added: if epoch == 0 {
                vec![PARTITION]
            } else {
                Vec::new()
            },
            forgotten: Vec::new(),
            acknowledges,
        };
        let fetch = match self.sessions.fetch(&session, request) {
            Ok(fetch) => fetch,
            Err(code) => return code.name().to_owned(),
        };
        self.members
            .insert(name.to_owned(), (connection, epoch + 1));
        let mut answers = Vec::new();
        if acknowledges {
            let answer = self.acknowledge(line).unwrap();
            answers.push(format!("acknowledged {answer}"));
        }
        if epoch == FINAL_EPOCH {
            self.end_session(&session);
        }
        if fetch.partitions == [PARTITION] {
            let acquired = self.acquire(line, &session.member);
            answers.extend(acquired.iter().map(|range| {
                let offsets = show(range.first_offset, range.last_offset);
                format!("{offsets}:{}", range.delivery_count)
            }));
        }
        if answers.is_empty() {
            answers.push("nothing".to_owned());
        }
        answers.join(" ")
    }

    fn acquire(&mut self, line: &Line<'_>, member: &Arc<str>) -> Vec<AcquiredRecords> {
        let (now, log_start) = (self.now, self.log_start);
        self.partition().log_start_moved(log_start);
        let Some(from) = self.partition().fetch_offset() else {
            return Vec::new();
        };
        let batches = self.log.iter().filter(|batch| batch.last_offset >= from);
        let batches = batches.map(|batch| LogBatch {
            is_aborted: batch.is_aborted && self.reads_committed,
            ..*batch
        });
        let batches: Vec<_> = batches.collect();
        let limits = AcquireLimits {
            mode: match line.option("mode", 0) {
                0 => AcquireMode::BatchOptimized,
                _ => AcquireMode::RecordLimit,
            },
            max_records: line.option("max", 500),
            batch_size: line.option("size", 500),
        };
        let read = LogRead {
            from,
            batches: &batches,
        };
        let mut acquired = self.partition().acquire(now, member, read, limits);
        if !line.has("size") {
            acquired = join(acquired);
        }
        acquired
    }

    /// Handles a ShareAcknowledge request. Returns the answer, if it is already there.
    fn ack(&mut self, line: &Line<'_>, epoch: Option<i32>) -> Option<String> {
        let name = line.words[0];
        let (connection, next) = self.member(name);
        let epoch = epoch.unwrap_or_else(|| line.option("epoch", next));
        let session = session(name);
        if let Err(code) = self.sessions.acknowledge(&session, epoch) {
            return Some(code.name().to_owned());
        }
        self.members
            .insert(name.to_owned(), (connection, epoch + 1));
        let answer = if line.words.len() > 1 {
            self.acknowledge(line)
        } else {
            Some("NONE".to_owned())
        };
        if epoch == FINAL_EPOCH {
            self.end_session(&session);
        }
        answer
    }

    fn acknowledge(&mut self, line: &Line<'_>) -> Option<String> {
        let token = RequestToken(self.requests.len().try_into().unwrap());
        self.requests.push(line.text.to_owned());
        let request = Acknowledge {
            token,
            member: line.words[0].into(),
            batches: line.words[1..]
                .iter()
                .map(|word| acknowledgement(word))
                .collect(),
            is_renewal: line.option("renew", 0) > 0,
        };
        let now = self.now;
        self.partition().acknowledge(now, &request);
        if !self.settles {
            return None;
        }
        let shown = self.drain();
        let (_, answer) = shown.last().unwrap().rsplit_once(" -> ").unwrap();
        Some(answer.to_owned())
    }

    fn end_session(&mut self, session: &SessionKey) {
        self.sessions.end(session);
        self.partition().release_member(&session.member);
        if self.settles && !self.sessions.has_sessions(&session.group) {
            self.drain();
            assert!(!self.partition().has_unstored_changes());
            self.partition = None;
        }
    }

    fn advance(&mut self, by: Duration) {
        let end = self.now + by;
        while let Some(partition) = &mut self.partition
            && let Some(due) = partition.next_deadline().filter(|due| *due <= end)
        {
            self.now = self.now.max(due);
            partition.tick(self.now);
        }
        self.now = end;
    }

    fn store(&mut self, write: StateWriteId) {
        let state = self.writes.remove(&write).unwrap();
        let request = Request::Write { key: key(0), state };
        match self.keeper.ask(&request) {
            Reply::Done => self.partition().stored(write),
            Reply::Refused(code) => self.partition().failed(write, code),
            other => panic!("{other:?}"),
        }
    }

    fn drain(&mut self) -> Vec<String> {
        let mut shown = Vec::new();
        while let Some(partition) = &mut self.partition {
            partition.check_invariants();
            self.sessions.check_invariants();
            let Some(output) = partition.poll_output() else {
                break;
            };
            match output {
                PartitionOutput::WriteState { write, state } => {
                    if !self.settles {
                        let (start, done) = (state.start_offset, state.delivery_complete_count);
                        let batches = batches(state.batches.iter().copied());
                        shown.push(format!(
                            "store {} start={start} done={done}{batches}",
                            write.0
                        ));
                    }
                    self.writes.insert(write, state);
                    if self.settles {
                        self.store(write);
                    }
                }
                PartitionOutput::Acknowledged { token, code } => {
                    let index = usize::try_from(token.0).unwrap();
                    shown.push(format!("{} -> {}", self.requests[index], code.name()));
                }
                PartitionOutput::RecordsAvailable if self.settles => {}
                PartitionOutput::RecordsAvailable => shown.push("records available".to_owned()),
                PartitionOutput::Reload => {
                    self.partition = None;
                    shown.push("reload".to_owned());
                }
            }
        }
        shown
    }
}

fn session(member: &str) -> SessionKey {
    SessionKey {
        group: "g".into(),
        member: member.into(),
    }
}

/// A batch such as `0-1=accept,release`.
fn acknowledgement(word: &str) -> AcknowledgementBatch {
    let (offsets, types) = word.split_once('=').unwrap();
    let (first_offset, last_offset) = span(offsets);
    let types = types.split(',').map(|name| {
        let known = ["gap", "accept", "release", "reject", "renew"];
        let number = known.iter().position(|known| *known == name);
        number.map_or(9, |number| number.try_into().unwrap())
    });
    AcknowledgementBatch {
        first_offset,
        last_offset,
        types: types.collect(),
    }
}

/// Joins ranges with the same delivery count that follow each other, as the recorded answers do.
fn join(ranges: Vec<AcquiredRecords>) -> Vec<AcquiredRecords> {
    let mut joined: Vec<AcquiredRecords> = Vec::new();
    for range in ranges {
        match joined.last_mut() {
            Some(last)
                if last.last_offset.next() == range.first_offset
                    && last.delivery_count == range.delivery_count =>
            {
                last.last_offset = range.last_offset;
            }
            _ => joined.push(range),
        }
    }
    joined
}
