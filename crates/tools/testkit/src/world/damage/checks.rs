//! The checks of the replicas and of what consumers get. The invariants are listed in the parent module.

use std::time::Duration;

use ottla_protocol::{Records, Request, messages::FetchResponse};
use ottla_storage::fs::FileSystem as _;
use ottla_types::{BrokerId, ErrorCode, Saturate as _};

use super::{
    expected::Record,
    files,
    stage::{BROKERS, PATIENCE, Stage},
    writer::Write,
};
use crate::{
    Answer, Response, fetch_request,
    world::{
        Phase,
        clients::{TOPIC, visible_records},
        layout::place_of,
        replicas,
    },
};

impl Stage {
    /// Checks that the partitions serve, and waits until all running replicas are whole.
    pub(super) fn check_recovery(&mut self) {
        self.keeps_writing = false;
        for partition in &mut self.partitions {
            partition.writer.repeat_last(&partition.expected);
        }
        self.end_transactions();
        self.write_one(Write::Plain);
        self.retry(Self::examine);
        self.has_torn_end = false;
        for partition in &mut self.partitions {
            partition.damaged.clear();
        }
        // In this phase, V2 compares every metadata image.
        self.cluster.world.phase = Phase::Rest;
        self.run_for(600);
        self.cluster.world.phase = Phase::Peace;
    }

    /// Lets time pass until `check` passes. Fails with its last error if it does not in time.
    pub(super) fn retry(&mut self, check: impl Fn(&mut Self) -> Result<(), String>) {
        let deadline = self.now() + PATIENCE;
        while let Err(failure) = check(self) {
            if self.now() >= deadline {
                self.fail(&failure);
            }
            self.run_for(700);
        }
    }

    /// The response of a broker, if it gives one without time passing.
    pub(super) fn ask_now(
        &mut self,
        id: i32,
        version: i16,
        request: &impl Request,
    ) -> Option<Response> {
        self.ask_within(0, id, version, request)
    }

    /// The response of a broker, if it gives one within `limit_ms`.
    pub(super) fn ask_within(
        &mut self,
        limit_ms: u64,
        id: i32,
        version: i16,
        request: &impl Request,
    ) -> Option<Response> {
        let (place, deadline) = (place_of(id), self.now() + Duration::from_millis(limit_ms));
        let token = self.cluster.world.put(place, version, request)?;
        loop {
            match self.cluster.world.machines[place]
                .node
                .as_mut()?
                .answer(token)
            {
                Some(Answer::Response(response)) => return Some(response),
                None if self.now() < deadline => self.run_for(10),
                _ => return None,
            }
        }
    }

    fn examine(&mut self) -> Result<(), String> {
        let mut ids = self.nodes();
        ids.retain(|id| Some(*id) != self.lost);
        if let Some(id) = ids.iter().find(|id| !self.machine(**id).is_running()) {
            return Err(format!("D3: node {id} does not serve"));
        }
        ids.retain(|id| BROKERS.contains(id));
        // The files come first, since a read may show damage to a node whose scan has missed it.
        for index in 0..self.partitions.len() {
            self.examine_files(&ids, index)?;
        }
        for index in 0..self.partitions.len() {
            for &id in &ids {
                self.examine_reads(id, index)?;
            }
        }
        Ok(())
    }

    fn examine_files(&self, ids: &[i32], index: usize) -> Result<(), String> {
        let expected = &self.partitions[index].expected;
        let mut first = None;
        for &id in ids {
            let name = format!("{TOPIC}-{index} on broker {id}");
            if !self.state(index).isr.contains(&BrokerId(id)) {
                return Err(format!("D3: {name} stays out of the ISR"));
            }
            let log = files::read_log(
                self.cluster.disk(id),
                &files::directory(index),
                expected.start,
            );
            let log = log.map_err(|failure| format!("D3: broker {id}: {failure}"))?;
            let found: Vec<_> = files::intact_batches(&log)
                .flat_map(|it| replicas::values_of(&it))
                .collect();
            let compared = expected.compare(expected.start..i64::MAX, &found, false);
            compared.map_err(|failure| format!("D1: {name}: {failure}"))?;
            if expected.is_compacted {
                // The cleaners of two replicas need not be equally far.
                if expected.table(found.iter().map(|it| it.0)) != expected.table(0..expected.end())
                {
                    return Err(format!("D5: {name} has a deleted key"));
                }
            } else if *first.get_or_insert_with(|| log.clone()) != log {
                return Err(format!("D3: {name} differs from that on broker {}", ids[0]));
            }
        }
        Ok(())
    }

    /// Looks up each batch of a replica by its offset and by its time.
    fn examine_reads(&mut self, id: i32, index: usize) -> Result<(), String> {
        let name = format!("{TOPIC}-{index} on broker {id}");
        let replica = replicas::find(self.cluster.node(id), TOPIC, index.saturate());
        let log = replica
            .ok_or_else(|| format!("D3: {name} is not open"))?
            .log();
        let expected = &self.partitions[index].expected;
        let is_compacted = expected.is_compacted;
        let records = expected.records.range(expected.start..);
        let mut batches: Vec<_> = records
            .map(|(offset, it)| (*offset, it.timestamp))
            .collect();
        batches.dedup_by_key(|(_, timestamp)| *timestamp);
        for (offset, timestamp) in batches.into_iter().rev() {
            if !self.read(id, index, offset, 1)? {
                return Err(format!("D3: {name} does not serve offset {offset}"));
            }
            let found = log
                .offset_for_timestamp(timestamp)
                .map(|it| it.map(|it| it.offset.0));
            if !matches!(found, Ok(Some(it)) if it == offset || is_compacted && it > offset) {
                return Err(format!(
                    "D3: {name} finds {found:?} for the time of offset {offset}"
                ));
            }
        }
        Ok(())
    }

    /// Fetches at a random offset from the leader.
    pub(super) fn read_somewhere(&mut self, index: usize) {
        let expected = &self.partitions[index].expected;
        let offsets: Vec<i64> = (expected.start..expected.end()).collect();
        if let Some(leader) = self.leader(index).filter(|_| !offsets.is_empty()) {
            let offset = self.choose(&offsets);
            if let Err(failure) = self.read(leader, index, offset, 4096) {
                self.fail(&failure);
            }
        }
    }

    /// Fetches with `read_committed`. Returns false if a consumer would try again, as after a wrong checksum.
    pub(super) fn read(
        &mut self,
        id: i32,
        index: usize,
        offset: i64,
        max_bytes: i32,
    ) -> Result<bool, String> {
        let mut request = fetch_request(TOPIC, index.saturate(), offset);
        (request.isolation_level, request.max_bytes) = (1, max_bytes);
        request.topics[0].partitions[0].current_leader_epoch = self.state(index).leader_epoch.0;
        let Some(response) = self.ask_now(id, 12, &request) else {
            return Ok(false);
        };
        let mut data = response
            .read(FetchResponse::decode)
            .responses
            .remove(0)
            .partitions
            .remove(0);
        let (expected, code) = (&self.partitions[index].expected, data.error_code);
        let name = format!("a fetch at offset {offset} of {TOPIC}-{index} from broker {id}");
        if code == ErrorCode::OFFSET_OUT_OF_RANGE {
            return Err(format!("D1: {name} is out of range"));
        } else if !code.is_none() {
            return if code.is_retriable() {
                Ok(false)
            } else {
                Err(format!("D4: {name} fails with {code}"))
            };
        } else if data.log_start_offset < expected.start && !expected.may_start_earlier {
            return Err(format!(
                "D5: {name} shows the log start {}",
                data.log_start_offset
            ));
        }
        let bytes = data
            .records
            .take()
            .map(|it| it.to_vec().expect("decoded records"))
            .unwrap_or_default();
        let intact: usize = files::intact_batches(&bytes)
            .map(|it| it.bytes().len())
            .sum();
        data.records = Some(Records::View(&bytes[..intact]));
        let (found, end) = visible_records(&data);
        // The write in flight may be in the log already.
        let known_end = expected.first_unstable().unwrap_or_else(|| expected.end());
        let compared = expected.compare(offset..end.min(known_end), &found, true);
        compared.map_err(|failure| format!("D4: {name}: {failure}"))?;
        Ok(end > offset)
    }

    /// Accepts the loss of the records from `end` on. Returns those of them that were not deleted.
    pub(super) fn give_up(&mut self, index: usize, end: i64) -> Vec<(i64, Record)> {
        let partition = &mut self.partitions[index];
        partition.writer.restart();
        let expected = &mut partition.expected;
        let lost = expected.records.split_off(&end).split_off(&expected.start);
        expected.may_start_earlier = end < expected.start;
        expected.start = expected.start.min(end);
        lost.into_iter().collect()
    }

    /// Checks that a broker has kept records that it has truncated (D6).
    pub(super) fn check_set_aside(&mut self, id: i32, index: usize, records: &[(i64, Record)]) {
        let (disk, mut kept) = (self.cluster.disk(id), Vec::new());
        for extension in ["truncated", "diverged"] {
            for path in files::list(disk, &files::directory(index), extension) {
                let bytes = disk.read(&path).expect("a readable file");
                kept.extend(files::intact_batches(&bytes).flat_map(|it| replicas::values_of(&it)));
            }
        }
        for (offset, record) in records {
            if !kept.contains(&(*offset, record.value.clone())) {
                self.fail(&format!(
                    "D6: broker {id} has not kept offset {offset} of {TOPIC}-{index}"
                ));
            }
            self.count("records that were set aside");
        }
    }
}
