//! [`StoreSettings`]: the URL of a store and the settings of Aiven's plugin.

pub(crate) mod cloud;
mod reader;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use ottla_types::text::{Escaped, Quoted};

use self::{
    cloud::CloudSettings,
    reader::{Reader, invalid},
};
use crate::{
    SettingsError,
    backend::is_valid_key,
    layout::{MAX_CHUNK_SIZE, custom::CustomFields},
};

pub(crate) const MIB: u64 = 1 << 20;

const BACKEND_CLASS: &str = "storage.backend.class";
const BACKEND_PACKAGE: &str = "io.aiven.kafka.tieredstorage.storage.";

/// The place and the format of remote segments. `Debug` hides the secrets.
#[derive(Clone, Debug)]
pub struct StoreSettings {
    pub(crate) place: Place,
    pub(crate) prefix: String,
    pub(crate) is_prefix_masked: bool,
    pub(crate) chunk_size: u64,
    pub(crate) compression: Compression,
    pub(crate) encryption: Option<EncryptionSettings>,
    pub(crate) custom_fields: CustomFields,
    pub(crate) upload_bytes_per_second: Option<u64>,
    pub(crate) cache_bytes: u64,
    warnings: Vec<String>,
}

#[derive(Clone, Debug)]
pub(crate) enum Place {
    Directory(PathBuf),
    Cloud(Box<CloudSettings>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Compression {
    Never,
    Always,
    /// Only for segments whose first batch is not compressed.
    Heuristic,
}

#[derive(Clone, Debug)]
pub(crate) struct EncryptionSettings {
    /// The id of the pair for new objects. It is in `pairs`.
    pub(crate) active: String,
    pub(crate) pairs: BTreeMap<String, KeyFiles>,
}

#[derive(Clone, Debug)]
pub(crate) struct KeyFiles {
    pub(crate) public: PathBuf,
    pub(crate) private: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Directory,
    S3,
    Gcs,
    Azure,
}

struct Url {
    kind: Kind,
    /// The directory, bucket or container.
    name: String,
    /// Empty, or with a final slash.
    prefix: String,
}

impl StoreSettings {
    /// Parses the `rsm.config.` settings without that prefix, plus `url` and `cache.bytes`. Uses no file and no network.
    ///
    /// # Errors
    /// When a value is invalid, two settings contradict each other, or a setting asks for an unsupported feature.
    pub fn parse(properties: &BTreeMap<String, String>) -> Result<Self, SettingsError> {
        let mut reader = Reader::new(properties);
        refuse_iceberg(&mut reader)?;
        let url = reader.text("url").map(parse_url).transpose()?;
        let rate_limit = "upload.rate.limit.bytes.per.second";
        let mut settings = Self {
            place: place(&mut reader, url.as_ref())?,
            prefix: prefix(&mut reader, url.as_ref())?,
            is_prefix_masked: reader.flag("key.prefix.mask")?.unwrap_or(false),
            chunk_size: reader
                .number("chunk.size", 1..=MAX_CHUNK_SIZE)?
                .unwrap_or(4 * MIB),
            compression: compression(&mut reader)?,
            encryption: encryption(&mut reader)?,
            custom_fields: custom_fields(&mut reader)?,
            upload_bytes_per_second: reader.number(rate_limit, MIB..=1_000_000_000)?,
            cache_bytes: reader
                .number("cache.bytes", 0..=u64::MAX >> 1)?
                .unwrap_or(128 * MIB),
            warnings: Vec::new(),
        };
        reader.ignore(
            "fetch.",
            "reads use one memory cache of ottla.tiering.cache.bytes",
        );
        reader.ignore("metrics.", "Ottla has its own metrics");
        settings.warnings = reader.finish();
        Ok(settings)
    }

    /// The store and the key prefix in the form of a URL, for messages.
    #[must_use]
    pub fn location(&self) -> String {
        let prefix = if self.is_prefix_masked {
            "<prefix>/"
        } else {
            &self.prefix
        };
        format!("{}/{}", Escaped(self.place.url()), Escaped(prefix))
    }

    /// One sentence for each setting that has no effect.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }
}

impl Place {
    /// The URL without a final slash.
    pub(crate) fn url(&self) -> String {
        match self {
            Self::Directory(root) => {
                format!("file://{}", root.to_string_lossy().trim_end_matches('/'))
            }
            Self::Cloud(cloud) => format!("{}://{}", cloud.scheme(), cloud.bucket),
        }
    }
}

fn refuse_iceberg(reader: &mut Reader<'_>) -> Result<(), SettingsError> {
    let key = "segment.format";
    if let Some(format) = reader
        .text(key)
        .filter(|it| !it.eq_ignore_ascii_case("kafka"))
    {
        let format = Quoted(format);
        let problem = format!("is {format}, but Ottla reads and writes only the format \"kafka\"");
        return Err(SettingsError::of(key, problem));
    }
    for prefix in ["iceberg.", "structure.provider."] {
        reader.ignore(prefix, "it belongs to the Iceberg format");
    }
    Ok(())
}

/// The errors do not repeat the URL, since a wrong one may contain a password.
fn parse_url(text: &str) -> Result<Url, SettingsError> {
    let malformed = || {
        let forms =
            "s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or file:///DIRECTORY";
        SettingsError::of(
            "url",
            format_args!("must be {forms}, without a user, a port or a query"),
        )
    };
    let (scheme, rest) = text.split_once("://").ok_or_else(malformed)?;
    if rest.contains(['?', '#']) {
        return Err(malformed());
    }
    let kind = match scheme.to_ascii_lowercase().as_str() {
        "file" if rest.starts_with('/') => {
            let path = percent_encoding::percent_decode_str(rest).decode_utf8();
            return Ok(Url {
                kind: Kind::Directory,
                name: path.map_err(|_| malformed())?.into_owned(),
                prefix: String::new(),
            });
        }
        "s3" => Kind::S3,
        "gs" => Kind::Gcs,
        "az" => Kind::Azure,
        _ => return Err(malformed()),
    };
    let (name, path) = rest.split_once('/').unwrap_or((rest, ""));
    if !is_bucket_name(name) {
        return Err(malformed());
    }
    let slash = if path.is_empty() || path.ends_with('/') {
        ""
    } else {
        "/"
    };
    Ok(Url {
        kind,
        name: name.to_owned(),
        prefix: format!("{path}{slash}"),
    })
}

fn is_bucket_name(name: &str) -> bool {
    name.starts_with(|it: char| it.is_ascii_alphanumeric())
        && name
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"-._".contains(&it))
}

fn backend_kind(class: &str) -> Result<Kind, SettingsError> {
    match class.strip_prefix(BACKEND_PACKAGE) {
        Some("filesystem.FileSystemStorage") => Ok(Kind::Directory),
        Some("s3.S3Storage") => Ok(Kind::S3),
        Some("gcs.GcsStorage") => Ok(Kind::Gcs),
        Some("azure.AzureBlobStorage") => Ok(Kind::Azure),
        _ => {
            let classes = "s3.S3Storage, gcs.GcsStorage, azure.AzureBlobStorage or filesystem.FileSystemStorage";
            Err(invalid(
                BACKEND_CLASS,
                class,
                format_args!("\"{BACKEND_PACKAGE}\" followed by {classes}"),
            ))
        }
    }
}

fn contradiction(key: &str) -> SettingsError {
    SettingsError::of(key, "contradicts ottla.tiering.url. Remove one of them")
}

fn place(reader: &mut Reader<'_>, url: Option<&Url>) -> Result<Place, SettingsError> {
    let class = reader.text(BACKEND_CLASS).map(backend_kind).transpose()?;
    let kind = match (url, class) {
        (Some(url), Some(kind)) if url.kind != kind => return Err(contradiction(BACKEND_CLASS)),
        (Some(url), _) => url.kind,
        (None, Some(kind)) => kind,
        (None, None) => {
            return Err(SettingsError::of(
                "url",
                "or rsm.config.storage.backend.class must be set",
            ));
        }
    };
    let key = match kind {
        Kind::Directory => "storage.root",
        Kind::S3 => "storage.s3.bucket.name",
        Kind::Gcs => "storage.gcs.bucket.name",
        Kind::Azure => "storage.azure.container.name",
    };
    let name = match url {
        Some(url) => match reader.text(key) {
            Some(name) if Path::new(name) != Path::new(&url.name) => {
                return Err(contradiction(key));
            }
            _ => url.name.as_str(),
        },
        None => reader.required(key)?,
    };
    let cloud = match kind {
        Kind::Directory => {
            reader.ignore("storage.overwrite.enabled", "each upload has a new name");
            return Ok(Place::Directory(name.into()));
        }
        _ if !is_bucket_name(name) => return Err(invalid(key, name, "the name of a bucket")),
        Kind::S3 => cloud::s3(reader, name, url.is_some())?,
        Kind::Gcs => cloud::gcs(reader, name)?,
        Kind::Azure => cloud::azure(reader, name)?,
    };
    if reader.text("storage.proxy.host").is_some() {
        let problem =
            "asks for a SOCKS proxy, which is not supported. Set HTTPS_PROXY to use an HTTP proxy";
        return Err(SettingsError::of("storage.proxy.host", problem));
    }
    Ok(Place::Cloud(Box::new(cloud)))
}

fn prefix(reader: &mut Reader<'_>, url: Option<&Url>) -> Result<String, SettingsError> {
    let of_url = url.map_or("", |url| &url.prefix);
    let (key, prefix) = match reader.text("key.prefix") {
        Some(prefix) if of_url.is_empty() || prefix == of_url => ("key.prefix", prefix),
        Some(_) => return Err(contradiction("key.prefix")),
        None => ("url", of_url),
    };
    if !is_valid_key(&format!("{prefix}name")) {
        let problem = "must give a prefix without a leading slash, \"//\", control characters and the parts \".\" and \"..\"";
        return Err(SettingsError::of(key, problem));
    }
    Ok(prefix.to_owned())
}

fn compression(reader: &mut Reader<'_>) -> Result<Compression, SettingsError> {
    let heuristic = "compression.heuristic.enabled";
    Ok(
        match (reader.flag("compression.enabled")?, reader.flag(heuristic)?) {
            (Some(true), Some(true)) => Compression::Heuristic,
            (Some(true), _) => Compression::Always,
            (_, Some(true)) => {
                reader.warn(heuristic, "rsm.config.compression.enabled is false");
                Compression::Never
            }
            _ => Compression::Never,
        },
    )
}

fn encryption(reader: &mut Reader<'_>) -> Result<Option<EncryptionSettings>, SettingsError> {
    if reader.flag("encryption.enabled")? != Some(true) {
        reader.ignore("encryption.", "rsm.config.encryption.enabled is false");
        return Ok(None);
    }
    let mut pairs = BTreeMap::new();
    for id in reader.list("encryption.key.pairs") {
        // A colon ends the id in a manifest.
        if id.contains(':') || id.len() > 255 {
            return Err(invalid(
                "encryption.key.pairs",
                id,
                "ids of at most 255 bytes without a colon",
            ));
        }
        if pairs.contains_key(id) {
            continue;
        }
        let mut file =
            |half| reader.required(&format!("encryption.key.pairs.{id}.{half}.key.file"));
        let files = KeyFiles {
            public: file("public")?.into(),
            private: file("private")?.into(),
        };
        pairs.insert(id.to_owned(), files);
    }
    let key = "encryption.key.pair.id";
    let active = reader.required(key)?.to_owned();
    if !pairs.contains_key(&active) {
        return Err(invalid(
            key,
            &active,
            "one of rsm.config.encryption.key.pairs",
        ));
    }
    Ok(Some(EncryptionSettings { active, pairs }))
}

fn custom_fields(reader: &mut Reader<'_>) -> Result<CustomFields, SettingsError> {
    let key = "custom.metadata.fields.include";
    let mut fields = CustomFields::default();
    for field in reader.list(key) {
        match field {
            "REMOTE_SIZE" => fields.has_size = true,
            "OBJECT_PREFIX" => fields.has_prefix = true,
            "OBJECT_KEY" => fields.has_key = true,
            _ => {
                return Err(invalid(
                    key,
                    field,
                    "a list of REMOTE_SIZE, OBJECT_PREFIX and OBJECT_KEY",
                ));
            }
        }
    }
    Ok(fields)
}
