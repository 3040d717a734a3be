use ottla_types::{BrokerId, PartitionIndex, Uuid};

use super::{
    DiskCondition::{Hanging, Healthy, Stuck, Suspect},
    *,
};
use crate::partitions::partition::FollowerSample;

const ID: Id = (Uuid::ZERO, PartitionIndex(0));

/// A directory with one log, and the changes of its condition with their times in milliseconds.
#[derive(Default)]
struct Disk {
    watch: DiskWatch,
    clock: AwakeClock,
    now_ms: u64,
    syncs: u64,
    changes: Vec<(u64, DiskCondition)>,
}

impl Disk {
    fn run(&mut self, ms: u64, sample: &DiskSample<'_>) {
        for _ in 0..ms / 200 {
            self.clock.advance(Mono::from_ms(self.now_ms));
            let stuck_after = Duration::from_secs(30);
            let condition = self
                .watch
                .round(&self.clock, self.syncs, sample, stuck_after);
            if condition != self.changes.last().map_or(Healthy, |it| it.1) {
                self.changes.push((self.now_ms, condition));
            }
            self.now_ms += 200;
        }
    }

    fn idle(&mut self, ms: u64) {
        self.run(ms, &DiskSample::default());
    }

    fn append(&mut self, ms: u64) {
        let sample = DiskSample {
            appends: vec![(ID, Offset(5))],
            ..DiskSample::default()
        };
        self.run(ms, &sample);
    }

    /// One write, whose local sync takes `local_ms`, and which the follower has after `follower_ms`.
    fn write(&mut self, local_ms: u64, follower_ms: u64) {
        let start = Offset(self.syncs.cast_signed());
        for (end, ms) in [(start, follower_ms), (start.next(), local_ms - follower_ms)] {
            let writes = WaitingWrites {
                epoch: LeaderEpoch(1),
                log_end: start.next(),
                unsynced_from: start,
                followers: vec![FollowerSample {
                    id: BrokerId(2),
                    end: Some(end),
                    fetched_at: None,
                    is_in_sync: true,
                    is_awaited: end == start,
                }],
            };
            let sample = DiskSample {
                appends: Vec::new(),
                is_syncing: true,
                writes: vec![(ID, &writes)],
            };
            self.run(ms, &sample);
        }
        self.syncs += 1;
    }
}

#[test]
fn a_hanging_append_is_noticed_and_the_directory_returns_after_a_quiet_time() {
    let mut disk = Disk::default();
    disk.append(40_000);
    disk.idle(5000);
    let expected = [
        (1400, Hanging),
        (30_000, Stuck),
        (40_000, Suspect),
        (41_800, Healthy),
    ];
    assert_eq!(disk.changes, expected);
}

#[test]
fn a_directory_that_hangs_again_stays_out_for_longer() {
    let mut disk = Disk::default();
    let stays_out = [(); 4].map(|()| {
        disk.append(10_000);
        let ended_at = disk.now_ms - 200;
        disk.idle(100_000);
        disk.changes.last().unwrap().0 - ended_at
    });
    assert_eq!(stays_out, [2000, 5000, 10_000, 20_000]);
}

#[test]
fn only_a_disk_that_is_far_slower_than_its_followers_is_slow() {
    let mut alone = Disk::default();
    (0..10).for_each(|_| alone.write(600, 0));
    assert_eq!(alone.changes, [(2200, Suspect)]);
    let mut all = Disk::default();
    (0..100).for_each(|_| all.write(1000, 600));
    assert_eq!(all.changes, []);
}

#[test]
fn occasional_long_syncs_are_tolerated() {
    let mut disk = Disk::default();
    for _ in 0..100 {
        disk.write(1000, 0);
        disk.idle(4000);
    }
    assert_eq!(disk.changes, []);
}
