//! The web console's export of a topic with transactions.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use ottla_client::{NewTopic, Producer, ProducerConfig, TransactionConfig};
use ottla_test_wait as wait;

use super::{block_on, client, create, processor::repeat, record, server_with};
use crate::server::free_address;

#[test]
fn an_export_leaves_out_aborted_records_and_says_that_a_transaction_is_open() {
    let console = free_address();
    let server = server_with(&[&format!("ottla.admin.listener={console}")]);
    let client = client(server.address());
    let export = || {
        let (mut socket, mut text) = (TcpStream::connect(console).unwrap(), String::new());
        let path = "/topics/t/records/export/file?from=beginning";
        write!(socket, "GET {path} HTTP/1.0\r\nHost: {console}\r\n\r\n").unwrap();
        socket.read_to_string(&mut text).unwrap();
        text
    };
    block_on(async {
        create(&client, NewTopic::new("t")).await;
        let id = TransactionConfig::new("id");
        let producer =
            Producer::transactional(client.clone(), ProducerConfig::default(), id).unwrap();
        repeat(|| producer.init_transactions()).await.unwrap();
        producer.begin_transaction().unwrap();
        let delivery = producer.send(&record("t", 0, "doubtful")).await.unwrap();
        delivery.wait().await.unwrap();
        super::produce(&client, "t", 1, "behind").await;
        let text = export();
        assert!(
            text.contains(r#""incomplete":"Partition 0: An open transaction"#),
            "{text}"
        );

        repeat(|| producer.abort_transaction()).await.unwrap();
        let text = wait::for_value("the abort has arrived", || {
            Some(export()).filter(|it| it.contains("behind"))
        });
        assert!(
            !text.contains("doubtful") && !text.contains("incomplete"),
            "{text}"
        );
    });
}
