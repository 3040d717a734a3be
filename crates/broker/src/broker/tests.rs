use std::io;

use tokio::runtime::Builder;

use super::*;
use crate::threads::service_thread::ServiceThread;

async fn broken() -> Result<(), String> {
    panic!("out of order")
}

/// Covers the three places where a service runs: its bare thread, a temporary runtime and a permanent one.
#[tokio::test]
async fn a_panic_in_a_service_fails_the_node() {
    type Start = fn(&Failure) -> io::Result<ServiceThread>;
    let starts: [Start; 3] = [
        |it| ServiceThread::start("service", it, |_| panic!("out of order")),
        |it| ServiceThread::start("service", it, |stop| stop.run(broken()).unwrap()),
        |it| {
            ServiceThread::with_runtime("service", it, Builder::new_current_thread(), |_| {
                Ok(broken())
            })
        },
    ];
    for start in starts {
        let mut kafka = Broker::builder().start().unwrap();
        let broker = kafka.node(1).unwrap();
        let _service = start(broker.failure()).unwrap();
        broker.failed().await;
        assert_eq!(
            kafka.stop_node(1).unwrap_err().to_string(),
            "the node has failed: the thread service has panicked: out of order"
        );
    }
}
