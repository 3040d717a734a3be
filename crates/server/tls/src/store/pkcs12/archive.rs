//! The container format of PKCS12 (RFC 7292), in BER as Bouncy Castle and browsers write it.

use hmac::{
    EagerHash, Hmac, KeyInit, Mac,
    digest::{Digest, FixedOutputReset, block_api::BlockSizeUser},
};
use pkcs12::kdf::{Pkcs12KeyType, derive_key};
use zeroize::Zeroizing;

use crate::{
    Certificate,
    ber::Value,
    name,
    store::{Fault, certificate, encryption},
};

const DATA: &str = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA: &str = "1.2.840.113549.1.7.6";
const KEY_BAG: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY_BAG: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE_BAG: &str = "1.2.840.113549.1.12.10.1.3";
const FRIENDLY_NAME: &str = "1.2.840.113549.1.9.20";
const LOCAL_KEY_ID: &str = "1.2.840.113549.1.9.21";
/// The attribute with which keytool marks a trusted certificate.
const TRUSTED: &str = "2.16.840.1.113894.746875.1.1";

/// The keys and certificates of a file, in its order. Other entries, such as secret keys, are skipped.
#[derive(Default)]
pub(super) struct Archive {
    pub(super) keys: Vec<(Attributes, StoredKey)>,
    pub(super) certificates: Vec<(Attributes, Certificate)>,
}

#[derive(Default)]
pub(super) struct Attributes {
    pub(super) alias: Option<String>,
    /// The value that links a key with its certificate.
    pub(super) key_id: Option<Vec<u8>>,
    pub(super) is_trusted: bool,
}

/// A key in PKCS #8.
pub(super) struct StoredKey {
    pub(super) encoded: Zeroizing<Vec<u8>>,
    pub(super) is_encrypted: bool,
}

impl Archive {
    /// Decodes a file. As in Java, its integrity is checked only if there is a password.
    pub(super) fn parse(bytes: &[u8], password: Option<&str>) -> Result<Self, Fault> {
        let file = valid(Value::parse(bytes).and_then(|it| it.elements()))?;
        let [version, content, integrity @ ..] = file.as_slice() else {
            return valid(None);
        };
        let (kind, content) = valid(typed(content))?;
        let content = valid(
            content
                .octets()
                .filter(|_| kind == DATA && version.number() == Some(3)),
        )?;
        if let (Some(integrity), Some(password)) = (integrity.first(), password) {
            check_integrity(integrity, &content, password)?;
        }

        let mut archive = Self::default();
        for part in valid(Value::parse(&content).and_then(|it| it.elements()))? {
            let (kind, content) = valid(typed(&part))?;
            match kind.as_str() {
                DATA => archive.read_bags(&valid(content.octets())?)?,
                ENCRYPTED_DATA => {
                    let [_version, encrypted] = valid(content.first())?;
                    let [_kind, algorithm, data] = valid(encrypted.first())?;
                    let bags = encryption::decrypt(
                        &algorithm,
                        &valid(data.octets())?,
                        password.unwrap_or_default(),
                    )?;
                    archive.read_bags(&bags.ok_or_else(|| wrong_password(password))?)?;
                }
                _ => {
                    return Err(Fault::content(
                        "it is encrypted with a public key, which is not supported",
                    ));
                }
            }
        }
        Ok(archive)
    }

    fn read_bags(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        for bag in valid(Value::parse(bytes).and_then(|it| it.elements()))? {
            let (kind, content) = valid(typed(&bag))?;
            let attributes = match bag.first() {
                Some([_, _, attributes]) => valid(Attributes::parse(&attributes))?,
                None => Attributes::default(),
            };
            if kind == CERTIFICATE_BAG {
                let der = valid(typed(&content).and_then(|(_, der)| der.octets()))?;
                self.certificates.push((attributes, certificate(&der)?));
            } else if kind == KEY_BAG || kind == ENCRYPTED_KEY_BAG {
                let key = StoredKey {
                    encoded: Zeroizing::new(content.encoded.to_vec()),
                    is_encrypted: kind == ENCRYPTED_KEY_BAG,
                };
                self.keys.push((attributes, key));
            }
        }
        Ok(())
    }
}

impl Attributes {
    fn parse(set: &Value<'_>) -> Option<Self> {
        let mut attributes = Self::default();
        for attribute in set.elements()? {
            let [kind, values] = attribute.first()?;
            let value = values.first().map(|[value]| value);
            match kind.oid()?.as_str() {
                FRIENDLY_NAME => attributes.alias = name::text(&value?.any),
                LOCAL_KEY_ID => attributes.key_id = Some(value?.octets()?.into_owned()),
                TRUSTED => attributes.is_trusted = true,
                _ => {}
            }
        }
        Some(attributes)
    }
}

/// The parts of the common structure that has an object identifier, followed by a value with an explicit tag.
fn typed<'a>(value: &Value<'a>) -> Option<(String, Value<'a>)> {
    let [kind, tagged] = value.first()?;
    let [content] = tagged.first()?;
    Some((kind.oid()?, content))
}

fn check_integrity(integrity: &Value<'_>, content: &[u8], password: &str) -> Result<(), Fault> {
    let [digest, salt] = valid(integrity.first())?;
    let [algorithm, expected] = valid(digest.first())?;
    let algorithm = valid(algorithm.first().and_then(|[oid]| oid.oid()))?;
    let iterations = match integrity.first() {
        Some([_, _, count]) => encryption::iterations(&count)?,
        None => 1,
    };
    let matches = match algorithm.as_str() {
        "1.3.14.3.2.26" => has_mac::<sha1::Sha1>,
        "2.16.840.1.101.3.4.2.1" => has_mac::<sha2::Sha256>,
        "2.16.840.1.101.3.4.2.2" => has_mac::<sha2::Sha384>,
        "2.16.840.1.101.3.4.2.3" => has_mac::<sha2::Sha512>,
        "2.16.840.1.101.3.4.2.4" => has_mac::<sha2::Sha224>,
        "2.16.840.1.101.3.4.2.5" => has_mac::<sha2::Sha512_224>,
        "2.16.840.1.101.3.4.2.6" => has_mac::<sha2::Sha512_256>,
        _ => {
            return Err(Fault::content(format!(
                "its integrity check ({algorithm}) is not supported"
            )));
        }
    };
    let (salt, expected) = (valid(salt.octets())?, valid(expected.octets())?);
    let forms = encryption::pkcs12_forms(password);
    match forms
        .iter()
        .any(|it| matches(content, &expected, it, &salt, iterations))
    {
        true => Ok(()),
        false => Err(wrong_password(Some(password))),
    }
}

fn has_mac<D>(
    content: &[u8],
    expected: &[u8],
    password: &[u8],
    salt: &[u8],
    iterations: i32,
) -> bool
where
    D: EagerHash + Digest + FixedOutputReset + BlockSizeUser,
{
    let length = <D as Digest>::output_size();
    let key = derive_key::<D>(password, salt, Pkcs12KeyType::Mac, iterations, length).ok();
    let mac = key
        .map(Zeroizing::new)
        .and_then(|key| Hmac::<D>::new_from_slice(&key).ok());
    mac.is_some_and(|mac| mac.chain_update(content).verify_slice(expected).is_ok())
}

fn wrong_password(password: Option<&str>) -> Fault {
    Fault::Password(match password {
        Some(_) => "the password is wrong, or the file is damaged",
        None => "this PKCS12 file cannot be read without its password",
    })
}

fn valid<T>(value: Option<T>) -> Result<T, Fault> {
    value.ok_or_else(|| Fault::content("it is not a valid PKCS12 file"))
}
