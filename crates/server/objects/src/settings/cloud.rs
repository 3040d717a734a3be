//! The settings of S3, Google Cloud Storage and Azure Blob Storage.
#![cfg_attr(
    not(feature = "cloud"),
    allow(
        dead_code,
        reason = "the settings are validated, but no client reads them"
    )
)]

use std::{path::PathBuf, time::Duration};

pub(crate) use super::reader::Secret;
use super::{
    MIB,
    reader::{Reader, invalid},
};
use crate::SettingsError;

/// Smaller than the plugin's 25 MiB, since each upload holds up to three parts in memory.
const DEFAULT_PART_SIZE: u64 = 8 * MIB;
/// The smallest part of a multipart upload to S3 or Google Cloud Storage.
const MIN_PART_SIZE: u64 = 5 * MIB;
const MAX_PART_SIZE: u64 = (1 << 31) - 1;

#[derive(Clone, Debug)]
pub(crate) struct CloudSettings {
    pub(crate) bucket: String,
    pub(crate) endpoint: Option<String>,
    pub(crate) part_size: u64,
    /// The limit of one attempt at a request.
    pub(crate) attempt_timeout: Duration,
    /// The limit of a request with its retries.
    pub(crate) call_timeout: Duration,
    pub(crate) service: Service,
}

#[derive(Clone, Debug)]
pub(crate) enum Service {
    S3(S3Settings),
    Gcs(GcsCredentials),
    Azure(AzureAccount),
}

#[derive(Clone, Debug)]
pub(crate) struct S3Settings {
    pub(crate) region: Option<String>,
    pub(crate) is_path_style: Option<bool>,
    /// Whether the bucket comes from `ottla.tiering.url`, where a custom endpoint implies the path style.
    pub(crate) is_from_url: bool,
    pub(crate) storage_class: Option<String>,
    pub(crate) checks_certificates: bool,
    /// `None` sends them unless the service rejects them.
    pub(crate) sends_checksums: Option<bool>,
    pub(crate) credentials: AwsCredentials,
}

#[derive(Clone, Debug)]
pub(crate) enum AwsCredentials {
    Keys {
        id: Secret,
        secret: Secret,
        token: Option<Secret>,
    },
    File(PathBuf),
    /// The first of the following four sources that is configured.
    Chain,
    Environment,
    WebIdentity,
    Container,
    Instance,
    Anonymous,
}

#[derive(Clone, Debug)]
pub(crate) enum GcsCredentials {
    Json(Secret),
    File(PathBuf),
    Default,
    Anonymous,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct AzureAccount {
    pub(crate) name: Option<String>,
    pub(crate) key: Option<Secret>,
    pub(crate) sas_token: Option<Secret>,
    pub(crate) endpoint: Option<String>,
    pub(crate) is_emulator: bool,
}

impl CloudSettings {
    fn new(
        bucket: &str,
        endpoint: Option<String>,
        part_size: Option<u64>,
        service: Service,
    ) -> Self {
        let part_size = part_size.unwrap_or(DEFAULT_PART_SIZE);
        // The timeout covers the transfer, so a part must get through at 1 MiB/s.
        let attempt_timeout = Duration::from_secs(30 + part_size / MIB);
        Self {
            bucket: bucket.to_owned(),
            endpoint,
            part_size,
            attempt_timeout,
            call_timeout: attempt_timeout * 2,
            service,
        }
    }

    pub(crate) const fn scheme(&self) -> &'static str {
        match self.service {
            Service::S3(_) => "s3",
            Service::Gcs(_) => "gs",
            Service::Azure(_) => "az",
        }
    }
}

pub(crate) const ENDPOINT_FORM: &str = "an http:// or https:// URL without a user or a query";

/// The URL without a final slash, if it has the [`ENDPOINT_FORM`].
pub(crate) fn checked_endpoint(url: &str) -> Option<String> {
    let (scheme, rest) = url.trim_end_matches('/').split_once("://")?;
    let scheme = scheme.to_ascii_lowercase();
    let is_plain = |it: u8| it.is_ascii_alphanumeric() || b"-._~:/[]%".contains(&it);
    let host = rest.split('/').next()?;
    let port = host
        .rsplit_once(':')
        .map(|it| it.1)
        .filter(|it| !it.ends_with(']'));
    let is_valid = matches!(scheme.as_str(), "http" | "https")
        && !host.is_empty()
        && !host.starts_with(':')
        && port.is_none_or(|port| port.parse::<u16>().is_ok())
        && rest.bytes().all(is_plain);
    is_valid.then(|| format!("{scheme}://{rest}"))
}

fn endpoint(reader: &mut Reader<'_>, key: &str) -> Result<Option<String>, SettingsError> {
    let malformed = || SettingsError::of(key, format_args!("must be {ENDPOINT_FORM}"));
    let check = |url| checked_endpoint(url).ok_or_else(malformed);
    reader.text(key).map(check).transpose()
}

fn timeout(reader: &mut Reader<'_>, key: &str) -> Result<Option<Duration>, SettingsError> {
    // A day is as good as no limit, and cannot overflow a deadline.
    let ms = reader.number(key, 1..=u64::MAX >> 1)?;
    Ok(ms.map(|ms| Duration::from_millis(ms.min(86_400_000))))
}

pub(super) fn s3(
    reader: &mut Reader<'_>,
    bucket: &str,
    is_from_url: bool,
) -> Result<CloudSettings, SettingsError> {
    let region = reader.text("storage.s3.region");
    let is_plain = |it: u8| it.is_ascii_alphanumeric() || b"-_.".contains(&it);
    if let Some(region) = region.filter(|region| !region.bytes().all(is_plain)) {
        return Err(invalid("storage.s3.region", region, "the name of a region"));
    }
    let service = S3Settings {
        region: region.map(str::to_owned),
        is_path_style: reader.flag("storage.s3.path.style.access.enabled")?,
        is_from_url,
        storage_class: storage_class(reader)?,
        checks_certificates: reader
            .flag("storage.aws.certificate.check.enabled")?
            .unwrap_or(true),
        sends_checksums: reader.flag("storage.aws.checksum.check.enabled")?,
        credentials: aws_credentials(reader)?,
    };
    reader.ignore(
        "storage.s3.legacy.md5.plugin.enabled",
        "uploads have SHA-256 checksums only where the store accepts them",
    );
    let part_size = reader.number(
        "storage.s3.multipart.upload.part.size",
        MIN_PART_SIZE..=MAX_PART_SIZE,
    )?;
    let endpoint = endpoint(reader, "storage.s3.endpoint.url")?;
    let mut settings = CloudSettings::new(bucket, endpoint, part_size, Service::S3(service));
    if let Some(limit) = timeout(reader, "storage.s3.api.call.attempt.timeout")? {
        settings.attempt_timeout = limit;
        settings.call_timeout = settings.call_timeout.max(limit * 2);
    }
    if let Some(limit) = timeout(reader, "storage.s3.api.call.timeout")? {
        settings.call_timeout = limit;
    }
    Ok(settings)
}

fn storage_class(reader: &mut Reader<'_>) -> Result<Option<String>, SettingsError> {
    let key = "storage.s3.storage.class";
    let is_plain = |it: u8| it.is_ascii_uppercase() || it == b'_';
    match reader.text(key) {
        None | Some("STANDARD") => Ok(None),
        Some(class @ ("GLACIER" | "DEEP_ARCHIVE")) => Err(invalid(
            key,
            class,
            "a class whose objects can be read without a restore",
        )),
        Some(class) if class.bytes().all(is_plain) => Ok(Some(class.to_owned())),
        Some(class) => Err(invalid(key, class, "a storage class such as STANDARD_IA")),
    }
}

fn aws_credentials(reader: &mut Reader<'_>) -> Result<AwsCredentials, SettingsError> {
    let (id_key, file_key) = ("storage.aws.access.key.id", "storage.aws.credentials.file");
    let class_key = "storage.aws.credentials.provider.class";
    let id = reader.secret(id_key);
    let secret = reader.secret("storage.aws.secret.access.key");
    if id.is_some() != secret.is_some() {
        return Err(SettingsError::of(
            id_key,
            "and rsm.config.storage.aws.secret.access.key must be set together",
        ));
    }
    let credentials = match (id.zip(secret), reader.text(file_key), reader.text(class_key)) {
        (Some((id, secret)), None, None) => {
            let token = reader.secret("storage.aws.session.token");
            AwsCredentials::Keys { id, secret, token }
        }
        (None, Some(path), None) => AwsCredentials::File(path.into()),
        (None, None, Some(class)) => provider(class).ok_or_else(|| {
            let expected = "the AWS SDK's default, environment variable, web identity, container, instance profile or anonymous provider";
            invalid(class_key, class, expected)
        })?,
        (None, None, None) => AwsCredentials::Chain,
        _ => {
            let problem = format!("excludes rsm.config.{file_key} and rsm.config.{class_key}, and these exclude each other");
            return Err(SettingsError::of(id_key, problem));
        }
    };
    reader.ignore(
        "storage.aws.session.token",
        "rsm.config.storage.aws.access.key.id is not set",
    );
    Ok(credentials)
}

fn provider(class: &str) -> Option<AwsCredentials> {
    Some(
        match class.strip_prefix("software.amazon.awssdk.auth.credentials.")? {
            "DefaultCredentialsProvider" => AwsCredentials::Chain,
            "EnvironmentVariableCredentialsProvider" => AwsCredentials::Environment,
            "WebIdentityTokenFileCredentialsProvider" => AwsCredentials::WebIdentity,
            "ContainerCredentialsProvider" => AwsCredentials::Container,
            "InstanceProfileCredentialsProvider" => AwsCredentials::Instance,
            "AnonymousCredentialsProvider" => AwsCredentials::Anonymous,
            _ => return None,
        },
    )
}

pub(super) fn gcs(reader: &mut Reader<'_>, bucket: &str) -> Result<CloudSettings, SettingsError> {
    let json = reader.secret("storage.gcs.credentials.json");
    let path = reader.text("storage.gcs.credentials.path");
    let credentials = match (json, path, reader.flag("storage.gcs.credentials.default")?) {
        (Some(json), None, None | Some(false)) => GcsCredentials::Json(json),
        (None, Some(path), None | Some(false)) => GcsCredentials::File(path.into()),
        (None, None, Some(false)) => GcsCredentials::Anonymous,
        (None, None, _) => GcsCredentials::Default,
        _ => {
            return Err(SettingsError::new(
                "Only one of rsm.config.storage.gcs.credentials.json, .path and .default may be set.",
            ));
        }
    };
    let key = "storage.gcs.resumable.upload.chunk.size";
    let part_size = reader.number(key, 256 * 1024..=MAX_PART_SIZE)?;
    if part_size.is_some_and(|size| size < MIN_PART_SIZE) {
        reader.warn(key, "the parts of an upload have at least 5 MiB");
    }
    let part_size = part_size.map(|size| size.max(MIN_PART_SIZE));
    let endpoint = endpoint(reader, "storage.gcs.endpoint.url")?;
    Ok(CloudSettings::new(
        bucket,
        endpoint,
        part_size,
        Service::Gcs(credentials),
    ))
}

pub(super) fn azure(
    reader: &mut Reader<'_>,
    container: &str,
) -> Result<CloudSettings, SettingsError> {
    let mut account = AzureAccount {
        name: reader.text("storage.azure.account.name").map(str::to_owned),
        key: reader.secret("storage.azure.account.key"),
        sas_token: reader.secret("storage.azure.sas.token"),
        endpoint: endpoint(reader, "storage.azure.endpoint.url")?,
        is_emulator: false,
    };
    let key = "storage.azure.connection.string";
    if let Some(text) = reader.text(key) {
        if account.is_set() {
            return Err(SettingsError::of(
                key,
                "excludes the account's name, key, token and endpoint",
            ));
        }
        account =
            AzureAccount::from_connection_string(text).map_err(|it| SettingsError::of(key, it))?;
    } else if account.key.is_some() && account.sas_token.is_some() {
        reader.warn("storage.azure.sas.token", "the account key is used");
    }
    let part_size = reader.number(
        "storage.azure.upload.block.size",
        100 * 1024..=MAX_PART_SIZE,
    )?;
    Ok(CloudSettings::new(
        container,
        None,
        part_size,
        Service::Azure(account),
    ))
}

impl AzureAccount {
    pub(crate) const fn is_set(&self) -> bool {
        self.name.is_some()
            || self.key.is_some()
            || self.sas_token.is_some()
            || self.endpoint.is_some()
            || self.is_emulator
    }

    /// The error continues a sentence that begins with the name of the setting.
    pub(crate) fn from_connection_string(text: &str) -> Result<Self, &'static str> {
        let mut account = Self::default();
        let (mut protocol, mut suffix, mut endpoint) = ("https", "core.windows.net", None);
        for part in text
            .split(';')
            .map(str::trim)
            .filter(|part| !part.is_empty())
        {
            let (name, value) = part
                .split_once('=')
                .ok_or("must consist of NAME=VALUE parts")?;
            match name.to_ascii_lowercase().as_str() {
                "accountname" => account.name = Some(value.to_owned()),
                "accountkey" => account.key = Some(Secret::new(value)),
                "sharedaccesssignature" => account.sas_token = Some(Secret::new(value)),
                "blobendpoint" => endpoint = Some(value.to_owned()),
                "defaultendpointsprotocol" => protocol = value,
                "endpointsuffix" => suffix = value,
                "usedevelopmentstorage" => account.is_emulator = value.eq_ignore_ascii_case("true"),
                // The endpoints of other services, and secondary ones.
                other if other.ends_with("endpoint") => {}
                _ => return Err("has a part with an unknown name"),
            }
        }
        if account.is_emulator {
            return Ok(account);
        }
        let default = || {
            Some(format!(
                "{protocol}://{}.blob.{suffix}",
                account.name.as_ref()?
            ))
        };
        let endpoint = endpoint
            .or_else(default)
            .ok_or("must have AccountName or BlobEndpoint")?;
        account.endpoint = Some(checked_endpoint(&endpoint).ok_or("gives an invalid endpoint")?);
        Ok(account)
    }
}
