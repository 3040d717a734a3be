//! Transactions whose ids the ACLs hide.

use std::time::Duration;

use ottla_client::{
    Admin, ErrorCode, NewTopic, Producer, ProducerConfig, TransactionConfig,
    admin::transactions::HangingSearch,
};
use ottla_test_wait as wait;

use super::{block_on, client, create, processor::repeat, record, server_with};
use crate::server::tool::run;

#[test]
fn a_transaction_whose_id_is_denied_is_not_reported_as_hanging() {
    let server = server_with(&[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ]);
    let tool = |line: &str| {
        run(
            server.address(),
            &line.replacen(' ', " --bootstrap-server {B} ", 1),
        )
        .ok()
    };
    let client = client(server.address());
    block_on(async {
        create(&client, NewTopic::new("t")).await;
        let id = TransactionConfig::new("secret");
        let producer =
            Producer::transactional(client.clone(), ProducerConfig::default(), id).unwrap();
        repeat(|| producer.init_transactions()).await.unwrap();
        producer.begin_transaction().unwrap();
        let delivery = producer.send(&record("t", 0, "open")).await.unwrap();
        delivery.wait().await.unwrap();

        let (admin, mut search) = (Admin::new(client.clone()), HangingSearch::default());
        (search.topic, search.max_timeout) = (Some("t".into()), Duration::ZERO);
        assert_eq!(admin.find_hanging_transactions(&search).await.unwrap(), []);
        tool(
            "acls --add --deny-principal User:ANONYMOUS --operation All --transactional-id secret",
        );
        wait::until("the id is hidden", || {
            !tool("transactions list").contains("secret")
        });
        let refusal = admin.find_hanging_transactions(&search).await.unwrap_err();
        assert_eq!(
            refusal.cause.code(),
            Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        );
    });
}
