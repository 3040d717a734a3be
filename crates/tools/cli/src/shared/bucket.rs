//! The options that name the bucket of tiered storage, and access to it.

use std::collections::BTreeMap;

use ottla_config::{Sources, default_log_dir};
use ottla_objects::{Bucket, Segments, StoreSettings};
use ottla_types::text::{Escaped, Quoted};

use crate::{io::Sink, java::exception::Exception, properties};

/// The prefix of the store's settings in a broker's configuration.
const PREFIX: &str = "rsm.config.";

/// The options of the tools that read a bucket.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct BucketOptions {
    /// The bucket, as in ottla.tiering.url: s3://BUCKET/PREFIX, gs://…, az://… or file:///DIRECTORY
    #[arg(
        long,
        value_name = "URL",
        required_unless_present = "server_config",
        conflicts_with = "server_config"
    )]
    pub(crate) bucket: Option<String>,
    /// A broker's properties file, from which the bucket, its credentials and its keys are taken
    #[arg(long, value_name = "FILE")]
    pub(crate) server_config: Option<String>,
    /// A setting of the store, as after "rsm.config." in a broker's file; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) bucket_property: Vec<String>,
}

/// A bucket that refuses writes, unless it was opened for them.
pub(crate) struct OpenBucket {
    pub(crate) bucket: Bucket,
    pub(crate) segments: Segments,
    /// The bucket and the prefix, for messages.
    pub(crate) location: String,
}

impl BucketOptions {
    /// Checks the settings, and prints their warnings. The store is not contacted yet.
    pub(crate) fn open(&self, err: &Sink) -> Result<OpenBucket, Exception> {
        self.open_as(false, err)
    }

    pub(crate) fn open_as(&self, is_writable: bool, err: &Sink) -> Result<OpenBucket, Exception> {
        let settings = StoreSettings::parse(&self.properties()?);
        let settings = settings.map_err(|error| Exception::config(error.to_string()))?;
        for warning in settings.warnings() {
            err.line(format_args!("warning: {}", Escaped(warning)));
        }
        let bucket = Bucket::open(&settings);
        let bucket = bucket.map_err(|error| Exception::config(error.to_string()))?;
        let bucket = if is_writable {
            bucket
        } else {
            bucket.read_only()
        };
        let bucket = bucket.patient();
        Ok(OpenBucket {
            segments: Segments::new(bucket.clone(), &settings),
            location: settings.location(),
            bucket,
        })
    }

    fn properties(&self) -> Result<BTreeMap<String, String>, Exception> {
        let mut all = match &self.server_config {
            Some(path) => of_server(path)?,
            None => BTreeMap::new(),
        };
        all.extend(self.bucket.clone().map(|url| ("url".to_owned(), url)));
        for property in &self.bucket_property {
            // The text is not repeated, since it may be a secret.
            let malformed = || Exception::illegal_argument("--bucket-property needs KEY=VALUE.");
            let (key, value) = property.split_once('=').ok_or_else(malformed)?;
            let key = key.strip_prefix(PREFIX).unwrap_or(key);
            all.insert(key.to_owned(), value.to_owned());
        }
        Ok(all)
    }
}

/// The store's settings that a server would have with this file and the `KAFKA_` variables of this process.
fn of_server(path: &str) -> Result<BTreeMap<String, String>, Exception> {
    let environment = properties::variables();
    let sources = Sources {
        file: Some(properties::load(path)?),
        overrides: Vec::new(),
        default_log_dir: default_log_dir(&environment),
        environment,
    };
    let loaded = sources.load_with(&ottla_login::System::from_environment())?;
    if !loaded.config.tiering().is_enabled {
        return Err(Exception::config(format!(
            "{} does not turn tiered storage on. Name the bucket with --bucket.",
            Quoted(path)
        )));
    }
    Ok(loaded.config.remote_store_properties())
}
