//! The SCRAM credentials and delegation tokens of the metadata image, as logins see them.

use ottla_metadata::Image;
use ottla_security::{
    Principal,
    sasl::{
        Accounts, DelegationToken,
        scram::{Credential, Hash},
    },
};
use ottla_types::WallMs;

pub(super) struct ImageAccounts<'i>(pub(super) &'i Image);

impl Accounts for ImageAccounts<'_> {
    fn scram_credential(&self, hash: Hash, user: &str) -> Option<Credential> {
        let it = self.0.scram().of(hash.code(), user)?;
        Some(Credential::new(
            &it.salt,
            &it.stored_key,
            &it.server_key,
            it.iterations,
        ))
    }

    fn delegation_token(&self, id: &str) -> Option<DelegationToken> {
        let token = self.0.delegation_tokens().by_id(id)?;
        let owner = Principal::parse(&token.owner)?;
        Some(DelegationToken::new(
            owner,
            WallMs(token.expiration_timestamp),
        ))
    }
}
