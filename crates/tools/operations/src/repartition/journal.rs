//! [`Journal`]: the work topic with the terms of a repartition, and the ranges in its copy.
//!
//! Each record is a JSON object. The first is the [`Header`], and each further one is a [`Round`].
//!
//! - J1 A round is in the journal before its records are written, so the copy never has records that the journal lacks.
//! - J2 A round is added only when the copy of the one before was read back and compared.
//! - J3 A record is appended only at the end that its writer has read, so of two runs at once, one fails.

use ottla_client::{
    Admin, Decompressor, Offset, TopicPartition,
    relay::{Context as _, Failure, writer::Writer},
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::WallMs;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    Result,
    log::{Log, Place},
    ranges::Range,
    require, spoiled,
    topics::Topic,
};

pub(super) const VERSION: u32 = 1;
/// The bytes of the journal that are in memory at once.
const PAGE_BYTES: usize = 1 << 20;

/// The terms of a repartition.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Header {
    pub(super) version: u32,
    /// The ids of the topic and of its copy.
    pub(super) source: String,
    pub(super) copy: String,
    pub(super) old_partitions: u32,
    pub(super) new_partitions: u32,
    pub(super) partitioner: String,
    /// The size limit of the copy's batches.
    pub(super) batch_bytes: usize,
}

/// The ranges that are written together.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Round {
    /// The id of the copy. A run that has outlasted its repartition could otherwise add to the next one.
    pub(super) copy: String,
    pub(super) ranges: Vec<Range>,
}

pub(super) struct Journal<'a> {
    admin: &'a Admin,
    log: Log<'a>,
    writer: Option<Writer<'a>>,
    /// The offset of the next record to read or to append.
    next: i64,
    /// The end at the time of the opening.
    end: i64,
}

impl<'a> Journal<'a> {
    /// Opens the journal, and reads its header unless it is empty.
    pub(super) async fn open(admin: &'a Admin, topic: &Topic) -> Result<(Self, Option<Header>)> {
        #[derive(Deserialize)]
        struct Versioned {
            version: u32,
        }
        let log = Log::new(admin, topic);
        let mut journal = Self {
            admin,
            end: log.ends().await?.first().copied().unwrap_or(0),
            log,
            writer: None,
            next: 0,
        };
        let Some(first) = journal.values(journal.end.min(1)).await?.pop() else {
            return Ok((journal, None));
        };
        require(parse::<Versioned>(&first)?.version == VERSION, || {
            "A later release of Ottla has begun a repartition of this topic. Use that release."
                .to_owned()
        })?;
        Ok((journal, Some(parse(&first)?)))
    }

    /// Whether all rounds were read.
    pub(super) const fn is_at_end(&self) -> bool {
        self.next >= self.end
    }

    /// The next rounds of the copy with the id `copy`.
    pub(super) async fn rounds(&mut self, copy: &str) -> Result<Vec<Round>> {
        let values = self.values(self.end).await?;
        let rounds: Vec<Round> = values.iter().map(|it| parse(it)).collect::<Result<_>>()?;
        match rounds.iter().all(|it| it.copy == copy) {
            true => Ok(rounds),
            false => Err(spoiled(
                "An earlier repartition has written to the journal.",
            )),
        }
    }

    /// The values of the next records before the offset `end`.
    async fn values(&mut self, end: i64) -> Result<Vec<Vec<u8>>> {
        let from = Place {
            offset: self.next,
            epoch: None,
        };
        let slice = self.log.read(0, from, end, PAGE_BYTES).await?;
        let mut values = Vec::new();
        slice.for_each(&mut Decompressor::new(), |it| {
            values.push(it.record.value.unwrap_or_default().to_vec());
        })?;
        if usize::try_from(slice.to.offset - self.next) != Ok(values.len()) {
            return Err(spoiled("The journal of the repartition lacks records."));
        }
        self.next = slice.to.offset;
        Ok(values)
    }

    /// Appends a record after those that were read (J3).
    pub(super) async fn append(&mut self, entry: &impl Serialize) -> Result<()> {
        let value = serde_json::to_vec(entry).context("write the journal")?;
        let mut builder = BatchBuilder::new().base_offset(Offset(self.next));
        builder.append(&RecordDraft::new(WallMs(-1), None, Some(&value)));
        let batch = builder.build().context("write the journal")?;
        let writer = match self.writer.take() {
            Some(writer) => writer,
            None => open_writer(self.admin, self.log.partition(0)?).await?,
        };
        write(self.writer.insert(writer), vec![batch]).await?;
        // The writer skips a batch if the log has any at its offset.
        require(self.values(self.next + 1).await? == [value], || {
            "Another run of the command is working on this topic. Repeat the command when that has ended.".to_owned()
        })
    }
}

fn parse<T: DeserializeOwned>(value: &[u8]) -> Result<T> {
    serde_json::from_slice(value).map_err(|error| {
        Failure::new(format!(
            "The journal of the repartition cannot be read: {error}."
        ))
    })
}

/// The writer of one partition of a work topic.
pub(super) async fn open_writer<'a>(
    admin: &'a Admin,
    partition: &TopicPartition,
) -> Result<Writer<'a>> {
    Writer::open(admin, partition.clone(), 0..0).await
}

/// Appends those of `batches` that the log lacks.
pub(super) async fn write(writer: &mut Writer<'_>, batches: Vec<Vec<u8>>) -> Result<()> {
    for batch in batches {
        writer.add(batch).await?;
    }
    writer.fill_to(0).await?;
    writer.forget_backlog();
    Ok(())
}
