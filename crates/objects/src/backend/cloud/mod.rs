//! [`Cloud`]: a store behind a client of `object_store`.

mod clients;
mod reloaded;
mod upload;

use std::{error::Error as _, fmt, ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::TryStreamExt;
use object_store::{Attribute, Attributes, GetOptions, ObjectStore, ObjectStoreExt, path::Path};
use ottla_tiering::{StoreError, StoreErrorKind};
use ottla_types::{Saturate, WallMs, text::Escaped};

use super::{Backend, Pieces, Reply, add_listed, parent, timed_out, too_large, too_short};
use crate::{
    ObjectInfo, SettingsError,
    error::{StoreResult, unavailable},
    settings::cloud::{CloudSettings, Service},
};

pub(crate) struct Cloud {
    client: Arc<dyn ObjectStore>,
    /// The attributes of new objects.
    attributes: Attributes,
    part_size: usize,
    timeout: Duration,
}

impl fmt::Debug for Cloud {
    /// Omits the client, which has credentials.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cloud").finish_non_exhaustive()
    }
}

impl Cloud {
    pub(super) fn open(settings: &CloudSettings) -> Result<Self, SettingsError> {
        let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        };
        let variables = std::env::vars_os().filter_map(text);
        Self::with_environment(settings, &variables.filter(|it| !it.1.is_empty()).collect())
    }

    pub(crate) fn with_environment(
        settings: &CloudSettings,
        environment: &clients::Environment,
    ) -> Result<Self, SettingsError> {
        let mut attributes = Attributes::new();
        if let Service::S3(s3) = &settings.service
            && let Some(class) = &s3.storage_class
        {
            attributes.insert(Attribute::StorageClass, class.clone().into());
        }
        Ok(Self {
            client: clients::build(settings, environment)?,
            attributes,
            part_size: settings.part_size.saturate(),
            timeout: settings.call_timeout,
        })
    }
}

impl Backend for Cloud {
    fn put<'a>(&'a self, key: &'a str, pieces: Pieces<'a>) -> Reply<'a, ()> {
        Box::pin(async move { upload::put(self, &path(key)?, pieces).await })
    }

    fn get<'a>(&'a self, key: &'a str, limit: u64) -> Reply<'a, Bytes> {
        Box::pin(async move {
            let response = call(self.timeout, self.client.get(&path(key)?)).await?;
            if response.meta.size > limit {
                return Err(too_large(response.meta.size, limit));
            }
            call(self.timeout, response.bytes()).await
        })
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        Box::pin(async move {
            let options = GetOptions {
                range: Some(range.clone().into()),
                ..GetOptions::default()
            };
            let response = call(self.timeout, self.client.get_opts(&path(key)?, options)).await?;
            if response.range != range {
                return Err(too_short(response.meta.size, &range));
            }
            call(self.timeout, response.bytes()).await
        })
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        Box::pin(async move {
            Ok(call(self.timeout, self.client.head(&path(key)?))
                .await?
                .size)
        })
    }

    fn list<'a>(&'a self, prefix: &'a str) -> Reply<'a, Vec<ObjectInfo>> {
        Box::pin(async move {
            let mut listing = self.client.list(Some(&path(parent(prefix))?));
            let mut objects = Vec::new();
            while let Some(object) = call(self.timeout, listing.try_next())
                .await
                .map_err(unavailable)?
            {
                let object = ObjectInfo {
                    key: object.location.into(),
                    size: object.size,
                    modified: WallMs(object.last_modified.timestamp_millis()),
                };
                if object.key.starts_with(prefix) {
                    add_listed(&mut objects, object)?;
                }
            }
            Ok(objects)
        })
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        Box::pin(async move {
            let is_missing = |error: &StoreError| error.kind() == StoreErrorKind::NotFound;
            let path = path(key)?;
            match call(self.timeout, self.client.delete(&path)).await {
                Err(error) if is_missing(&error) => {}
                other => return other,
            }
            // Azure's answer to a deletion does not tell a missing object from a missing container.
            match call(self.timeout, self.client.get(&path)).await {
                Err(error) if is_missing(&error) => Ok(()),
                Err(error) => Err(error),
                Ok(_) => Err(unavailable("the deletion has not found it, but it exists")),
            }
        })
    }
}

/// Unlike `Path::from`, this encodes no character.
fn path(key: &str) -> StoreResult<Path> {
    Path::parse(key).map_err(unavailable)
}

async fn call<T>(
    limit: Duration,
    request: impl Future<Output = object_store::Result<T>>,
) -> StoreResult<T> {
    let result = tokio::time::timeout(limit, request)
        .await
        .map_err(|_| timed_out(limit))?;
    result.map_err(|error| convert(&error))
}

fn convert(error: &object_store::Error) -> StoreError {
    let message = summary(error);
    // A missing bucket has the same status as a missing object, but says nothing about the object.
    let is_bucket_missing = ["NoSuchBucket", "ContainerNotFound"]
        .iter()
        .any(|code| message.contains(code));
    match error {
        object_store::Error::NotFound { .. } if !is_bucket_missing => {
            StoreError::new(StoreErrorKind::NotFound, "it does not exist")
        }
        _ => unavailable(message),
    }
}

/// The error on one line, with its root cause. Of an XML response only the code and the message remain, since the other
/// elements can repeat the request's key id and session token.
fn summary(error: &object_store::Error) -> String {
    let mut text = error.to_string();
    if let Some(short) = without_request_details(&text) {
        text = short;
    }
    let cause = std::iter::successors(error.source(), |&it| it.source()).last();
    if let Some(cause) = cause
        .map(ToString::to_string)
        .filter(|it| !text.contains(it))
    {
        text = format!("{text}: {cause}");
    }
    if let Some(start) = text.find('<') {
        let body = text.split_off(start);
        let element = |name| {
            let (_, rest) = body.split_once(&format!("<{name}>"))?;
            rest.split(['<', '\n']).next()
        };
        let elements: Vec<_> = ["Code", "Message", "title"]
            .into_iter()
            .filter_map(element)
            .collect();
        text = format!(
            "{} {}",
            text.trim_end_matches([' ', '\u{feff}']),
            elements.join(": ")
        );
    }
    text.truncate(text.floor_char_boundary(1000));
    Escaped(text.trim_end()).to_string()
}

/// The method, the server and the cause of a failed request. The callers name the object.
fn without_request_details(text: &str) -> Option<String> {
    let (request, cause) = text.split_once("Error performing ")?.1.split_once(" - ")?;
    let (method, url) = request.split_once(' ')?;
    let (scheme, rest) = url.split_once("://")?;
    let server = rest.split(['/', '?', ' ']).next()?;
    Some(format!("{method} {scheme}://{server}: {cause}"))
}
