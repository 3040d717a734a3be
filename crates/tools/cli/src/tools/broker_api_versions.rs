//! `kafka-broker-api-versions`: lists the API versions that brokers support.

use std::ffi::OsString;

use ottla_client::{Admin, ClientError, Cluster, Connector};

use crate::{
    args::{
        options::{HELP, OUTPUT, Opt, Parsed, Usage, VERSION, text},
        syntax::Syntax,
    },
    io::{Io, lossy},
    java::exception::Exception,
    print::{output::Format, report},
    properties::{self, Number, Typed},
    shared::{
        api_versions::{self, Reached, node},
        connect, runtime,
    },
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
    let mut properties = connect::properties_of(parsed.value("command-config")?, &io.err)?;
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
        .no_broker()
    };
    if is_hopeless {
        return Err(unreachable());
    }
    let brokers = connect_to_all(config).await.map_err(|error| match error {
        ClientError::Disconnected | ClientError::Timeout(_) => unreachable(),
        error => error.into(),
    })?;
    api_versions::print(&brokers, format, &io.out);
    Ok(())
}

async fn connect_to_all(config: Connector) -> Result<Vec<Reached>, ClientError> {
    let admin = Admin::new(config);
    reach_any(admin.cluster()).await?;
    Ok(api_versions::connect(&admin, admin.brokers().await?).await)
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
