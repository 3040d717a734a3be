//! Holes that readers pass, and repairs in several steps.

use super::*;
use crate::log::{FetchRead, Patch};

/// The values that a `read_committed` consumer gets.
fn committed(log: &Log) -> String {
    let (end, mut offset, mut values) = (log.log_end_offset(), Offset(0), String::new());
    while offset < end {
        let mut read = FetchRead::new(offset, 1, end);
        read.is_committed = true;
        let (bytes, aborted) = log.read_checked(&read).unwrap();
        let Ok((ottla_records::AnyBatch::V2(batch), _)) = ottla_records::AnyBatch::parse(&bytes)
        else {
            panic!("no batch at {offset}");
        };
        offset = batch.next_offset();
        let is_aborted = |it: &AbortedTransaction| {
            it.producer_id == batch.producer_id() && it.first_offset <= batch.base_offset()
        };
        if !batch.is_control() && !aborted.iter().any(is_aborted) {
            for record in batch.records(&mut Decompressor::new()).unwrap() {
                values += str::from_utf8(record.unwrap().value.unwrap()).unwrap();
            }
        }
    }
    values
}

#[test]
fn readers_pass_a_file_that_is_cut_at_any_byte() {
    let fs = stored();
    let whole = committed(&sole(&fs.fork(), Some((true, END))));
    assert_eq!(whole, "abefabdef");
    for name in names(&fs).iter().filter(|it| it.ends_with(".log")) {
        for len in (0..file(&fs, name).len()).step_by(7) {
            for stop in [None, Some((true, END))] {
                let fs = changed(&fs, name, |it| it.truncate(len));
                let log = sole(&fs, stop);
                log.repair().bridge_all().unwrap();
                let values = committed(&log);
                assert!(!values.contains('c'), "{name} {len}: {values}");
                assert_eq!(
                    (log.log_end_offset(), log.last_stable_offset(END)),
                    (END, END)
                );
                assert_eq!(log.offset_for_timestamp(9000).unwrap(), None);
                assert_eq!(scan(&log).len(), 1, "{name} {len}");

                // The next start finds the same loss, until the file is put back.
                log.close_clean().unwrap();
                let log = sole(&fs, Some((true, END)));
                log.repair().bridge_all().unwrap();
                assert_eq!(committed(&log), values, "{name} {len}");
                log.close_clean().unwrap();
                change(&fs, name, |it| *it = file(&stored(), name));
                let log = sole(&fs, Some((true, END)));
                assert_eq!(
                    (committed(&log), scan(&log)),
                    (whole.clone(), vec![]),
                    "{name} {len}"
                );
            }
        }
    }
}

#[test]
fn readers_wait_for_bytes_that_are_present_but_damaged() {
    let fs = changed(&stored(), FIRST, |it| *it.last_mut().unwrap() ^= 1);
    let log = sole(&fs, None);
    log.repair().bridge_all().unwrap();
    let hole = scan(&log).remove(0);
    assert!(log.read(Offset(hole.start), 1, END, true).is_err());
}

#[test]
fn a_repair_in_steps_writes_the_segment_of_a_repair_in_one() {
    let fs = stored();
    let (intact, emptied) = (replica(&fs.fork(), true), changed(&fs, FIRST, Vec::clear));
    let log = replica(&emptied, true);
    let damaged = log.repair().damaged_segments().remove(0);
    let mut repair = log.repair().begin_repair(at(0), &damaged).unwrap();
    let (mut offset, mut patches) = (Offset(0), Vec::<Patch>::new());
    while offset < damaged.holes[0].end {
        repair = log
            .repair()
            .continue_repair(repair, &patches, &[], offset)
            .unwrap();
        patches = vec![intact.repair().read_intact(offset, 1).unwrap()];
        offset = patches[0].offsets.end;
    }
    assert!(
        log.repair()
            .finish_repair(at(0), repair, &patches, &[])
            .unwrap()
    );
    assert_eq!(file(&emptied, FIRST), file(&fs, FIRST));
    assert_eq!(answers(&log), answers(&intact));
}

#[test]
fn a_repair_does_not_replace_a_file_that_was_just_put_back() {
    let fs = stored();
    let emptied = changed(&fs, FIRST, Vec::clear);
    let log = sole(&emptied, Some((true, END)));
    let damaged = log.repair().damaged_segments().remove(0);
    let gap = log
        .repair()
        .patch_for_lost(&damaged, damaged.holes[0].clone())
        .unwrap();
    change(&emptied, FIRST, |it| *it = file(&fs, FIRST));
    assert!(log.repair().patch_segment(at(0), &damaged, &[gap]).is_err());
    assert_eq!(file(&emptied, FIRST), file(&fs, FIRST));
}
