//! The Java KeyStore formats JKS and JCEKS.
//!
//! A file is a list of entries, followed by a SHA-1 digest of the password and the content. JKS encrypts each key with a
//! key stream of chained SHA-1 digests, and JCEKS with 3DES.

use aws_lc_rs::{
    constant_time::verify_slices_are_equal,
    digest::{Context, Digest, SHA1_FOR_LEGACY_USE_ONLY},
};
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use zeroize::Zeroizing;

use super::{Entry, Fault, certificate, encryption};
use crate::{Certificate, ber::Value};

const DIGEST: usize = 20;
/// The constant that the format mixes into the digest of a file.
const DIGEST_SALT: &[u8] = b"Mighty Aphrodite";
const KEY_PROTECTION: &str = "1.3.6.1.4.1.42.2.17.1.1";
const KEY_ENTRY: u32 = 1;
const CERTIFICATE_ENTRY: u32 = 2;
/// A serialized Java object, whose end cannot be found without decoding it.
const SECRET_ENTRY: u32 = 3;

pub(super) fn parse(
    bytes: &[u8],
    password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Vec<Entry>, Fault> {
    let (content, digest) = bytes.split_last_chunk::<DIGEST>().ok_or_else(damaged)?;
    if let Some(password) = password {
        let expected = sha1(&[&utf16(password), DIGEST_SALT, content]);
        verify_slices_are_equal(expected.as_ref(), digest)
            .map_err(|_| Fault::Password("the password is wrong, or the file is damaged"))?;
    }
    let mut input = Input(content);
    let (_magic, version) = (input.u32()?, input.u32()?);
    if !matches!(version, 1 | 2) {
        return Err(damaged());
    }
    let mut entries = Vec::new();
    for _ in 0..input.u32()? {
        let kind = input.u32()?;
        let alias = String::from_utf8_lossy(input.text()?).into_owned();
        let _created: [u8; 8] = input.array()?;
        let (key, count) = match kind {
            KEY_ENTRY => (Some(input.bytes()?), input.u32()?),
            CERTIFICATE_ENTRY => (None, 1),
            SECRET_ENTRY => {
                return Err(Fault::content(
                    "a JCEKS store with secret keys is not supported; convert it with keytool -importkeystore \
                     -deststoretype PKCS12",
                ));
            }
            _ => return Err(damaged()),
        };
        let chain = (0..count).map(|_| input.certificate(version));
        let key = key.zip(key_password);
        entries.push(Entry {
            alias,
            chain: chain.collect::<Result<_, _>>()?,
            key: key
                .map(|(key, password)| decrypt(key, password))
                .transpose()?,
        });
    }
    Ok(entries)
}

fn decrypt(der: &[u8], password: &str) -> Result<PrivateKeyDer<'static>, Fault> {
    let [algorithm, data] = Value::parse(der)
        .and_then(|it| it.first())
        .ok_or_else(damaged)?;
    if algorithm
        .first()
        .and_then(|[oid]| oid.oid())
        .ok_or_else(damaged)?
        != KEY_PROTECTION
    {
        return encryption::decrypt_key(der, password);
    }
    let data = data.octets().ok_or_else(damaged)?;
    let (salt, data) = data.split_first_chunk::<DIGEST>().ok_or_else(damaged)?;
    let (data, check) = data.split_last_chunk::<DIGEST>().ok_or_else(damaged)?;
    let password = utf16(password);
    let mut key = data.to_vec();
    let mut stream = Zeroizing::new(*salt);
    for block in key.chunks_mut(DIGEST) {
        let next = sha1(&[&password, &*stream]);
        stream.copy_from_slice(next.as_ref());
        for (byte, mask) in block.iter_mut().zip(*stream) {
            *byte ^= mask;
        }
    }
    verify_slices_are_equal(sha1(&[&password, &key]).as_ref(), check)
        .map_err(|_| Fault::KeyPassword("the password of the key is missing or wrong"))?;
    Ok(PrivatePkcs8KeyDer::from(key).into())
}

fn sha1(parts: &[&[u8]]) -> Digest {
    let mut context = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    parts.iter().for_each(|part| context.update(part));
    context.finish()
}

fn utf16(password: &str) -> Zeroizing<Vec<u8>> {
    Zeroizing::new(password.encode_utf16().flat_map(u16::to_be_bytes).collect())
}

fn damaged() -> Fault {
    Fault::content("the JKS file is truncated or damaged")
}

/// The bytes that are not read yet.
struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8], Fault> {
        self.0.split_off(..length).ok_or_else(damaged)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Fault> {
        self.take(N)?.try_into().map_err(|_| damaged())
    }

    fn u32(&mut self) -> Result<u32, Fault> {
        self.array().map(u32::from_be_bytes)
    }

    fn text(&mut self) -> Result<&'a [u8], Fault> {
        let length = u16::from_be_bytes(self.array()?);
        self.take(length.into())
    }

    fn bytes(&mut self) -> Result<&'a [u8], Fault> {
        let length = self.u32()?.try_into().map_err(|_| damaged())?;
        self.take(length)
    }

    fn certificate(&mut self, version: u32) -> Result<Certificate, Fault> {
        if version == 2 {
            let _type = self.text()?;
        }
        certificate(self.bytes()?)
    }
}
