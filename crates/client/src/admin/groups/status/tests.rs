use super::{
    GroupStatus::{self, Expiring, Lost, Retired, Stall, Stop, Unknown, Warn},
    facts::{Arrivals, Commits, LogFacts, Moves},
    rules::judge,
};
use crate::{
    BrokerNode, TopicPartition,
    admin::groups::{GroupDescription, GroupKind, GroupLag, GroupMember, GroupState, PartitionLag},
};

const OK: GroupStatus = GroupStatus::Ok;
const END: i64 = 1_000_000;
const DAYS: i64 = 200_000;

/// A group in a partition that gets one record per second. Times are in seconds.
#[derive(Clone, Copy)]
struct Scene {
    /// The age of each commit, and the lag after it.
    commits: &'static [(i64, i64)],
    members: usize,
    protocol: &'static str,
    /// The time for which the leader has watched; `None` for Apache Kafka.
    watched: Option<i64>,
    start: i64,
    stable_end: i64,
    time_left: i64,
    is_batch_job: bool,
    /// The records from the start offset on that a share group has finished.
    finished: i64,
    /// The topic of another partition in which the group has just committed.
    also_reads: Option<&'static str>,
    /// The age of that commit.
    other_silence: i64,
    /// Whether the members are assigned only that topic.
    has_moved_on: bool,
    state: GroupState,
    has_commit: bool,
    /// The time for which the group has had members.
    occupied: i64,
    /// The time since a share group has finished a record.
    standstill: Option<i64>,
    /// The leader's byte of `NEXT_RECORDS`.
    flags: u8,
}

const fn running(commits: &'static [(i64, i64)]) -> Scene {
    Scene {
        commits,
        members: 1,
        protocol: "consumer",
        watched: Some(900),
        start: 0,
        stable_end: END,
        time_left: -1,
        is_batch_job: false,
        finished: 0,
        also_reads: None,
        other_silence: 0,
        has_moved_on: false,
        state: GroupState::Stable,
        has_commit: true,
        occupied: DAYS,
        standstill: None,
        flags: 3,
    }
}

const fn stopped(commits: &'static [(i64, i64)]) -> Scene {
    Scene {
        members: 0,
        ..running(commits)
    }
}

fn bytes(numbers: &[i64]) -> Vec<u8> {
    numbers.iter().flat_map(|it| it.to_be_bytes()).collect()
}

impl Scene {
    fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    #[track_caller]
    fn is(self, expected: GroupStatus) {
        let id = TopicPartition::new("t", 0);
        let &(silence, lag) = self.commits.last().unwrap();
        let (lag, committed) = (silence + lag, END - silence - lag);
        let mut moves = vec![0, silence * 1000];
        moves.extend(
            self.commits
                .iter()
                .flat_map(|(age, lag)| [age * 1000, END - age - lag]),
        );
        let moves = self.watched.map(|_| Moves::decode(&bytes(&moves)).unwrap());
        let arrivals = self.watched.map(|watched| {
            let mut numbers = vec![0, END, self.stable_end, 0, watched * 1000, watched / 30];
            numbers.extend(
                (1..=watched / 30)
                    .rev()
                    .flat_map(|it| [it * 30_000, END - it * 30]),
            );
            for at in [committed, committed + self.finished] {
                numbers.extend([at, at, (END - at) * 1000, self.time_left * 1000]);
            }
            Arrivals::decode(&bytes(&numbers)).unwrap()
        });
        let member = GroupMember {
            assignment: vec![match self.has_moved_on {
                true => TopicPartition::new("other", 1),
                false => id.clone(),
            }],
            ..GroupMember::default()
        };
        let group = GroupDescription {
            id: "g".into(),
            kind: GroupKind::Classic,
            protocol_type: self.protocol.into(),
            state: self.state,
            coordinator: BrokerNode {
                id: 1,
                host: "h".into(),
                port: 1,
                rack: None,
                is_fenced: false,
            },
            assignor: None,
            epoch: None,
            target_epoch: None,
            members: vec![member; self.members],
            topology: None,
        };
        let position = PartitionLag {
            committed: self.has_commit.then_some(committed),
            end: Some(END),
            lag: self.has_commit.then_some(lag - self.finished),
            ..PartitionLag::default()
        };
        let mut commits = Commits {
            is_batch_job: self.is_batch_job,
            has_hidden_topics: false,
            occupied: (self.members > 0).then_some(self.occupied * 1000),
            offsets: [(id.clone(), (committed, moves))].into(),
        };
        if self.protocol == "share" || !self.has_commit {
            commits.offsets.clear();
        }
        commits.offsets.extend(self.also_reads.map(|topic| {
            (
                TopicPartition::new(topic, 1),
                (
                    0,
                    Moves::decode(&bytes(&[0, self.other_silence * 1000, 0, 0])),
                ),
            )
        }));
        let flags = [committed, committed + self.finished].map(|it| (it, self.flags));
        let mut log = LogFacts::new(
            self.start,
            arrivals,
            flags.into_iter().filter(|_| self.watched.is_some()),
        );
        log.standstills = (self.standstill.iter())
            .map(|it| ("g".into(), it * 1000))
            .collect();
        let logs = [(id.clone(), Ok(log))].into();
        let verdict = judge(
            &GroupLag::new(group, [(id, position)].into()),
            &commits,
            &logs,
        );
        assert_eq!(verdict.status, expected, "{}", verdict.reason);
    }
}

#[test]
fn a_topic_that_a_stopped_group_had_ignored_may_not_be_waiting() {
    let ran_until = |commits, silence| {
        stopped(commits).with(|it| (it.also_reads, it.other_silence) = (Some("other"), silence))
    };
    ran_until(&[(7200, 0)], 3600).is(Unknown);
    ran_until(&[(3900, 0)], 3600).is(Stop);
    ran_until(&[(3600, 9000)], 3600).is(Stop);
}

#[test]
fn only_a_lag_that_keeps_growing_is_a_warning() {
    running(&[(610, 10), (300, 100), (5, 200)]).is(Warn);
    running(&[(610, 9000), (300, 8000), (5, 7000)]).is(OK);
    running(&[(610, 100), (300, 0), (5, 200)]).is(OK);
    running(&[(610, 1), (300, 2), (5, 3)]).is(OK);
    running(&[(880, 1), (580, 2), (280, 3)]).is(OK);
}

#[test]
fn a_stall_needs_a_full_window_and_no_open_transaction() {
    let stuck = running(&[(700, 0)]);
    stuck.is(Stall);
    stuck.with(|it| it.watched = Some(60)).is(Unknown);
    stuck.with(|it| it.stable_end = END - 700).is(Unknown);
    running(&[(20, 9000)]).is(Unknown);
}

#[test]
fn a_stop_outlasts_a_restart_and_ends_after_a_day() {
    stopped(&[(20, 0)]).is(Unknown);
    stopped(&[(120, 0)]).is(Stop);
    stopped(&[(120, 0)])
        .with(|it| it.watched = Some(0))
        .is(Stop);
    stopped(&[(DAYS, 0)]).is(Retired);
    stopped(&[(DAYS, 0)]).with(|it| it.start = END).is(Retired);
}

#[test]
fn consumers_that_never_join_are_judged_by_their_commits() {
    stopped(&[(700, 0), (200, 0)])
        .with(|it| it.protocol = "")
        .is(OK);
    stopped(&[(700, 0)]).with(|it| it.protocol = "").is(Stop);
}

#[test]
fn a_partition_does_not_retire_while_the_group_reads_its_topic() {
    let left = stopped(&[(DAYS, 0)]).with(|it| it.protocol = "");
    left.with(|it| it.also_reads = Some("t")).is(Stop);
    left.with(|it| it.also_reads = Some("other")).is(OK);
}

#[test]
fn a_share_group_is_not_judged_by_records_that_it_may_have_finished() {
    let unfinished = |count: i64| {
        stopped(&[(DAYS, 0)]).with(|it| (it.protocol, it.finished) = ("share", DAYS - count))
    };
    unfinished(200).is(Stop);
    unfinished(200).with(|it| it.start = END - 200).is(Stop);
    unfinished(200).with(|it| it.start = END - 100).is(Lost);
    unfinished(5).is(Unknown);
    unfinished(5)
        .with(|it| (it.members, it.time_left) = (1, 100))
        .is(Unknown);
}

#[test]
fn a_batch_job_may_stop_but_not_lose_records() {
    let job = stopped(&[(DAYS, 0)]).with(|it| it.is_batch_job = true);
    job.is(OK);
    job.with(|it| it.time_left = 3700).is(OK);
    job.with(|it| it.time_left = 3500).is(Expiring);
    job.with(|it| it.start = END).is(Lost);
}

#[test]
fn a_short_retention_does_not_alarm_a_group_that_keeps_up() {
    running(&[(5, 1)]).with(|it| it.time_left = 100).is(OK);
    running(&[(5, 200)])
        .with(|it| it.time_left = 100)
        .is(Expiring);
}

#[test]
fn lag_without_a_history_is_never_ok() {
    let on_kafka = |scene: Scene| scene.with(|it| it.watched = None);
    on_kafka(running(&[(0, 0)])).is(OK);
    on_kafka(running(&[(5, 0)])).is(Unknown);
    on_kafka(stopped(&[(5, 0)])).is(Stop);
    on_kafka(stopped(&[(1, 0)])).is(Unknown);
    on_kafka(stopped(&[(5, 0)]))
        .with(|it| it.start = END)
        .is(Unknown);
}

#[test]
fn a_loss_needs_evidence_of_a_deleted_record() {
    let emptied = running(&[(5, 0)]).with(|it| it.start = END);
    emptied.is(Lost);
    emptied.with(|it| it.flags = 5).is(OK);
    emptied.with(|it| it.flags = 1).is(Unknown);
}

#[test]
fn a_topic_that_the_group_has_left_raises_no_alarm_even_during_a_restart() {
    let left =
        running(&[(700, 0)]).with(|it| (it.has_moved_on, it.also_reads) = (true, Some("other")));
    left.is(OK);
    let expired = left.with(|it| it.start = END - 5);
    expired.is(OK);
    expired
        .with(|it| it.state = GroupState::PreparingRebalance)
        .is(Unknown);
    expired
        .with(|it| (it.members, it.state) = (0, GroupState::Empty))
        .is(Unknown);
}

#[test]
fn a_batch_job_stalls_only_within_a_run() {
    let job = running(&[(3600, 0)]).with(|it| it.is_batch_job = true);
    job.with(|it| it.occupied = 5).is(Unknown);
    job.with(|it| it.occupied = 700).is(Stall);
}

#[test]
fn a_consumer_that_never_commits_stalls_on_records_that_arrive_after_it() {
    let stuck = running(&[(0, 900)]).with(|it| it.has_commit = false);
    stuck.with(|it| it.occupied = 700).is(Stall);
    stuck.with(|it| it.occupied = 500).is(Unknown);
    stuck.with(|it| it.watched = Some(0)).is(Unknown);
}

#[test]
fn a_share_group_stalls_if_it_finishes_nothing() {
    let queue = running(&[(700, 0)]).with(|it| it.protocol = "share");
    queue.with(|it| it.standstill = Some(700)).is(Stall);
    queue.with(|it| it.standstill = Some(5)).is(Unknown);
    queue.is(Unknown);
}

#[test]
fn fields_of_another_format_count_as_absent() {
    for numbers in [
        &[][..],
        &[1, 0, 0, 0, 0, 0],
        &[0, 0, 0],
        &[0, 0, 0, 0, 0, i64::MAX, 0],
    ] {
        assert!(Moves::decode(&bytes(numbers)).is_none());
        assert!(Arrivals::decode(&bytes(numbers)).is_none());
    }
}
