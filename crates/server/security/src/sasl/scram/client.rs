//! The client's side of a SCRAM exchange.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_types::text::Escaped;
use subtle::ConstantTimeEq as _;
use zeroize::Zeroizing;

use super::{
    Credential, Hash, ITERATIONS,
    messages::{ascii, escape, nonce, take, take_bytes},
    xor,
};
use crate::{Secret, sasl::LoginError};

/// The highest iteration count that a server may ask for, which bounds the client's work.
const MAX_ITERATIONS: i32 = 1_000_000;

/// A client that has sent its first message.
pub(crate) struct Started {
    hash: Hash,
    nonce: String,
    /// The first message without its GS2 header.
    bare: String,
}

/// A client that has sent its proof.
pub(crate) struct Proved {
    server_signature: Vec<u8>,
    pub(crate) salt: Vec<u8>,
}

impl Started {
    /// Starts an exchange, and returns its first message.
    pub(crate) fn new(
        hash: Hash,
        user: &str,
        is_token: bool,
    ) -> Result<(Self, Vec<u8>), LoginError> {
        let nonce = nonce().map_err(|error| LoginError::Credentials(error.to_string()))?;
        Ok(Self::with_nonce(hash, user, is_token, nonce))
    }

    fn with_nonce(hash: Hash, user: &str, is_token: bool, nonce: String) -> (Self, Vec<u8>) {
        let extension = if is_token { ",tokenauth=true" } else { "" };
        let bare = format!("n={},r={nonce}{extension}", escape(user));
        let message = format!("n,,{bare}").into_bytes();
        (Self { hash, nonce, bare }, message)
    }

    /// Answers the server's first message.
    pub(crate) fn prove(
        self,
        password: &Secret,
        challenge: &[u8],
    ) -> Result<(Proved, Vec<u8>), LoginError> {
        let malformed = || server("Invalid SCRAM server first message format");
        let first = ascii(challenge).ok_or_else(malformed)?;
        let (nonce, salt, iterations) = server_first(first).ok_or_else(malformed)?;
        if !nonce.starts_with(&self.nonce) {
            return Err(server(
                "Invalid server nonce: does not start with client nonce",
            ));
        }
        if !(*ITERATIONS.start()..=MAX_ITERATIONS).contains(&iterations) {
            return Err(LoginError::Server(format!(
                "Requested iterations {iterations} is not between {} and {MAX_ITERATIONS}",
                ITERATIONS.start()
            )));
        }
        let hash = self.hash;
        let password = password.expose().as_bytes();
        let salted = Zeroizing::new(hash.salted_password(password, &salt, iterations));
        let keys = Credential::from_salted_password(hash, &salted, &salt, iterations);
        // "biws" is the Base64 form of the header "n,,".
        let last = format!("c=biws,r={nonce}");
        let signed = format!("{},{first},{last}", self.bare);
        let signature = hash.hmac(&keys.stored_key, signed.as_bytes());
        let proof = STANDARD.encode(xor(&hash.client_key(&salted), &signature));
        let server_signature = hash.hmac(&keys.server_key, signed.as_bytes());
        let message = format!("{last},p={proof}").into_bytes();
        Ok((
            Proved {
                server_signature,
                salt,
            },
            message,
        ))
    }
}

impl Proved {
    /// Checks that the server's last message proves its knowledge of the credential.
    pub(crate) fn verify(self, challenge: &[u8]) -> Result<(), LoginError> {
        let mut rest = ascii(challenge).unwrap_or_default();
        if let Some(error) = take(&mut rest, "e=") {
            return Err(LoginError::Server(format!(
                "SCRAM authentication failed with error: {}",
                Escaped(error)
            )));
        }
        match take_bytes(&mut rest, "v=") {
            Some(signature) if bool::from(signature.ct_eq(&self.server_signature)) => Ok(()),
            _ => Err(server("Invalid server signature in server final message")),
        }
    }
}

fn server_first(mut rest: &str) -> Option<(&str, Vec<u8>, i32)> {
    let nonce = take(&mut rest, "r=")?;
    let salt = take_bytes(&mut rest, "s=")?;
    Some((nonce, salt, take(&mut rest, "i=")?.parse().ok()?))
}

fn server(reason: &str) -> LoginError {
    LoginError::Server(reason.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: &str = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";

    fn prove(nonce: &str, iterations: i32) -> Result<(Proved, Vec<u8>), LoginError> {
        let (client, first) = Started::with_nonce(Hash::Sha256, "user", false, NONCE[..20].into());
        assert_eq!(first, b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let challenge = format!("r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i={iterations}");
        client.prove(&"pencil".into(), challenge.as_bytes())
    }

    #[test]
    fn the_exchange_is_that_of_rfc_7677() {
        let (client, last) = prove(NONCE, 4096).unwrap();
        let expected = format!("c=biws,r={NONCE},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        assert_eq!(last, expected.as_bytes());
        let signature = b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";
        assert_eq!(client.verify(signature), Ok(()));
    }

    #[test]
    fn a_server_without_the_credential_is_refused() {
        assert!(prove("other", 4096).is_err());
        assert!(prove(NONCE, 4095).is_err() && prove(NONCE, i32::MAX).is_err());
        assert!(prove(NONCE, 4096).unwrap().0.verify(b"v=").is_err());
    }
}
