//! Questions to all brokers, some of which may be down.

use std::time::Duration;

use futures_util::future::join_all;
use ottla_client::{Admin, ClientError};
use tokio::time::{Instant, sleep, timeout};

type Result<T> = std::result::Result<T, ClientError>;

/// The time for one broker's answer. A broker that has just failed is not fenced yet.
const ANSWER_TIME: Duration = Duration::from_secs(10);
/// The time for all brokers to apply a change.
const SETTLING_TIME: Duration = Duration::from_secs(15);

/// The answers of at least one broker.
pub(crate) struct Answers<T> {
    pub(crate) given: Vec<(i32, T)>,
    /// A sentence for each other registered broker.
    pub(crate) missing: Vec<String>,
    /// The running brokers whose answers are missing or not settled.
    pub(crate) late: Vec<i32>,
}

/// Asks all running brokers. Fails if none answers.
pub(crate) async fn ask_all<T, F>(admin: &Admin, ask: impl Fn(i32) -> F) -> Result<Answers<T>>
where
    F: Future<Output = Result<T>>,
{
    let nodes = match admin.describe_cluster(true).await {
        // Brokers before Kafka 4.0 cannot list the fenced ones.
        Err(ClientError::Encode(_) | ClientError::UnsupportedApi(_)) => {
            admin.describe_cluster(false).await?
        }
        described => described?,
    };
    let (fenced, running): (Vec<_>, Vec<_>) = nodes.nodes.into_iter().partition(|it| it.is_fenced);
    let mut missing = Vec::from_iter(fenced.iter().map(|it| format!("Broker {} is down.", it.id)));
    let calls = Vec::from_iter(running.iter().map(|it| timeout(ANSWER_TIME, ask(it.id))));
    let results = join_all(calls).await;
    let timed_out = || ClientError::Timeout("The request has timed out.".into());
    let (mut given, mut late, mut first_error) = (Vec::new(), Vec::new(), None);
    for (node, result) in running.iter().zip(results) {
        match result.unwrap_or_else(|_| Err(timed_out())) {
            Ok(answer) => given.push((node.id, answer)),
            Err(error) => {
                missing.push(format!("Broker {} gave no answer: {error}", node.id));
                late.push(node.id);
                first_error.get_or_insert(error);
            }
        }
    }
    if given.is_empty() {
        return Err(first_error.unwrap_or_else(timed_out));
    }
    Ok(Answers {
        given,
        missing,
        late,
    })
}

/// Repeats [`ask_all`] until the answers are settled or the time is over, and returns the last ones.
pub(crate) async fn ask_until<T, F>(
    admin: &Admin,
    ask: impl Fn(i32) -> F,
    is_settled: impl Fn(&[(i32, T)]) -> bool,
) -> Result<Answers<T>>
where
    F: Future<Output = Result<T>>,
{
    let (deadline, mut pause) = (Instant::now() + SETTLING_TIME, Duration::from_millis(10));
    loop {
        let answers = ask_all(admin, &ask).await?;
        if is_settled(&answers.given) || Instant::now() >= deadline {
            return Ok(answers);
        }
        sleep(pause).await;
        pause = (pause * 2).min(Duration::from_millis(500));
    }
}
