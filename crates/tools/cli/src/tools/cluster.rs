//! `kafka-cluster`: prints the cluster id, lists the nodes and their API versions, and unregisters nodes.

use std::ffi::OsString;

use ottla_client::{Admin, BrokerNode, ClientError, ErrorCode};
use serde_json::json;

use crate::{
    args::{
        argparse::{Argument, Command, Group, Matches, OUTPUT, Program, Type, flag, option},
        syntax::Syntax,
    },
    io::{Io, Sink, lossy},
    java::{exception::Exception, java_map::JavaMap},
    print::output::{self, Format},
    shared::{admin_tool, api_versions, connect, runtime, tool_error::ToolError},
};

const BOOTSTRAP: Group = Group::exclusive().required();
const SERVER: Argument = option(
    "--bootstrap-server",
    "A list of host/port pairs to use for establishing the connection to the Kafka cluster.",
)
.short("-b")
.group(BOOTSTRAP);
const CONTROLLER: Argument = option(
    "--bootstrap-controller",
    "A list of host/port pairs to use for establishing the connection to the KRaft controllers.",
)
.short("-C")
.group(BOOTSTRAP);
const OLD_CONFIG: Argument = option(
    "--config",
    "(DEPRECATED) A property file containing configurations for the Admin client. This option will be removed in a future version. Use --command-config instead.",
);
const CONFIG: Argument = option(
    "--command-config",
    "Config properties file for the Admin client.",
)
.short("-c");
const ID: Argument = option("--id", "The ID of the broker to unregister.")
    .short("-i")
    .of(Type::Integer)
    .required();
const CONTROLLER_ID: Argument = option("--id", "The ID of the controller to unregister.")
    .short("-i")
    .of(Type::Integer)
    .required();
const FENCED: Argument = flag(
    "--include-fenced-brokers",
    "Whether to include fenced brokers when listing broker endpoints",
);

const PROGRAM: Program = Program::new("kafka-cluster", "The Kafka cluster tool.")
    .help_exit_code(1)
    .arguments(&[OUTPUT])
    .commands(&[
        Command::new(
            "cluster-id",
            "Get information about the ID of a cluster.",
            &[SERVER, CONTROLLER, OLD_CONFIG, CONFIG],
        ),
        Command::new(
            "unregister",
            "Unregister a broker.",
            &[SERVER, CONTROLLER, OLD_CONFIG, CONFIG, ID],
        ),
        Command::new(
            "unregister-controller",
            "Unregister a controller.",
            &[SERVER, CONTROLLER, OLD_CONFIG, CONFIG, CONTROLLER_ID],
        ),
        Command::new(
            "list-endpoints",
            "List endpoints",
            &[SERVER, CONTROLLER, OLD_CONFIG, CONFIG, FENCED],
        ),
        Command::new(
            "api-versions",
            "Get information about the api versions of the brokers or controllers.",
            &[SERVER, CONTROLLER, OLD_CONFIG, CONFIG],
        ),
    ]);

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let result = execute(&matches, &io).await;
        result.map_or_else(|error| error.report_trace(&io), |()| 0)
    })
}

async fn execute(matches: &Matches, io: &Io) -> Result<(), ToolError> {
    let format = admin_tool::format(matches, &["cluster-id", "list-endpoints", "api-versions"])?;
    let notices = match format {
        Format::Text => &io.out,
        Format::Json => &io.err,
    };
    let properties = connect::properties_of(config_file(matches, notices)?, &io.err)?;
    let admin = connect::admin(admin_tool::bootstrap(matches)?, &properties, &io.err)?;
    match (matches.command, matches.integer("--id")) {
        ("unregister", Some(id)) => unregister(&admin, id, &io.out).await,
        ("unregister-controller", Some(id)) => unregister_controller(&admin, id, &io.out).await,
        ("api-versions", _) => {
            let nodes = admin.describe_cluster(false).await?.nodes;
            api_versions::print(&api_versions::connect(&admin, nodes).await, format, &io.out);
            Ok(())
        }
        ("cluster-id", _) => cluster_id(&admin, format, &io.out).await,
        _ => list_endpoints(&admin, matches.has(FENCED.name), format, &io.out).await,
    }
}

fn config_file<'a>(matches: &'a Matches, notices: &Sink) -> Result<Option<&'a str>, Exception> {
    match (matches.value("--config"), matches.value("--command-config")) {
        (Some(_), Some(_)) => Err(Exception::new(
            "net.sourceforge.argparse4j.inf.ArgumentParserException",
            "--config and --command-config cannot be specified together.",
        )),
        (Some(file), None) => {
            notices.line("Option --config has been deprecated and will be removed in a future version. Use --command-config instead.");
            Ok(Some(file))
        }
        (None, file) => Ok(file),
    }
}

async fn cluster_id(admin: &Admin, format: Format, out: &Sink) -> Result<(), ToolError> {
    match (format, admin.describe_cluster(false).await?.id) {
        (Format::Json, id) => output::json(out, &json!({ "clusterId": id })),
        (Format::Text, Some(id)) => out.line(format_args!("Cluster ID: {id}")),
        (Format::Text, None) => {
            out.line("No cluster ID found. The Kafka version is probably too old.");
            out.note_failure();
        }
    }
    Ok(())
}

async fn unregister(admin: &Admin, id: i32, out: &Sink) -> Result<(), ToolError> {
    match admin.unregister_broker(id).await {
        Ok(()) => out.line(format_args!("Broker {id} is no longer registered.")),
        Err(error) if is_unsupported(&error) && !out.is_plain() => {
            out.line("The target cluster does not support the broker unregistration API.");
        }
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

async fn unregister_controller(admin: &Admin, id: i32, out: &Sink) -> Result<(), ToolError> {
    let outcome = admin.unregister_controller(id).await;
    if outcome.as_ref().is_err_and(is_unsupported) && !out.is_plain() {
        out.line("The target cluster does not support the controller unregistration API.");
    }
    outcome?;
    out.line(format_args!("Controller {id} is no longer registered."));
    Ok(())
}

async fn list_endpoints(
    admin: &Admin,
    include_fenced: bool,
    format: Format,
    out: &Sink,
) -> Result<(), ToolError> {
    let are_controllers = admin.cluster().is_for_controllers();
    if include_fenced && are_controllers {
        let text =
            "The option --include-fenced-brokers is only supported with --bootstrap-server option";
        return Err(Exception::illegal_argument(text).into());
    }
    let nodes = match admin.describe_cluster(include_fenced).await {
        Ok(description) => description.nodes,
        Err(error) if is_unsupported(&error) && format == Format::Text && !out.is_plain() => {
            out.line(error);
            return Ok(());
        }
        Err(error) => return Err(error.into()),
    };
    let kind = if are_controllers {
        "controller"
    } else {
        "broker"
    };
    if format == Format::Text {
        out.text(table(&nodes, kind, !are_controllers));
        return Ok(());
    }
    let endpoints = nodes.iter().map(|node| {
        json!({
            "id": node.id,
            "host": node.host,
            "port": node.port,
            "rack": node.rack,
            "fenced": (!are_controllers).then_some(node.is_fenced),
            "endpointType": kind,
        })
    });
    output::json(out, &json!({ "endpoints": endpoints.collect::<Vec<_>>() }));
    Ok(())
}

fn table(nodes: &[BrokerNode], kind: &str, has_state: bool) -> String {
    let hosts = nodes.iter().map(|node| node.host.chars().count());
    let host_width = hosts.max().unwrap_or(100);
    let racks = nodes.iter().filter_map(|node| node.rack.as_deref());
    let rack_width = racks.map(|rack| rack.chars().count()).max().unwrap_or(10);
    let row = |[id, host, port, rack, state, kind]: [&str; 6]| {
        let state = if has_state {
            format!("{state:10} ")
        } else {
            String::new()
        };
        format!("{id:10} {host:host_width$} {port:10} {rack:rack_width$} {state}{kind:15}\n")
    };
    let mut ordered = JavaMap::with_capacity(16);
    nodes.iter().for_each(|node| ordered.put(node.id, node));
    let mut table = row(["ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE"]);
    for node in ordered.into_keys() {
        let (id, port) = (node.id.to_string(), node.port.to_string());
        let rack = node.rack.as_deref().unwrap_or("null");
        let state = if node.is_fenced { "fenced" } else { "unfenced" };
        table.push_str(&row([&id, &node.host, &port, rack, state, kind]));
    }
    table
}

/// Whether Apache's client raises an `UnsupportedVersionException`, after which its tool exits with 0.
fn is_unsupported(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::UnsupportedApi(_) | ClientError::Encode(_)
    ) || error.code() == Some(ErrorCode::UNSUPPORTED_VERSION)
}
