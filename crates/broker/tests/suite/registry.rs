//! The schema registry of brokers.

mod security;
mod topic;

use std::{collections::BTreeMap, net::TcpListener, sync::Arc, thread, time::Duration};

use ottla_broker::{AdminDefaults, Broker, EmbeddedCluster};
use ottla_client::{Admin, ClientConfig};
use ottla_storage::fs::OsFileSystem;
use ottla_tls::{Settings, https_agent};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::admin::support::{block_on, options};

/// An HTTP client of one node.
#[derive(Clone)]
struct Client {
    url: String,
    tls: Settings,
    authorization: Option<String>,
}

impl Client {
    fn of(cluster: &EmbeddedCluster, node: i32) -> Self {
        let url = cluster.node(node).unwrap().schema_registry_url().unwrap();
        Self {
            url: url.to_owned(),
            tls: Settings::default(),
            authorization: None,
        }
    }

    fn call(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let mut request = axum::http::Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url));
        if let Some(value) = &self.authorization {
            request = request.header("Authorization", value);
        }
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        let request = request
            .header("Content-Type", "application/json")
            .body(body)
            .unwrap();
        let agent = https_agent(&self.tls, Duration::from_secs(120)).unwrap();
        let request = agent
            .configure_request(request)
            .http_status_as_error(false)
            .build();
        let mut response = agent.run(request).unwrap();
        let text = response.body_mut().read_to_string().unwrap();
        (
            response.status().as_u16(),
            serde_json::from_str(&text).unwrap(),
        )
    }

    fn get(&self, path: &str) -> (u16, Value) {
        self.call("GET", path, &Value::Null)
    }

    fn register(&self, subject: &str, title: &str) -> (u16, Value) {
        let body = json!({"schemaType": "JSON", "schema": schema(title)});
        self.call("POST", &format!("/subjects/{subject}/versions"), &body)
    }

    /// Registers a schema, and repeats that after a timeout, which a busy machine may cause.
    fn registered(&self, subject: &str, title: &str) -> Value {
        let answers = (0..8).map(|_| self.register(subject, title));
        let (status, body) = answers
            .into_iter()
            .find(|it| it.1["error_code"] != 50002)
            .unwrap();
        assert_eq!(status, 200, "{body}");
        body
    }
}

/// Schemas with different titles are different, and compatible.
fn schema(title: &str) -> String {
    json!({"title": title, "type": "string"}).to_string()
}

fn admin(cluster: &EmbeddedCluster) -> Admin {
    Admin::new(ClientConfig::new(cluster.bootstrap_servers()).unwrap())
}

#[test]
fn nothing_is_created_before_the_first_write() {
    let cluster = Broker::builder().schema_registry().start().unwrap();
    let client = Client::of(&cluster, 1);
    assert_eq!(cluster.schema_registry_url(), Some(&*client.url));
    let has_topic = || {
        block_on(async { admin(&cluster).list_topics().await.unwrap() })
            .iter()
            .any(|it| it.name == "_schemas")
    };

    assert_eq!(client.get("/subjects"), (200, json!([])));
    assert_eq!(client.get("/schemas/ids/1").1["error_code"], 40403);
    assert!(!has_topic());
    assert_eq!(client.registered("a", "x")["id"], 1);
    assert!(has_topic());
}

#[test]
fn concurrent_registrations_on_all_nodes_get_their_own_ids_and_versions() {
    let mut cluster = Broker::builder()
        .nodes(3)
        .schema_registry()
        .start()
        .unwrap();
    let (mut ids, mut versions) = (BTreeMap::new(), BTreeMap::new());
    for (round, nodes) in [&[1, 2, 3][..], &[2, 3]].into_iter().enumerate() {
        let clients = nodes.iter().map(|node| (node, Client::of(&cluster, *node)));
        let writers = clients.map(|(node, client)| {
            let titles: Vec<_> = (0..8)
                .map(|index| format!("{round} {node} {index}"))
                .collect();
            thread::spawn(move || {
                Vec::from_iter(
                    titles
                        .into_iter()
                        .map(|it| (client.registered("shared", &it), it)),
                )
            })
        });
        for (answer, title) in Vec::from_iter(writers)
            .into_iter()
            .flat_map(|it| it.join().unwrap())
        {
            assert_eq!(
                ids.insert(answer["id"].as_i64().unwrap(), title.clone()),
                None
            );
            assert_eq!(
                versions.insert(answer["version"].as_i64().unwrap(), title),
                None
            );
        }
        match round {
            0 => cluster.stop_node(1).unwrap(),
            _ => cluster.start_node(1).unwrap(),
        }
    }
    for client in [1, 2, 3].map(|node| Client::of(&cluster, node)) {
        for (id, title) in &ids {
            assert_eq!(
                client.get(&format!("/schemas/ids/{id}")).1["schema"],
                schema(title)
            );
        }
    }
}

#[test]
fn a_taken_port_fails_the_start_only_if_the_registry_is_required() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let start = |settings: &[(&str, &str)], default: Option<&str>| {
        let (directory, mut defaults) = (TempDir::new().unwrap(), AdminDefaults::default());
        defaults.registry_address = default.map(|it| it.parse().unwrap());
        let broker = Broker::start_with(
            Arc::new(OsFileSystem),
            options(directory.path(), settings),
            &defaults,
            || false,
        );
        let broker = broker.map_err(|error| error.to_string())?;
        let is_served = broker.schema_registry_url().is_some();
        broker.stop().unwrap();
        Ok::<_, String>(is_served)
    };
    let setting = ("ottla.schema.registry.listener", &*address);
    assert_eq!(start(&[], Some("127.0.0.1:0")), Ok(true));
    assert_eq!(start(&[], Some(&address)), Ok(false));
    assert_eq!(
        start(
            &[setting, ("ottla.schema.registry.required", "false")],
            None
        ),
        Ok(false)
    );
    assert!(start(&[setting], None).is_err_and(|it| it.starts_with(setting.0)));
}
