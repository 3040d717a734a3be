//! [`Cipher`]: the encryption of an object whose ranges are read separately.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use ottla_tiering::StoreError;

use crate::{Bucket, keys::DataKey, layout::sealed};

/// The data key of one object. The default leaves all bytes unchanged.
#[derive(Clone, Default)]
pub struct Cipher(Option<Arc<DataKey>>);

impl fmt::Debug for Cipher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cipher").finish_non_exhaustive()
    }
}

impl Cipher {
    /// Creates a key, and returns it with its stored form. That is empty if `bucket` is not encrypted.
    ///
    /// # Errors
    /// When encryption fails.
    pub fn generate(bucket: &Bucket) -> Result<(Self, Vec<u8>), StoreError> {
        let Some(keys) = &bucket.keys else {
            return Ok((Self(None), Vec::new()));
        };
        let (key, stored) = sealed::new_header(keys)?;
        Ok((Self(Some(Arc::new(key))), stored))
    }

    /// Decrypts a stored key, which takes milliseconds of CPU time.
    ///
    /// # Errors
    /// When it is damaged, or needs a key pair that is not configured.
    pub fn open(bucket: &Bucket, stored: &[u8]) -> Result<Self, StoreError> {
        if stored.is_empty() {
            return Ok(Self(None));
        }
        let (key, _) = sealed::open_header(bucket.keys.as_deref(), stored)?;
        Ok(Self(Some(Arc::new(key))))
    }

    /// The stored form of `plain`.
    ///
    /// # Errors
    /// When encryption fails.
    pub fn encrypt(&self, plain: &[u8]) -> Result<Vec<u8>, StoreError> {
        let Some(key) = &self.0 else {
            return Ok(plain.to_vec());
        };
        let mut stored = Vec::new();
        key.encrypt(plain, &mut stored)?;
        Ok(stored)
    }

    /// Reverses [`Self::encrypt`].
    ///
    /// # Errors
    /// When `stored` is damaged.
    pub fn decrypt(&self, stored: &[u8]) -> Result<Bytes, StoreError> {
        Ok(match &self.0 {
            Some(key) => Bytes::copy_from_slice(key.decrypt(&mut stored.to_vec())?),
            None => Bytes::copy_from_slice(stored),
        })
    }
}
