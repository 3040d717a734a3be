//! The share group `workers` of a release, with one dead letter written and one still due.

use ottla_test_wait as wait;

use super::{LATEST, Server, consume, list_offset, tool};

/// The group's start offset and lag in `jobs-0`. Waits while its state is loading.
pub(super) fn progress(server: &Server) -> (i64, i64) {
    let parse = |line: &str| match Vec::from_iter(line.split_whitespace())[..] {
        ["workers", "jobs", "0", start, lag] => start.parse().ok().zip(lag.parse().ok()),
        _ => None,
    };
    wait::retry(|| {
        let printed = tool(server, "kafka-share-groups.sh --describe --group workers");
        printed.lines().find_map(parse).ok_or(printed)
    })
}

/// Checks that the first letters are those for the records at `offsets`.
fn check_letters(server: &Server, offsets: &[i64]) {
    let letter = |offset| {
        format!(
            "__dlq.errors.topic:jobs,__dlq.errors.partition:0,__dlq.errors.offset:{offset},\
             __dlq.errors.group:workers,__dlq.errors.delivery.count:1,\
             __dlq.errors.message:Offset rejected by client.\tkey-{offset}\tvalue-{offset}\n"
        )
    };
    let properties = ["print.headers=true", "print.key=true"];
    let letters = consume(server, "dlq.jobs", offsets.len(), &properties);
    // Only the letters that this release writes have the topic's id.
    let without_id = |line: &str| {
        let (headers, rest) = line.split_once('\t').unwrap();
        format!(
            "{}\t{rest}\n",
            headers.split(",ottla.dlq.topic.id:").next().unwrap()
        )
    };
    assert_eq!(
        String::from_iter(letters.lines().map(without_id)),
        String::from_iter(offsets.iter().map(letter))
    );
}

/// Checks that the waiting record gets its letter, and that no acknowledged record is delivered again.
pub(super) fn check_resumes(server: &Server) {
    assert_eq!(list_offset(server, "dlq.jobs", 0, LATEST), 1);
    assert_eq!(progress(server), (2, 2));
    tool(
        server,
        "configs --alter --topic dlq.jobs --add-config errors.deadletterqueue.group.enable=true",
    );
    let delivered = tool(
        server,
        "console-share-consumer --topic jobs --group workers --max-messages 1 --timeout-ms 60000",
    );
    assert_eq!(delivered, "value-4\n");
    check_finished(server);
}

/// Checks the state that [`check_resumes`] leaves.
pub(super) fn check_finished(server: &Server) {
    check_letters(server, &[1, 2]);
    // The stored start offset depends on whether the letter or the last acknowledgement came first.
    wait::until("the share group has no lag", || progress(server).1 == 0);
}
