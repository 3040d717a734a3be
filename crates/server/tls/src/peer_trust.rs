//! The certificates by which a client recognizes the servers of a cluster.

use base64::{Engine as _, engine::general_purpose::STANDARD};

use crate::{Context, TrustStore, trust::SYSTEM};

impl Context {
    /// A trust store for a client of this server and of others like it: the certificates that the server trusts, and
    /// its own chain. It contains no private key.
    ///
    /// The server's trust store alone may not suffice, since it needs to hold only the issuers of its clients.
    #[must_use]
    pub fn trust_store_for_clients(&self) -> TrustStore {
        let trust = self.trust.as_deref().unwrap_or_else(|| &SYSTEM);
        let mut pem = String::new();
        for certificate in trust.certificates.iter().chain(self.own_certificates()) {
            pem.push_str("-----BEGIN CERTIFICATE-----\n");
            STANDARD.encode_string(&certificate.der, &mut pem);
            pem.push_str("\n-----END CERTIFICATE-----\n");
        }
        TrustStore::Pem(pem)
    }
}
