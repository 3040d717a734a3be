//! The remote segments of partitions, as their leaders know them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{Admin, ClientError, Connection, admin::partitions::PartitionResults};
use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use ottla_tiering::{
    Span,
    cut::{Field, MAX_QUESTIONS, UPLOADS_TAG, UploadPage, UploadQuestion},
};
use ottla_types::TopicPartition;
use tokio::time::{Instant, sleep};

use super::{
    FIRST_PAUSE, LONGEST_PAUSE,
    brokers::{Brokers, Step, unusable},
};

type Questions = BTreeMap<TopicPartition, UploadQuestion>;

/// The remote segments of one partition.
#[derive(Clone, Debug, Default)]
pub struct PartitionUploads {
    /// Finished segments of the leader's history, in ascending order. There may be gaps.
    pub spans: Vec<Span>,
    /// False for a leader that does not list its segments, such as Apache Kafka.
    pub is_supported: bool,
    /// Whether the leader is still uploading more of the offsets.
    pub is_uploading: bool,
}

enum Answer {
    Page(UploadPage),
    /// The request or the response had no room for the partition.
    Postponed,
    Unsupported,
}

/// Lists remote segments, and makes the leaders upload large tails. Waits up to `patience` for those uploads, and
/// for partitions that are unavailable. The user needs CLUSTER_ACTION and DESCRIBE on the cluster.
///
/// # Errors
/// If no broker provides the metadata.
pub async fn uploads(
    admin: &Admin,
    mut questions: Questions,
    patience: Duration,
) -> Result<PartitionResults<PartitionUploads>, ClientError> {
    let (mut found, mut errors) = (BTreeMap::new(), BTreeMap::new());
    if questions.is_empty() {
        return Ok(PartitionResults::new());
    }
    let deadline = Instant::now() + patience.min(admin.cluster().config().api_timeout);
    let (mut brokers, mut pause) = (Brokers::find(admin.cluster()).await?, FIRST_PAUSE);
    loop {
        questions = read_pages(&mut brokers, questions, &mut found, &mut errors).await;
        if questions.is_empty() || Instant::now() >= deadline {
            let found = found.into_iter().map(|(of, it)| (of, Ok(it)));
            let mut results = PartitionResults::from_iter(found);
            results.extend(errors.into_iter().map(|(of, it)| (of, Err(it))));
            return Ok(results);
        }
        sleep(pause).await;
        pause = LONGEST_PAUSE.min(pause * 2);
        if !errors.is_empty() {
            brokers.refresh().await?;
        }
    }
}

/// Reads all pages. Returns the questions that are worth asking again later.
async fn read_pages(
    brokers: &mut Brokers<'_>,
    mut questions: Questions,
    found: &mut BTreeMap<TopicPartition, PartitionUploads>,
    errors: &mut BTreeMap<TopicPartition, ClientError>,
) -> Questions {
    let mut later = Questions::new();
    while !questions.is_empty() {
        let asked = std::mem::take(&mut questions);
        let items = asked
            .keys()
            .map(|it| (it.clone(), brokers.leader(it)))
            .collect();
        let answers = brokers
            .ask_about(Step::Uploads, items, |to, batch| ask(to, batch, &asked))
            .await;
        for ((partition, answer), mut question) in answers.into_iter().zip(asked.into_values()) {
            errors.remove(&partition);
            let uploads = found.entry(partition.clone()).or_default();
            match answer {
                Ok(Answer::Page(page)) => {
                    let next = page
                        .next
                        .or_else(|| page.spans.last().map(|it| it.offsets.end));
                    question.offsets.start = next.unwrap_or(question.offsets.start);
                    (uploads.is_supported, uploads.is_uploading) = (true, page.is_uploading);
                    uploads.spans.extend(page.spans);
                    if page.next.is_some() {
                        questions.insert(partition, question);
                    } else if page.is_uploading {
                        later.insert(partition, question);
                    }
                }
                Ok(Answer::Postponed) => _ = questions.insert(partition, question),
                Ok(Answer::Unsupported) => *uploads = PartitionUploads::default(),
                Err(error) => {
                    let topic = brokers.metadata.topics.get(&partition.topic);
                    if error.is_transient() && topic.is_some_and(|it| it.id == question.topic) {
                        later.insert(partition.clone(), question);
                    }
                    errors.insert(partition, error);
                }
            }
        }
    }
    later
}

async fn ask(
    leader: Arc<Connection>,
    partitions: Vec<TopicPartition>,
    all: &Questions,
) -> Result<PartitionResults<Answer>, ClientError> {
    let questions = Vec::from_iter(
        partitions
            .iter()
            .take(MAX_QUESTIONS)
            .filter_map(|it| all.get(it).cloned()),
    );
    let mut request = DescribeLogDirsRequest {
        topics: Some(Vec::new()),
        ..DescribeLogDirsRequest::default()
    };
    request
        .unknown_tags
        .push(UPLOADS_TAG, &questions.encode().map_err(unusable)?);
    let reply = leader.call(&request).await?;
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let Some(field) = response.unknown_tags.get(UPLOADS_TAG) else {
        return Ok(partitions
            .into_iter()
            .map(|it| (it, Ok(Answer::Unsupported)))
            .collect());
    };
    let pages = Vec::<UploadPage>::decode(field).map_err(unusable)?;
    let stays = |(page, asked): (&UploadPage, &UploadQuestion)| {
        page.next.is_some_and(|it| it <= asked.offsets.start)
    };
    if pages.is_empty() || pages.iter().zip(&questions).any(stays) {
        return Err(unusable("its pages do not advance"));
    }
    let answers = pages
        .into_iter()
        .map(|it| ClientError::check(it.error, None).map(|()| Answer::Page(it)));
    let postponed = std::iter::repeat_with(|| Ok(Answer::Postponed));
    Ok(partitions
        .into_iter()
        .zip(answers.chain(postponed))
        .collect())
}
