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

    /// The lowest log directory id of the first registered broker. It is random and outlasts restarts. Only DescribeQuorum
    /// can show it, which needs the same right as listing the users.
    fn decoy_key(&self) -> Option<Vec<u8>> {
        let mut ids = self.0.cluster().brokers().flat_map(|it| &it.log_dirs);
        ids.find(|id| !id.is_reserved()).map(|id| id.0.to_vec())
    }

    fn for_each_scram_salt(&self, hash: Hash, visit: &mut dyn FnMut(&[u8], i32)) {
        for credential in self.0.scram().examples(hash.code()) {
            visit(&credential.salt, credential.iterations);
        }
    }
}
