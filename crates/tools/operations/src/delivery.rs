//! The records that wait in a topic for their delivery, as the tools and the console show them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, Connection, Isolation,
    admin::OffsetQuery,
    internal::{Answers, LIST_OFFSETS, list_offsets_request},
};
use ottla_protocol::{
    broker::delivery_status::{self, DeliveryStatus, Mode},
    messages::ListOffsetsResponse,
};
use ottla_types::{
    TopicPartition,
    delivery::{PAUSED, REPEAT},
    text::{abridged, by_count, counted, duration, grouped},
};

/// The delivery of one waiting topic, summed over its partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// Whether the topic delivers.
    pub mode: Mode,
    /// The number of waiting records in the partitions that are known.
    pub waiting: i64,
    /// Whether `waiting` may include records that were replaced or cancelled.
    pub is_upper_bound: bool,
    /// The number of partitions whose records are not known, since their leader has not answered or not read them yet.
    pub unknown_partitions: usize,
    /// The earliest due time, in milliseconds since the epoch.
    pub next_due_ms: Option<i64>,
    /// The time for which the most overdue record has been due.
    pub late_ms: i64,
    /// The number of delivered records that the original of this copy may have delivered too.
    pub possible_repeats: i64,
    /// The reasons why partitions do not deliver, each with those partitions.
    pub problems: BTreeMap<String, Vec<i32>>,
}

/// Asks the leaders about the waiting `topics`, of which each has this many partitions. A leader that does not answer within
/// `patience` leaves its partitions unknown.
pub async fn load(
    admin: &Admin,
    topics: &[(&str, usize)],
    patience: Duration,
) -> BTreeMap<Arc<str>, Summary> {
    let mut connector = admin.cluster().connector().clone();
    connector.config.api_timeout = patience;
    let admin = Admin::new(connector);
    let partitions = topics.iter().flat_map(|&(name, count)| {
        (0..)
            .take(count)
            .map(move |index| (TopicPartition::new(name, index), OffsetQuery::Earliest))
    });
    let answers = admin
        .ask_partition_leaders(LIST_OFFSETS, partitions.collect(), ask_leader)
        .await;
    let mut summaries = BTreeMap::<_, Summary>::new();
    for (partition, answer) in answers {
        let unknown = |problem| DeliveryStatus {
            problem: Some(problem),
            ..DeliveryStatus::default()
        };
        let status = match answer {
            Ok(Some(status)) => status,
            Ok(None) => unknown(
                "The leader runs Apache Kafka or an Ottla without delayed delivery.".to_owned(),
            ),
            Err(error) => unknown(format!("The leader does not answer: {error}")),
        };
        summaries
            .entry(partition.topic)
            .or_default()
            .add(partition.partition.0, status);
    }
    summaries
}

async fn ask_leader(
    leader: Arc<Connection>,
    batch: Vec<(TopicPartition, OffsetQuery)>,
) -> Result<Answers<Option<DeliveryStatus>>, ClientError> {
    let mut request = list_offsets_request(&batch, Isolation::ReadUncommitted, 0);
    request.unknown_tags = delivery_status::ask();
    leader.call(&request).await?.decode(|reader, version| {
        let mut answers = Answers::new();
        for topic in ListOffsetsResponse::decode(reader, version)?.topics {
            for it in topic.partitions {
                let status = DeliveryStatus::from_tags(&it.unknown_tags)?;
                let answer = ClientError::check(it.error_code, None).map(|()| status);
                answers.push((
                    TopicPartition::new(&*topic.name, it.partition_index),
                    answer,
                ));
            }
        }
        Ok(answers)
    })
}

impl Summary {
    fn add(&mut self, index: i32, status: DeliveryStatus) {
        if status.mode != Mode::Active {
            self.mode = status.mode;
        }
        self.unknown_partitions += usize::from(status.waiting.is_none());
        let waiting = status.waiting.unwrap_or_default();
        self.waiting = self.waiting.saturating_add(waiting.count);
        self.is_upper_bound |= waiting.is_upper_bound;
        self.next_due_ms = self
            .next_due_ms
            .into_iter()
            .chain(waiting.next_due_ms)
            .min();
        self.late_ms = self.late_ms.max(status.late_ms);
        self.possible_repeats += status.repeats.map_or(0, |it| it.count);
        if let Some(problem) = status.problem {
            self.problems.entry(problem).or_default().push(index);
        }
    }

    /// The number of waiting records, such as `at most 1,200`.
    #[must_use]
    pub fn waiting_text(&self) -> String {
        match (self.unknown_partitions, self.is_upper_bound) {
            (0, false) => grouped(self.waiting),
            (0, true) => format!("at most {}", grouped(self.waiting)),
            (_, false) if self.waiting > 0 => format!("at least {}", grouped(self.waiting)),
            _ => "unknown".to_owned(),
        }
    }

    /// The next due time, in the form that `time` gives it.
    #[must_use]
    pub fn next_due_text(&self, time: impl FnOnce(i64) -> String) -> String {
        match (self.next_due_ms, self.unknown_partitions) {
            (Some(due), 0) => time(due),
            (Some(due), _) => format!("{} or earlier", time(due)),
            (None, 0) => "none".to_owned(),
            (None, _) => "unknown".to_owned(),
        }
    }

    /// The time for which the most overdue record has been due.
    #[must_use]
    pub fn late_text(&self) -> String {
        match (self.mode, self.late_ms, self.unknown_partitions) {
            (Mode::Paused, ..) => "paused".to_owned(),
            (Mode::Closed, ..) => "inactive".to_owned(),
            (Mode::Active, 0, 0) => "none".to_owned(),
            (Mode::Active, 0, _) => "unknown".to_owned(),
            (Mode::Active, late, 0) => duration(late),
            (Mode::Active, late, _) => format!("at least {}", duration(late)),
        }
    }

    /// Sentences about everything that keeps `topic` from delivering each record once and on time.
    #[must_use]
    pub fn remarks(&self, topic: &str) -> Vec<String> {
        let mut remarks = Vec::from_iter(match self.mode {
            Mode::Active => None,
            Mode::Paused => Some(format!("The delivery is paused. To resume it, run `ottla topics set {topic} {PAUSED}=false`.")),
            Mode::Closed => Some(
                "The topic delivers nothing while it is a link's copy, sealed, or being restored or undeleted.".to_owned(),
            ),
        });
        remarks.extend(self.problems.iter().map(|(problem, indexes)| {
            let noun = by_count(indexes.len(), "Partition", "Partitions");
            format!("{noun} {}: {problem}", abridged(indexes, 5))
        }));
        remarks.extend((self.possible_repeats > 0).then(|| {
            format!(
                "After a failover, {} may have been delivered again. Each has the header {REPEAT}.",
                counted(self.possible_repeats, "record")
            )
        }));
        remarks
    }
}
