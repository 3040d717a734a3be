//! Reads the timestamps of the records at which groups stand, and remembers them for one session.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::{StreamExt, stream::FuturesUnordered};
use ottla_client::{
    Admin, ClientError, ErrorCode, Isolation, TopicPartition, Uuid, admin::OffsetQuery,
};
use ottla_operations::records::{Budget, Direction, Keep, Plan, Range, Scan, Step, Stop, Topic};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::{OVER_LIMIT, Unread};

/// The limits of one page. A read fetches a whole batch, and those under way may exceed the bytes.
pub(super) const MAX_READS: usize = 256;
const MAX_BYTES: u64 = 16 << 20;
const MAX_TIME: Duration = Duration::from_secs(2);
const CONCURRENT_READS: usize = 8;

const MAX_REMEMBERED: usize = 5000;
/// The time for which an answer is used. Retention, compaction and ACLs can change it.
const MAX_AGE: Duration = Duration::from_secs(60);

/// The first record among some unread offsets.
#[derive(Clone, Debug)]
pub(super) enum Next {
    /// Its timestamp, and the reason why records before it were skipped.
    At(i64, Option<String>),
    /// The offsets hold only transaction markers, or were compacted.
    NoRecord,
    Unknown(String),
}

#[derive(Default)]
pub(crate) struct Timestamps(Mutex<Memory>);

#[derive(Default)]
struct Memory {
    /// By topic id, partition and offset: the answer, the end offset of its question, and its time.
    answers: BTreeMap<(Uuid, TopicPartition, i64), (Next, i64, Instant)>,
    /// The topics that the visitor may not read. Each further attempt would be a line in the audit log.
    denied: BTreeMap<Arc<str>, Instant>,
}

impl Memory {
    fn expire(&mut self, now: Instant) {
        self.answers.retain(|_, it| now - it.2 < MAX_AGE);
        self.denied.retain(|_, at| now - *at < MAX_AGE);
    }

    fn get(&self, id: Uuid, unread: &Unread) -> Option<Next> {
        if self.denied.contains_key(&unread.partition.topic) {
            return Some(denial(unread));
        }
        let (next, end, _) = self
            .answers
            .get(&(id, unread.partition.clone(), unread.offset))?;
        (matches!(next, Next::At(..)) || *end == unread.end).then(|| next.clone())
    }

    fn note(
        &mut self,
        id: Uuid,
        unread: &Unread,
        result: Result<Next, ClientError>,
        now: Instant,
    ) -> Next {
        match result {
            Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                self.denied.insert(Arc::clone(&unread.partition.topic), now);
                denial(unread)
            }
            Err(error) => Next::Unknown(error.to_string()),
            Ok(next) => {
                if !matches!(next, Next::Unknown(_)) && self.answers.len() < MAX_REMEMBERED {
                    let key = (id, unread.partition.clone(), unread.offset);
                    self.answers.insert(key, (next.clone(), unread.end, now));
                }
                next
            }
        }
    }
}

fn denial(unread: &Unread) -> Next {
    Next::Unknown(format!(
        "Your ACLs do not allow you to read {}.",
        unread.partition.topic
    ))
}

impl Timestamps {
    /// Looks `places` up in their order. Those beyond the limits are left out.
    pub(super) async fn find(&self, admin: &Admin, places: Vec<Unread>) -> BTreeMap<Unread, Next> {
        self.0.lock().expire(Instant::now());
        let mut found = BTreeMap::new();
        if places.is_empty() {
            return found;
        }
        let reason = match timeout(MAX_TIME, self.fill(admin, &places, &mut found)).await {
            Ok(Ok(())) => return found,
            Ok(Err(error)) => error.to_string(),
            Err(_) => "Not all partitions could be read in time.".to_owned(),
        };
        for unread in places {
            found
                .entry(unread)
                .or_insert_with(|| Next::Unknown(reason.clone()));
        }
        found
    }

    async fn fill(
        &self,
        admin: &Admin,
        places: &[Unread],
        found: &mut BTreeMap<Unread, Next>,
    ) -> Result<(), ClientError> {
        let names = BTreeSet::from_iter(places.iter().map(|it| Arc::clone(&it.partition.topic)));
        let topics = admin
            .describe_partitions(&Vec::from_iter(names))
            .await?
            .topics;
        let mut missing = Vec::new();
        for unread in places {
            let Some(topic) = topics.get(&unread.partition.topic) else {
                found.insert(
                    unread.clone(),
                    Next::Unknown("The topic was deleted.".into()),
                );
                continue;
            };
            match self.0.lock().get(topic.id, unread) {
                Some(next) => drop(found.insert(unread.clone(), next)),
                None => missing.push((unread, topic)),
            }
        }
        let mut missing = missing.into_iter().take(MAX_READS);
        let (mut reads, mut bytes) = (FuturesUnordered::new(), 0);
        loop {
            while reads.len() < CONCURRENT_READS
                && bytes < MAX_BYTES
                && let Some((unread, metadata)) = missing.next()
            {
                // An earlier read may have been denied.
                if let Some(next) = self.0.lock().get(metadata.id, unread) {
                    found.insert(unread.clone(), next);
                    continue;
                }
                let topic =
                    Topic::described(admin, Arc::clone(&unread.partition.topic), metadata.clone());
                reads.push(async move { (unread, metadata.id, read(topic, unread).await) });
            }
            let Some((unread, id, result)) = reads.next().await else {
                return Ok(());
            };
            bytes += result.as_ref().map_or(0, |it| it.1);
            let next = self
                .0
                .lock()
                .note(id, unread, result.map(|it| it.0), Instant::now());
            found.insert(unread.clone(), next);
        }
    }
}

/// The first record of `unread`, and the number of bytes that were read.
async fn read(
    topic: Result<Topic, ClientError>,
    unread: &Unread,
) -> Result<(Next, u64), ClientError> {
    // Like the lag in offsets, this counts the records of open and aborted transactions: no offset is taken as stable.
    let range = Range::new(unread.partition.partition.0, unread.offset, unread.end, 0);
    let mut plan = Plan::new(vec![range], Direction::Forward);
    plan.keep = Keep::Preview;
    let topic = topic?;
    let mut scan = Scan::new(topic.clone(), plan, Budget::new(1, 1 << 20, MAX_TIME));
    loop {
        let next = match (scan.step().await?, scan.problems().into_iter().next()) {
            (Step::Record(record), skipped) => Next::At(record.timestamp, skipped),
            (Step::Stopped(_), Some(problem)) => Next::Unknown(problem),
            (Step::Stopped(Stop::End), None) => {
                let (partition, query) =
                    ([unread.partition.partition.0], OffsetQuery::EarliestLocal);
                let mut starts = topic
                    .offsets(&partition, query, Isolation::ReadUncommitted)
                    .await;
                without_record(unread, starts.pop().unwrap_or(Ok(None)))
            }
            (Step::Stopped(_), None) => Next::Unknown(OVER_LIMIT.into()),
            _ => continue,
        };
        return Ok((next, scan.bytes()));
    }
}

/// The meaning of a read that has found no record. A broker also returns none while it waits for the object store.
fn without_record(unread: &Unread, local_start: Result<Option<i64>, ClientError>) -> Next {
    match local_start {
        Ok(Some(start)) if unread.offset < start => Next::Unknown(
            "The next record is only in the object store, and was not read in time.".to_owned(),
        ),
        // A broker that does not know the query has no tiered storage.
        Err(error) if error.code() != Some(ErrorCode::UNSUPPORTED_VERSION) => {
            Next::Unknown(error.to_string())
        }
        _ => Next::NoRecord,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_used_only_while_it_holds() {
        let until = |end| Unread {
            partition: TopicPartition::new("t", 0),
            offset: 4,
            end,
        };
        let (mut memory, id, now) = (Memory::default(), Uuid([1; 16]), Instant::now());
        memory.note(id, &until(5), Ok(Next::NoRecord), now);
        assert!(memory.get(id, &until(5)).is_some());
        assert!(
            memory.get(id, &until(6)).is_none(),
            "a record has followed the marker"
        );
        memory.note(id, &until(6), Ok(Next::At(1, None)), now);
        assert!(memory.get(id, &until(7)).is_some());
        assert!(
            memory.get(Uuid([2; 16]), &until(6)).is_none(),
            "the topic was recreated"
        );
        memory.expire(now + MAX_AGE);
        assert!(memory.get(id, &until(6)).is_none());
    }

    #[test]
    fn an_empty_read_of_a_remote_offset_does_not_count_as_caught_up() {
        let unread = Unread {
            partition: TopicPartition::new("t", 0),
            offset: 4,
            end: 9,
        };
        let codes = [ErrorCode::UNSUPPORTED_VERSION, ErrorCode::REQUEST_TIMED_OUT];
        let [old, late] = codes.map(|it| Err(ClientError::api(it)));
        let is_known = [Ok(Some(4)), Ok(Some(5)), old, late]
            .map(|it| matches!(without_record(&unread, it), Next::NoRecord));
        assert_eq!(is_known, [true, false, true, false]);
    }
}
