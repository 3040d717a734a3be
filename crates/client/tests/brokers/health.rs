//! Health checks of a broker that describes neither the quorum nor its log directories.

use ottla_advisor::health::Monitor;
use ottla_client::Admin;

use super::*;

async fn verdict(metadata_limit: Option<usize>) -> String {
    let (listener, port) = listen();
    let broker = FakeBroker {
        ports: vec![port],
        metadata_limit,
        ..FakeBroker::default()
    };
    broker.start(listener);
    let admin = Admin::new(ClientConfig::new(&format!("127.0.0.1:{port}")).unwrap());
    Monitor::new(&admin).check().await.to_string()
}

#[tokio::test]
async fn a_timeout_is_a_finding_only_if_the_broker_answers_other_requests() {
    // A check begins with two Metadata requests.
    let (responsive, overloaded) = tokio::join!(verdict(None), verdict(Some(2)));
    for finding in ["quorum has no leader", "A disk probably hangs"] {
        assert!(responsive.contains(finding), "{responsive}");
        assert!(!overloaded.contains(finding), "{overloaded}");
    }
    assert!(overloaded.starts_with("Unknown: "), "{overloaded}");
    assert!(overloaded.contains("--timeout-ms"), "{overloaded}");
}
