//! SCRAM (RFC 5802) without channel binding: the keys that are derived from a password, and the exchange.

pub(super) mod client;
mod decoy;
pub(super) mod messages;
pub(super) mod server;

use std::{fmt, ops::RangeInclusive};

use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest as _, Sha256, Sha512};

/// The iteration counts that Apache Kafka accepts for a credential. The lowest is the default.
pub const ITERATIONS: RangeInclusive<i32> = 4096..=16_384;

/// Length of a [`random_salt`].
const SALT_BYTES: usize = 20;

/// The hash function of a SCRAM mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hash {
    /// That of SCRAM-SHA-256.
    Sha256,
    /// That of SCRAM-SHA-512.
    Sha512,
}

impl Hash {
    /// The hash function of the mechanism `SCRAM-SHA-256` or `SCRAM-SHA-512`.
    #[must_use]
    pub fn of_mechanism(name: &str) -> Option<Self> {
        let mut all = [Self::Sha256, Self::Sha512].into_iter();
        all.find(|it| it.mechanism_name() == name)
    }

    /// The hash function of a mechanism's code in requests and metadata records.
    #[must_use]
    pub const fn of_code(code: i8) -> Option<Self> {
        match code {
            1 => Some(Self::Sha256),
            2 => Some(Self::Sha512),
            _ => None,
        }
    }

    /// The mechanism's code in requests and metadata records.
    #[must_use]
    pub const fn code(self) -> i8 {
        match self {
            Self::Sha256 => 1,
            Self::Sha512 => 2,
        }
    }

    /// The mechanism's name.
    #[must_use]
    pub const fn mechanism_name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// The salted password (`Hi` of RFC 5802), as an AlterUserScramCredentials request carries it. Counts below 1
    /// are taken as 1.
    #[must_use]
    pub fn salted_password(self, password: &[u8], salt: &[u8], iterations: i32) -> Vec<u8> {
        let rounds = iterations.max(1).unsigned_abs();
        match self {
            Self::Sha256 => pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(password, salt, rounds).into(),
            Self::Sha512 => pbkdf2::pbkdf2_hmac_array::<Sha512, 64>(password, salt, rounds).into(),
        }
    }

    fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => hmac::<Hmac<Sha256>>(key, message),
            Self::Sha512 => hmac::<Hmac<Sha512>>(key, message),
        }
    }

    fn digest(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(bytes).to_vec(),
            Self::Sha512 => Sha512::digest(bytes).to_vec(),
        }
    }

    fn client_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Client Key")
    }
}

fn hmac<M: Mac + KeyInit>(key: &[u8], message: &[u8]) -> Vec<u8> {
    #[expect(clippy::unwrap_used, reason = "HMAC takes keys of any length")]
    let mac = <M as KeyInit>::new_from_slice(key).unwrap();
    mac.chain_update(message).finalize().into_bytes().to_vec()
}

fn xor(left: &[u8], right: &[u8]) -> Vec<u8> {
    left.iter().zip(right).map(|(a, b)| a ^ b).collect()
}

/// The data with which a server checks one user's password. `Debug` hides it.
#[derive(Clone)]
pub struct Credential {
    /// The salt.
    pub salt: Vec<u8>,
    /// The key that verifies a client's proof.
    pub stored_key: Vec<u8>,
    /// The key with which the server signs its last message.
    pub server_key: Vec<u8>,
    /// The iteration count of the salted password.
    pub iterations: i32,
}

impl Credential {
    /// A credential as a metadata record stores it.
    #[must_use]
    pub fn new(salt: &[u8], stored_key: &[u8], server_key: &[u8], iterations: i32) -> Self {
        Self {
            salt: salt.to_vec(),
            stored_key: stored_key.to_vec(),
            server_key: server_key.to_vec(),
            iterations,
        }
    }

    /// Derives the keys from the result of [`Hash::salted_password`].
    #[must_use]
    pub fn from_salted_password(hash: Hash, salted: &[u8], salt: &[u8], iterations: i32) -> Self {
        Self {
            salt: salt.to_vec(),
            stored_key: hash.digest(&hash.client_key(salted)),
            server_key: hash.hmac(salted, b"Server Key"),
            iterations,
        }
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credential").finish_non_exhaustive()
    }
}

/// A new salt from the system's random number generator.
pub fn random_salt() -> std::io::Result<Vec<u8>> {
    let mut salt = vec![0; SALT_BYTES];
    getrandom::fill(&mut salt).map_err(|error| std::io::Error::other(error.to_string()))?;
    Ok(salt)
}

/// The HMAC of a delegation token under `delegation.token.secret.key`. Its Base64 form is the token's password.
#[must_use]
pub fn delegation_token_hmac(secret_key: &[u8], token_id: &str) -> Vec<u8> {
    Hash::Sha512.hmac(secret_key, token_id.as_bytes())
}

/// Whether `hmac` is that of the token. The time taken reveals no common prefix.
#[must_use]
pub fn is_delegation_token_hmac(secret_key: &[u8], token_id: &str, hmac: &[u8]) -> bool {
    subtle::ConstantTimeEq::ct_eq(&delegation_token_hmac(secret_key, token_id)[..], hmac).into()
}
