//! The clients of the three services, built from the settings and the environment. A setting overrides a variable.

use std::{collections::BTreeMap, net::Ipv4Addr, str::FromStr, sync::Arc, time::Duration};

use object_store::{
    BackoffConfig, ClientConfigKey, RetryConfig, StaticCredentialProvider,
    aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsCredential, Checksum},
    azure::{AzureConfigKey, MicrosoftAzureBuilder},
    gcp::{GcpCredential, GoogleCloudStorageBuilder, GoogleConfigKey},
};
use ottla_config::Properties;
use serde_json::Value;

use super::{Client, errors::summary, reloaded::Reloaded};
use crate::{
    SettingsError,
    keys::read_secret_file,
    settings::cloud::{
        AwsCredentials, AzureAccount, CloudSettings, ENDPOINT_FORM, GcsCredentials, S3Settings,
        Secret, Service, checked_endpoint,
    },
};

/// The environment variables that are not empty.
pub(crate) type Environment = BTreeMap<String, String>;

/// The retries are few, since the node and a patient bucket repeat a failed call with their own backoff.
const RETRY: RetryConfig = RetryConfig {
    backoff: BackoffConfig {
        init_backoff: Duration::from_millis(50),
        max_backoff: Duration::from_secs(1),
        base: 3.0,
    },
    max_retries: 2,
    retry_timeout: Duration::from_secs(10),
};

/// The beginnings of the variables of the sources of AWS credentials, in the order of the default chain.
const AWS_KEYS: [&str; 3] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
];
const AWS_WEB_IDENTITY: &str = "AWS_WEB_IDENTITY_TOKEN_FILE";
const AWS_CONTAINER: &str = "AWS_CONTAINER_";

const UNSUPPORTED_GCS_TYPE: &str = "The Google credentials have an unsupported type, such as external_account or \
    impersonated_service_account. Use the key of a service account or the identity of the machine or pod, or let another \
    program renew a file with an access_token, and name it in rsm.config.storage.gcs.credentials.path.";

pub(super) fn build(
    settings: &CloudSettings,
    environment: &Environment,
) -> Result<Arc<dyn Client>, SettingsError> {
    let failed = |error: object_store::Error| {
        if matches!(settings.service, Service::Gcs(_))
            && error.to_string().contains("unknown variant")
        {
            return SettingsError::new(UNSUPPORTED_GCS_TYPE);
        }
        SettingsError::new(format_args!(
            "Cannot set up the object store: {}",
            summary(&error)
        ))
    };
    Ok(match &settings.service {
        Service::S3(it) => Arc::new(s3(settings, it, environment)?.build().map_err(failed)?),
        Service::Gcs(it) => Arc::new(gcs(settings, it, environment)?.build().map_err(failed)?),
        Service::Azure(it) => Arc::new(azure(settings, it, environment)?.build().map_err(failed)?),
    })
}

/// The variables that begin with `prefix` and are options of `object_store`.
fn options<'a, K: FromStr>(
    environment: &'a Environment,
    prefix: &'a str,
) -> impl Iterator<Item = (&'a str, K, &'a str)> {
    let variables = environment
        .iter()
        .filter(move |(name, _)| name.starts_with(prefix));
    variables.filter_map(|(name, value)| {
        Some((
            name.as_str(),
            name.to_ascii_lowercase().parse().ok()?,
            value.as_str(),
        ))
    })
}

/// The setting if there is one, or else the first of the variables `names`.
fn endpoint(
    setting: Option<&String>,
    environment: &Environment,
    names: &[&str],
) -> Result<Option<String>, SettingsError> {
    let variable = names
        .iter()
        .find_map(|name| environment.get_key_value(*name));
    match (setting, variable) {
        (None, Some((name, url))) => match checked_endpoint(url) {
            None => Err(SettingsError::new(format_args!(
                "{name} must be {ENDPOINT_FORM}."
            ))),
            valid => Ok(valid),
        },
        _ => Ok(setting.cloned()),
    }
}

fn client_options(
    settings: &CloudSettings,
    endpoint: Option<&str>,
) -> [(ClientConfigKey, String); 2] {
    let is_http = endpoint.is_some_and(|url| url.starts_with("http://"));
    [
        (
            ClientConfigKey::Timeout,
            format!("{}ms", settings.attempt_timeout.as_millis()),
        ),
        (ClientConfigKey::AllowHttp, is_http.to_string()),
    ]
}

fn s3(
    settings: &CloudSettings,
    s3: &S3Settings,
    environment: &Environment,
) -> Result<AmazonS3Builder, SettingsError> {
    let mut builder = AmazonS3Builder::new();
    for (name, key, value) in options(environment, "AWS_") {
        if aws_source_uses(&s3.credentials, name) {
            builder = builder.with_config(key, value);
        }
    }
    let region = s3.region.as_ref().or_else(|| environment.get("AWS_REGION"));
    if let Some(region) = region {
        builder = builder.with_region(region);
    }
    let names = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"];
    let endpoint = endpoint(settings.endpoint.as_ref(), environment, &names)?;
    for (key, value) in client_options(settings, endpoint.as_deref()) {
        builder = builder.with_config(AmazonS3ConfigKey::Client(key), value);
    }
    let is_hosted = is_virtual_hosted(&settings.bucket, s3, endpoint.as_deref());
    let region = builder.get_config_value(&AmazonS3ConfigKey::Region);
    let regional = |service| regional_endpoint(service, region.as_deref()?);
    if let (None, Some(url)) = (
        builder.get_config_value(&AmazonS3ConfigKey::StsEndpoint),
        regional("sts"),
    ) {
        builder = builder.with_config(AmazonS3ConfigKey::StsEndpoint, url);
    }
    if let Some(mut url) = endpoint.or_else(|| regional("s3")) {
        if is_hosted {
            url = url.replacen("://", &format!("://{}.", settings.bucket), 1);
        }
        builder = builder.with_config(AmazonS3ConfigKey::S3Endpoint, url);
    }
    if !s3.checks_certificates {
        let key = AmazonS3ConfigKey::Client(ClientConfigKey::AllowInvalidCertificates);
        builder = builder.with_config(key, "true");
    }
    let has_algorithm = builder
        .get_config_value(&AmazonS3ConfigKey::Checksum)
        .is_some();
    if s3.sends_checksums.unwrap_or(!has_algorithm) {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    // Objects are deleted one at a time, and not every service has the bulk request.
    let builder = builder
        .with_bucket_name(&settings.bucket)
        .with_virtual_hosted_style_request(is_hosted)
        .with_disable_bulk_delete(true)
        .with_retry(RETRY);
    with_aws_credentials(builder, &s3.credentials, environment)
}

/// The endpoint of a service in a region of China, whose domain the client does not know.
fn regional_endpoint(service: &str, region: &str) -> Option<String> {
    region
        .starts_with("cn-")
        .then(|| format!("https://{service}.{region}.amazonaws.com.cn"))
}

/// Whether the bucket is part of the host name. Without a URL, this follows the plugin's AWS SDK.
fn is_virtual_hosted(bucket: &str, s3: &S3Settings, endpoint: Option<&str>) -> bool {
    let host = endpoint.and_then(|url| url.split("://").nth(1)?.split([':', '/']).next());
    let is_address = |host: &str| {
        host == "localhost" || host.starts_with('[') || host.parse::<Ipv4Addr>().is_ok()
    };
    let is_label = bucket
        .bytes()
        .all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || it == b'-');
    let is_path_style = s3
        .is_path_style
        .unwrap_or_else(|| s3.is_from_url && endpoint.is_some());
    !is_path_style && is_label && !host.is_some_and(is_address)
}

/// Whether the variable `name` applies. A named source excludes the variables of the others.
fn aws_source_uses(source: &AwsCredentials, name: &str) -> bool {
    match source {
        AwsCredentials::Chain => true,
        _ if AWS_KEYS.contains(&name) => matches!(source, AwsCredentials::Environment),
        _ if name == AWS_WEB_IDENTITY => matches!(source, AwsCredentials::WebIdentity),
        _ if name.starts_with(AWS_CONTAINER) => matches!(source, AwsCredentials::Container),
        _ => true,
    }
}

fn with_aws_credentials(
    builder: AmazonS3Builder,
    source: &AwsCredentials,
    environment: &Environment,
) -> Result<AmazonS3Builder, SettingsError> {
    let has = |name: &str| environment.contains_key(name);
    let has_keys = has(AWS_KEYS[0]);
    let has_identity = has(AWS_WEB_IDENTITY) && has("AWS_ROLE_ARN");
    let has_container = has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
        || has("AWS_CONTAINER_CREDENTIALS_FULL_URI")
            && has("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    // Without these checks, the client would fall back to the role of the instance.
    let lacks = |variables: &str| {
        let problem = format_args!("names a provider that needs {variables}");
        Err(SettingsError::of(
            "storage.aws.credentials.provider.class",
            problem,
        ))
    };
    match source {
        AwsCredentials::Keys { id, secret, token } => {
            let credential = AwsCredential {
                key_id: id.0.to_string(),
                secret_key: secret.0.to_string(),
                token: token.as_ref().map(|token| token.0.to_string()),
            };
            Ok(builder.with_credentials(Arc::new(StaticCredentialProvider::new(credential))))
        }
        AwsCredentials::File(path) => {
            let file = Reloaded::open(path, parse_aws_file);
            let file = file.map_err(|it| unusable("storage.aws.credentials.file", it))?;
            Ok(builder.with_credentials(Arc::new(file)))
        }
        AwsCredentials::Anonymous => Ok(builder.with_skip_signature(true)),
        AwsCredentials::Environment if !has_keys => lacks("AWS_ACCESS_KEY_ID"),
        AwsCredentials::WebIdentity if !has_identity => {
            lacks("AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN")
        }
        AwsCredentials::Container if !has_container => {
            lacks("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI, or the full URI and a token file")
        }
        AwsCredentials::Chain
            if has("AWS_PROFILE") && !(has_keys || has_identity || has_container) =>
        {
            Err(SettingsError::new(
                "AWS_PROFILE is set, but Ottla does not read AWS profiles. Set AWS_ACCESS_KEY_ID and \
                 AWS_SECRET_ACCESS_KEY, or rsm.config.storage.aws.credentials.file.",
            ))
        }
        AwsCredentials::Chain
            if has(AWS_WEB_IDENTITY) && !(has_keys || has_identity || has_container) =>
        {
            Err(SettingsError::new(
                "AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN. Set both or neither.",
            ))
        }
        AwsCredentials::Chain
            if has("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                && !(has_keys || has_identity || has_container) =>
        {
            Err(SettingsError::new(
                "AWS_CONTAINER_CREDENTIALS_FULL_URI needs AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE. Set it to a file \
                 with the token and no line break, or to /dev/null if the endpoint needs no token.",
            ))
        }
        _ => Ok(builder),
    }
}

fn unusable(key: &str, problem: impl std::fmt::Display) -> SettingsError {
    SettingsError::of(key, format_args!("cannot be used: {problem}"))
}

fn parse_aws_file(bytes: &[u8]) -> Result<AwsCredential, &'static str> {
    let properties = Properties::parse(bytes).map_err(|_| "is not a properties file")?;
    let get = |key: &str| {
        let value = properties
            .get(&format!("rsm.config.storage.{key}"))
            .or_else(|| properties.get(key));
        value
            .map(str::trim)
            .filter(|it| !it.is_empty())
            .map(str::to_owned)
    };
    Ok(AwsCredential {
        key_id: get("aws.access.key.id").ok_or("has no aws.access.key.id")?,
        secret_key: get("aws.secret.access.key").ok_or("has no aws.secret.access.key")?,
        token: get("aws.session.token"),
    })
}

fn gcs(
    settings: &CloudSettings,
    credentials: &GcsCredentials,
    environment: &Environment,
) -> Result<GoogleCloudStorageBuilder, SettingsError> {
    let mut builder = GoogleCloudStorageBuilder::new();
    for (_, key, value) in options(environment, "GOOGLE_") {
        if matches!(credentials, GcsCredentials::Default)
            || matches!(key, GoogleConfigKey::Client(_))
        {
            builder = builder.with_config(key, value);
        }
    }
    let endpoint = endpoint(
        settings.endpoint.as_ref(),
        environment,
        &["GOOGLE_BASE_URL"],
    )?;
    for (key, value) in client_options(settings, endpoint.as_deref()) {
        builder = builder.with_config(GoogleConfigKey::Client(key), value);
    }
    if let Some(url) = &endpoint {
        builder = builder.with_base_url(url);
    }
    let builder = builder
        .with_bucket_name(&settings.bucket)
        .with_disable_bulk_delete(true)
        .with_retry(RETRY);
    let fixed = |token| Arc::new(StaticCredentialProvider::new(token));
    Ok(match credentials {
        GcsCredentials::Default => builder,
        GcsCredentials::Anonymous => {
            let no_token = GcpCredential {
                bearer: String::new(),
            };
            builder
                .with_credentials(fixed(no_token))
                .with_skip_signature(true)
        }
        GcsCredentials::Json(json) => match parse_access_token(json.0.as_bytes()) {
            Ok(token) => builder.with_credentials(fixed(token)),
            Err(_) if credential_type(json.0.as_bytes()).as_deref() == Some("service_account") => {
                builder.with_service_account_key(json.0.as_str())
            }
            Err(_) => {
                let problem = "must be the key of a service account, or have an access_token. Other types, such as \
                               external_account, are not supported";
                return Err(SettingsError::of("storage.gcs.credentials.json", problem));
            }
        },
        GcsCredentials::File(path) => {
            let failed = |problem| unusable("storage.gcs.credentials.path", problem);
            if credential_type(&read_secret_file(path).map_err(failed)?).is_some() {
                builder.with_application_credentials(path.to_string_lossy())
            } else {
                builder.with_credentials(Arc::new(
                    Reloaded::open(path, parse_access_token).map_err(failed)?,
                ))
            }
        }
    })
}

fn json_text(json: &[u8], field: &str) -> Option<String> {
    Some(
        serde_json::from_slice::<Value>(json)
            .ok()?
            .get(field)?
            .as_str()?
            .to_owned(),
    )
}

fn credential_type(json: &[u8]) -> Option<String> {
    json_text(json, "type")
}

fn parse_access_token(json: &[u8]) -> Result<GcpCredential, &'static str> {
    let bearer =
        json_text(json, "access_token").ok_or("is not JSON with a type or an access_token")?;
    Ok(GcpCredential { bearer })
}

fn azure(
    settings: &CloudSettings,
    account: &AzureAccount,
    environment: &Environment,
) -> Result<MicrosoftAzureBuilder, SettingsError> {
    let variable = "AZURE_STORAGE_CONNECTION_STRING";
    let mut account = match environment.get(variable) {
        Some(text) if !account.is_set() => AzureAccount::from_connection_string(text)
            .map_err(|problem| SettingsError::new(format_args!("{variable} {problem}.")))?,
        _ => account.clone(),
    };
    // The names of Azure's own tools, which `object_store` does not know.
    account.name = account
        .name
        .or_else(|| environment.get("AZURE_STORAGE_ACCOUNT").cloned());
    if account.key.is_none() && account.sas_token.is_none() {
        account.key = environment
            .get("AZURE_STORAGE_KEY")
            .map(|key| Secret::new(key));
    }
    let mut builder = MicrosoftAzureBuilder::new();
    for (_, key, value) in options(environment, "AZURE_") {
        builder = builder.with_config(key, value);
    }
    if let Some(url) = environment.get("IDENTITY_ENDPOINT") {
        builder = builder.with_msi_endpoint(url);
    }
    let names = ["AZURE_STORAGE_ENDPOINT", "AZURE_ENDPOINT"];
    let endpoint = endpoint(account.endpoint.as_ref(), environment, &names)?;
    for (key, value) in client_options(settings, endpoint.as_deref()) {
        builder = builder.with_config(AzureConfigKey::Client(key), value);
    }
    let name = account
        .name
        .or_else(|| builder.get_config_value(&AzureConfigKey::AccountName));
    builder = match name {
        Some(name) if name.bytes().all(|it| it.is_ascii_alphanumeric()) => {
            builder.with_account(name)
        }
        None if account.is_emulator => builder,
        // Only a signature with the account key contains the name.
        None if endpoint.is_some() && account.key.is_none() => builder.with_account("unnamed"),
        _ => {
            let problem = "or AZURE_STORAGE_ACCOUNT must be set to the name of a storage account";
            return Err(SettingsError::of("storage.azure.account.name", problem));
        }
    };
    if let Some(url) = endpoint {
        builder = builder.with_endpoint(url);
    }
    if account.is_emulator {
        builder = builder.with_use_emulator(true);
    }
    if let Some(key) = &account.key {
        builder = builder
            .with_access_key(key.0.as_str())
            .with_credential_type("access_key");
    } else if let Some(token) = &account.sas_token {
        builder = builder
            .with_config(AzureConfigKey::SasKey, token.0.as_str())
            .with_credential_type("sas_token");
    }
    Ok(builder
        .with_container_name(&settings.bucket)
        .with_retry(RETRY))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{StoreSettings, settings::Place};

    /// No client is built, so nothing is sent.
    #[test]
    fn the_regions_of_china_have_their_own_domain() {
        let settings = StoreSettings::parse(&[("url".into(), "s3://b".into())].into()).unwrap();
        let Place::Cloud(cloud) = &settings.place else {
            panic!()
        };
        let Service::S3(service) = &cloud.service else {
            panic!()
        };
        let endpoints = |variable: &str, region: &str| {
            let builder = s3(cloud, service, &[(variable.into(), region.into())].into()).unwrap();
            [
                AmazonS3ConfigKey::S3Endpoint,
                AmazonS3ConfigKey::StsEndpoint,
            ]
            .map(|key| builder.get_config_value(&key).unwrap_or_default())
        };
        for variable in ["AWS_REGION", "AWS_DEFAULT_REGION"] {
            assert_eq!(
                endpoints(variable, "cn-north-1"),
                [
                    "https://b.s3.cn-north-1.amazonaws.com.cn",
                    "https://sts.cn-north-1.amazonaws.com.cn"
                ]
            );
            assert_eq!(endpoints(variable, "eu-west-1"), ["", ""]);
        }
    }
}
