//! The OPA authorizer, with a mock of OPA's data API. The interop scenario `opa` uses the real one.

use std::{
    sync::{Arc, Mutex, mpsc},
    thread,
};

use ottla_protocol::messages::{MetadataRequest, metadata_request::MetadataRequestTopic};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    mock,
    sasl::peer::Peer,
    server::Server,
    shell::{run, succeed},
};

/// A node whose OPA answers with `policy`, which gets the name of a topic. Actions on other resources are denied, except
/// for those of the node itself. Also returns the inputs about topics.
fn start(
    settings: &[&str],
    policy: impl Fn(&str) -> (u16, &'static str) + Send + Sync + 'static,
) -> (Server, Arc<Mutex<Vec<Value>>>) {
    let inputs = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&inputs);
    let url = mock::serve(move |request| {
        assert!(request.head.starts_with("post /v1/data/allow "));
        let input = serde_json::from_str::<Value>(&request.body).unwrap()["input"].take();
        let resource = &input["action"]["resourcePattern"];
        if resource["resourceType"] != "TOPIC" {
            return (
                200,
                json!({"result": input["action"]["operation"] == "CLUSTER_ACTION"}).to_string(),
            );
        }
        seen.lock().unwrap().push(input.clone());
        let (status, body) = policy(resource["name"].as_str().unwrap());
        (status, body.to_owned())
    });
    let url = format!("opa.authorizer.url={url}/v1/data/allow");
    let own = [
        "authorizer.class.name=org.openpolicyagent.kafka.OpaAuthorizer",
        &url,
    ];
    (
        Server::start_with(TempDir::new().unwrap(), &[&own, settings].concat()),
        inputs,
    )
}

/// Whether the client may describe a topic, which does not exist.
fn may_describe(address: &str, topic: &str) -> bool {
    let asked = MetadataRequestTopic {
        name: Some(topic.to_owned().into()),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(vec![asked]),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let response = Peer::open(address).call(12, &request).unwrap();
    match response["topics"][0]["errorCode"].as_i64() {
        Some(3) => true,
        Some(29) => false,
        _ => panic!("{response}"),
    }
}

const YES: (u16, &str) = (200, r#"{"result":true}"#);

#[test]
fn only_a_result_of_true_allows_and_only_decisions_are_cached() {
    let (server, inputs) = start(
        &["opa.authorizer.allow.on.error=true"],
        |topic| match topic {
            "yes" => YES,
            "no" => (200, r#"{"result":false}"#),
            "undefined" => (200, "{}"),
            "object" => (200, r#"{"result":{"allow":true}}"#),
            _ => (500, r#"{"code":"internal_error","result":true}"#),
        },
    );
    let topics = ["yes", "no", "undefined", "object", "conflict"];
    for _ in 0..2 {
        assert_eq!(
            topics.map(|it| may_describe(server.address(), it)),
            [true, false, false, false, false]
        );
    }
    assert!(
        server
            .wait_for("Topic:LITERAL:no ")
            .contains("based on rule OpaPolicy")
    );
    let inputs = inputs.lock().unwrap();
    assert_eq!(inputs.len(), topics.len() + 1);
    let (action, context) = (&inputs[0]["action"], &inputs[0]["requestContext"]);
    assert_eq!(action["operation"], "DESCRIBE");
    assert_eq!(
        context["principal"],
        json!({"principalType": "User", "name": "ANONYMOUS"})
    );
    assert_eq!(context["clientAddress"], "/127.0.0.1");
    assert_eq!(context["header"]["data"]["requestApiVersion"], 12);
}

#[test]
fn the_setting_decides_only_the_query_that_has_failed() {
    for allows in [false, true] {
        let setting = format!("opa.authorizer.allow.on.error={allows}");
        let (server, _) = start(&[&setting], |topic| match topic {
            "yes" => YES,
            "no" | "new-no" => (200, "{}"),
            "new-yes" => YES,
            _ => (502, "<html>"),
        });
        let results = [
            "yes", "no", "down", "yes", "no", "new-no", "other", "new-yes",
        ]
        .map(|it| may_describe(server.address(), it));
        assert_eq!(
            results,
            [true, false, allows, true, false, false, allows, true]
        );
        server.wait_for("OPA does not answer");
    }
}

#[test]
fn a_query_that_hangs_ends_with_a_denial() {
    let (server, _) = start(&["ottla.opa.timeout.ms=1000"], |topic| {
        if topic == "yes" {
            return YES;
        }
        loop {
            thread::park();
        }
    });
    assert!(!may_describe(server.address(), "hangs"));
    assert!(server.wait_for("OPA does not answer").contains("timeout"));
    assert!(may_describe(server.address(), "yes"));
}

#[test]
fn queries_that_hang_delay_neither_other_connections_nor_metadata_changes() {
    // More connections than the node has threads for them, and fewer than may query at a time.
    const HANGING: usize = 40;
    let (arrive, arrivals) = mpsc::channel();
    let (server, _) = start(&["ottla.opa.timeout.ms=600000"], move |topic| {
        if topic.starts_with("slow") {
            let (release, released) = mpsc::channel::<()>();
            arrive.send(release).unwrap();
            released.recv().unwrap_err();
        }
        YES
    });
    let address = server.address();
    thread::scope(|scope| {
        let slow = Vec::from_iter(
            (0..HANGING).map(|it| scope.spawn(move || may_describe(address, &format!("slow{it}")))),
        );
        let held = Vec::from_iter(arrivals.iter().take(HANGING));
        succeed(
            server.directory(),
            &format!("ottla topics --bootstrap-server {address} --create --topic new"),
        );
        drop(held);
        assert!(slow.into_iter().all(|it| it.join().unwrap()));
    });
}

#[test]
fn super_users_need_no_query_and_there_are_no_acls() {
    let (server, inputs) = start(&["super.users=User:ANONYMOUS"], |_| (200, "{}"));
    assert!(may_describe(server.address(), "any"));
    assert_eq!(inputs.lock().unwrap().len(), 0);
    let script = format!(
        "ottla acls --bootstrap-server {} --add --allow-principal User:a --topic a",
        server.address()
    );
    let (is_success, output) = run(server.directory(), &script);
    assert!(
        !is_success && output.contains("Open Policy Agent"),
        "{output}"
    );
}

#[test]
fn a_response_that_the_plugin_can_read_is_never_allowed_as_an_error() {
    let settings = [
        "opa.authorizer.allow.on.error=true",
        "ottla.opa.timeout.ms=1",
    ];
    let (server, _) = start(&settings, |topic| {
        let denial = |more: String| (200, &*format!(r#"{{"result":false,"more":{more}}}"#).leak());
        match topic {
            "large" => denial(format!("[{}]", " ".repeat(2 << 20))),
            "deep" => denial("[".repeat(200) + &"]".repeat(200)),
            "number" => denial("1e999".to_owned()),
            "blank" => (502, "\n"),
            _ => (404, "404 page not found"),
        }
    });
    server.wait_for("ottla.opa.timeout.ms is raised");
    for topic in ["large", "deep", "number", "blank", "missing"] {
        assert!(!may_describe(server.address(), topic), "{topic}");
    }
}

#[test]
fn the_end_of_a_failure_is_noticed_without_clients() {
    let (server, _) = start(
        &[],
        |topic| if topic == "yes" { YES } else { (502, "<html>") },
    );
    assert!(may_describe(server.address(), "yes") && !may_describe(server.address(), "down"));
    server.wait_for("OPA answers again");
}

#[test]
fn an_entry_with_blanks_is_no_super_user() {
    let (server, _) = start(&["super.users=User:a; User:ANONYMOUS"], |_| (200, "{}"));
    server.wait_for("of super.users has no effect");
    assert!(!may_describe(server.address(), "any"));
}
