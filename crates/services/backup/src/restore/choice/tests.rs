//! The choice of the cluster, the restore point and the topics.

use ottla_types::TopicId;

use super::*;
use crate::{
    archive::Marker,
    restore::{
        origin::{IN_PROGRESS, Origin},
        target::ExistingTopic,
        testing::{Log, bounded},
    },
    state::{Mark, Partition, State},
    testing::{full_state, id, map},
};

/// The number of the target's own backup.
const OWN: u8 = 9;

struct Site {
    log: Log,
    target: Target,
    stored: Vec<(String, TopicId)>,
    notes: Vec<String>,
}

impl Site {
    async fn with(states: &[(u8, State)]) -> Self {
        let log = Log::new();
        for (number, state) in states {
            log.archive(*number).put_state(state).await.unwrap();
        }
        let target = Target {
            backup_id: Some(log.archive(OWN).id),
            ..Target::default()
        };
        Self {
            log,
            target,
            stored: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// `line` has options of the command.
    async fn choose(&mut self, line: &str) -> Result<Option<Backup>, Error> {
        let mut options = Options::default();
        for pair in Vec::from_iter(line.split_whitespace()).chunks(2) {
            let value = pair[1].to_owned();
            match pair[0] {
                "--topic" => options.topics.push(value),
                "--exclude" => options.excluded.push(value),
                "--as" => options.new_name = Some(value),
                "--until" => options.until = value.parse().ok(),
                _ => options.backup = Some(value),
            }
        }
        self.notes.clear();
        let mut chooser = Chooser::open(&self.log.source, &self.target, &options).await?;
        let backup = chooser.choose(&mut self.notes).await?;
        selection::select(
            (&mut chooser, backup.as_ref()),
            &self.stored,
            &self.target,
            &options,
            &mut self.notes,
        )
        .await?;
        Ok(backup)
    }

    async fn backup(&mut self, line: &str) -> Backup {
        self.choose(line).await.unwrap().unwrap()
    }

    async fn time(&mut self, line: &str) -> i64 {
        self.backup(line).await.base.time
    }

    async fn refuses(&mut self, line: &str, words: &str) {
        let error = self.choose(line).await.unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }

    #[track_caller]
    fn notes(&self, words: &str) {
        assert!(self.notes.concat().contains(words), "{:?}", self.notes);
    }
}

fn option(number: u8, time: i64) -> String {
    format!("--backup same/{}/{time}", id(number))
}

/// A state whose topic `prices` has this id and these offsets.
fn with_log(time: i64, topic: u8, start: i64, end: i64) -> State {
    let mut state = State {
        time,
        cut_ended_at: time + 10,
        marks: Vec::new(),
        groups: Vec::new(),
        ..full_state()
    };
    state.topics[0].id = id(topic);
    state.topics[0].partitions = vec![Partition {
        seen_at: 1000 * i64::from(topic),
        ..bounded(start, end, 0)
    }];
    state
}

fn at(time: i64) -> State {
    with_log(time, 1, 0, 20)
}

fn empty(time: i64) -> State {
    State {
        topics: Vec::new(),
        ..at(time)
    }
}

fn marked(mut state: State, kind: MarkKind) -> State {
    state.marks.push(Mark {
        kind,
        topic: Some(id(1)),
        partition: None,
        since: state.time,
        last_good: None,
        detail: String::new(),
    });
    state
}

#[tokio::test]
async fn newer_backups_of_the_target_and_of_empty_clusters_are_passed_over() {
    let mut own = at(3000);
    "fresh".clone_into(&mut own.topics[0].name);
    let mut site = Site::with(&[(1, at(1000)), (2, empty(2000)), (OWN, own)]).await;
    assert_eq!(site.time("").await, 1000);
    site.log.archive(3).put_state(&at(4000)).await.unwrap();
    site.refuses("", "several clusters").await;
    site.refuses("--backup same", "does not name one").await;
    assert_eq!(site.time(&format!("--backup same/{}", id(3))).await, 4000);
}

#[tokio::test]
async fn an_unreadable_newest_state_stops_the_restore_until_an_earlier_one_is_named() {
    let mut site = Site::with(&[(1, at(1000))]).await;
    let key = site.log.archive(1).id.state_key(2000);
    site.log.source.bucket.put(&key, "x".into()).await.unwrap();
    for line in ["", "--topic prices"] {
        site.refuses(line, &option(1, 1000)).await;
    }
    assert_eq!(site.time(&option(1, 1000)).await, 1000);
}

#[tokio::test]
async fn a_point_in_time_takes_the_last_restore_point_whose_cut_had_ended() {
    let mut site = Site::with(&[1000, 2000, 3000].map(|it| (1, at(it)))).await;
    for (until, base, next) in [
        (999, 1000, None),
        (2009, 1000, Some(2000)),
        (2010, 2000, Some(3000)),
        (5000, 3000, None),
    ] {
        let backup = site.backup(&format!("--until {until}")).await;
        assert_eq!(backup.groups().is_some(), until > 999);
        assert_eq!(
            (
                backup.base.time,
                backup.next.map(|it| it.time),
                backup.newest.time
            ),
            (base, next, 3000)
        );
    }
}

#[tokio::test]
async fn no_records_are_added_across_a_change_of_the_schemas() {
    let mut states = [(1, at(1000)), (1, with_log(2000, 1, 0, 21))];
    for (_, state) in &mut states {
        state.topics[0].is_registry = true;
    }
    let mut site = Site::with(&states).await;
    assert!(site.backup("--until 1500").await.next.is_none());
    site.notes("may need schemas");
}

#[tokio::test]
async fn a_restored_topic_is_the_source_of_its_copy_but_not_of_a_second_run() {
    let mut site = Site::with(&[(1, at(1000)), (OWN, with_log(2000, 2, 0, 20))]).await;
    for (more, is_in_progress, time) in [
        ("--as copy", false, 2000),
        ("--as copy", true, 1000),
        ("", false, 1000),
    ] {
        let mut restored = ExistingTopic {
            id: id(2),
            ..ExistingTopic::default()
        };
        (restored.origin, restored.is_in_progress) = (Some(Origin::default()), is_in_progress);
        site.target.topics.insert("prices".to_owned(), restored);
        assert_eq!(site.time(&format!("--topic prices {more}")).await, time);
    }
}

#[tokio::test]
async fn a_deleted_topic_comes_from_its_last_backup_and_not_from_a_lost_cluster_unasked() {
    let mut site = Site::with(&[(OWN, at(2000)), (OWN, at(2500)), (OWN, empty(3000))]).await;
    site.stored.push(("prices".to_owned(), id(1)));
    assert_eq!(site.time("--topic prices").await, 2500);
    for line in ["", &format!("--topic prices {}", option(OWN, 3000))] {
        site.refuses(line, &option(OWN, 2500)).await;
    }
    site.log
        .archive(1)
        .put_state(&with_log(1000, 3, 0, 9))
        .await
        .unwrap();
    for line in ["", "--topic prices"] {
        site.refuses(line, "(this cluster's;").await;
    }
}

#[tokio::test]
async fn the_backup_before_a_new_topic_of_the_name_or_before_a_removal_is_named() {
    for (topic, start) in [(2, 0), (1, 1), (1, 20)] {
        let before = [1000, 1200, 1400].map(|it| (1, at(it)));
        let after = [2000, 3000, 4000].map(|it| (1, with_log(it, topic, start, 20)));
        let mut site = Site::with(&[before, after].concat()).await;
        assert_eq!(site.time("--topic prices").await, 4000);
        site.notes(&option(1, 1400));
    }
    let mut expired = Site::with(&[(1, at(1000)), (1, with_log(700_000_000, 1, 1, 20))]).await;
    expired.backup("--topic prices").await;
    assert_eq!(expired.notes, [""; 0]);
}

#[tokio::test]
async fn a_damaged_restore_point_must_be_named() {
    for kind in [MarkKind::RecordsLost, MarkKind::UnfinishedRestore] {
        let mut site = Site::with(&[
            (1, at(1000)),
            (1, marked(at(2000), kind)),
            (1, marked(at(3000), kind)),
        ])
        .await;
        for (line, time) in [
            ("", 1000),
            ("", 3000),
            ("--topic prices", 1000),
            ("--until 2500", 2000),
        ] {
            site.refuses(line, &option(1, time)).await;
        }
        assert_eq!(
            site.backup(&option(1, 3000))
                .await
                .missing_of(Some(id(1)))
                .len(),
            1
        );
        assert_eq!(site.time("--until 1500").await, 1000);
        assert_eq!(site.time("--backup same --exclude prices").await, 3000);
    }
}

#[tokio::test]
async fn the_restore_point_between_two_losses_is_offered() {
    let after = |time, losses: &[i64]| {
        losses.iter().fold(at(time), |state, last_good| {
            let mut state = marked(state, MarkKind::RecordsLost);
            state.marks.last_mut().unwrap().last_good = Some(*last_good);
            state
        })
    };
    let states = [
        empty(500),
        at(1000),
        after(2000, &[1000]),
        after(3000, &[1000, 2000]),
    ];
    let mut site = Site::with(&states.map(|it| (1, it))).await;
    let too_early = format!("--topic prices {}", option(1, 500));
    for line in ["", "--topic prices", &too_early] {
        for time in [1000, 2000, 3000] {
            site.refuses(line, &option(1, time)).await;
        }
    }
}

#[tokio::test]
async fn damage_is_inferred_from_states_of_version_1() {
    let mut unfinished = at(3000);
    unfinished.topics[0].settings.as_mut().unwrap().value.own = map(&[(IN_PROGRESS, "true")]);
    for later in [
        vec![with_log(2000, 1, 0, 0), with_log(3000, 1, 0, 50)],
        vec![unfinished],
    ] {
        let mut site = Site::with(&[]).await;
        for state in later.iter().chain([&at(1000)]) {
            site.log.archive(1).put_state_v1(state).await.unwrap();
        }
        site.refuses("", &option(1, 1000)).await;
    }
}

#[tokio::test]
async fn an_inconsistent_restore_point_gives_way_to_a_recent_sound_one() {
    for kind in [MarkKind::Stale, MarkKind::UnprovedCut, MarkKind::Incomplete] {
        let last = |time, end| (1, marked(with_log(time, 1, 0, end), kind));
        for (end, missing) in [(20, 0), (21, 1)] {
            let backup = Site::with(&[(1, at(1000)), last(2000, end)])
                .await
                .backup("")
                .await;
            assert_eq!(
                (backup.base.time, backup.missing_of(None).len()),
                (1000, missing)
            );
        }
        let mut old = Site::with(&[(1, at(1000)), last(999_000, 21)]).await;
        match kind {
            MarkKind::Incomplete => assert_eq!(old.time("").await, 999_000),
            _ => old.refuses("", &option(1, 1000)).await,
        }
        let only = Site::with(&[last(2000, 20)]).await.backup("").await;
        assert_eq!(only.missing_of(Some(id(1))).len(), 1);
    }
}

#[tokio::test]
async fn a_restore_point_that_is_passed_over_does_not_vouch_for_later_uploads() {
    let mut site = Site::with(&[(1, at(1000)), (1, marked(at(2000), MarkKind::Stale))]).await;
    let backup = site.backup("").await;
    assert_eq!((backup.base.time, backup.is_followed(id(1))), (1000, false));
}

#[tokio::test]
async fn acls_from_after_a_loss_of_metadata_count_as_missing() {
    let mut later = marked(at(2000), MarkKind::RecordsLost);
    later.marks[0].topic = None;
    later.acls.as_mut().unwrap().value.clear();
    let mut site = Site::with(&[(1, at(1000)), (1, later)]).await;
    let missing = site.backup("--until 1500").await.missing_of(None).concat();
    assert!(missing.contains(&option(1, 1000)), "{missing}");
    assert!(
        site.backup(&option(1, 1000))
            .await
            .missing_of(None)
            .is_empty()
    );
}

#[tokio::test]
async fn segments_that_no_backup_lists_are_restored_only_by_an_unambiguous_name() {
    let mut site = Site::with(&[(1, at(1000))]).await;
    site.stored = [2, 3].map(|it| ("orders".to_owned(), id(it))).into();
    let exact = format!("--topic orders:{}", id(3));
    site.backup("").await;
    site.notes(&exact);
    site.refuses("--topic orders", &exact).await;
    site.refuses("--topic other", "has no topic other").await;
    assert!(site.choose(&exact).await.unwrap().is_none());
}

#[tokio::test]
async fn a_point_in_time_may_be_missed_by_one_interval() {
    // An older format does not record the interval.
    for interval_ms in [1000, 0] {
        let times = [
            1000, 2000, 3100, 9000, 10_000, 11_000, 12_000, 13_000, 14_000, 15_000,
        ];
        let mut site = Site::with(&times.map(|it| {
            (
                1,
                State {
                    interval_ms,
                    ..at(it)
                },
            )
        }))
        .await;
        let archive = site.log.archive(1);
        archive.put_marker(10_000, Marker::Erased).await.unwrap();
        for (until, required, case) in [
            (3105, 2000, "a round is a little late"),
            (4200, 3200, "an outage"),
            (10_001, 10_000, "an erased point"),
            (16_100, 15_000, "the next round is running"),
            (20_000, 19_000, "after the last point"),
        ] {
            let backup = site.backup(&format!("--until {until}")).await;
            assert_eq!(backup.required, Some(required), "{case}");
        }
    }
}

#[tokio::test]
async fn a_stale_restore_point_after_an_outage_gives_way_to_the_next() {
    let states = [at(1000), marked(at(8000), MarkKind::Stale), at(9000)];
    let mut site = Site::with(&states.map(|it| (1, it))).await;
    assert_eq!(site.backup("--until 5000").await.next.unwrap().time, 9000);
}

#[tokio::test]
async fn a_long_search_finds_the_first_and_the_last_restore_point_of_a_topic() {
    let state = |it| match it {
        100..=135 => (1, at(it * 1000)),
        _ => (1, empty(it * 1000)),
    };
    let mut site = Site::with(&Vec::from_iter((1..220).map(state))).await;
    assert_eq!(site.time("--topic prices").await, 135_000);
    assert_eq!(site.time("--topic prices --until 5").await, 100_000);
}
