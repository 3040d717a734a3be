//! [`Bucket`]: single objects under the key prefix of a store.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use ottla_tiering::{StoreCause, StoreError, StoreErrorKind};
use ottla_types::{WallMs, text::Escaped};

use crate::{
    SettingsError, StoreSettings,
    backend::{self, Backend, Pieces, is_valid_key},
    error::{StoreResult, corrupt, unavailable},
    identity::Guard,
    keys::KeyRing,
    layout::sealed,
    patience::Patience,
};

/// The largest object that [`Bucket::put`] writes and [`Bucket::get`] reads.
const MAX_OBJECT_BYTES: u64 = 1 << 31;

/// An entry of a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectInfo {
    /// The key, without the key prefix.
    pub key: String,
    /// The stored bytes.
    pub size: u64,
    /// The time of the last write, by the store's clock.
    pub modified: WallMs,
}

/// The objects under the key prefix of a store. Clones share their connections.
///
/// Keys are relative to the prefix. With it, a key has at most 1,024 bytes and no control characters, and none of the
/// parts between its slashes is empty, `.` or `..`.
#[derive(Clone, Debug)]
pub struct Bucket {
    pub(crate) backend: Arc<dyn Backend>,
    pub(crate) keys: Option<Arc<KeyRing>>,
    pub(crate) prefix: Arc<str>,
    url: Arc<str>,
    is_prefix_masked: bool,
    is_read_only: bool,
    patience: Option<Arc<Patience>>,
    pub(crate) guard: Option<Arc<Guard>>,
}

impl Bucket {
    /// Reads the files of keys and credentials and, for a cloud store, the environment. Sends no request.
    ///
    /// # Errors
    /// When one of these is invalid, or the store needs the feature `cloud` and the build lacks it.
    pub fn open(settings: &StoreSettings) -> Result<Self, SettingsError> {
        let keys = settings
            .encryption
            .as_ref()
            .map(KeyRing::load)
            .transpose()?;
        Ok(Self {
            backend: backend::open(&settings.place)?,
            keys: keys.map(Arc::new),
            prefix: settings.prefix.as_str().into(),
            url: settings.place.url().into(),
            is_prefix_masked: settings.is_prefix_masked,
            is_read_only: false,
            patience: None,
            guard: None,
        })
    }

    /// The same bucket, but it refuses writes and deletions.
    #[must_use]
    pub const fn read_only(mut self) -> Self {
        self.is_read_only = true;
        self
    }

    /// The same bucket, but it repeats a request for up to five minutes while the store is overloaded or does not answer.
    /// So do the [`Segments`](crate::Segments) on it.
    #[must_use]
    pub fn patient(mut self) -> Self {
        self.patience.get_or_insert_default();
        self
    }

    /// The id of the key pair that [`Self::seal`] and new uploads use. `None` without encryption.
    #[must_use]
    pub fn key_pair_id(&self) -> Option<&str> {
        self.keys.as_deref().map(KeyRing::active_id)
    }

    /// Whether encryption is configured.
    #[must_use]
    pub const fn is_encrypted(&self) -> bool {
        self.keys.is_some()
    }

    /// Writes or replaces an object of at most 2 GiB. It appears whole or not at all, and is durable on return.
    ///
    /// # Errors
    /// When the store fails, in which case the write may still take effect.
    pub async fn put(&self, key: &str, contents: Bytes) -> Result<(), StoreError> {
        let key = self.full_key(key);
        if contents.len() as u64 > MAX_OBJECT_BYTES {
            return Err(self.failure("write", &key, &unavailable("it is larger than 2 GiB")));
        }
        self.write_bytes(&key, &contents).await
    }

    /// Reads an object of at most 2 GiB.
    ///
    /// # Errors
    /// `NotFound` only if the store exists and lacks the object.
    pub async fn get(&self, key: &str) -> Result<Bytes, StoreError> {
        self.read(&self.full_key(key), MAX_OBJECT_BYTES).await
    }

    /// Reads exactly `range` of an object.
    ///
    /// # Errors
    /// As for [`Self::get`], and `Corrupt` if the object ends before the range does.
    pub async fn get_range(&self, key: &str, range: Range<u64>) -> Result<Bytes, StoreError> {
        self.read_range(&self.full_key(key), range).await
    }

    /// Deletes an object. A missing object is no error.
    ///
    /// # Errors
    /// When the store fails or does not exist.
    pub async fn delete(&self, key: &str) -> Result<(), StoreError> {
        let key = self.full_key(key);
        let request = async {
            self.check_writable()?;
            self.attempt(|| self.backend.delete(&key)).await
        };
        self.confirm_recently().await?;
        self.request("delete", &key, request).await?;
        self.confirm_recently().await
    }

    /// Deletes the temporary files that killed writers have left below `folder`, which ends with a slash. No listing shows them.
    ///
    /// # Errors
    /// When the store fails or does not exist.
    pub async fn delete_abandoned(&self, folder: &str) -> Result<(), StoreError> {
        let folder = self.full_key(folder);
        let request = async {
            self.check_writable()?;
            self.backend.delete_abandoned(&folder).await
        };
        (self.request("clean", folder.trim_end_matches('/'), request)).await
    }

    /// Encrypts `contents` with a new key if encryption is configured, and otherwise returns it unchanged.
    ///
    /// # Errors
    /// When encryption fails, or unencrypted contents begin like a sealed object.
    pub fn seal(&self, contents: Bytes) -> Result<Bytes, StoreError> {
        sealed::seal(self.keys.as_deref(), contents)
    }

    /// Reverses [`Self::seal`]. Contents that are not encrypted are returned unchanged.
    ///
    /// # Errors
    /// `Corrupt` if the object is damaged, has an unknown version or needs a key pair that is not configured.
    pub fn unseal(&self, stored: Bytes) -> Result<Bytes, StoreError> {
        sealed::unseal(self.keys.as_deref(), stored).map_err(|error| {
            StoreError::because(
                error.reason(),
                format_args!("Cannot decrypt the object: {error}"),
            )
        })
    }
}

/// Requests whose keys include the prefix.
impl Bucket {
    pub(crate) fn full_key(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }

    /// Sends `request` once, or until it has a lasting result if the bucket is [patient](Self::patient).
    pub(crate) async fn attempt<T, F>(&self, request: impl Fn() -> F) -> StoreResult<T>
    where
        F: Future<Output = StoreResult<T>>,
    {
        match &self.patience {
            Some(patience) => patience.run(request).await,
            None => request().await,
        }
    }

    /// A store with an immutability policy refuses to replace an object. That is no error if it has these contents, as
    /// after a write whose answer was lost.
    pub(crate) async fn write_bytes(&self, key: &str, contents: &Bytes) -> StoreResult<()> {
        let write = || self.write(key, stream::iter([Ok(contents.clone())]).boxed());
        match self.attempt(write).await {
            Err(error)
                if error.reason() == StoreCause::Refused
                    && self.has_contents(key, contents).await =>
            {
                Ok(())
            }
            result => result,
        }
    }

    /// Sealed objects of the same contents and key pair have the same size, but different bytes.
    async fn has_contents(&self, key: &str, contents: &Bytes) -> bool {
        let Ok(stored) = self.read(key, contents.len() as u64).await else {
            return false;
        };
        let plain = |bytes: &Bytes| self.unseal(bytes.clone()).ok();
        sealed::pair_id(&stored) == sealed::pair_id(contents)
            && plain(&stored).is_some_and(|it| Some(it) == plain(contents))
    }

    /// Makes one attempt, since the pieces can be read only once.
    pub(crate) async fn write(&self, key: &str, pieces: Pieces<'_>) -> StoreResult<()> {
        let request = async {
            self.check_writable()?;
            self.backend.put(key, pieces).await
        };
        self.confirm_recently().await?;
        self.request("write", key, request).await?;
        self.confirm_recently().await
    }

    pub(crate) async fn read(&self, key: &str, limit: u64) -> StoreResult<Bytes> {
        self.request("read", key, self.attempt(|| self.backend.get(key, limit)))
            .await
    }

    pub(crate) async fn read_range(&self, key: &str, range: Range<u64>) -> StoreResult<Bytes> {
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        self.request(
            "read",
            key,
            self.attempt(|| self.backend.get_range(key, range.clone())),
        )
        .await
    }

    pub(crate) async fn size(&self, key: &str) -> StoreResult<u64> {
        self.request("read", key, self.attempt(|| self.backend.size(key)))
            .await
    }

    fn check_writable(&self) -> StoreResult<()> {
        if self.is_read_only {
            Err(unavailable("the store is open for reading only"))
        } else {
            Ok(())
        }
    }

    async fn request<T>(
        &self,
        verb: &str,
        key: &str,
        request: impl Future<Output = StoreResult<T>>,
    ) -> StoreResult<T> {
        let result = if is_valid_key(key) {
            request.await
        } else {
            Err(corrupt("the key is not valid"))
        };
        if result
            .as_ref()
            .is_err_and(|it| it.reason() == StoreCause::Missing)
        {
            self.confirm().await?;
        }
        result.map_err(|error| self.failure(verb, key, &error))
    }

    /// The store and the key prefix, for messages.
    pub fn location(&self) -> String {
        let prefix = if self.is_prefix_masked {
            "<prefix>/"
        } else {
            &self.prefix
        };
        format!("{}/{}", Escaped(&self.url), Escaped(prefix))
    }

    pub(crate) fn is_directory(&self) -> bool {
        self.url.starts_with("file:")
    }

    /// Adds the action and the object to the message of `error`.
    pub(crate) fn failure(&self, verb: &str, key: &str, error: &StoreError) -> StoreError {
        let source = if error.kind() == StoreErrorKind::Local {
            "the local segment cannot be read: "
        } else {
            ""
        };
        let mut detail = format!("{}: {source}{error}", Escaped(key));
        if self.is_prefix_masked && !self.prefix.is_empty() {
            // The second form is that of a listing's query.
            for form in [self.prefix.to_string(), self.prefix.replace('/', "%2F")] {
                detail = detail.replace(&form, "<prefix>/");
            }
        }
        StoreError::because(
            error.reason(),
            format_args!("Cannot {verb} {}/{detail}", Escaped(&self.url)),
        )
    }
}
