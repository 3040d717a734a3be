//! A writer of segments and their indexes in Kafka's formats, which remembers what it wrote.

use std::{collections::BTreeMap, mem, sync::Arc};

use bytes::Bytes;
use ottla_records::{
    BatchBuilder, Compression, RecordDraft, control::EndTxnMarker, crc32c, recompute_crc, stamp,
};
use ottla_tiering::{FetchQuery, RemoteSegment, SearchQuery, SegmentIndexes};
use ottla_types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, WallMs};

use crate::{
    fixtures::{Random, segment},
    store::TestStore,
};

pub(crate) const EPOCH: LeaderEpoch = LeaderEpoch(3);

pub(crate) struct Written {
    pub(crate) bytes: Vec<u8>,
    pub(crate) position: usize,
    /// The offset and timestamp of each record.
    pub(crate) records: Vec<(i64, i64)>,
    pub(crate) first: i64,
    pub(crate) last: i64,
    pub(crate) epoch: LeaderEpoch,
    /// The producer, if these are the records of a transaction.
    pub(crate) producer: Option<i64>,
}

#[derive(Default)]
pub(crate) struct Partition {
    pub(crate) store: TestStore,
    pub(crate) segments: Vec<Arc<RemoteSegment>>,
    pub(crate) batches: Vec<Written>,
    /// The producer, first offset and marker of each aborted transaction.
    pub(crate) aborted: Vec<(i64, i64, i64)>,
    pub(crate) next: i64,
    /// The least number of bytes between entries of the offset index.
    pub(crate) index_interval: usize,
    /// Whether segments never state that their transaction index is empty, as those of early versions.
    pub(crate) omits_empty_flag: bool,
    /// The last offset of each producer, and the first offset of its open transaction.
    producers: BTreeMap<i64, (i64, Option<i64>)>,
    active: Active,
}

#[derive(Default)]
struct Active {
    start: i64,
    log: Vec<u8>,
    offset_index: Vec<u8>,
    time_index: Vec<u8>,
    transaction_index: Vec<u8>,
    indexed_position: usize,
    indexed_time: Option<i64>,
    /// The largest timestamp, and the last offset of the first batch that has it.
    largest: Option<(i64, i64)>,
}

impl Active {
    fn relative(&self, offset: i64) -> [u8; 4] {
        u32::try_from(offset - self.start).unwrap().to_be_bytes()
    }

    fn index_time(&mut self) {
        if let Some((time, offset)) = self.largest.filter(|l| Some(l.0) > self.indexed_time) {
            self.time_index.extend(time.to_be_bytes());
            self.time_index.extend(self.relative(offset));
            self.indexed_time = Some(time);
        }
    }
}

impl Partition {
    /// One segment of `count` batches, each with one record of `size` bytes and 10 times its offset as the timestamp.
    pub(crate) fn plain(count: i64, size: usize, index_interval: usize) -> Self {
        let mut partition = Self {
            index_interval,
            ..Self::default()
        };
        for offset in 0..count {
            partition.append(BatchBuilder::new(), &[offset * 10], size, None);
        }
        partition.roll();
        partition
    }

    /// Batches of all formats with gaps, unordered timestamps and transactions, in up to four segments.
    pub(crate) fn random(random: &mut Random) -> Self {
        let mut partition = Self {
            index_interval: [0, 200, 1 << 20][random.index(3)],
            omits_empty_flag: random.one_in(2),
            ..Self::default()
        };
        for _ in 0..=random.below(4) {
            for _ in 0..=random.below(20) {
                partition.next += random.below(12) / 9 * random.below(6);
                partition.append_random(random);
            }
            partition.next += random.below(2) * random.below(4);
            partition.roll();
        }
        partition
    }

    fn append_random(&mut self, random: &mut Random) {
        let time = self.next * 10;
        let times: Vec<_> = (0..=random.below(3))
            .map(|_| time + random.below(8) * 10)
            .collect();
        let codec = [Compression::None, Compression::Snappy][random.index(2)];
        let builder = BatchBuilder::new().compression(codec);
        let (size, producer) = (random.index(60), random.below(3));
        match random.below(10) {
            0 => self.append_legacy(0, &times[..1]),
            1 => self.append_legacy(1, &times),
            2..=4 => self.append(builder, &times, size, Some(producer)),
            5 | 6 => self.end_transaction(producer, random.one_in(2)),
            _ => self.append(builder, &times, size, None),
        }
    }

    pub(crate) fn append(
        &mut self,
        builder: BatchBuilder,
        times: &[i64],
        size: usize,
        producer: Option<i64>,
    ) {
        let mut builder = builder.base_offset(Offset(self.next)).leader_epoch(EPOCH);
        if let Some(id) = producer {
            builder = builder
                .producer(ProducerId(id), ProducerEpoch(0), 0)
                .transactional();
        }
        for time in times {
            builder.append(&RecordDraft::new(
                WallMs(*time),
                None,
                Some(&vec![b'x'; size]),
            ));
        }
        let first = self.next;
        self.push(builder.build().unwrap(), times, EPOCH, producer);
        if let Some(id) = producer {
            let state = self.producers.entry(id).or_default();
            *state = (self.next - 1, state.1.or(Some(first)));
        }
    }

    /// Appends a batch of two offsets, with a right checksum, that cannot be decompressed.
    pub(crate) fn append_malformed(&mut self, time: i64) {
        let builder = BatchBuilder::new().compression(Compression::Lz4);
        let mut builder = builder.base_offset(Offset(self.next)).leader_epoch(EPOCH);
        let record = RecordDraft::new(WallMs(time), None, None);
        builder.append(&record);
        builder.append(&record);
        let mut bytes = builder.build().unwrap();
        let (header, payload) = bytes.split_first_chunk_mut().unwrap();
        payload.fill(0xff);
        recompute_crc(header, payload);
        self.push(bytes, &[time; 2], EPOCH, None);
    }

    /// Appends one record of a transaction.
    pub(crate) fn transact(&mut self, producer: i64) {
        self.append(BatchBuilder::new(), &[self.next * 10], 1, Some(producer));
    }

    pub(crate) fn end_transaction(&mut self, id: i64, committed: bool) {
        let (offset, marker) = (
            self.next,
            EndTxnMarker {
                committed,
                coordinator_epoch: 0,
            },
        );
        let mut bytes = marker
            .batch(ProducerId(id), ProducerEpoch(0), offset * 10)
            .unwrap();
        stamp(bytes.first_chunk_mut().unwrap(), Offset(offset), EPOCH);
        self.push(bytes, &[offset * 10], EPOCH, None);
        // A marker that raises the producer's epoch leaves no last offset.
        let last = self
            .producers
            .get(&id)
            .filter(|_| offset % 2 == 1)
            .map_or(-1, |state| state.0);
        let before = self.producers.insert(id, (last, None));
        if let (Some((_, Some(first))), false) = (before, committed) {
            let stable = self.producers.values().filter_map(|state| state.1).min();
            let fields = [id, first, offset, stable.unwrap_or(offset + 1)];
            self.active.transaction_index.extend([0, 0]);
            (self.active.transaction_index).extend(fields.into_iter().flat_map(i64::to_be_bytes));
            self.aborted.push((id, first, offset));
        }
    }

    /// Appends a message of an old format; several records go into a compressed one.
    fn append_legacy(&mut self, magic: u8, times: &[i64]) {
        let bytes = if let [time] = times {
            legacy_message(magic, 0, self.next, *time, b"x")
        } else {
            let inner = (0..)
                .zip(times)
                .flat_map(|(n, time)| legacy_message(magic, 0, n, *time, b"x"));
            let value = Compression::Snappy
                .compress(None, &inner.collect::<Vec<_>>())
                .unwrap();
            let last = self.next + i64::try_from(times.len()).unwrap() - 1;
            legacy_message(magic, 2, last, *times.iter().max().unwrap(), &value)
        };
        self.push(
            bytes,
            if magic == 0 { &[-1] } else { times },
            LeaderEpoch::NONE,
            None,
        );
    }

    fn push(&mut self, bytes: Vec<u8>, times: &[i64], epoch: LeaderEpoch, producer: Option<i64>) {
        let records: Vec<_> = (self.next..).zip(times.iter().copied()).collect();
        let (first, last) = (self.next, records.last().unwrap().0);
        let active = &mut self.active;
        let (position, time) = (active.log.len(), *times.iter().max().unwrap());
        if time > active.largest.map_or(-1, |largest| largest.0) {
            active.largest = Some((time, last));
        }
        if position - active.indexed_position > self.index_interval {
            active.offset_index.extend(active.relative(last));
            active
                .offset_index
                .extend(u32::try_from(position).unwrap().to_be_bytes());
            active.indexed_position = position;
            active.index_time();
        }
        active.log.extend(&bytes);
        self.next = last + 1;
        self.batches.push(Written {
            bytes,
            position,
            records,
            first,
            last,
            epoch,
            producer,
        });
    }

    /// Closes and stores the active segment.
    pub(crate) fn roll(&mut self) {
        let next = Active {
            start: self.next,
            ..Active::default()
        };
        let mut active = mem::replace(&mut self.active, next);
        active.index_time();
        let mut segment = segment(
            active.start,
            active.start..self.next,
            &[(EPOCH.0, active.start)],
        );
        segment.size = active.log.len().try_into().unwrap();
        segment.max_timestamp = WallMs(active.largest.map_or(i64::MAX, |largest| largest.0));
        segment.is_txn_index_empty = active.transaction_index.is_empty() && !self.omits_empty_flag;
        let indexes = SegmentIndexes {
            offset: active.offset_index.into(),
            time: active.time_index.into(),
            transaction: active.transaction_index.into(),
            producer_snapshot: self.snapshot(),
            ..SegmentIndexes::default()
        };
        self.store
            .memory
            .insert(&segment, active.log.into(), indexes);
        self.segments.push(Arc::new(segment));
    }

    fn snapshot(&self) -> Bytes {
        let mut body = u32::try_from(self.producers.len())
            .unwrap()
            .to_be_bytes()
            .to_vec();
        for (id, (last, open)) in &self.producers {
            let (id, last, open) = (
                id.to_be_bytes(),
                last.to_be_bytes(),
                open.unwrap_or(-1).to_be_bytes(),
            );
            body.extend([&id[..], &[0; 6], &last, &[0; 16], &open].concat());
        }
        [&[0, 1][..], &crc32c(&body).to_be_bytes(), &body]
            .concat()
            .into()
    }

    /// A query for `read_uncommitted`, up to the end of the segment that has `offset`.
    pub(crate) fn query(&self, offset: i64, max_bytes: usize) -> FetchQuery {
        let segment = self
            .segments
            .iter()
            .find(|s| s.end_offset.0 >= offset)
            .unwrap();
        FetchQuery::new(
            segment.clone(),
            Offset(offset),
            segment.next_offset(),
            max_bytes,
        )
    }

    /// The same for `read_committed`, with all later segments as sources.
    pub(crate) fn committed_query(&self, offset: i64, max_bytes: usize) -> FetchQuery {
        let mut query = self.query(offset, max_bytes);
        let sources = self.segments.iter().filter(|s| s.end_offset.0 >= offset);
        query.abort_sources = sources.map(|s| (s.clone(), s.next_offset())).collect();
        query
    }

    /// A search among the offsets from `start` up to `end`.
    pub(crate) fn search_query(&self, timestamp: i64, start: i64, end: i64) -> SearchQuery {
        let mut query = SearchQuery::new(WallMs(timestamp));
        for segment in &self.segments {
            let offsets =
                segment.start_offset.max(Offset(start))..segment.next_offset().min(Offset(end));
            query.segments.push((segment.clone(), offsets));
        }
        query
    }

    /// The batches that answer `query`.
    pub(crate) fn expected(&self, query: &FetchQuery) -> Vec<&Written> {
        let mut size = 0;
        (self.batches.iter())
            .filter(|batch| batch.last >= query.offset.0 && batch.first < query.end.0)
            .take_while(|batch| {
                size += batch.bytes.len();
                size <= query.max_bytes || size == batch.bytes.len()
            })
            .collect()
    }

    /// The offset, timestamp and epoch that answer a search.
    pub(crate) fn expected_record(
        &self,
        timestamp: i64,
        start: i64,
        end: i64,
    ) -> Option<(i64, i64, LeaderEpoch)> {
        let records = self
            .batches
            .iter()
            .flat_map(|b| b.records.iter().map(|r| (r.0, r.1, b.epoch)));
        records
            .filter(|r| (start..end).contains(&r.0))
            .find(|r| r.1 >= timestamp)
    }
}

pub(crate) fn joined<'a>(batches: impl IntoIterator<Item = &'a Written>) -> Vec<u8> {
    let parts: Vec<_> = batches.into_iter().map(|batch| &batch.bytes[..]).collect();
    parts.concat()
}

fn legacy_message(magic: u8, codec: u8, offset: i64, time: i64, value: &[u8]) -> Vec<u8> {
    let length = |bytes: usize| u32::try_from(bytes).unwrap().to_be_bytes();
    let time = &time.to_be_bytes()[..usize::from(magic) * 8];
    let body = [
        &[magic, codec],
        time,
        &[0xff; 4],
        &length(value.len()),
        value,
    ]
    .concat();
    let crc = body.iter().fold(u32::MAX, |crc, byte| {
        (0..8).fold(crc ^ u32::from(*byte), |crc, _| {
            (crc >> 1) ^ ((crc & 1) * 0xedb8_8320)
        })
    });
    [
        &offset.to_be_bytes()[..],
        &length(body.len() + 4),
        &(!crc).to_be_bytes(),
        &body,
    ]
    .concat()
}
