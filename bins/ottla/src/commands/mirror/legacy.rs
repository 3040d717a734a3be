//! `kafka-mirror-maker.sh`, the MirrorMaker that Kafka 4.0 removed. It prints the equivalent file for MirrorMaker 2.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::{ArgGroup, Parser, ValueHint};
use ottla_cli::Io;
use ottla_config::Properties;
use ottla_mirror_maker::{MirrorConfig, ParseOptions};

use crate::environment::Environment;

pub(crate) const NAME: &str = "kafka-mirror-maker";
pub(crate) const SCRIPT: &str = "kafka-mirror-maker.sh";

/// The prefix of the flow's settings.
const FLOW: &str = "source->target.";

/// The name of the provider through which secrets are read from the original files.
const PROVIDER: &str = "original";

/// Print the MirrorMaker 2 file for a command line of the old MirrorMaker
///
/// Nothing is copied: save the output, and run it with `ottla mirror-maker FILE`. Passwords are not printed; the file
/// refers to the original files for them.
#[derive(Debug, Parser)]
#[command(name = NAME, bin_name = SCRIPT, group = ArgGroup::new("topics").required(true))]
pub(crate) struct Arguments {
    /// The consumer's properties, for the source cluster
    #[arg(long = "consumer.config", value_name = "FILE", value_hint = ValueHint::FilePath)]
    consumer: PathBuf,
    /// The producer's properties, for the target cluster
    #[arg(long = "producer.config", value_name = "FILE", value_hint = ValueHint::FilePath)]
    producer: PathBuf,
    /// The topics to copy
    #[arg(
        long,
        visible_alias = "whitelist",
        value_name = "REGEX",
        group = "topics"
    )]
    include: Option<String>,
    /// Copy all topics except these
    #[arg(long, value_name = "REGEX", group = "topics")]
    blacklist: Option<String>,
    /// Has no equivalent: all partitions are copied concurrently
    #[arg(long = "num.streams", value_name = "COUNT")]
    streams: Option<u32>,
    /// The longest time for which positions stay uncommitted
    #[arg(long = "offset.commit.interval.ms", value_name = "MS")]
    commit_interval: Option<u32>,
    /// `false` has no equivalent: records are never skipped
    #[arg(long = "abort.on.send.failure", value_name = "BOOLEAN", ignore_case = true, value_parser = ["true", "false"])]
    abort: Option<String>,
    /// Refused: Java classes cannot be loaded
    #[arg(long = "message.handler", value_name = "CLASS")]
    handler: Option<String>,
    /// The arguments of --message.handler
    #[arg(
        long = "message.handler.args",
        value_name = "TEXT",
        requires = "handler"
    )]
    handler_arguments: Option<String>,
    /// Refused: Java classes cannot be loaded
    #[arg(long = "consumer.rebalance.listener", value_name = "CLASS")]
    listener: Option<String>,
    /// The arguments of --consumer.rebalance.listener
    #[arg(
        long = "rebalance.listener.args",
        value_name = "TEXT",
        requires = "listener"
    )]
    listener_arguments: Option<String>,
    /// The default since Kafka 0.10.1
    #[arg(long = "new.consumer")]
    new_consumer: bool,
}

/// Whether these are arguments of the old MirrorMaker.
pub(crate) fn is_meant(words: &[OsString]) -> bool {
    words
        .iter()
        .any(|it| it.to_string_lossy().starts_with("--consumer.config"))
}

pub(crate) fn run(arguments: &Arguments, io: &Io) -> Result<(), String> {
    for (option, class) in [
        ("--message.handler", &arguments.handler),
        ("--consumer.rebalance.listener", &arguments.listener),
    ] {
        if class.is_some() {
            return Err(format!(
                "{option} has no equivalent: Java classes cannot be loaded"
            ));
        }
    }
    let mut file = Translation::default();
    file.flow(arguments);
    file.client("source", "consumer", &arguments.consumer)?;
    file.client("target", "producer", &arguments.producer)?;
    let text = file.finish();

    let options = ParseOptions {
        environment: Environment::read().into_variables(),
        ..ParseOptions::default()
    };
    let checked = MirrorConfig::parse_with(text.as_bytes(), &options);
    io.out.text(text);
    let config = checked.map_err(|error| {
        format!("the printed file must be edited before it can be used:\n{error}")
    })?;
    for warning in config.warnings() {
        io.err.line(format_args!("warning: {warning}"));
    }
    io.err.line(
        "Nothing is being copied: Kafka 4 has no kafka-mirror-maker.sh. Save the printed file, stop the old \
         MirrorMaker, and run `ottla mirror-maker FILE`.",
    );
    Ok(())
}

/// The file that is being written.
#[derive(Default)]
struct Translation {
    text: String,
    /// The names in `config.providers`.
    providers: Vec<String>,
}

impl Translation {
    fn comment(&mut self, text: &str) {
        self.text.push('\n');
        text.lines()
            .for_each(|line| self.text.extend(["# ", line, "\n"]));
    }

    fn set(&mut self, key: &str, value: &str) {
        let line = Properties::from_pairs([(key, value)]).to_text();
        // Colons in a value need no escape, and addresses are easier to read without.
        let (key, value) =
            line.split_at(line.len() - Properties::from_pairs([("", value)]).to_text().len());
        self.text.extend([key, &value.replace("\\:", ":")]);
    }

    fn flow(&mut self, arguments: &Arguments) {
        // The old MirrorMaker removed quotes around the expression, and spaces within it.
        let pattern = |text: &str| text.replace(' ', "").trim_matches(['"', '\'']).to_owned();
        self.text.push_str(
            "# The equivalent of a kafka-mirror-maker.sh command, for `ottla mirror-maker`.\n",
        );
        self.set("clusters", "source, target");
        self.set(&format!("{FLOW}enabled"), "true");
        self.set(
            &format!("{FLOW}topics"),
            &pattern(arguments.include.as_deref().unwrap_or(".*")),
        );
        self.set(
            &format!("{FLOW}topics.exclude"),
            &pattern(arguments.blacklist.as_deref().unwrap_or_default()),
        );
        self.comment(
            "Topics keep their names. Unlike before, each record also keeps its partition, so a topic on the target\n\
             gets at least as many partitions as on the source. Records of aborted transactions are left out.",
        );
        self.set(
            "replication.policy.class",
            "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
        );
        self.comment("The old MirrorMaker copied only records, and wrote nothing to the source.");
        for job in [
            "sync.topic.configs",
            "sync.topic.acls",
            "emit.heartbeats",
            "heartbeats.replication",
            "emit.checkpoints",
            "emit.offset-syncs",
        ] {
            self.set(&format!("{job}.enabled"), "false");
        }
        self.comment("New topics get the target's default replication factor.");
        self.set("replication.factor", "-1");
        self.set("offset.storage.replication.factor", "-1");
        self.set("refresh.topics.interval.seconds", "300");
        if let Some(interval) = arguments.commit_interval {
            self.set("target.offset.flush.interval.ms", &interval.to_string());
        }
        if arguments.streams.is_some() {
            self.comment(
                "--num.streams has no equivalent: all partitions are copied concurrently.",
            );
        }
        if arguments
            .abort
            .as_ref()
            .is_some_and(|it| it.eq_ignore_ascii_case("false"))
        {
            self.comment("--abort.on.send.failure=false has no equivalent: a refused record stops its partition.");
        }
    }

    /// Adds the properties of the old consumer or producer.
    fn client(&mut self, cluster: &str, kind: &str, path: &Path) -> Result<(), String> {
        let at = |error: String| format!("{}: {error}", path.display());
        let content = super::read(path)?;
        if content.len() > MirrorConfig::MAX_BYTES {
            return Err(at(format!(
                "the file is larger than {} bytes",
                MirrorConfig::MAX_BYTES
            )));
        }
        let properties = Properties::decode(&content).map_err(|error| at(error.to_string()))?;
        if properties.get("bootstrap.servers").is_none() {
            return Err(at("bootstrap.servers is missing. It replaces zookeeper.connect and metadata.broker.list".to_owned()));
        }
        self.comment(&format!("From --{kind}.config."));
        for (key, value) in properties.iter() {
            let is_access = [
                "bootstrap.servers",
                "security.protocol",
                "ssl.",
                "ottla.ssl.",
                "sasl.",
            ]
            .iter()
            .any(|it| key.starts_with(it));
            let value = match is_secret(key) && !is_provided(&properties, value) {
                true => self.reference(path, key).map_err(at)?,
                false => value.to_owned(),
            };
            match key {
                "group.id" if kind == "consumer" => {}
                "config.providers" => value
                    .split(',')
                    .for_each(|name| self.add_provider(name.trim())),
                _ if key.starts_with("config.providers.") => self.set(key, &value),
                _ if is_access => self.set(&format!("{cluster}.{key}"), &value),
                _ => self.set(&format!("{cluster}.{kind}.{key}"), &value),
            }
        }
        if let Some(group) = properties.get("group.id").filter(|_| kind == "consumer") {
            self.comment(
                "The first start continues at the offsets that the old MirrorMaker has committed. Apache's MirrorMaker 2\n\
                 ignores this setting, and would copy all records again.",
            );
            self.set(&format!("{FLOW}ottla.start.group"), group);
        }
        Ok(())
    }

    /// A reference to `key` in the file at `path`.
    fn reference(&mut self, path: &Path, key: &str) -> Result<String, String> {
        let path = std::path::absolute(path).map_err(|error| error.to_string())?;
        let path = path.to_str().filter(|it| !it.contains([':', '}']));
        let path = path.ok_or(
            "the path must be UTF-8 without ':' and '}', so that passwords can be read from it",
        )?;
        self.add_provider(PROVIDER);
        Ok(format!("${{{PROVIDER}:{path}:{key}}}"))
    }

    fn add_provider(&mut self, name: &str) {
        if !name.is_empty() && !self.providers.iter().any(|it| it == name) {
            self.providers.push(name.to_owned());
        }
    }

    fn finish(mut self) -> String {
        if self.providers.iter().any(|it| it == PROVIDER) {
            self.comment(
                "Passwords are read from the original files. Keep those, or put the values here.",
            );
            let class = "org.apache.kafka.common.config.provider.FileConfigProvider";
            self.set(&format!("config.providers.{PROVIDER}.class"), class);
        }
        if !self.providers.is_empty() {
            self.set("config.providers", &self.providers.join(", "));
        }
        self.text
    }
}

/// Whether a value may be a secret, judged by its key.
fn is_secret(key: &str) -> bool {
    [
        "password",
        "passphrase",
        "secret",
        "jaas",
        "token",
        "user.info",
    ]
    .iter()
    .any(|it| key.contains(it))
        && !key.ends_with(".url")
        || key.ends_with(".key")
}

/// Whether `value` refers to one of the file's own providers.
fn is_provided(properties: &Properties, value: &str) -> bool {
    let mut names = properties
        .get("config.providers")
        .unwrap_or_default()
        .split(',');
    names.any(|name| !name.trim().is_empty() && value.contains(&format!("${{{}:", name.trim())))
}
