//! Single rounds of the backup, while the cluster changes or loses data.

mod site;

use std::{cell::Cell, fs};

use ottla_backup::{Job, Outcome};
use ottla_types::WallMs;

use self::site::{Site, now};
use crate::tiering::until;

/// A round reads the clock for its time, for the check of that time, and then at the end of its cut.
const READING_AT_CUT: usize = 3;
const KEEP_DELETED: &str = "configs --alter --entity-type brokers --entity-default --add-config ottla.deleted.topic.retention.ms";

#[track_caller]
fn assert_sound(outcome: &Outcome) {
    assert!(
        outcome.marks.is_empty() && outcome.problems.is_empty(),
        "{outcome:?}"
    );
}

fn marks(outcome: &Outcome) -> String {
    let lines = outcome
        .marks
        .iter()
        .map(|it| format!("{} {}", it.kind, it.text));
    Vec::from_iter(lines).join("\n")
}

/// Runs a round in which `change` happens between the cut and the copy.
fn overtaken_round(site: &Site, job: &mut Job, change: impl Fn()) -> Outcome {
    let readings = Cell::new(0);
    site.round(job, &|| {
        readings.set(readings.get() + 1);
        if readings.get() == READING_AT_CUT {
            change();
        }
        now()
    })
}

#[test]
fn compaction_after_the_cut_removes_no_key_from_the_backup() {
    let (site, mut job) = Site::start();
    site.ok("topics --create --topic prices --config cleanup.policy=compact --config segment.ms=1");
    site.produce("prices", "a:old b:kept");
    assert_sound(&overtaken_round(&site, &mut job, || {
        site.produce("prices", "a:new");
        until(|| {
            site.produce("prices", "c:filler");
            let first = site.values("prices", 1);
            (first == "kept").then_some(()).ok_or(first)
        });
    }));
    assert_eq!(site.restored(&job, "prices", 2), (0, "kept new".into()));
}

#[test]
fn topics_that_are_created_replaced_or_truncated_during_a_round_are_exact() {
    let (site, mut job) = Site::start();
    for topic in ["replaced", "deleted"] {
        site.ok(&format!("topics --create --topic {topic}"));
        site.produce(topic, "k:old");
    }
    assert_sound(&overtaken_round(&site, &mut job, || {
        site.ok("topics --delete --topic replaced,deleted");
        for topic in ["replaced", "created"] {
            site.ok(&format!("topics --create --topic {topic}"));
            site.produce(topic, "k:new");
        }
    }));
    for topic in ["replaced", "created"] {
        assert_eq!(site.restored(&job, topic, 1), (0, "new".into()));
    }

    site.produce("created", "k:expired k:last");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(
        &file,
        r#"{"version":1,"partitions":[{"topic":"created","partition":0,"offset":2}]}"#,
    )
    .unwrap();
    assert_sound(&overtaken_round(&site, &mut job, || {
        site.ok(&format!(
            "delete-records --offset-json-file {}",
            file.path().display()
        ));
    }));
    assert_eq!(site.restored(&job, "created", 1), (0, "last".into()));
}

#[test]
fn a_topic_that_is_undeleted_during_a_round_may_have_unended_transactions() {
    let (site, mut job) = Site::start();
    site.ok(&format!("{KEEP_DELETED}=86400000"));
    site.ok("topics --create --topic back");
    site.ok("topics --delete --topic back");
    let found = marks(&overtaken_round(&site, &mut job, || {
        site.ok("topics --undelete --topic back --execute");
    }));
    assert!(
        found.starts_with("unproved-cut back: its undelete"),
        "{found}"
    );
    assert_sound(&site.round(&mut job, &now));
}

#[test]
fn a_loss_in_an_undelete_during_a_round_is_marked() {
    let (mut site, mut job) = Site::start();
    site.ok(&format!("{KEEP_DELETED}=86400000"));
    site.ok("topics --create --topic short");
    site.produce("short", "k:a");
    assert_sound(&site.round(&mut job, &now));
    site.ok("topics --delete --topic short");
    assert_sound(&site.round(&mut job, &now));
    site.copy_files("nothing", "data", |it| it.contains("/short-0."));
    let found = marks(&overtaken_round(&site, &mut job, || {
        site.ends_with(3, "topics --undelete --topic short --accept-loss --execute");
    }));
    let expected = "records-lost short-0: the log end fell from offset 1 to 0";
    assert!(found.contains(expected), "{found}");
    assert_eq!(marks(&site.round(&mut job, &now)), expected);
}

#[test]
fn a_topic_that_is_undeleted_with_a_loss_is_marked() {
    let (mut site, mut job) = Site::start();
    site.ok(&format!("{KEEP_DELETED}=86400000"));
    for topic in ["short", "whole"] {
        site.ok(&format!("topics --create --topic {topic}"));
        site.produce(topic, "k:a");
    }
    let good = site.round(&mut job, &now);
    site.ok("topics --delete --topic short,whole");
    assert_sound(&site.round(&mut job, &now));
    site.copy_files("nothing", "data", |it| it.contains("/short-0."));
    site.ok("topics --undelete --topic whole --execute");
    site.ends_with(3, "topics --undelete --topic short --accept-loss --execute");

    let outcome = site.round(&mut job, &now);
    let expected = "records-lost short-0: the log end fell from offset 1 to 0";
    assert_eq!(marks(&outcome), expected);
    assert_eq!(outcome.marks[0].before_loss, good.complete_at);
    assert_eq!(site.restored(&job, "whole", 1), (0, "a".to_owned()));

    site.ok("health --acknowledge-losses --topic whole");
    site.ok("health --acknowledge-losses 2020-01-01T00:00:00Z");
    site.ends_with(1, "health --acknowledge-losses --topic unknown");
    assert_eq!(marks(&site.round(&mut job, &now)), expected);
    site.ok("health --acknowledge-losses");
    assert_sound(&site.round(&mut job, &now));
}

#[test]
fn a_recorded_loss_is_reported_and_marked_until_it_is_acknowledged() {
    let (mut site, mut job) = Site::start();
    site.ok("topics --create --topic plain --config internal.segment.bytes=100");
    site.produce("plain", "k:a");
    site.produce("plain", "k:b");
    assert_sound(&site.round(&mut job, &now));
    site.copy_files("nothing", "data", |it| {
        it.ends_with("/plain-0/00000000000000000000.log")
    });
    site.wait_for_text("health", "--acknowledge-losses");
    site.ends_with(3, "health");
    // A broker reports a loss before the controller has stored it.
    until(|| {
        let found = marks(&site.round(&mut job, &now));
        let is_marked = found.contains("plain-0: the brokers have lost offset 0");
        is_marked.then_some(()).ok_or(found)
    });
    let said = site.ok("health --acknowledge-losses --topic plain");
    assert!(said.contains("Acknowledged 1 recorded"), "{said}");
    assert_sound(&site.round(&mut job, &now));
}

#[test]
fn a_loss_that_is_acknowledged_before_the_next_round_is_marked_once() {
    let (mut site, mut job) = Site::start();
    site.ok("topics --create --topic plain --config internal.segment.bytes=100");
    site.produce("plain", "k:a");
    site.produce("plain", "k:b");
    assert_sound(&site.round(&mut job, &now));
    site.copy_files("nothing", "data", |it| {
        it.ends_with("/plain-0/00000000000000000000.log")
    });
    site.wait_for_text("health", "--acknowledge-losses");
    site.ok("health --acknowledge-losses");
    let found = marks(&site.round(&mut job, &now));
    assert!(
        found.contains("plain-0: the brokers have lost offset 0"),
        "{found}"
    );
    assert_sound(&site.round(&mut job, &now));
}

#[test]
fn the_restore_of_a_links_copy_with_transactions_counts_as_incomplete() {
    let (site, mut job) = Site::start();
    for topic in ["__ottla_mirrors", "plain", "payments"] {
        site.ok(&format!("topics --create --topic {topic}"));
    }
    site.produce("plain", "k:a");
    site.commit("payments", "a");
    for topic in ["plain", "payments"] {
        site.ok(&format!(
            "configs --alter --topic {topic} --add-config ottla.mirror.state=paused"
        ));
    }
    assert_sound(&site.round(&mut job, &now));
    assert_eq!(site.restored(&job, "plain", 1), (0, "a".to_owned()));
    assert_eq!(site.restored(&job, "payments", 1), (3, "a".to_owned()));
}

#[test]
fn records_that_return_after_the_backup_has_passed_their_gap_are_copied() {
    let is_second: fn(&str) -> bool = |it| it.ends_with("/plain-0/00000000000000000001.log");
    // At the log end, the backup's last batch is the marker that stands in for the records.
    for words in [&["a", "b", "c"][..], &["a", "b"]] {
        let (mut site, mut job) = Site::start();
        site.ok("topics --create --topic plain --config internal.segment.bytes=100");
        for word in words {
            site.produce("plain", &format!("k:{word}"));
        }
        site.copy_files("data", "saved", is_second);
        site.copy_files("nothing", "data", is_second);
        site.wait_for_text("health", "--acknowledge-losses");
        until(|| {
            let found = marks(&site.round(&mut job, &now));
            let is_marked = found.contains("the brokers have lost offset 1");
            is_marked.then_some(()).ok_or(found)
        });
        site.copy_files("saved", "data", is_second);
        site.wait_for_no_loss();
        assert_sound(&site.round(&mut job, &now));
        site.produce("plain", "k:last");
        assert_sound(&site.round(&mut job, &now));
        assert_eq!(
            site.restored(&job, "plain", words.len()),
            (0, words.join(" "))
        );
    }
}

#[test]
fn a_rollback_is_marked_although_offsets_and_epochs_repeat() {
    let (mut site, mut job) = Site::start();
    site.ok("topics --create --topic plain");
    site.copy_disk("data", "snapshot");
    for topic in ["plain", "tiered"] {
        site.produce(topic, "k:abandoned");
    }
    site.ok(
        "consumer-groups --group g --topic plain --reset-offsets --to-latest --new-group --execute",
    );
    let good = site.round(&mut job, &now);
    assert_sound(&good);

    site.copy_disk("snapshot", "data");
    site.produce("plain", "k:current");
    site.produce("tiered", "k:current k:more");
    for _ in 0..2 {
        let outcome = site.round(&mut job, &now);
        for part in [
            "records-lost plain-0",
            "records-lost tiered-0",
            "__consumer_offsets",
        ] {
            assert_eq!(marks(&outcome).matches(part).count(), 1, "{outcome:?}");
        }
        assert!(
            outcome
                .marks
                .iter()
                .all(|it| it.before_loss == good.complete_at),
            "{outcome:?}"
        );
    }
    assert_eq!(site.restored(&job, "plain", 1).1, "current");
    assert_eq!(site.restored(&job, "tiered", 2).1, "current more");
}

#[test]
fn a_restart_is_no_loss_but_older_metadata_is() {
    let (mut site, mut job) = Site::start();
    site.produce("tiered", "k:v");
    assert_sound(&site.round(&mut job, &now));
    site.copy_disk("data", "snapshot");
    site.ok("topics --alter --topic tiered --partitions 2");
    assert_sound(&site.round(&mut job, &now));
    site.copy_disk("snapshot", "data");
    let found = marks(&site.round(&mut job, &now));
    assert!(
        found.contains("metadata went back") && found.contains("fell from 2 to 1"),
        "{found}"
    );
}

#[test]
fn a_topic_stays_complete_while_its_kind_changes() {
    let (site, mut job) = Site::start();
    site.ok("topics --create --topic t --config segment.ms=1");
    let mut written = Vec::new();
    for (index, settings) in [
        "cleanup.policy=[compact,delete]",
        "cleanup.policy=delete",
        "remote.storage.enable=true",
        "remote.log.copy.disable=true",
        "remote.storage.enable=false,remote.log.delete.on.disable=true",
    ]
    .into_iter()
    .enumerate()
    {
        site.ok(&format!(
            "configs --alter --topic t --add-config {settings}"
        ));
        site.produce("t", &format!("{index}:{index}"));
        written.push(index.to_string());
        if settings == "remote.storage.enable=true" {
            until(|| {
                site.objects(".rsm-manifest")
                    .pop()
                    .map(drop)
                    .ok_or_else(String::new)
            });
        }
        assert_sound(&site.round(&mut job, &now));
        assert_eq!(
            site.restored(&job, "t", index + 1),
            (0, written.join(" ")),
            "{settings}"
        );
    }
}

#[test]
fn an_idle_topic_is_not_copied_again_but_a_damaged_chunk_is() {
    let (site, mut job) = Site::start();
    site.ok("topics --create --topic plain");
    site.produce("plain", "k:first");
    assert_sound(&site.round(&mut job, &now));
    let (chunks, next_month) = (site.chunks(), || WallMs(now().0 + 30 * 86_400_000));
    assert_sound(&site.round(&mut job, &next_month));
    assert_eq!(site.chunks(), chunks);

    fs::write(&chunks[0], "x").unwrap();
    let next_month = || WallMs(next_month().0 + 2 * 3_600_000);
    let outcome = site.round(&mut job, &next_month);
    assert!(
        outcome.marks.is_empty() && !outcome.problems.is_empty(),
        "{outcome:?}"
    );
    site.produce("plain", "k:second");
    assert_sound(&site.round(&mut job, &next_month));
    assert_eq!(site.restored(&job, "plain", 2), (0, "first second".into()));

    job.set_all_topics(false);
    assert_eq!(site.round(&mut job, &next_month).unprotected, ["plain"]);
}

#[test]
fn an_unfinished_restore_is_marked_until_it_ends() {
    let (site, mut job) = Site::start();
    site.ok("topics --create --topic half --config ottla.restore.in.progress=true");
    let found = marks(&site.round(&mut job, &now));
    assert!(
        found.starts_with("unfinished-restore half") && found.contains("other topics"),
        "{found}"
    );
    site.ok("configs --alter --topic half --delete-config ottla.restore.in.progress");
    assert_sound(&site.round(&mut job, &now));
}

#[test]
fn a_segment_of_an_abandoned_history_is_not_named_although_the_catalogue_has_it() {
    let (mut site, mut job) = Site::start();
    site.copy_disk("data", "snapshot");
    site.upload(["k:abandoned", "k:abandoned"]);
    assert_sound(&site.round(&mut job, &now));
    site.copy_files("snapshot", "data", |it| {
        !it.contains("__remote_log_metadata")
    });
    site.upload(["k:current", "k:more"]);
    for _ in 0..2 {
        assert!(marks(&site.round(&mut job, &now)).contains("records-lost tiered-0"));
    }
    assert_eq!(site.restored(&job, "tiered", 2).1, "current more");
}

#[test]
fn an_abandoned_segment_is_recognized_although_its_epochs_batches_and_timestamps_fit() {
    let ((mut site, mut job), earlier) = (Site::start(), now());
    site.copy_disk("data", "snapshot");
    site.upload(["k:abandoned", "k:abandoned"]);
    site.copy_files("snapshot", "data", |it| {
        !it.contains("__remote_log_metadata")
    });
    for value in ["current", "more"] {
        site.produce_dated(value, earlier);
    }
    site.round(&mut job, &now);
    assert_eq!(site.restored(&job, "tiered", 2), (0, "current more".into()));
}

#[test]
fn the_note_of_a_deletion_in_older_metadata_deletes_no_segment_of_an_undeleted_topic() {
    let (mut site, _) = Site::start();
    site.ok(&format!("{KEEP_DELETED}=86400000"));
    site.ok(
        "topics --create --topic gone --config remote.storage.enable=true --config segment.ms=1",
    );
    site.produce("gone", "k:v");
    let count = |site: &Site, topic: &str| site.objects(&format!("bucket/{topic}-")).len();
    until(|| {
        (count(&site, "gone") == 3)
            .then_some(())
            .ok_or_else(String::new)
    });
    site.ok("topics --delete --topic tiered,gone");
    site.copy_disk("data", "snapshot");
    site.ok("topics --undelete --topic tiered --accept-loss --execute");
    site.upload(["k:first", "k:second"]);
    let uploaded = count(&site, "tiered");

    site.copy_files("snapshot", "data", |it| it.contains("__cluster_metadata"));
    site.ok(&format!("{KEEP_DELETED}=0"));
    until(|| {
        let answer = site.ok("health --confirm-settings");
        answer.contains("Confirmed").then_some(()).ok_or(answer)
    });
    until(|| {
        (count(&site, "gone") == 0)
            .then_some(())
            .ok_or_else(String::new)
    });
    assert_eq!(count(&site, "tiered"), uploaded);
}

#[test]
fn the_records_of_a_missing_segment_are_copied_from_the_disk() {
    let (site, mut job) = Site::start();
    site.upload(["k:first", "k:second"]);
    assert_sound(&site.round(&mut job, &now));
    fs::remove_file(&site.objects(".log")[0]).unwrap();
    for days in 1..=3 {
        site.round(&mut job, &|| WallMs(now().0 + days * 86_400_000));
    }
    assert_eq!(site.restored(&job, "tiered", 2), (0, "first second".into()));
}
