//! The schema registry, as one visitor may use it.
//!
//! Responsible for the client and the cache of schemas of each session. Not responsible for decoding.
//!
//! I1  no two sessions share a cache, and no cache is used for longer than `CACHE_LIFETIME`
//! I2  a registry that is shared by all visitors gets nothing from their connections

mod rights;

use std::{fmt, sync::Arc, time::Duration};

use axum::http::StatusCode;
use ottla_client::Admin;
use ottla_operations::schemas::{
    Codec, RegistryClient, RegistryError, Request, ResponseFuture, Transport,
};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

pub(crate) use self::rights::{Right, Rights, topics_with};
use crate::{
    error::{Error, Result},
    visit::Visit,
};

/// The time after which schemas are fetched again, so that a change of the visitor's rights takes effect.
const CACHE_LIFETIME: Duration = Duration::from_secs(30);
/// The longest wait for the schema of a record. Every scan has more time, so it can still return the record's bytes.
const LOOK_UP_TIMEOUT: Duration = Duration::from_secs(4);
/// The longest wait for any other answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);

type Connect = dyn Fn(&Admin) -> Arc<dyn Transport> + Send + Sync;

/// The way to the registry.
#[derive(Clone)]
pub(crate) enum Source {
    /// One transport for all visitors, with the console's own credentials.
    Shared(Arc<dyn Transport>),
    /// A transport that has the rights of the visitor's connections.
    PerVisitor(Arc<Connect>),
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Shared(_) => "Shared",
            Self::PerVisitor(_) => "PerVisitor",
        })
    }
}

impl Source {
    fn client(&self, admin: &Admin, limit: Duration) -> RegistryClient {
        let transport = match self {
            Self::Shared(transport) => Arc::clone(transport),
            Self::PerVisitor(connect) => connect(admin),
        };
        RegistryClient::new(Timed { transport, limit })
    }
}

/// A transport with a time limit for each request.
#[derive(Debug)]
struct Timed {
    transport: Arc<dyn Transport>,
    limit: Duration,
}

impl Transport for Timed {
    fn send(&self, request: Request) -> ResponseFuture<'_> {
        Box::pin(async move {
            let response = timeout(self.limit, self.transport.send(request)).await;
            response.unwrap_or_else(|_| {
                Err(RegistryError::unreachable(format!(
                    "The schema registry did not answer within {} seconds.",
                    self.limit.as_secs()
                )))
            })
        })
    }
}

/// The codec of a session, and the time of its creation.
#[derive(Default)]
pub(crate) struct SchemaCache(Mutex<Option<(Codec, Instant)>>);

impl SchemaCache {
    fn codec(&self, now: Instant, create: impl FnOnce() -> RegistryClient) -> Codec {
        let mut cached = self.0.lock();
        cached.take_if(|(_, created)| now.duration_since(*created) >= CACHE_LIFETIME);
        let (codec, _) = cached.get_or_insert_with(|| (Codec::new(create()), now));
        codec.clone()
    }
}

/// The registry, for one request. A page asks `rights` before it shows or changes a subject.
pub(crate) struct Registry {
    pub(crate) client: RegistryClient,
    pub(crate) rights: Rights,
}

impl Visit {
    pub(crate) fn has_registry(&self) -> bool {
        self.settings.registry.is_some()
    }

    pub(crate) fn registry(&self) -> Result<Registry> {
        let source = self.settings.registry.as_ref().ok_or_else(|| {
            Error::not_found(
                "This console has no schema registry. The page Schemas says how to turn one on.",
            )
        })?;
        let rights = match (source, &self.session.user) {
            (Source::Shared(_), Some(_)) => Rights(Some(self.admin().clone())),
            _ => Rights(None),
        };
        let client = source.client(&self.session.admin, CALL_TIMEOUT);
        Ok(Registry { client, rights })
    }

    /// The codec for the records that the visitor reads, if there is a registry.
    pub(crate) fn codec(&self) -> Option<Codec> {
        let source = self.settings.registry.as_ref()?;
        let create = || source.client(&self.session.admin, LOOK_UP_TIMEOUT);
        Some(self.session.schemas.codec(Instant::now(), create))
    }
}

impl From<RegistryError> for Error {
    fn from(error: RegistryError) -> Self {
        let status = match error.status() {
            _ if error.is_not_found() => StatusCode::NOT_FOUND,
            Some(403) => StatusCode::FORBIDDEN,
            Some(400 | 409 | 413 | 422) => StatusCode::FAILED_DEPENDENCY,
            None if !error.is_unreachable() => StatusCode::BAD_REQUEST,
            // This includes 401, which must not end the visitor's session.
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        Self::new(status, error.to_string())
    }
}

/// `None` in place of the error for something that the registry lacks.
pub(crate) fn optional<T>(result: Result<T, RegistryError>) -> Result<Option<T>> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        other => Ok(Some(other?)),
    }
}

#[cfg(test)]
mod tests {
    use ottla_operations::schemas::Response;

    use super::*;

    #[derive(Debug)]
    struct Answers(u16);

    impl Transport for Answers {
        fn send(&self, _: Request) -> ResponseFuture<'_> {
            Box::pin(async { Ok(Response::new(self.0, Vec::new())) })
        }
    }

    #[test]
    fn a_cache_is_replaced_after_its_lifetime() {
        let (cache, start, mut created) = (SchemaCache::default(), Instant::now(), 0);
        for (age, expected) in [(0, 1), (29, 1), (30, 2), (59, 2)] {
            cache.codec(start + Duration::from_secs(age), || {
                created += 1;
                RegistryClient::new(Answers(200))
            });
            assert_eq!(created, expected);
        }
    }

    #[tokio::test]
    async fn wrong_credentials_for_the_registry_do_not_end_the_session() {
        let error = RegistryClient::new(Answers(401)).subjects(false).await;
        let error = Error::from(error.unwrap_err());
        assert_eq!(error.status, StatusCode::SERVICE_UNAVAILABLE);
    }
}
