//! `EventLog` beside the crate `commitlog`: values of 100 bytes, no sync, a warm page cache. Both verify checksums when they read.
//!
//! The times are the CPU time of the thread, so other programs disturb them little. The parameter is the number of records per append.
//!
//! ```sh
//! cargo bench --manifest-path benches/peers/Cargo.toml --bench event_log
//! ```

use std::{hint::black_box, iter, time::Duration};

use commitlog::{
    CommitLog, LogOptions, ReadLimit,
    message::{MessageBuf, MessageSet},
};
use criterion::{Bencher, Criterion, SamplingMode, Throughput};
use ottla_storage::EventLog;
use rustix::time::{ClockId, clock_gettime};
use tempfile::tempdir;

const COUNT: u64 = 200_000;
const VALUE: &[u8] = &[7; 100];

fn cpu_time(work: impl FnOnce()) -> Duration {
    let now = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap();
    let start = now();
    work();
    now() - start
}

fn repeat(bencher: &mut Bencher<'_>, work: impl Fn(u64)) {
    bencher.iter_custom(|rounds| cpu_time(|| (0..rounds).for_each(&work)));
}

fn fill_ours(log: &EventLog, batch: usize) {
    for _ in (0..COUNT).step_by(batch) {
        log.append_all(iter::repeat_n(VALUE, batch)).unwrap();
    }
}

fn fill_theirs(log: &mut CommitLog, batch: usize) {
    for _ in (0..COUNT).step_by(batch) {
        let mut messages = MessageBuf::default();
        (0..batch).for_each(|_| messages.push(VALUE).unwrap());
        log.append(&mut messages).unwrap();
    }
}

fn append(criterion: &mut Criterion, batch: usize) {
    let mut group = criterion.benchmark_group(format!("append/{batch}"));
    group
        .throughput(Throughput::Elements(COUNT))
        .sampling_mode(SamplingMode::Flat);
    let ours = |_| {
        let dir = tempdir().unwrap();
        let log = EventLog::open(&dir).unwrap();
        cpu_time(|| fill_ours(&log, batch))
    };
    let theirs = |_| {
        let dir = tempdir().unwrap();
        let mut log = CommitLog::new(LogOptions::new(&dir)).unwrap();
        cpu_time(|| fill_theirs(&mut log, batch))
    };
    group.bench_function("ottla", |it| {
        it.iter_custom(|rounds| (0..rounds).map(ours).sum())
    });
    group.bench_function("commitlog", |it| {
        it.iter_custom(|rounds| (0..rounds).map(theirs).sum())
    });
}

fn replay(criterion: &mut Criterion, batch: usize, ours: &EventLog, theirs: &CommitLog) {
    let mut group = criterion.benchmark_group(format!("replay/{batch}"));
    group
        .throughput(Throughput::Elements(COUNT))
        .sampling_mode(SamplingMode::Flat);
    group.bench_function("ottla", |it| {
        repeat(it, |_| {
            ours.replay(0, |event| {
                black_box(&event.value);
            })
            .unwrap();
        });
    });
    group.bench_function("ottla-iter", |it| {
        repeat(it, |_| {
            ours.iter()
                .for_each(|event| drop(black_box(event.unwrap())))
        });
    });
    group.bench_function("commitlog", |it| {
        repeat(it, |_| {
            let mut next = 0;
            while next < COUNT {
                for message in theirs
                    .read(next, ReadLimit::max_bytes(1 << 20))
                    .unwrap()
                    .iter()
                {
                    black_box(message.payload());
                    next = message.offset() + 1;
                }
            }
        });
    });
}

fn get(criterion: &mut Criterion, batch: usize, ours: &EventLog, theirs: &CommitLog) {
    let mut group = criterion.benchmark_group(format!("get/{batch}"));
    let spread = |round: u64| round * 7919 % COUNT;
    group.bench_function("ottla", |it| {
        repeat(it, |round| {
            assert!(ours.get(spread(round)).unwrap().is_some())
        });
    });
    group.bench_function("commitlog", |it| {
        repeat(it, |round| {
            let messages = theirs.read(spread(round), ReadLimit::default()).unwrap();
            assert!(messages.iter().next().is_some());
        });
    });
}

fn main() {
    let mut criterion = Criterion::default()
        .sample_size(10)
        .nresamples(2000)
        .warm_up_time(Duration::from_millis(200))
        .measurement_time(Duration::from_secs(1))
        .configure_from_args();
    for batch in [1, 100] {
        append(&mut criterion, batch);
        let dirs = (tempdir().unwrap(), tempdir().unwrap());
        // The log is reopened, so that its index is read from its file.
        fill_ours(&EventLog::open(&dirs.0).unwrap(), batch);
        let ours = EventLog::open(&dirs.0).unwrap();
        let mut theirs = CommitLog::new(LogOptions::new(&dirs.1)).unwrap();
        fill_theirs(&mut theirs, batch);
        replay(&mut criterion, batch, &ours, &theirs);
        get(&mut criterion, batch, &ours, &theirs);
    }
    criterion.final_summary();
}
