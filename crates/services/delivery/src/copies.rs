//! Builds the batches that deliver the records of a round.

use ottla_client::{
    Isolation,
    relay::{Context as _, Failure, PreparedBatch},
};
use ottla_records::{BatchBuilder, Compression, Header, RecordDraft};
use ottla_types::{
    delivery::{AT, ID, IN, REPEAT, WRITTEN},
    text::utc_millis,
};

use crate::{
    Replica, Result,
    log::{self, Found},
    schedule::Round,
};

/// The size at which a batch with several records ends.
const BATCH_BYTES: usize = 512 << 10;
/// The most bytes of the headers that a copy gains.
const OWN_BYTES: usize = 96;
/// Records whose offsets are at most this far apart are read together.
const NEAR: i64 = 32;

/// A record as it is delivered.
struct Copied {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    timestamp: i64,
}

impl Copied {
    fn of(found: &Found<'_>) -> Self {
        // The id is dropped, since a record that a consumer sends to a retry topic could replace another one there.
        // A time that no broker has checked may be malformed, and stays for the consumer to see.
        let dropped: &[&str] = match found.label().mistake {
            None => &[WRITTEN, REPEAT, ID, AT, IN],
            Some(_) => &[WRITTEN, REPEAT, ID],
        };
        let record = &found.record;
        let kept =
            (record.headers).filter(|it| dropped.iter().all(|name| name.as_bytes() != it.key));
        Self {
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: kept
                .map(|it| (it.key.to_vec(), it.value.map(<[u8]>::to_vec)))
                .collect(),
            timestamp: record.timestamp,
        }
    }

    fn append_to(&self, builder: &mut BatchBuilder, written: &str, may_repeat: bool, now_ms: i64) {
        let own = [
            Some((WRITTEN, written)),
            may_repeat.then_some((REPEAT, "possible")),
        ];
        let own = (own.into_iter().flatten())
            .map(|(name, value)| (name.as_bytes(), Some(value.as_bytes())));
        let kept = self
            .headers
            .iter()
            .map(|(name, value)| (&**name, value.as_deref()));
        builder.append(&RecordDraft {
            timestamp: now_ms,
            key: self.key.as_deref(),
            value: self.value.as_deref(),
            headers: &Vec::from_iter(kept.chain(own).map(|(key, value)| Header { key, value })),
        });
    }
}

/// Reads the records of `round`, and returns their copies in its order, with the timestamp `now_ms`.
pub(crate) fn build(
    replica: &dyn Replica,
    round: &Round,
    now_ms: i64,
) -> Result<Vec<PreparedBatch>> {
    let (copies, codec) = collect(replica, round)?;
    // A batch takes half of the target's limit, since a codec may enlarge its input.
    let limit = BATCH_BYTES.min(replica.max_batch_bytes() / 2);
    let (mut batches, mut builder) = (Vec::new(), BatchBuilder::new());
    let mut written = (i64::MIN, String::new());
    for ((key, entry), copy) in round.records.iter().zip(copies) {
        // A shortened log has lost the record. The next schedule no longer has it.
        let copy = copy
            .ok_or_else(|| Failure::new(format!("The log no longer has offset {}.", key.offset)))?;
        if builder.records_count() > 0
            && builder.size_in_bytes() + entry.bytes as usize + OWN_BYTES > limit
        {
            batches.push(prepare(
                std::mem::replace(&mut builder, BatchBuilder::new()),
                codec,
            )?);
        }
        if written.0 != copy.timestamp {
            written = (copy.timestamp, utc_millis(copy.timestamp));
        }
        let may_repeat = round.position.takeover.is_some_and(|it| it.doubts(*key));
        copy.append_to(&mut builder, &written.1, may_repeat, now_ms);
    }
    if builder.records_count() > 0 {
        batches.push(prepare(builder, codec)?);
    }
    Ok(batches)
}

pub(crate) fn prepare(builder: BatchBuilder, codec: Compression) -> Result<PreparedBatch> {
    let codec = match builder.records_count() {
        1 => Compression::None,
        _ => codec,
    };
    let bytes = builder
        .compression(codec)
        .build()
        .context("build a batch")?;
    PreparedBatch::new(&bytes.into()).ok_or_else(|| Failure::new("Cannot build a batch."))
}

/// The copies in the order of `round`, and the codec of the last one's batch.
fn collect(replica: &dyn Replica, round: &Round) -> Result<(Vec<Option<Copied>>, Compression)> {
    let places = round.records.iter().enumerate();
    let mut wanted = Vec::from_iter(
        places.map(|(place, (key, entry))| (key.offset, place, entry.bytes as usize)),
    );
    wanted.sort_unstable();
    let mut copies = Vec::from_iter(wanted.iter().map(|_| None));
    let mut codec = Compression::None;
    let mut left = &wanted[..];
    while let Some(&(offset, _, bytes)) = left.first() {
        let near = left
            .windows(2)
            .take_while(|it| it[1].0 - it[0].0 <= NEAR)
            .take(log::READ_BYTES / bytes.max(64));
        let span = near.last().map_or(0, |it| it[1].0 - offset);
        let max_bytes = bytes
            .saturating_mul(usize::try_from(span).unwrap_or(0))
            .saturating_mul(2);
        // The records are known to be committed, so the index of aborted transactions is not needed.
        let next = log::read(
            replica,
            offset,
            max_bytes.clamp(1, log::READ_BYTES),
            Isolation::ReadUncommitted,
            |found| {
                if let Some((&(offset, place, _), rest)) = left.split_first()
                    && offset == found.offset()
                {
                    (copies[place], left) = (Some(Copied::of(&found)), rest);
                    codec = found.batch.header().compression().unwrap_or(codec);
                }
                Ok(())
            },
        )?;
        left = &left[left.partition_point(|it| it.0 < next)..];
    }
    Ok((copies, codec))
}
