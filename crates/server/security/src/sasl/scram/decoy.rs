//! The salt and iteration count that a name without a credential gets.
//!
//! The made-up values imitate a stored credential, so that the first answer does not tell whether a user exists. Both
//! are derived from the name and the cluster's [key](Accounts::decoy_key), so all brokers give the same answer, also
//! after a restart.

use std::{collections::BTreeSet, io, sync::OnceLock};

use super::{Hash, ITERATIONS, SALT_BYTES, random_salt};
use crate::sasl::step::Accounts;

const BASE_36: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";

/// The longest salt that is imitated.
const MAX_SALT_BYTES: usize = 1024;

/// The kind of a salt, which depends on the tool that has created it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Form {
    /// A number of 130 bits in base 36, from Apache Kafka's tools.
    Number,
    /// This many random bytes, from Ottla's tools and from other clients.
    Bytes(usize),
}

impl Form {
    fn of(salt: &[u8]) -> Self {
        let is_digit = |it: &u8| it.is_ascii_digit() || it.is_ascii_lowercase();
        if (21..=26).contains(&salt.len()) && salt.iter().all(is_digit) {
            Self::Number
        } else {
            Self::Bytes(salt.len().min(MAX_SALT_BYTES))
        }
    }
}

/// The salt and iteration count for `name`.
///
/// A delegation token has no stored salt, and always uses these. They differ from those of the same name as a user, since
/// comparing the two would otherwise reveal whether the user exists.
pub(super) fn challenge(
    hash: Hash,
    name: &str,
    is_token: bool,
    accounts: &dyn Accounts,
) -> io::Result<(Vec<u8>, i32)> {
    let key = accounts.decoy_key().map_or_else(process_key, Ok)?;
    let key = hash.hmac(&key, format!("{is_token}\0{name}").as_bytes());
    let derive = |purpose: &str| hash.hmac(&key, purpose.as_bytes());
    let mut stored = BTreeSet::new();
    if !is_token {
        accounts.for_each_scram_salt(hash, &mut |salt, iterations| {
            stored.insert((Form::of(salt), iterations));
        });
    }
    // Rendezvous hashing: the choice changes only if a kind of credential appears or disappears.
    let chosen = stored
        .into_iter()
        .max_by_key(|(form, iterations)| match form {
            Form::Number => derive(&format!("number {iterations}")),
            Form::Bytes(length) => derive(&format!("bytes {length} {iterations}")),
        });
    let (form, iterations) =
        chosen.unwrap_or_else(|| (Form::Bytes(SALT_BYTES), *ITERATIONS.start()));
    let bytes = (0_u32..).flat_map(|block| derive(&format!("salt {block}")));
    let salt = match form {
        Form::Number => base_36(bytes.take(17).collect()),
        Form::Bytes(length) => bytes.take(length).collect(),
    };
    Ok((salt, iterations))
}

/// The key while the cluster has none.
fn process_key() -> io::Result<Vec<u8>> {
    static KEY: OnceLock<Vec<u8>> = OnceLock::new();
    let random = random_salt()?;
    Ok(KEY.get_or_init(|| random).clone())
}

/// The digits of the low 130 bits of a big-endian number of 17 bytes.
fn base_36(mut number: Vec<u8>) -> Vec<u8> {
    if let Some(highest) = number.first_mut() {
        *highest &= 0b11;
    }
    let mut digits = Vec::new();
    while number.iter().any(|byte| *byte != 0) {
        let mut remainder = 0;
        for byte in &mut number {
            let part = remainder << 8 | u16::from(*byte);
            [_, *byte] = (part / 36).to_be_bytes();
            remainder = part % 36;
        }
        digits.push(BASE_36[usize::from(remainder)]);
    }
    digits.reverse();
    digits
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sasl::{DelegationToken, scram::Credential};

    const OF_KAFKA: &[u8] = b"1c9xq0m2v7k4h8s5d3f6g1j0za";

    /// The key, and the salts and iteration counts of the users.
    struct Cluster(&'static [u8], Vec<(&'static [u8], i32)>);

    impl Accounts for Cluster {
        fn scram_credential(&self, _: Hash, _: &str) -> Option<Credential> {
            None
        }

        fn delegation_token(&self, _: &str) -> Option<DelegationToken> {
            None
        }

        fn decoy_key(&self) -> Option<Vec<u8>> {
            Some(self.0.to_vec())
        }

        fn for_each_scram_salt(&self, _: Hash, visit: &mut dyn FnMut(&[u8], i32)) {
            self.1.iter().for_each(|(salt, count)| visit(salt, *count));
        }
    }

    fn answers(hash: Hash, is_token: bool, cluster: &Cluster) -> Vec<(Vec<u8>, i32)> {
        let answer = |n| challenge(hash, &format!("user{n}"), is_token, cluster).unwrap();
        (0..100).map(answer).collect()
    }

    #[test]
    fn unknown_names_get_every_stored_form_and_no_other() {
        let stored = vec![(&[200; 20][..], 8192), (OF_KAFKA, 4096), (&[200; 70], 4096)];
        let answers = answers(Hash::Sha256, false, &Cluster(b"key", stored));
        let kinds = answers.iter().map(|(salt, count)| (salt.len(), *count));
        let mut kinds = BTreeSet::from_iter(kinds);
        // One of Kafka's salts in 60 is shorter.
        kinds.retain(|(length, _)| !(21..25).contains(length));
        assert_eq!(
            kinds,
            [(20, 8192), (25, 4096), (26, 4096), (70, 4096)].into()
        );
        assert_eq!(BTreeSet::from_iter(&answers).len(), answers.len());
    }

    #[test]
    fn the_answer_depends_on_the_key_and_not_on_other_users_of_a_known_form() {
        let mut cluster = Cluster(b"key", vec![(&[1; 20], 4096), (OF_KAFKA, 4096)]);
        let before = answers(Hash::Sha512, false, &cluster);
        cluster.1.insert(0, (&[2; 20], 4096));
        assert_eq!(answers(Hash::Sha512, false, &cluster), before);
        let as_token = answers(Hash::Sha512, true, &cluster);
        let other_mechanism = answers(Hash::Sha256, false, &cluster);
        cluster.0 = b"other";
        for other in [
            as_token,
            other_mechanism,
            answers(Hash::Sha512, false, &cluster),
        ] {
            assert!(other.iter().zip(&before).all(|(a, b)| a.0 != b.0));
        }
    }

    #[test]
    fn a_number_has_130_bits() {
        assert_eq!(base_36(vec![0xff; 17]), b"1omfro7zwmumr3umxudzyj6scf");
    }
}
