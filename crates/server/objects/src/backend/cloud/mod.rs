//! [`Cloud`]: a store behind a client of `object_store`.

mod checksums;
mod clients;
mod errors;
mod listing;
mod reloaded;
mod upload;

use std::{fmt, ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use object_store::{
    Attribute, Attributes, GetOptions, ObjectStore, ObjectStoreExt, list::PaginatedListStore,
    path::Path,
};
use ottla_tiering::{StoreError, StoreErrorKind};
use ottla_types::Saturate;

use self::{checksums::Fallback, errors::convert, listing::Dialect};
use super::{Backend, ListQuery, Page, Pieces, Reply, timed_out, too_large, too_short};
use crate::{
    ObjectKind, SettingsError,
    error::{StoreResult, unavailable},
    settings::cloud::{CloudSettings, Service},
};

/// The storage classes in which S3 bills each object for a minimum time, and for at least [`MIN_COLD_BYTES`].
const COLD_CLASSES: [&str; 3] = ["STANDARD_IA", "ONEZONE_IA", "GLACIER_IR"];
const MIN_COLD_BYTES: usize = 128 << 10;

trait Client: ObjectStore + PaginatedListStore {}

impl<T: ObjectStore + PaginatedListStore> Client for T {}

pub(crate) struct Cloud {
    client: Arc<dyn Client>,
    fallback: Option<Fallback>,
    dialect: Dialect,
    storage_class: Option<String>,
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
        let storage_class = match &settings.service {
            Service::S3(s3) => s3.storage_class.clone(),
            Service::Gcs(_) | Service::Azure(_) => None,
        };
        Ok(Self {
            client: clients::build(settings, environment)?,
            fallback: Fallback::of(settings, environment)?,
            dialect: Dialect::of(settings),
            storage_class,
            part_size: settings.part_size.saturate(),
            timeout: settings.call_timeout,
        })
    }

    /// The attributes of a new object of at least `size` bytes. Only the large objects of segments get a cold class, since the
    /// backup replaces and rereads its objects.
    fn attributes(&self, key: &str, size: usize) -> Attributes {
        let is_of_segment = ObjectKind::ALL.iter().any(|it| key.ends_with(it.suffix()));
        let mut attributes = Attributes::new();
        if let Some(class) = &self.storage_class
            && (is_of_segment && size >= MIN_COLD_BYTES || !COLD_CLASSES.contains(&class.as_str()))
        {
            attributes.insert(Attribute::StorageClass, class.clone().into());
        }
        attributes
    }
}

impl Backend for Cloud {
    fn put<'a>(&'a self, key: &'a str, pieces: Pieces<'a>) -> Reply<'a, ()> {
        Box::pin(async move {
            match &self.fallback {
                Some(fallback) => fallback.put(self, &path(key)?, pieces).await,
                None => upload::put(self, &*self.client, &path(key)?, pieces).await,
            }
        })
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

    fn list<'a>(&'a self, query: &'a ListQuery, token: Option<String>) -> Reply<'a, Page> {
        Box::pin(listing::page(self, query, token))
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
