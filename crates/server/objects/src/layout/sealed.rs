//! The encrypted form of Ottla's own objects.
//!
//! It is the magic bytes and a version byte; the id of the key pair, the wrapped key and the associated data, each
//! after a big-endian length of two bytes; and the contents as one encrypted chunk.

use bytes::Bytes;
use ottla_tiering::{StoreCause, StoreError};

use crate::{
    error::{StoreResult, corrupt},
    keys::{DataKey, KeyRing, WrappedKey},
};

const MAGIC: &[u8] = b"\0ottla-sealed\0";
const VERSION: u8 = 1;

pub(crate) fn seal(keys: Option<&KeyRing>, contents: Bytes) -> StoreResult<Bytes> {
    let Some(keys) = keys else {
        if contents.starts_with(MAGIC) {
            return Err(corrupt(
                "An unencrypted object must not begin like an encrypted one",
            ));
        }
        return Ok(contents);
    };
    let (key, mut out) = new_header(keys)?;
    key.encrypt(&contents, &mut out)?;
    Ok(out.into())
}

/// A new key, and the bytes before the contents that it encrypts.
pub(crate) fn new_header(keys: &KeyRing) -> StoreResult<(DataKey, Vec<u8>)> {
    let (key, wrapped) = keys.new_key()?;
    let mut out = [MAGIC, &[VERSION]].concat();
    for field in [wrapped.pair_id.as_bytes(), &wrapped.key, &wrapped.aad] {
        out.extend_from_slice(&u16::try_from(field.len()).map_err(corrupt)?.to_be_bytes());
        out.extend_from_slice(field);
    }
    Ok((key, out))
}

pub(crate) fn unseal(keys: Option<&KeyRing>, stored: Bytes) -> StoreResult<Bytes> {
    if !stored.starts_with(MAGIC) {
        return Ok(stored);
    }
    let (key, rest) = open_header(keys, &stored)?;
    Ok(Bytes::copy_from_slice(key.decrypt(&mut rest.to_vec())?))
}

/// The key at the start of `stored`, and the bytes after it.
pub(crate) fn open_header<'a>(
    keys: Option<&KeyRing>,
    stored: &'a [u8],
) -> StoreResult<(DataKey, &'a [u8])> {
    let damaged = || corrupt("its header is damaged");
    let mut rest = stored.strip_prefix(MAGIC).ok_or_else(damaged)?;
    if rest.split_off_first() != Some(&VERSION) {
        return Err(StoreError::because(
            StoreCause::UnknownVersion,
            "it has an unknown version. A later release may have written it",
        ));
    }
    let wrapped = read_key(&mut rest).ok_or_else(damaged)?;
    Ok((KeyRing::open_key(keys, &wrapped)?, rest))
}

/// The id of the key pair of a sealed object.
pub(crate) fn pair_id(stored: &[u8]) -> Option<String> {
    let mut rest = stored.strip_prefix(MAGIC)?.strip_prefix(&[VERSION])?;
    Some(read_key(&mut rest)?.pair_id)
}

fn read_key(bytes: &mut &[u8]) -> Option<WrappedKey> {
    let mut field = || {
        let length = u16::from_be_bytes(bytes.split_off(..2)?.try_into().ok()?);
        Some(bytes.split_off(..usize::from(length))?.to_vec())
    };
    Some(WrappedKey {
        pair_id: String::from_utf8(field()?).ok()?,
        key: field()?,
        aad: field()?,
    })
}
