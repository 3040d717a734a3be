//! `ottla clients`: the clients that are connected to the brokers.

mod fit;

use std::{cmp::Reverse, collections::BTreeMap, ffi::OsString};

use clap::{CommandFactory as _, Parser, ValueEnum};
use ottla_operations::clients::{Client, Connection, Filter, Flow, Listing, Version};
use ottla_types::text::{Escaped, abridged, duration, joined, size};
use ratatui::crossterm::terminal;
use serde_json::{Value, json};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::{Io, Sink},
    java::exception::Exception,
    print::{
        columns,
        output::{self, Format},
        report,
    },
    shared::{connect, runtime},
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// The exit code if a broker has not answered.
const INCOMPLETE: i32 = 3;

/// List the clients that are connected to the brokers
///
/// A row stands for all connections with the same user, address, client id, library and listener. Rates cover the last 10
/// to 20 seconds. It needs Describe on the cluster, and names only the topics and groups that you may describe.
///
/// Exit codes: 0 listed, 3 a broker did not answer, 1 failed, 2 wrong arguments.
#[derive(Debug, Parser)]
#[command(name = "clients", bin_name = "ottla clients", after_help = EXAMPLES)]
struct Arguments {
    /// Only the clients that write or read this topic
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Only the clients of this group
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    /// Only the clients of this user
    #[arg(long, value_name = "USER")]
    user: Option<String>,
    /// Only the clients with this client id
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Only the clients whose library contains this text, such as java, rdkafka or unknown
    #[arg(long, value_name = "TEXT")]
    library: Option<String>,
    /// Only the clients with a lower version of that library
    #[arg(long, value_name = "VERSION", requires = "library", value_parser = version)]
    older_than: Option<Version>,
    /// Include the connections of brokers and of Ottla's services
    #[arg(long)]
    all: bool,
    /// The order of the clients
    #[arg(long, value_enum, value_name = "ORDER", default_value_t)]
    sort: Order,
    /// Show each client's topics and connections
    #[arg(long)]
    details: bool,
    /// The format of the list
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    output: Format,
    #[command(flatten)]
    connection: connect::Connection,
}

const EXAMPLES: &str = "Examples:
  ottla clients --topic orders                     Who uses this topic?
  ottla clients --sort requests                    Who causes the load?
  ottla clients --library java --older-than 3.0    Who runs an old library?";

#[derive(Clone, Copy, Debug, Default, ValueEnum)]
enum Order {
    #[default]
    Bytes,
    Requests,
    Connections,
    Library,
    User,
}

fn version(text: &str) -> Result<Version, &'static str> {
    Version::parse(text).ok_or("a version begins with a number, as in 3.9")
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments: Arguments = match parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let listed = list(arguments, &io).await;
        listed.unwrap_or_else(|exception| report::plain(&io, &exception))
    })
}

async fn list(arguments: Arguments, io: &Io) -> Result<i32, Exception> {
    let admin = arguments.connection.admin(&io.err)?;
    let listed = Listing::load(&admin).await;
    let Listing {
        mut clients,
        unanswered,
    } = listed.map_err(report::own_words)?;
    let filter = Filter {
        topic: arguments.topic,
        group: arguments.group,
        user: arguments.user,
        client_id: arguments.client_id,
        library: arguments.library,
        older_than: arguments.older_than,
        has_internal: arguments.all,
    };
    if let Some(topic) = &filter.topic
        && admin
            .list_topics()
            .await?
            .iter()
            .all(|it| it.name != *topic)
    {
        let text = format!(
            "The topic {} does not exist, or you may not describe it.",
            Escaped(topic)
        );
        return Err(Exception::illegal_argument(text));
    }
    clients.retain(|it| filter.accepts(it));
    sort(&mut clients, arguments.sort);
    match arguments.output {
        Format::Json => {
            let clients = Value::from_iter(clients.iter().map(document));
            output::json(
                &io.out,
                &json!({"clients": clients, "unanswered": unanswered}),
            );
        }
        Format::Text if clients.is_empty() => io
            .err
            .line("No such client is connected to the brokers that answered."),
        Format::Text if arguments.details => {
            clients.iter().for_each(|it| print_details(&io.out, it))
        }
        Format::Text => print_list(&io.out, &clients),
    }
    for broker in &unanswered {
        io.err.line(format_args!(
            "warning: Some clients may be missing. {}",
            Escaped(broker)
        ));
    }
    Ok(if unanswered.is_empty() { 0 } else { INCOMPLETE })
}

/// Equal clients keep the order of their traffic.
fn sort(clients: &mut [Client], order: Order) {
    match order {
        Order::Bytes => {}
        Order::Requests => clients.sort_by_key(|it| Reverse(it.load().1)),
        Order::Connections => clients.sort_by_key(|it| Reverse(it.connections.len())),
        Order::Library => clients.sort_by_cached_key(|it| {
            (
                it.identity.library.clone(),
                Version::parse(&it.identity.version),
            )
        }),
        Order::User => clients.sort_by(|a, b| a.identity.cmp(&b.identity)),
    }
}

fn byte_rate(bytes: u64) -> String {
    match bytes {
        0 => String::new(),
        _ => format!("{}/s", size(bytes)),
    }
}

fn print_list(out: &Sink, clients: &[Client]) {
    let most = if out.is_terminal() { 2 } else { usize::MAX };
    let rows = clients.iter().map(|client| {
        let own = &client.identity;
        let topics = |flows: &BTreeMap<String, Flow>| {
            let more = if client.has_more_topics && !flows.is_empty() {
                " and others"
            } else {
                ""
            };
            abridged(flows.keys(), most) + more
        };
        [
            own.short_user().to_owned(),
            own.address.clone(),
            own.client_id.clone(),
            own.software(),
            own.listener.clone(),
            joined(&client.groups),
            topics(&client.writes),
            topics(&client.reads),
            byte_rate(client.bytes_in),
            byte_rate(client.bytes_out),
            format!("{:.1}", client.requests_per_second()),
            client.connections.len().to_string(),
        ]
    });
    let headers = [
        "USER",
        "ADDRESS",
        "CLIENT-ID",
        "LIBRARY",
        "LISTENER",
        "GROUP",
        "WRITES",
        "READS",
        "IN",
        "OUT",
        "REQ/S",
        "CONNS",
    ];
    let rows = Vec::from_iter(rows.map(|row| row.map(or_dash)));
    if !out.is_terminal() {
        return out.text(columns::aligned(&headers, rows));
    }
    // A terminal without a size reports 0 columns.
    let size = terminal::size().ok().filter(|it| it.0 > 0);
    let space = size.map_or(usize::MAX, |it| it.0.into());
    out.text(fit::table(&headers, &rows, space));
}

fn print_details(out: &Sink, client: &Client) {
    let own = &client.identity;
    let (software, listener) = (own.software(), &own.listener);
    out.line(format_args!(
        "Client {own}, with library {}, on listener {}",
        Escaped(software),
        Escaped(listener)
    ));
    if !client.groups.is_empty() {
        out.line(format_args!("Groups: {}", Escaped(joined(&client.groups))));
    }
    let flows = [("writes", &client.writes), ("reads", &client.reads)];
    let topics = Vec::from_iter(flows.into_iter().flat_map(|(verb, flows)| {
        let row = move |it: (&String, &Flow)| {
            [
                it.0.clone(),
                verb.to_owned(),
                byte_rate(it.1.bytes),
                duration(it.1.idle_ms),
            ]
        };
        flows.iter().map(row)
    }));
    if !topics.is_empty() {
        print_table(out, ["TOPIC", "USE", "RATE", "IDLE"], topics);
    }
    if client.has_more_topics {
        out.line("It uses further topics, which the brokers have had no room to record.");
    }
    let version = |it: Option<i16>| it.map(|it| format!("v{it}")).unwrap_or_default();
    let connections = client.connections.iter().map(|(broker, it)| {
        [
            broker.to_string(),
            it.port.to_string(),
            duration(it.age_ms),
            duration(it.idle_ms),
            version(it.produce_version),
            version(it.fetch_version),
        ]
    });
    print_table(
        out,
        ["BROKER", "PORT", "OPEN", "IDLE", "PRODUCE", "FETCH"],
        connections,
    );
    out.line("");
}

fn print_table<const N: usize>(
    out: &Sink,
    headers: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) {
    let rows = rows.into_iter().map(|row| row.map(or_dash));
    out.text(columns::aligned(&headers, rows));
}

fn or_dash(text: String) -> String {
    if text.is_empty() {
        "-".to_owned()
    } else {
        text
    }
}

fn document(client: &Client) -> Value {
    let own = &client.identity;
    let known = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let topics = |flows: &BTreeMap<String, Flow>| {
        Value::from_iter(flows.iter().map(
            |(name, it)| json!({"topic": name, "bytesPerSecond": it.bytes, "idleMs": it.idle_ms}),
        ))
    };
    let connection = |broker: i32, it: &Connection| {
        json!({
            "broker": broker,
            "port": it.port,
            "ageMs": it.age_ms,
            "idleMs": it.idle_ms,
            "produceVersion": it.produce_version,
            "fetchVersion": it.fetch_version,
        })
    };
    json!({
        "user": known(&own.user),
        "address": own.address,
        "clientId": own.client_id,
        "library": known(&own.library),
        "version": known(&own.version),
        "listener": own.listener,
        "internal": own.is_internal,
        "groups": client.groups,
        "writes": topics(&client.writes),
        "reads": topics(&client.reads),
        "moreTopics": client.has_more_topics,
        "bytesInPerSecond": client.bytes_in,
        "bytesOutPerSecond": client.bytes_out,
        "requestsPerSecond": client.requests_per_second(),
        "connections": Value::from_iter(client.connections.iter().map(|it| connection(it.0, &it.1))),
    })
}
