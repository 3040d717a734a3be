//! The password-based encryption of keys and certificates in PKCS12, JCEKS and PEM files.

use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt, KeyInit, KeyIvInit, block_padding::Pkcs7};
use des::{Des, TdesEde2, TdesEde3};
use md5::{Digest, Md5};
use pkcs8::{
    der::Decode,
    pkcs5::pbes2::{Kdf, Parameters},
};
use pkcs12::kdf::{Pkcs12KeyType, derive_key};
use rc2::Rc2;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use sha1::Sha1;
use zeroize::Zeroizing;

use super::Fault;
use crate::ber::Value;

/// The most iterations of a key derivation, as in Java.
const MAX_ITERATIONS: u32 = if cfg!(fuzzing) { 10 } else { 5_000_000 };
/// The largest product of scrypt's parameters, which allows 1 GiB of memory.
const MAX_SCRYPT_COST: u64 = if cfg!(fuzzing) { 64 } else { 1 << 23 };

const PBES2: &str = "1.2.840.113549.1.5.13";
const MD5_DES: &str = "1.2.840.113549.1.5.3";
/// The protection of keys in JCEKS stores.
const MD5_3DES: &str = "1.3.6.1.4.1.42.2.19.1";
const SHA1_3DES: &str = "1.2.840.113549.1.12.1.3";
const SHA1_2DES: &str = "1.2.840.113549.1.12.1.4";
const SHA1_RC2_128: &str = "1.2.840.113549.1.12.1.5";
const SHA1_RC2_40: &str = "1.2.840.113549.1.12.1.6";

pub(super) type Plaintext = Zeroizing<Vec<u8>>;

/// Decrypts an `EncryptedPrivateKeyInfo` of PKCS #8.
pub(super) fn decrypt_key(encoded: &[u8], password: &str) -> Result<PrivateKeyDer<'static>, Fault> {
    let [algorithm, data] = Value::parse(encoded)
        .and_then(|it| it.first())
        .ok_or_else(malformed)?;
    let key = decrypt(&algorithm, &data.octets().ok_or_else(malformed)?, password)?;
    let key = key.ok_or(Fault::KeyPassword(
        "the password of the key is wrong, or is not set",
    ))?;
    Ok(PrivatePkcs8KeyDer::from(key.to_vec()).into())
}

/// Decrypts an ASN.1 sequence. Returns `None` if the password is wrong.
pub(super) fn decrypt(
    algorithm: &Value<'_>,
    data: &[u8],
    password: &str,
) -> Result<Option<Plaintext>, Fault> {
    let [oid, parameters] = algorithm.first().ok_or_else(malformed)?;
    let oid = oid.oid().ok_or_else(malformed)?;
    let unsupported = || {
        Fault::content(format!(
            "its encryption ({oid}) is not supported; export it again with AES, such as with openssl pkcs8 -topk8 \
             -v2 aes256 or keytool -importkeystore"
        ))
    };
    // A wrong password can give valid padding by chance.
    let is_sequence = |it: &Plaintext| {
        it.first() == Some(&0x30)
            && Value::parse(it).is_some_and(|value| value.encoded.len() == it.len())
    };
    if oid == PBES2 {
        let parameters = Parameters::from_der(parameters.encoded).map_err(|_| unsupported())?;
        let is_affordable = match &parameters.kdf {
            Kdf::Pbkdf2(it) => it.iteration_count <= MAX_ITERATIONS,
            Kdf::Scrypt(it) => {
                let factors = u64::from(it.block_size) * u64::from(it.parallelization);
                it.cost_parameter.saturating_mul(factors) <= MAX_SCRYPT_COST
            }
            _ => false,
        };
        is_affordable.then_some(()).ok_or_else(too_costly)?;
        return Ok(parameters
            .decrypt(password, data)
            .ok()
            .map(Zeroizing::new)
            .filter(is_sequence));
    }

    let [salt, count] = parameters.first().ok_or_else(unsupported)?;
    let salt = salt.octets().ok_or_else(unsupported)?;
    let count = iterations(&count)?;
    let with_sha1 = |length, cipher: Cipher| {
        pkcs12_forms(password).into_iter().find_map(|password| {
            let derive = |kind, length| {
                derive_key::<Sha1>(&password, &salt, kind, count, length)
                    .ok()
                    .map(Zeroizing::new)
            };
            let (key, iv) = (
                derive(Pkcs12KeyType::EncryptionKey, length)?,
                derive(Pkcs12KeyType::Iv, 8)?,
            );
            cipher(&key, &iv, data).filter(is_sequence)
        })
    };
    let password = password.as_bytes();
    let plaintext = match oid.as_str() {
        SHA1_3DES => with_sha1(24, cbc::<TdesEde3>),
        SHA1_2DES => with_sha1(16, cbc::<TdesEde2>),
        SHA1_RC2_128 => with_sha1(16, cbc::<Rc2>),
        SHA1_RC2_40 => with_sha1(5, cbc::<Rc2>),
        MD5_DES => {
            let derived = iterated_md5(&[password, &salt].concat(), &[], count);
            cbc::<Des>(&derived[..8], &derived[8..], data)
        }
        MD5_3DES => {
            let (first, second) = salt.split_at(salt.len() / 2);
            let mut first = first.to_vec();
            if first == second {
                first.reverse();
            }
            let halves = [&first[..], second].map(|half| iterated_md5(half, password, count));
            let derived = Zeroizing::new([&halves[0][..], &halves[1][..]].concat());
            cbc::<TdesEde3>(&derived[..24], &derived[24..], data)
        }
        _ => return Err(unsupported()),
    };
    Ok(plaintext.filter(is_sequence))
}

/// The number of iterations of a key derivation, within its limit.
pub(super) fn iterations(value: &Value<'_>) -> Result<i32, Fault> {
    let count = value
        .number()
        .filter(|it| (1..=MAX_ITERATIONS).contains(it));
    count
        .and_then(|it| it.try_into().ok())
        .ok_or_else(too_costly)
}

/// A password as input of the key derivation of PKCS12. Writers disagree on whether an empty one has a terminator.
pub(super) fn pkcs12_forms(password: &str) -> Vec<Zeroizing<Vec<u8>>> {
    let units = password.encode_utf16().chain([0]);
    let mut forms = vec![Zeroizing::new(units.flat_map(u16::to_be_bytes).collect())];
    forms.extend(password.is_empty().then(Zeroizing::default));
    forms
}

type Cipher = fn(&[u8], &[u8], &[u8]) -> Option<Plaintext>;

fn cbc<C: BlockCipherDecrypt + KeyInit>(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Plaintext> {
    let cipher = cbc::Decryptor::<C>::new_from_slices(key, iv).ok()?;
    cipher
        .decrypt_padded_vec::<Pkcs7>(data)
        .ok()
        .map(Zeroizing::new)
}

/// Hashes `start` `count` times, with `suffix` appended each time.
fn iterated_md5(start: &[u8], suffix: &[u8], count: i32) -> Zeroizing<[u8; 16]> {
    let hash = |input: &[u8]| {
        Zeroizing::new(
            Md5::new()
                .chain_update(input)
                .chain_update(suffix)
                .finalize()
                .into(),
        )
    };
    (1..count).fold(hash(start), |last, _| hash(&last[..]))
}

fn malformed() -> Fault {
    Fault::content("an encrypted entry is malformed")
}

fn too_costly() -> Fault {
    Fault::content("its key derivation needs more than 5,000,000 iterations or 1 GiB of memory")
}
