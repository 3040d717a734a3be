//! Consumers of a damaged log that has no other replica.

use std::collections::BTreeSet;

use ottla_records::batches;

use super::*;
use crate::log::{FetchRead, ReadError};

/// The offsets of the committed records of [`stored`].
const COMMITTED: [i64; 9] = [0, 1, 5, 6, 8, 9, 11, 13, 14];

/// Adds the offsets of the committed records of one fetch, and returns the next offset.
fn fetch(log: &Log, offset: i64, max_bytes: usize, seen: &mut Vec<i64>) -> Result<i64, ReadError> {
    let mut read = FetchRead::new(
        Offset(offset),
        max_bytes,
        log.last_stable_offset(log.log_end_offset()),
    );
    (read.is_committed, read.now) = (true, Some(at(0).mono));
    let (data, mut aborted) = log.read_checked(&read)?;
    let (mut next, mut aborting) = (offset, BTreeSet::new());
    for batch in batches(&data).map(Result::unwrap) {
        batch.check_crc().unwrap();
        next = batch.next_offset().0;
        aborting.extend(
            aborted
                .extract_if(.., |it| it.first_offset.0 < next)
                .map(|it| it.producer_id),
        );
        match crate::log::append::marker_of(&batch) {
            Some(marker) if marker.committed => {}
            Some(_) => drop(aborting.remove(&batch.producer_id())),
            None if batch.is_control() || aborting.contains(&batch.producer_id()) => {}
            None => seen.extend(batch.base_offset().0.max(offset)..next),
        }
    }
    Ok(next)
}

/// Reads the whole log, and gives up the holes that stop it. Returns the offsets that it got, and the lost ones.
pub(super) fn consume(log: &Log, max_bytes: usize) -> (Vec<i64>, Vec<i64>) {
    let (mut offset, mut seen, mut lost) = (0, Vec::new(), Vec::new());
    for _ in 0..30 {
        if let Ok(next) = fetch(log, offset, max_bytes, &mut seen) {
            offset = next;
            continue;
        }
        lost.extend(scan(log).into_iter().flatten());
        for segment in log.repair().damaged_segments() {
            for hole in &segment.holes {
                let first = log
                    .repair()
                    .first_interrupted(&segment, hole.clone())
                    .unwrap();
                // The only committed record of a transaction is at offset 11.
                lost.extend(
                    first
                        .filter(|it| (it.0..hole.start.0).contains(&11))
                        .map(|_| 11),
                );
            }
            let gaps = segment
                .holes
                .iter()
                .map(|it| log.repair().patch_for_lost(&segment, it.clone()).unwrap());
            log.repair()
                .patch_segment(at(0), &segment, &Vec::from_iter(gaps))
                .unwrap();
        }
    }
    assert_eq!(offset, log.log_end_offset().0);
    (seen, lost)
}

fn check(fs: &MemoryFileSystem, log: &Log, max_bytes: usize, is_flip: bool) {
    assert_eq!(log.log_end_offset(), END);
    // A commit must not extend to the producer's earlier transaction.
    try_append(log, &transactional(1, 1, 0, &["g"]), LeaderEpoch(9)).unwrap();
    end_transaction(log, 1, 1, true).unwrap();
    let (seen, lost) = consume(log, max_bytes);
    let kept = COMMITTED
        .into_iter()
        .filter(|it| !lost.contains(it) || *it == 11 && seen.contains(it));
    assert_eq!(seen, Vec::from_iter(kept.chain([END.0])), "lost: {lost:?}");
    assert!(!is_flip || lost.len() <= 2, "lost: {lost:?}");
    // The batches alone must give the same outcomes, as they do on a new replica.
    log.flush().unwrap();
    assert_eq!(consume(&sole(&fs.fork(), None), 1), (seen, Vec::new()));
}

#[test]
fn damage_costs_only_the_records_that_it_hits() {
    let intact = stored();
    for name in names(&intact) {
        for byte in 0..file(&intact, &name).len() {
            for (kind, state) in (0..3).flat_map(|kind| (0..4).map(move |state| (kind, state))) {
                if (byte + state) % [3, 13, 13][kind] != 0 {
                    continue;
                }
                println!("{name}, byte {byte}, kind {kind}, state {state}");
                let fs = intact.fork();
                let running = (state == 0).then(|| sole(&fs, Some((true, END))));
                if let Some(log) = &running {
                    // The batches are trusted from now on.
                    consume(log, 1000);
                }
                change(&fs, &name, |it| match kind {
                    0 => it[byte] ^= 2 << (byte % 7),
                    1 => it.truncate(byte),
                    _ => it.iter_mut().skip(byte).take(100).for_each(|it| *it = 0),
                });
                let log =
                    running.unwrap_or_else(|| sole(&fs, (state < 3).then_some((state == 1, END))));
                check(&fs, &log, [1, 200, 1000][byte / 3 % 3], kind == 0);
            }
        }
    }
}

#[test]
fn after_the_synced_end_a_torn_write_ends_the_log_and_a_flipped_bit_does_not() {
    for (is_torn, end) in [(true, END.plus(1)), (false, END.plus(4))] {
        let fs = stored();
        let log = sole(&fs, None);
        log.roll(at(0)).unwrap();
        for _ in 0..4 {
            try_append(&log, &batch(&["v"], 0), LeaderEpoch(9)).unwrap();
        }
        change(&fs, "00000000000000000016.log", |it| {
            let size = it.len() / 4;
            match is_torn {
                true => it[size + 30..2 * size].fill(0),
                false => it[size + 30] ^= 1,
            }
        });
        assert_eq!(sole(&fs, None).log_end_offset(), end);
    }
}

#[test]
fn one_raised_checkpoint_invents_no_loss_after_a_clean_stop() {
    let log = sole(&stored(), Some((true, Offset(96))));
    assert_eq!(consume(&log, 1000), (COMMITTED.to_vec(), Vec::new()));
    assert_eq!(log.log_end_offset(), END);
}

#[test]
fn a_gap_that_ends_the_log_has_a_batch() {
    let fs = stored();
    let log = sole(&fs, None);
    log.roll(at(0)).unwrap();
    try_append(&log, &batch(&["a", "b"], 0), LeaderEpoch(9)).unwrap();
    change(&fs, "00000000000000000016.log", |it| it[67] ^= 1);
    assert_eq!(consume(&log, 1000), (COMMITTED.to_vec(), vec![16, 17]));
    let data = log.read(END, 1000, END.plus(2), true).unwrap().data;
    assert_eq!(
        BatchView::parse(&data).unwrap().0.next_offset(),
        END.plus(2)
    );
}

#[test]
fn legacy_batches_after_a_hole_are_kept() {
    let (fs, message) = (disk(), cleaning::legacy::message);
    drop(open_small(&fs));
    change(&fs, FIRST, |it| {
        it.extend((0..END.0).flat_map(|offset| message(1, offset, 0, None, Some(b"values"))));
        it[80..160].fill(0);
    });
    assert_eq!(scan(&sole(&fs, None)), std::slice::from_ref(&(2..4)));
}
