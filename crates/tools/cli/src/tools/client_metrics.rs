//! `kafka-client-metrics`: manages the subscriptions to client metrics (KIP-714).

use std::ffi::OsString;

use ottla_client::{Admin, AlterConfig, ConfigEntry, ConfigResource};
use ottla_types::java::sort_like_hash_map;
use serde_json::{Map, Value, json};

use crate::{
    args::{
        options::{HELP, OUTPUT, Parsed, Usage, VERSION, flag, text},
        slips::check_entries,
        syntax::Syntax,
    },
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::{
        log::{Level, log},
        output::{self, Format},
        report,
    },
    shared::{connect, random::random_uuid, runtime},
};

const LOGGER: &str = "org.apache.kafka.tools.ClientMetricsCommand";
const KIND: i8 = ConfigResource::CLIENT_METRICS;

const USAGE: Usage = Usage {
    purpose: "This tool helps to manipulate and describe client metrics configurations.",
    options: &[
        flag(
            "alter",
            "Alter the configuration for the client metrics resource.",
        ),
        text(
            "bootstrap-server",
            "server to connect to",
            "REQUIRED: The Kafka server to connect to.",
        ),
        text(
            "command-config",
            "command config property file",
            "Property file containing configs to be passed to Admin Client.",
        ),
        flag(
            "delete",
            "Delete the configuration for the client metrics resource.",
        ),
        flag(
            "describe",
            "List configurations for the client metrics resource.",
        ),
        flag("generate-name", "Generate a UUID to use as the name."),
        text(
            "interval",
            "push interval",
            "The metrics push interval in milliseconds.\nLeave empty to reset the interval.",
        ),
        flag("list", "List the client metrics resources."),
        text(
            "match",
            "k1=v1,k2=v2",
            "Matching selector 'k1=v1,k2=v2'. The following is a list of valid selector names: \n\tclient_id\n\tclient_instance_id\n\tclient_software_name\n\tclient_software_version\n\tclient_source_address\n\tclient_source_port",
        ),
        text(
            "metrics",
            "m1,m2",
            "Telemetry metric name prefixes 'm1,m2'.",
        ),
        text(
            "name",
            "name",
            "Name of client metrics configuration resource.",
        ),
        OUTPUT,
        HELP,
        VERSION,
    ],
};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return USAGE.refuse(&io.err, error),
    };
    if let Err(code) = check_action(&parsed, &io) {
        return code;
    }
    if let Err(exception) = check_values(&parsed, &io) {
        return report::trace(&io, &exception);
    }
    runtime::run(&io, async {
        let Err(exception) = execute(&parsed, &io).await else {
            return 0;
        };
        report::failure(&io, &exception, || {
            let message = exception.text();
            io.out.line(format_args!(
                "Error while executing client metrics command : {message}"
            ));
            log(&io.err, Level::Error, format_args!("{exception}\n"), LOGGER);
            1
        })
    })
}

fn check_action(parsed: &Parsed, io: &Io) -> Result<(), i32> {
    if let Some(code) = USAGE.answer(parsed, &io.out, &io.err) {
        return Err(code);
    }
    if parsed.count(&["alter", "delete", "describe", "list"]) != 1 {
        let message =
            "Command must include exactly one action: --alter, --delete, --describe or --list.";
        return Err(USAGE.refuse(&io.err, message));
    }
    if !parsed.has("bootstrap-server") {
        let missing = Exception::illegal_argument("--bootstrap-server must be specified.");
        return Err(report::trace(io, &missing));
    }
    let others = ["name", "generate-name", "interval", "match", "metrics"];
    USAGE.exclude(parsed, "delete", &others[1..], &io.err)?;
    USAGE.exclude(parsed, "describe", &others[1..], &io.err)?;
    USAGE.exclude(parsed, "list", &others, &io.err)
}

fn check_values(parsed: &Parsed, io: &Io) -> Result<(), Exception> {
    let selectors = parsed.separated("match").into_iter();
    let selectors = selectors.filter_map(|it| it.split_once('='));
    check_entries(
        "--match",
        selectors.map(|(key, pattern)| (key.trim(), pattern)),
    )?;
    let interval = parsed.value("interval")?.unwrap_or_default();
    let message = if parsed.has("alter") && parsed.has("name") == parsed.has("generate-name") {
        "One of --name or --generate-name must be specified with --alter."
    } else if !interval.is_empty() && interval.parse::<i32>().is_err() {
        "Invalid interval value. Enter an integer, or leave empty to reset."
    } else if parsed.has("delete") && !parsed.has("name") {
        "A client metrics resource name must be specified with --delete."
    } else {
        return connect::properties_of(parsed.value("command-config")?, &io.err).map(drop);
    };
    Err(Exception::illegal_argument(message))
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<(), Exception> {
    let format = Format::parse(parsed.value("output")?)?;
    let admin = connect::admin_of(parsed, &io.err)?;
    let name = parsed.value("name")?;
    if parsed.has("describe") {
        return describe(&admin, name, format, &io.out).await;
    }
    if parsed.has("list") {
        let names = admin.list_config_resources(KIND).await?;
        match format {
            Format::Text => io.out.line(names.join("\n")),
            Format::Json => output::json(&io.out, &names.into()),
        }
        return Ok(());
    }
    format.require_text("--list and --describe")?;
    let name = match name {
        Some(name) => name.to_owned(),
        None => random_uuid()?.to_string(),
    };
    let (verb, changes) = if parsed.has("alter") {
        ("Altered", changes(parsed))
    } else {
        let entries = entries_of(&admin, &name).await?.into_iter();
        (
            "Deleted",
            entries.map(|it| AlterConfig::delete(it.name)).collect(),
        )
    };
    admin
        .alter_configs(&ConfigResource::new(KIND, &name), &changes)
        .await?;
    io.out
        .line(format_args!("{verb} client metrics config for {name}."));
    Ok(())
}

/// An empty value removes its key.
fn changes(parsed: &Parsed) -> Vec<AlterConfig> {
    let keys = [
        ("interval", "interval.ms"),
        ("metrics", "metrics"),
        ("match", "match"),
    ];
    let given = keys.into_iter().filter(|(option, _)| parsed.has(option));
    let change = |(option, key)| match parsed.separated(option).join(",") {
        value if value.is_empty() => AlterConfig::delete(key),
        value => AlterConfig::set(key, value),
    };
    given.map(change).collect()
}

async fn describe(
    admin: &Admin,
    name: Option<&str>,
    format: Format,
    out: &Sink,
) -> Result<(), Exception> {
    let mut names = admin.list_config_resources(KIND).await?;
    if let Some(name) = name {
        names.retain(|it| it == name);
        if names.is_empty() {
            let message = format!(
                "The client metric resource {name} doesn't exist and doesn't have dynamic config."
            );
            if format == Format::Json || out.is_ottla() {
                return Err(Exception::illegal_argument(message));
            }
            out.line(message);
        }
    }
    let mut documents = Vec::new();
    for name in names {
        let entries = entries_of(admin, &name).await?.into_iter();
        if format == Format::Json {
            let configs: Map<_, _> = entries.map(|it| (it.name, json!(it.value))).collect();
            documents.push(json!({"name": name, "configs": configs}));
            continue;
        }
        out.line(format_args!("Client metrics configs for {name} are:"));
        for ConfigEntry { name, value, .. } in entries {
            out.line(format_args!(
                "  {name}={}",
                value.as_deref().unwrap_or("null")
            ));
        }
    }
    if format == Format::Json {
        output::json(out, &Value::Array(documents));
    }
    Ok(())
}

async fn entries_of(admin: &Admin, name: &str) -> Result<Vec<ConfigEntry>, Exception> {
    let described = admin
        .describe_configs(&[ConfigResource::new(KIND, name)])
        .await?;
    let mut entries: Vec<_> = described
        .into_iter()
        .flat_map(|(_, entries)| entries)
        .collect();
    sort_like_hash_map(&mut entries, |entry| &entry.name);
    Ok(entries)
}
