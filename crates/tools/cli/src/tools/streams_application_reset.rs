//! `kafka-streams-application-reset`: makes a Kafka Streams application process its input again.

mod members;
mod offsets;
mod options;

use std::{cell::OnceCell, ffi::OsString};

use ottla_client::{Admin, admin::groups::is_internal_streams_topic};
use ottla_types::text::Quoted;

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::{exception::Exception, java_map::name_order},
    print::report,
    properties::{Typed, consumer::consumer_config},
    shared::{
        connect::{self, Bootstrap},
        group_tools::session::{executed, is_not_found},
        runtime,
    },
};
use offsets::Application;
use options::USAGE;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return USAGE.refuse(&io.err, error),
    };
    if let Err(code) = check(&parsed, &io) {
        return code;
    }
    runtime::run(&io, async {
        execute(&parsed, &io).await.unwrap_or_else(|exception| {
            report::failure(&io, &exception, || {
                io.err.line(format_args!("ERROR: {exception}\n{exception}"));
                1
            })
        })
    })
}

fn check(parsed: &Parsed, io: &Io) -> Result<(), i32> {
    let mut targets = &[
        "to-offset",
        "to-datetime",
        "by-duration",
        "to-earliest",
        "to-latest",
        "from-file",
        "shift-by",
    ][..];
    if let Some(message) = USAGE.missing(parsed).filter(|_| !parsed.has("version")) {
        return Err(USAGE.refuse(&io.err, message));
    }
    if let Some(code) = USAGE.answer(parsed, &io.out, &io.err) {
        return Err(code);
    }
    while let [target, others @ ..] = targets {
        USAGE.exclude(parsed, target, others, &io.err)?;
        targets = others;
    }
    USAGE.exclude(parsed, "config-file", &["command-config"], &io.err)
}

/// Returns the exit code, which is 1 if a topic does not exist.
async fn execute(parsed: &Parsed, io: &Io) -> Result<i32, Exception> {
    let id = parsed.value("application-id")?.unwrap_or_default();
    if parsed.has("config-file") {
        io.out.line(
            "Option --config-file has been deprecated and will be removed in a future version. \
             Use --command-config instead.",
        );
    }
    let file = parsed
        .value("config-file")?
        .or(parsed.value("command-config")?);
    let properties = connect::properties_of(file, &io.err)?;
    let consumer = consumer_config(Typed(&properties))?;
    let bootstrap = parsed
        .value("bootstrap-server")?
        .unwrap_or("localhost:9092");
    let admin = connect::admin(Bootstrap::Brokers(bootstrap), &properties, &io.err)?;
    let application = Application {
        admin: &admin,
        parsed,
        io,
        id,
        consumer,
        inputs: list(parsed, "input-topics"),
        intermediates: list(parsed, "intermediate-topics"),
        file: OnceCell::new(),
    };
    if io.err.is_ottla() {
        check_names(&application).await?;
    }
    members::stop(&admin, id, parsed, io).await?;
    let topics = existing_topics(&admin).await?;
    if parsed.has("dry-run") {
        io.out.line(
            "----Dry run displays the actions which will be performed when running Streams Reset Tool----",
        );
    }
    let internal = internal_topics(&application, &topics);
    let has_all_topics = application.reset_offsets(&topics).await?;
    delete_internal_topics(&admin, internal, parsed, io).await?;
    Ok(i32::from(!has_all_topics))
}

async fn existing_topics(admin: &Admin) -> Result<Vec<String>, Exception> {
    let topics = admin.list_topics().await.map_err(executed)?.into_iter();
    Ok(name_order(
        topics.filter(|it| !it.is_internal).map(|it| it.name),
    ))
}

/// The application's internal topics among the `existing` ones.
fn internal_topics(application: &Application<'_>, existing: &[String]) -> Vec<String> {
    let is_internal = |topic: &&String| {
        is_internal_streams_topic(application.id, topic)
            && !application.inputs.contains(topic)
            && !application.intermediates.contains(topic)
    };
    existing.iter().filter(is_internal).cloned().collect()
}

/// Refuses a topic, an application or an offset that does not exist, before the tool changes anything.
async fn check_names(application: &Application<'_>) -> Result<(), Exception> {
    let Application {
        admin, parsed, id, ..
    } = *application;
    let existing = existing_topics(admin).await?;
    let mut named = application.inputs.iter().chain(&application.intermediates);
    if let Some(topic) = named.find(|topic| !existing.contains(topic)) {
        return Err(Exception::kafka(format!(
            "The topic {} does not exist, or you may not describe it. Nothing was reset.",
            Quoted(topic)
        )));
    }
    let internal = internal_topics(application, &existing);
    specified_topics(parsed, &internal)?;
    if internal.is_empty() && !parsed.has("new-group") && !has_offsets(admin, id).await? {
        return Err(Exception::kafka(format!(
            "The application {} has neither offsets nor internal topics. Check --application-id. To create its group, add --new-group.",
            Quoted(id)
        )));
    }
    application.check_offsets().await
}

async fn has_offsets(admin: &Admin, id: &str) -> Result<bool, Exception> {
    match admin.group_offsets(&[id.to_owned()]).await.remove(id) {
        Some(Ok(offsets)) => Ok(!offsets.is_empty()),
        Some(Err(error)) if !is_not_found(&error) => Err(error.into()),
        _ => Ok(false),
    }
}

/// The topics of `--internal-topics`, which must be among the `inferred` ones.
fn specified_topics(parsed: &Parsed, inferred: &[String]) -> Result<Vec<String>, Exception> {
    let specified = list(parsed, "internal-topics");
    if !specified.iter().all(|topic| inferred.contains(topic)) {
        return Err(Exception::illegal_argument(
            "Invalid topic specified in the --internal-topics option. Ensure that the topics specified are all \
             internal topics. Do a dry run without the --internal-topics option to see the list of all internal \
             topics that can be deleted.",
        ));
    }
    Ok(specified)
}

/// The items of all values of a list option.
fn list(parsed: &Parsed, option: &str) -> Vec<String> {
    let items = parsed
        .values(option)
        .into_iter()
        .flat_map(|it| it.split(','));
    items
        .filter(|it| !it.is_empty())
        .map(str::to_owned)
        .collect()
}

async fn delete_internal_topics(
    admin: &Admin,
    inferred: Vec<String>,
    parsed: &Parsed,
    io: &Io,
) -> Result<(), Exception> {
    let specified = specified_topics(parsed, &inferred)?;
    let (how, topics) = if specified.is_empty() {
        ("inferred", inferred)
    } else {
        ("specified", specified)
    };
    let names = topics.join(", ");
    (io.out).line(format_args!("Deleting {how} internal topics [{names}]"));
    if !parsed.has("dry-run") && !topics.is_empty() {
        let results = admin.delete_topics(&name_order(topics)).await;
        let mut has_failed = false;
        for topic in results.map_err(executed)? {
            if let Err(error) = topic.result {
                let (name, error) = (topic.name, report::cause(&io.err, &executed(error)));
                (io.err).line(format_args!("ERROR: deleting topic {name}\n{error}"));
                has_failed = true;
            }
        }
        if has_failed {
            let message = "Encountered an error deleting one or more topics";
            return Err(Exception::new("java.lang.RuntimeException", message));
        }
    }
    io.out.line("Done.");
    Ok(())
}
