//! The admin client's calls to the leaders of partitions.

use std::time::Duration;

use ottla_client::{Admin, ClientError, Isolation, TopicPartition, admin::OffsetQuery};

use crate::{
    TOPIC,
    model::{Model, limited},
};

#[tokio::test]
async fn a_timeout_names_the_error_that_the_leader_kept_giving() {
    let (model, mut client) = Model::start(&[0]);
    model.with(|state| {
        state.advertised = Some(state.topic.clone());
        state.first().leader = 1;
    });
    client.api_timeout = Duration::from_millis(300);
    let admin = Admin::new(client);
    let queries = [(TopicPartition::new(TOPIC, 0), OffsetQuery::Latest)];
    // On a busy machine, a call can time out before the first answer.
    let text = limited(async {
        loop {
            let mut results = admin
                .partition_offsets(&queries, Isolation::ReadUncommitted)
                .await;
            match results.pop_first().unwrap().1 {
                Err(ClientError::Timeout(text)) if text.contains("Call") => {}
                result => return result.unwrap_err().to_string(),
            }
        }
    });
    assert_eq!(
        text.await,
        "Timed out. The leader last answered with NOT_LEADER_OR_FOLLOWER."
    );
}
