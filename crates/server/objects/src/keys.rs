//! Encryption: the configured RSA key pairs, and the AES key of each segment, which one of them wraps.

use std::{collections::BTreeMap, fmt, fs::File, io::Read, path::Path};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use base64::{Engine, prelude::BASE64_STANDARD};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::text::{Escaped, Quoted};
use rsa::{
    PrivateKey, PublicKey,
    pkcs8::{DecodePrivateKey, DecodePublicKey},
};
use sha3::Sha3_512;
use zeroize::Zeroizing;

use crate::{
    SettingsError,
    error::{StoreResult, corrupt, unavailable},
    settings::{EncryptionSettings, KeyFiles},
};

/// The bytes that encryption adds to a chunk: the nonce and the tag.
pub(crate) const ENCRYPTION_OVERHEAD: u64 = 28;
const MAX_SECRET_FILE_BYTES: u64 = 1 << 20;

/// A [`DataKey`] as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WrappedKey {
    pub(crate) pair_id: String,
    /// The AES key, encrypted with RSA-OAEP and SHA3-512.
    pub(crate) key: Vec<u8>,
    /// The associated data of each chunk.
    pub(crate) aad: Vec<u8>,
}

/// The key pairs by their ids. Each operation takes milliseconds of CPU time.
pub(crate) struct KeyRing {
    active: String,
    pairs: BTreeMap<String, PrivateKey>,
}

impl fmt::Debug for KeyRing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.pairs.keys()).finish()
    }
}

impl KeyRing {
    pub(crate) fn load(settings: &EncryptionSettings) -> Result<Self, SettingsError> {
        let mut pairs = BTreeMap::new();
        for (id, files) in &settings.pairs {
            let pair = load_pair(files).map_err(|problem| {
                let key = format!("encryption.key.pairs.{id}");
                SettingsError::of(&key, format_args!("cannot be used: {problem}"))
            })?;
            pairs.insert(id.clone(), pair);
        }
        let active = settings.active.clone();
        let ring = Self { active, pairs };
        ring.new_key().map_err(|error| {
            SettingsError::of(
                "encryption.key.pair.id",
                format_args!("must name a key of at least 2048 bits: {error}"),
            )
        })?;
        Ok(ring)
    }

    pub(crate) fn active_id(&self) -> &str {
        &self.active
    }

    fn pair(&self, id: &str) -> StoreResult<&PrivateKey> {
        self.pairs.get(id).ok_or_else(|| {
            StoreError::because(
                StoreCause::KeyPair,
                format_args!(
                    "it needs the key pair {}, which is not in rsm.config.encryption.key.pairs",
                    Quoted(id)
                ),
            )
        })
    }

    pub(crate) fn new_key(&self) -> StoreResult<(DataKey, WrappedKey)> {
        let key = Zeroizing::new(random::<32>()?);
        let public = self.pair(&self.active)?.as_public_key();
        let wrapped = WrappedKey {
            pair_id: self.active.clone(),
            key: public
                .oaep_encrypt::<Sha3_512>(&*key)
                .map_err(unavailable)?,
            aad: random::<32>()?.to_vec(),
        };
        Ok((DataKey::new(&*key, &wrapped.aad)?, wrapped))
    }

    /// Decrypts `wrapped` with one of the pairs of `ring`, which is `None` while encryption is off.
    pub(crate) fn open_key(ring: Option<&Self>, wrapped: &WrappedKey) -> StoreResult<DataKey> {
        let id = Quoted(&wrapped.pair_id);
        let ring = ring.ok_or_else(|| {
            StoreError::because(
                StoreCause::KeyPair,
                format_args!(
                    "it needs the key pair {id}, but rsm.config.encryption.enabled is false"
                ),
            )
        })?;
        let key = ring
            .pair(&wrapped.pair_id)?
            .oaep_decrypt::<Sha3_512>(&wrapped.key);
        let key = key.map_err(|_| {
            StoreError::because(
                StoreCause::KeyPair,
                format_args!("the key pair {id} does not decrypt its data key"),
            )
        })?;
        DataKey::new(&Zeroizing::new(key), &wrapped.aad)
    }
}

fn load_pair(files: &KeyFiles) -> Result<PrivateKey, String> {
    let lacks =
        |path: &Path, what| format!("{} has no {what} in PEM form", Escaped(path.display()));
    let public = pem_contents(&read_secret_file(&files.public)?)
        .and_then(|der| PublicKey::from_public_key_der(&der).ok())
        .ok_or_else(|| lacks(&files.public, "X.509 RSA public key"))?;
    let private = pem_contents(&read_secret_file(&files.private)?)
        .and_then(|der| PrivateKey::from_pkcs8_der(&der).ok())
        .ok_or_else(|| lacks(&files.private, "unencrypted PKCS#8 RSA private key"))?;
    if *private.as_public_key() != public {
        return Err("the public key does not belong to the private key".to_owned());
    }
    Ok(private)
}

/// The contents of the first block. Like the plugin, this accepts any label and any line length.
fn pem_contents(file: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    let lines = str::from_utf8(file).ok()?.lines().map(str::trim);
    let body = lines
        .skip_while(|line| !line.starts_with("-----BEGIN "))
        .skip(1);
    let text = Zeroizing::new(
        body.take_while(|line| !line.starts_with("-----END "))
            .collect::<String>(),
    );
    BASE64_STANDARD.decode(&*text).ok().map(Zeroizing::new)
}

pub(crate) fn read_secret_file(path: &Path) -> Result<Zeroizing<Vec<u8>>, String> {
    let name = Escaped(path.display());
    let mut bytes = Zeroizing::new(Vec::with_capacity(16 << 10));
    match File::open(path)
        .and_then(|file| file.take(MAX_SECRET_FILE_BYTES + 1).read_to_end(&mut bytes))
    {
        Ok(size) if size as u64 > MAX_SECRET_FILE_BYTES => {
            Err(format!("{name} is larger than 1 MiB"))
        }
        Ok(_) => Ok(bytes),
        Err(error) => Err(format!("cannot read {name}: {error}")),
    }
}

pub(crate) fn random<const N: usize>() -> StoreResult<[u8; N]> {
    let mut bytes = [0; N];
    aws_lc_rs::rand::fill(&mut bytes)
        .map_err(|_| unavailable("no random numbers are available"))?;
    Ok(bytes)
}

/// An AES-256-GCM key with its associated data.
pub(crate) struct DataKey {
    key: LessSafeKey,
    aad: Vec<u8>,
}

impl DataKey {
    fn new(key: &[u8], aad: &[u8]) -> StoreResult<Self> {
        let key = UnboundKey::new(&AES_256_GCM, key)
            .map_err(|_| corrupt("its data key is not an AES-256 key"))?;
        Ok(Self {
            key: LessSafeKey::new(key),
            aad: aad.to_vec(),
        })
    }

    /// Appends a random nonce, the ciphertext and the tag to `out`.
    pub(crate) fn encrypt(&self, plain: &[u8], out: &mut Vec<u8>) -> StoreResult<()> {
        let nonce = random::<NONCE_LEN>()?;
        out.reserve(plain.len() + NONCE_LEN + AES_256_GCM.tag_len());
        out.extend_from_slice(&nonce);
        let start = out.len();
        out.extend_from_slice(plain);
        let nonce = Nonce::assume_unique_for_key(nonce);
        let tag =
            self.key
                .seal_in_place_separate_tag(nonce, Aad::from(&self.aad), &mut out[start..]);
        out.extend_from_slice(tag.map_err(|_| unavailable("encryption failed"))?.as_ref());
        Ok(())
    }

    /// Decrypts the result of [`Self::encrypt`] in place, and returns the plain text.
    pub(crate) fn decrypt<'a>(&self, stored: &'a mut [u8]) -> StoreResult<&'a [u8]> {
        let damaged = || corrupt("its encrypted data is damaged");
        let (nonce, rest) = stored
            .split_first_chunk_mut::<NONCE_LEN>()
            .ok_or_else(damaged)?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        Ok(self
            .key
            .open_in_place(nonce, Aad::from(&self.aad), rest)
            .map_err(|_| damaged())?)
    }
}
