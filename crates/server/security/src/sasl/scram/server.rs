//! The server's side of a SCRAM exchange, for users and for delegation tokens.
//!
//! An unknown name gets a [made-up salt](super::decoy), and fails at the proof like a wrong password.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_types::{WallMs, effort};
use subtle::ConstantTimeEq as _;

use super::{
    Credential, Hash, ITERATIONS, decoy, delegation_token_hmac,
    messages::{ClientFinal, ClientFirst, nonce},
    xor,
};
use crate::{
    Authentication, Identity, Principal, Secret,
    sasl::{
        Mechanism,
        step::{Accounts, Rejection, Step, quoted},
    },
};

/// The SCRAM mechanism of a listener.
#[derive(Debug)]
pub(crate) struct Verifier {
    pub(crate) hash: Hash,
    /// `delegation.token.secret.key`. Without it, no delegation token is accepted.
    pub(crate) token_key: Option<Secret>,
}

/// A server that has answered the client's first message.
pub(crate) struct Challenged {
    user: String,
    is_token: bool,
    header: String,
    /// The client's nonce, followed by the server's.
    nonce: String,
    client_nonce_len: usize,
    salt: Vec<u8>,
    /// The first messages of both sides, as the proof covers them.
    messages: String,
}

impl Challenged {
    /// Whether the nonce of a final message belongs to this exchange. librdkafka before 2.6.1 puts its own nonce in
    /// front once more. The proof covers the server's nonce either way.
    fn is_own_nonce(&self, nonce: &str) -> bool {
        let prefix = nonce.strip_suffix(&self.nonce);
        prefix.is_some_and(|it| it.is_empty() || it == &self.nonce[..self.client_nonce_len])
    }
}

impl Verifier {
    /// Answers the client's first message.
    pub(crate) fn challenge(
        &self,
        message: &[u8],
        accounts: &dyn Accounts,
    ) -> Result<(Challenged, Step), Rejection> {
        let first = ClientFirst::parse(message).ok_or_else(|| malformed("first"))?;
        if !first.authorization_id.is_empty() && first.authorization_id != first.user {
            return Err(Rejection::other_authorization_id());
        }
        let own_nonce = nonce().map_err(Rejection::private)?;
        // Also for a known user, whose answer must not come sooner.
        let made_up = decoy::challenge(self.hash, &first.user, first.is_token, accounts)
            .map_err(Rejection::private)?;
        let (salt, iterations) = match accounts.scram_credential(self.hash, &first.user) {
            Some(stored) if !first.is_token => (stored.salt, stored.iterations),
            _ => made_up,
        };
        let nonce = format!("{}{own_nonce}", first.nonce);
        let challenge = format!("r={nonce},s={},i={iterations}", STANDARD.encode(&salt));
        let state = Challenged {
            messages: format!("{},{challenge}", first.bare),
            header: first.header.to_owned(),
            is_token: first.is_token,
            client_nonce_len: first.nonce.len(),
            user: first.user,
            nonce,
            salt,
        };
        Ok((state, Step::challenge(challenge.into_bytes())))
    }

    /// Checks the client's proof.
    pub(crate) fn verify(
        &self,
        state: &Challenged,
        message: &[u8],
        now: WallMs,
        accounts: &dyn Accounts,
    ) -> Result<Step, Rejection> {
        let last = ClientFinal::parse(message).ok_or_else(|| malformed("final"))?;
        if !state.is_own_nonce(last.nonce) || last.header != state.header.as_bytes() {
            return Err(Rejection::private(
                "the final SCRAM message has another nonce or header than the first",
            ));
        }
        let hash = self.hash;
        let account = self.account(state, now, accounts);
        let none = Credential::new(&[], &[], &[], 0);
        let keys = account.as_ref().map_or(&none, |(keys, ..)| keys);
        let signed = format!("{},{}", state.messages, last.without_proof);
        let signature = hash.hmac(&keys.stored_key, signed.as_bytes());
        let stored_key = hash.digest(&xor(&last.proof, &signature));
        let is_proved =
            last.proof.len() == signature.len() && bool::from(stored_key.ct_eq(&keys.stored_key));
        let Some((keys, identity, expires)) = account.filter(|_| is_proved) else {
            let cause = if state.is_token {
                "wrong HMAC, or unknown or expired delegation token"
            } else {
                "wrong password or unknown user"
            };
            return Err(Rejection::private(format!(
                "{cause} {}",
                quoted(&state.user)
            )));
        };
        let signature = STANDARD.encode(hash.hmac(&keys.server_key, signed.as_bytes()));
        let message = format!("v={signature}").into_bytes();
        Ok(Step {
            delegation_token: state.is_token.then(|| state.user.clone()),
            ..Step::success(message, identity, expires)
        })
    }

    /// The keys, identity and expiry of the name in the first message.
    fn account(
        &self,
        state: &Challenged,
        now: WallMs,
        accounts: &dyn Accounts,
    ) -> Option<(Credential, Identity, Option<WallMs>)> {
        let (hash, mechanism) = (self.hash, Mechanism::Scram(self.hash));
        let iterations = *ITERATIONS.start();
        if !state.is_token {
            let keys = accounts.scram_credential(hash, &state.user)?;
            let principal = Principal::user(&state.user);
            let identity = Identity::new(principal, Authentication::Sasl(mechanism));
            return (keys.iterations >= iterations).then_some((keys, identity, None));
        }
        let key = self.token_key.as_ref()?.expose().as_bytes();
        let token = accounts.delegation_token(&state.user)?;
        let password = Secret::new(STANDARD.encode(delegation_token_hmac(key, &state.user)));
        // A token has no stored keys, so each login hashes. The connection of an interrupted login is closed.
        effort::spend(effort::QUANTUM * 4).ok()?;
        let salted = hash.salted_password(password.expose().as_bytes(), &state.salt, iterations);
        let keys = Credential::from_salted_password(hash, &salted, &state.salt, iterations);
        let identity = Identity::new(token.owner, Authentication::DelegationToken(mechanism));
        (token.expires > now).then_some((keys, identity, Some(token.expires)))
    }
}

fn malformed(which: &str) -> Rejection {
    Rejection::private(format!("the {which} SCRAM message is malformed"))
}
