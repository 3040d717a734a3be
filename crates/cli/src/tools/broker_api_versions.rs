//! `kafka-broker-api-versions`: lists the API versions that brokers support.

use std::{ffi::OsString, sync::Arc};

use ottla_client::{Admin, BrokerNode, ClientError, Cluster, Connection, Connector};
use ottla_config::Properties;
use ottla_protocol::ApiKey;
use serde_json::{Value, json};

use crate::{
    args::{
        options::{HELP, OUTPUT, Opt, Parsed, Usage, VERSION, text},
        syntax::Syntax,
    },
    io::{Io, lossy},
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    properties::{self, Number, Typed},
    shared::runtime,
};

const USAGE: Usage = Usage {
    purpose: "This tool helps to retrieve broker version information.",
    options: OPTIONS,
};

const OPTIONS: &[Opt] = &[
    text(
        "command-config",
        "command config property file",
        "A property file containing configs to be passed to Admin Client.",
    ),
    text(
        "bootstrap-server",
        "server(s) to use for bootstrapping",
        "REQUIRED: The server to connect to.",
    ),
    OUTPUT,
    HELP,
    VERSION,
];

/// APIs that only controllers offer; the others of the protocol are listed for every broker.
const CONTROLLER_ONLY: [ApiKey; 13] = [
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
    ApiKey(93),
];

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
#[must_use]
pub fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return report::trace(&io, &error.into()),
    };
    if let Some(code) = USAGE.answer(&parsed, &io.out, &io.err) {
        return code;
    }
    if let Err(code) = USAGE.require(&parsed, &["bootstrap-server"], &io.err) {
        return code;
    }
    runtime::run(&io, async {
        match print(&parsed, &io).await {
            Ok(()) => 0,
            Err(exception) => report::trace(&io, &exception),
        }
    })
}

async fn print(parsed: &Parsed, io: &Io) -> Result<(), Exception> {
    let format = Format::parse(parsed.value("output")?)?;
    let bootstrap = parsed.value("bootstrap-server")?.unwrap_or_default();
    let mut properties = match parsed.value("command-config")? {
        Some(path) => properties::load(path)?,
        None => Properties::default(),
    };
    // As in Apache Kafka's tool, a negative timeout is allowed, and ends every request at once.
    let timeout = "request.timeout.ms";
    let number = Typed(&properties).number(timeout, Number::Int, i32::MIN.into())?;
    let is_hopeless = number.is_some_and(i64::is_negative);
    if is_hopeless {
        properties.set(timeout, "0");
    }
    let config = properties::admin_config(
        &properties,
        bootstrap,
        "LegacyAdminClient",
        "admin-1",
        &io.err,
    )?;
    let nodes: Vec<_> = config
        .config
        .bootstrap
        .iter()
        .zip(1..)
        .map(|((host, port), id): (_, i32)| node(host, i32::from(*port), -id, None))
        .collect();
    let unreachable = || {
        Exception::new(
            "java.lang.RuntimeException",
            format!("Request METADATA failed on brokers [{}]", nodes.join(", ")),
        )
    };
    if is_hopeless {
        return Err(unreachable());
    }
    let brokers = connect_to_all(config).await.map_err(|error| match error {
        ClientError::Disconnected | ClientError::Timeout(_) => unreachable(),
        error => error.into(),
    })?;
    if format == Format::Json {
        output::json(&io.out, &brokers.iter().map(document).collect());
        return Ok(());
    }
    let mut text = String::new();
    for (broker, connection) in brokers {
        match connection {
            Ok(connection) => describe(&mut text, &broker, &connection),
            Err(error) => text.push_str(&format!(
                "{} -> ERROR: {}\n",
                name(&broker),
                Exception::from(error)
            )),
        }
    }
    io.out.text(text);
    Ok(())
}

/// A broker with the connection to it.
type Reached = (BrokerNode, Result<Arc<Connection>, ClientError>);

fn document((broker, connection): &Reached) -> Value {
    let apis = connection.as_ref().ok().map(|connection| {
        let apis = connection.versions().map(|range| {
            json!({
                "apiKey": range.api.0,
                "name": ApiKey::ALL.contains(&range.api).then(|| range.api.name()),
                "minVersion": range.min,
                "maxVersion": range.max,
                "usableVersion": connection.version_of(range.api).ok(),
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

fn node(host: &str, port: i32, id: i32, rack: Option<&str>) -> String {
    let rack = rack.unwrap_or("null");
    format!("{host}:{port} (id: {id} rack: {rack} isFenced: false)")
}

async fn connect_to_all(config: Connector) -> Result<Vec<Reached>, ClientError> {
    let admin = Admin::new(config);
    reach_any(admin.cluster()).await?;
    let mut reached = Vec::new();
    for broker in admin.brokers().await? {
        let connection = admin.cluster().node(broker.id).await;
        reached.push((broker, connection));
    }
    Ok(reached)
}

/// Tries each address once. Without an answer the tool fails at once, without retries.
async fn reach_any(cluster: &Cluster) -> Result<(), ClientError> {
    let mut last = ClientError::Disconnected;
    for (id, _) in (1..).zip(&cluster.config().bootstrap) {
        let id: i32 = id;
        match cluster.node(-id).await {
            Ok(_) => return Ok(()),
            Err(error) => last = error,
        }
    }
    Err(last)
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
        let usable = match connection.version_of(api) {
            Ok(version) => format!("usable: {version}"),
            Err(_) => "unusable: node too new".to_owned(),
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
