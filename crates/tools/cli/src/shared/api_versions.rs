//! The list of each node's API versions, which `broker-api-versions` and `cluster api-versions` print.

use std::sync::Arc;

use ottla_client::{Admin, ApiVersionRange, BrokerNode, ClientError, Connection};
use ottla_protocol::ApiKey;
use serde_json::{Value, json};

use crate::{
    io::Sink,
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
};

/// APIs that only controllers offer; the others of the protocol are listed for every broker.
const CONTROLLER_ONLY: [ApiKey; 12] = [
    ApiKey(52),
    ApiKey(53),
    ApiKey(54),
    ApiKey(56),
    ApiKey(58),
    ApiKey(59),
    ApiKey(62),
    ApiKey(63),
    ApiKey(67),
    ApiKey(70),
    ApiKey(73),
    ApiKey(82),
];

/// Connects to each of the nodes.
pub(crate) async fn connect(admin: &Admin, nodes: Vec<BrokerNode>) -> Vec<Reached> {
    let mut reached = Vec::new();
    for node in nodes {
        let connection = admin.cluster().node(node.id).await;
        reached.push((node, connection));
    }
    reached
}

pub(crate) fn print(nodes: &[Reached], format: Format, out: &Sink) {
    if nodes.iter().any(|(_, connection)| connection.is_err()) {
        out.note_failure();
    }
    if format == Format::Json {
        return output::json(out, &nodes.iter().map(document).collect());
    }
    let mut text = String::new();
    for (node, connection) in nodes {
        match connection {
            Ok(connection) => describe(&mut text, node, connection),
            Err(error) => {
                let error = report::cause(out, &Exception::from(error.clone()));
                text.push_str(&format!("{} -> ERROR: {error}\n", name(node)));
            }
        }
    }
    out.text(text);
}

/// The highest of a node's versions that the latest known Kafka release has too.
fn usable(range: ApiVersionRange) -> Option<i16> {
    range.api.highest_common_version(range.min..=range.max)
}

/// A node with the connection to it.
pub(crate) type Reached = (BrokerNode, Result<Arc<Connection>, ClientError>);

fn document((broker, connection): &Reached) -> Value {
    let apis = connection.as_ref().ok().map(|connection| {
        let apis = connection.versions().map(|range| {
            json!({
                "apiKey": range.api.0,
                "name": ApiKey::ALL.contains(&range.api).then(|| range.api.name()),
                "minVersion": range.min,
                "maxVersion": range.max,
                "usableVersion": usable(range),
            })
        });
        apis.collect::<Value>()
    });
    json!({
        "id": broker.id,
        "host": broker.host,
        "port": broker.port,
        "rack": broker.rack,
        "apis": apis,
        "error": connection.as_ref().err().map(ToString::to_string),
    })
}

/// A node as Apache Kafka's tools print it.
pub(crate) fn node(host: &str, port: i32, id: i32, rack: Option<&str>) -> String {
    let rack = rack.unwrap_or("null");
    format!("{host}:{port} (id: {id} rack: {rack} isFenced: false)")
}

fn name(broker: &BrokerNode) -> String {
    node(&broker.host, broker.port, broker.id, broker.rack.as_deref())
}

fn describe(text: &mut String, broker: &BrokerNode, connection: &Connection) {
    let mut lines: Vec<String> = Vec::new();
    let mut known: Vec<ApiKey> = ApiKey::ALL.to_vec();
    known.sort_unstable();
    for api in known {
        let told = connection.versions().find(|range| range.api == api);
        let Some(range) = told else {
            if !CONTROLLER_ONLY.contains(&api) {
                lines.push(format!("\t{}({}): UNSUPPORTED", api.name(), api.0));
            }
            continue;
        };
        let usable = match usable(range) {
            Some(version) => format!("usable: {version}"),
            None => "unusable: node too new".to_owned(),
        };
        let versions = span(range.min, range.max);
        lines.push(format!(
            "\t{}({}): {versions} [{usable}]",
            api.name(),
            api.0
        ));
    }
    for range in connection.versions() {
        if !ApiKey::ALL.contains(&range.api) {
            let versions = span(range.min, range.max);
            lines.push(format!("\tUNKNOWN({}): {versions}", range.api.0));
        }
    }
    text.push_str(&format!(
        "{} -> (\n{}\n)\n",
        name(broker),
        lines.join(",\n")
    ));
}

fn span(min: i16, max: i16) -> String {
    if min == max {
        min.to_string()
    } else {
        format!("{min} to {max}")
    }
}
