//! Damages one file of each partition, and lets a consumer read the whole partition before any scan.
//!
//! ```text
//! D7  the consumer gets no wrong, aborted or repeated record, and skips none unless its loss is on record
//! D8  with an intact replica, nothing is lost and no operator is needed
//! ```

use std::{ops::Range, path::PathBuf};

use ottla_protocol::messages::FetchResponse;
use ottla_storage::fs::FileSystem as _;
use ottla_types::{ErrorCode, Saturate as _, SplitMix64};

use super::{
    files,
    harm::Harm,
    stage::{Exit, PATIENCE, Setup, Stage},
};
use crate::{
    fetch_request,
    world::{
        Report,
        clients::{TOPIC, visible_records},
    },
};

/// The number of partitions of a run.
const CASES: usize = 20;
const VICTIM: i32 = 1;

#[derive(Debug, Default)]
pub(super) struct Consumer {
    pub(super) position: i64,
    pub(super) records: Vec<(i64, String)>,
    /// Whether the only replica may stay offline, since it cannot tell what a file is.
    pub(super) may_be_refused: bool,
}

/// Runs the cases of one seed. 18 consecutive seeds cover each combination of log, replicas and state of the node.
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run(seed: u64) -> Report {
    let mut random = SplitMix64::new(!seed);
    let (replicas, kind) = (if seed.is_multiple_of(2) { 1 } else { 3 }, seed / 2 % 3);
    let setup = Setup {
        controllers: 1,
        partitions: CASES,
        replicas,
        min_isr: replicas.min(2),
        has_journal: random.below(3) == 0,
        has_transactions: kind == 1 || kind == 2 && random.below(2) == 0,
        is_compacted: kind == 2,
        segment_bytes: 1024 << random.below(2),
        scrub_interval_ms: 1 << 30,
    };
    let mut stage = Stage::new(seed, setup, None);
    stage.write(20);
    if stage.one_in(2) {
        stage.checkpoint(VICTIM);
    }
    stage.write(8);
    // The next checkpoint records the end of each log.
    stage.run_for(5_500);
    let exit = match seed / 6 % 3 {
        0 => None,
        1 => Some(Exit::Stop),
        _ => Some(Exit::Kill),
    };
    exit.inspect(|it| stage.end(&[VICTIM], *it));
    let mut consumers = Vec::from_iter((0..CASES).map(|it| stage.damage_one_file(it)));
    if exit.is_some() {
        stage.start(&[VICTIM]);
        stage.wait_for_start(&[VICTIM]);
    }
    for (partition, _) in stage
        .partitions
        .iter_mut()
        .zip(&consumers)
        .filter(|it| !it.1.may_be_refused)
    {
        partition.writer.end_transaction();
    }
    stage.flush();
    for (partition, _) in stage
        .partitions
        .iter_mut()
        .zip(&consumers)
        .filter(|it| !it.1.may_be_refused)
    {
        // A producer whose last batch is lost has to begin again.
        partition.writer.restart();
        partition.writer.push_random(false);
    }
    stage.flush();
    stage.consume(&mut consumers);
    for (index, consumer) in consumers.iter().enumerate() {
        stage.judge(index, consumer);
    }
    stage.into_report()
}

impl Stage {
    fn damage_one_file(&mut self, index: usize) -> Consumer {
        let (path, harm) = self.choose_damage(index);
        self.count("cases");
        match harm {
            Some(harm) => self.apply(VICTIM, &path, harm),
            None => {
                self.note(format!("{} is removed", path.display()));
                self.count("damage: missing files");
                self.cluster
                    .disk(VICTIM)
                    .remove_file(&path)
                    .expect("a file");
            }
        }
        let bytes = self.cluster.disk(VICTIM).read(&path).unwrap_or_default();
        let has_next_version = path.ends_with("leader-epoch-checkpoint") && bytes.starts_with(b"1")
            || path.extension().is_some_and(|it| it == "txnindex") && bytes.starts_with(&[0, 1]);
        Consumer {
            may_be_refused: self.setup.replicas == 1
                && (has_next_version || path.ends_with("partition.metadata")),
            ..Consumer::default()
        }
    }

    /// A file and its damage; `None` if the file is to be removed.
    fn choose_damage(&mut self, index: usize) -> (PathBuf, Option<Harm>) {
        let (disk, directory) = (self.cluster.disk(VICTIM), files::directory(index));
        let log = files::stored_batches(disk, &directory);
        let mut all = disk.read_dir(&directory).expect("a directory");
        all.retain(|it| it.metadata.len > 0 && !it.name.to_string_lossy().ends_with(".deleted"));
        let file = &all[self.below(all.len())];
        let path = directory.join(&file.name);
        let is_removed = self.one_in(6);
        if self.one_in(2) && path.extension().is_none_or(|it| it != "log") {
            let harm = self.choose_harm(&(0..file.metadata.len.saturate()));
            return (path, (!is_removed).then_some(harm));
        }
        loop {
            let batch = self.choose(&log);
            let harm = self.choose_batch_harm(&batch);
            if !harm.may_move_within_gap(&batch, &log) {
                return (batch.path, (!is_removed).then_some(harm));
            }
        }
    }

    /// Reads all partitions to their ends. The operator acknowledges the losses at which consumers stop.
    fn consume(&mut self, consumers: &mut [Consumer]) {
        let deadline = self.now() + PATIENCE;
        loop {
            let mut waiting = Vec::new();
            for (index, consumer) in consumers.iter_mut().enumerate() {
                while consumer.position < self.partitions[index].expected.end() {
                    if let Err(code) = self.poll(index, consumer) {
                        waiting.extend((!consumer.may_be_refused).then_some((
                            index,
                            consumer.position,
                            code,
                        )));
                        break;
                    }
                }
            }
            let Some((index, position, code)) = waiting.first() else {
                return;
            };
            if self.now() >= deadline {
                self.fail(&format!(
                    "D7: the consumer of {TOPIC}-{index} stays at offset {position}: {code}"
                ));
            }
            if let Some((index, ..)) = waiting.iter().find(|it| it.2 == ErrorCode::CORRUPT_MESSAGE)
            {
                if self.setup.replicas > 1 {
                    self.fail(&format!(
                        "D8: the consumer of {TOPIC}-{index} gets CORRUPT_MESSAGE"
                    ));
                }
                self.cluster.acknowledge_losses(TOPIC);
            }
            self.run_for(300);
        }
    }

    /// Fetches once, mostly from the damaged replica, and checks no checksum. Fails if the position stays.
    pub(super) fn poll(&mut self, index: usize, consumer: &mut Consumer) -> Result<(), ErrorCode> {
        let id = self
            .leader(index)
            .filter(|_| self.one_in(8))
            .unwrap_or(VICTIM);
        let is_in_sync = self.state(index).isr.iter().any(|it| it.0 == id);
        let id = self.leader(index).filter(|_| !is_in_sync).unwrap_or(id);
        let mut request = fetch_request(TOPIC, index.saturate(), consumer.position);
        (request.isolation_level, request.max_bytes) = (1, self.choose(&[1, 600, 4096]));
        let response = self
            .ask_now(id, 12, &request)
            .ok_or(ErrorCode::REQUEST_TIMED_OUT)?;
        let data = &response.read(FetchResponse::decode).responses[0].partitions[0];
        let (mut records, mut end) = visible_records(data);
        if data.error_code == ErrorCode::OFFSET_OUT_OF_RANGE {
            let lost = self
                .lost_offsets(index)
                .into_iter()
                .find(|it| it.contains(&consumer.position));
            end = lost.map_or(0, |it| it.end);
        }
        if end <= consumer.position {
            return Err(data.error_code);
        }
        records.retain(|it| it.0 >= consumer.position);
        consumer.records.extend(records);
        consumer.position = end;
        Ok(())
    }

    pub(super) fn lost_offsets(&self, index: usize) -> Vec<Range<i64>> {
        let all = self.cluster.losses(TOPIC).into_iter();
        let own = all.filter(|it| usize::try_from(it.id.1.0) == Ok(index));
        own.map(|it| it.start.0..it.end.0).collect()
    }

    fn judge(&mut self, index: usize, consumer: &Consumer) {
        let lost = self.lost_offsets(index);
        if !lost.is_empty() {
            self.count("cases with a recorded loss");
            if self.setup.replicas > 1 {
                self.fail(&format!(
                    "D8: {TOPIC}-{index} has lost the offsets {lost:?}"
                ));
            }
        }
        if !consumer.records.is_sorted_by(|a, b| a.0 < b.0) {
            self.fail(&format!("D7: {TOPIC}-{index} repeats records"));
        }
        let expected = &mut self.partitions[index].expected;
        expected.lost = lost;
        if let Err(failure) = expected.compare(0..consumer.position, &consumer.records, true) {
            self.fail(&format!("D7: {TOPIC}-{index}: {failure}"));
        }
    }
}
