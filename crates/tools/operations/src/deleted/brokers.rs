//! The reports of all brokers on a deleted topic.

use ottla_client::Admin;
use ottla_protocol::broker::deleted_topics::{KeptTopic, Question};
use ottla_types::TopicId;

use super::Result;
use crate::brokers::{Answers, ask_until};

/// Each broker's report on one topic, once all of them are settled or the time is over.
pub(super) async fn reports(
    admin: &Admin,
    topic: TopicId,
    pin: bool,
    is_settled: fn(Option<&KeptTopic>) -> bool,
) -> Result<Answers<Option<KeptTopic>>> {
    let ask = |broker| async move {
        let question = Question {
            topic,
            pin,
            ..Question::default()
        };
        Ok(admin.deleted_topics(broker, question).await?.pop())
    };
    let are_settled =
        |all: &[(i32, Option<KeptTopic>)]| all.iter().all(|it| is_settled(it.1.as_ref()));
    let mut answers = ask_until(admin, ask, are_settled).await?;
    let unsettled = answers.given.iter().filter(|it| !is_settled(it.1.as_ref()));
    answers.late.extend(unsettled.map(|it| it.0));
    Ok(answers)
}
