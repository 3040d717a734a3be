//! Measures reading a whole log, one megabyte at a time, compared with `pread` and with a copy in memory.

use std::{fs::File, hint::black_box, os::unix::fs::FileExt, path::PathBuf};

use ottla_benches::{
    clock,
    figures::{float, median},
};
use ottla_records::BatchView;
use ottla_storage::{Log, broker::FetchRead};
use ottla_types::{Offset, Saturate};

use crate::{
    Contest, Cost, Failure, Settings, Stopwatch,
    logs::{self, Filled},
};

const STRETCH: usize = 1 << 20;

pub(crate) fn measure(settings: &Settings, filled: &Filled) -> Result<(), Failure> {
    let files = logs::segment_files(&filled.log);
    let rate = |seconds: f64| float(filled.log.size()) / 1e9 / seconds;
    println!(
        "memcpy of 1 MiB: {:.2} GB/s",
        float(STRETCH.saturate()) / 1e9 / memcpy(settings.rounds)
    );
    let warm = Contest::run(settings.rounds, || ours(&filled.log), || bare(&files))?;
    let cold = Contest::run(
        settings.rounds,
        || forget(&files).and_then(|()| ours(&filled.log)),
        || forget(&files).and_then(|()| bare(&files)),
    )?;
    for (name, contest) in [
        ("from the page cache", warm),
        ("after posix_fadvise(DONTNEED)", cold),
    ] {
        println!(
            "read {name}: {:.2} GB/s; pread {:.2} GB/s; {}",
            rate(contest.ours()),
            rate(contest.bare()),
            contest.shares()
        );
    }
    let starts = fetch_offsets(&filled.log)?;
    let fetches = Contest::run(
        settings.rounds,
        || fetch(&filled.log, &starts, true),
        || fetch(&filled.log, &starts, false),
    )?;
    println!(
        "check of old batches before sendfile: {:.2} s per GB",
        1.0 / rate(fetches.ours() - fetches.bare())
    );
    Ok(())
}

/// Finds the range of the file for each fetch, without sending it.
fn fetch(log: &Log, starts: &[Offset], is_checked: bool) -> Result<Cost, Failure> {
    let (end, watch) = (log.log_end_offset(), Stopwatch::start());
    for start in starts {
        black_box(match is_checked {
            true => log.read_for_follower(&FetchRead::new(*start, STRETCH, end))?,
            false => log.read_to_send(*start, STRETCH, end, true, usize::MAX)?,
        });
    }
    Ok(watch.stop())
}

fn ours(log: &Log) -> Result<Cost, Failure> {
    let watch = Stopwatch::start();
    fetch_offsets(log)?;
    Ok(watch.stop())
}

/// Reads the whole log, and returns the first offset of each read.
fn fetch_offsets(log: &Log) -> Result<Vec<Offset>, Failure> {
    let (mut next, end, mut starts) = (log.log_start_offset(), log.log_end_offset(), Vec::new());
    while next < end {
        starts.push(next);
        let data = log.read(next, STRETCH, end, true)?.data;
        // The next read begins after the last complete batch, as in a consumer.
        let mut rest = &data[..];
        while let Ok((batch, behind)) = BatchView::parse(rest) {
            next = batch.last_offset().next();
            rest = behind;
        }
    }
    Ok(starts)
}

fn bare(files: &[PathBuf]) -> Result<Cost, Failure> {
    let mut buffer = vec![0; STRETCH];
    let watch = Stopwatch::start();
    for file in files {
        let file = File::open(file)?;
        let (mut position, len) = (0, file.metadata()?.len());
        while position < len {
            let read: u64 = file.read_at(&mut buffer, position)?.saturate();
            black_box(&buffer);
            position += read.max(1);
        }
    }
    Ok(watch.stop())
}

/// Removes the files from the page cache. Their data must be on disk.
fn forget(files: &[PathBuf]) -> Result<(), Failure> {
    for file in files {
        ottla_benches::platform::evict(file)?;
    }
    Ok(())
}

/// The time to copy one stretch, in seconds.
fn memcpy(rounds: usize) -> f64 {
    let (from, mut to) = (vec![1u8; STRETCH], vec![0u8; STRETCH]);
    let mut copy = || {
        let begun = clock::now();
        for _ in 0..1000 {
            to.copy_from_slice(black_box(&from));
            black_box(&to);
        }
        begun.elapsed().as_secs_f64() / 1000.0
    };
    median((0..rounds).map(|_| copy()).collect())
}
