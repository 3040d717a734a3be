//! Replacing the stores of a running listener.

use std::{net::Ipv4Addr, sync::Arc};

use parking_lot::RwLock;
use rustls::{ClientConnection, Connection, ServerConnection, pki_types::UnixTime};
use tokio::sync::watch;

use crate::{
    ConfigError, Context, TlsError, TlsStream,
    certificate::list,
    keys::Key,
    revocation::RevocationLists,
    settings::{CRL_LOCATION, KEYSTORE_LOCATION, TRUSTSTORE_LOCATION},
    verifier::{Verifier, seconds},
};

/// A [`Context`] that can be replaced. Open connections keep the one with which they began. Clones share it.
#[derive(Clone, Debug)]
pub struct SharedContext {
    context: Arc<RwLock<Arc<Context>>>,
    /// The revocation lists at the last call of [`Self::reload_revocations`].
    lists: watch::Sender<Option<Arc<RevocationLists>>>,
}

impl SharedContext {
    /// Shares a context.
    #[must_use]
    pub fn new(context: Context) -> Self {
        Self {
            context: Arc::new(RwLock::new(Arc::new(context))),
            lists: watch::Sender::new(None),
        }
    }

    /// The context for a new connection.
    #[must_use]
    pub fn current(&self) -> Arc<Context> {
        Arc::clone(&self.context.read())
    }

    /// Uses `context` from now on.
    pub fn replace(&self, context: Context) {
        *self.context.write() = Arc::new(context);
    }

    /// Reads the revocation lists again if their file has changed, and applies them to the futures of
    /// [`Self::revocation_of`]. Call it regularly.
    pub fn reload_revocations(&self) {
        let context = self.current();
        let lists = context.verifier.revocation.as_ref().map(|it| it.current());
        self.lists.send_if_modified(|known| {
            let is_new = known.as_ref().map(Arc::as_ptr) != lists.as_ref().map(Arc::as_ptr);
            *known = lists;
            is_new
        });
    }

    /// Completes when the peer's certificate or one of its issuers is revoked. The handshake of `stream` must have ended.
    ///
    /// A list that expires or is missing revokes nothing, although it makes handshakes fail.
    pub fn revocation_of(
        &self,
        stream: &TlsStream,
    ) -> impl Future<Output = TlsError> + Send + use<> {
        let (shared, (role, chain)) = (self.clone(), stream.peer_chain());
        async move {
            let mut changes = shared.lists.subscribe();
            loop {
                if let Some(refusal) = shared.current().verifier.revocation_of(&chain, role) {
                    return refusal;
                }
                // `shared` has a sender, so this cannot fail.
                drop(changes.changed().await);
            }
        }
    }
}

/// The changes that [`Context::check_replacement`] allows. By default, a certificate must keep its names.
#[derive(Clone, Copy, Debug, Default)]
pub struct RotationRules {
    /// Whether subjects may change (`ssl.allow.dn.changes`).
    pub allow_dn_changes: bool,
    /// Whether subject alternative names may be removed (`ssl.allow.san.changes`).
    pub allow_san_changes: bool,
    /// Whether other nodes connect with the same stores, so that the old and the new ones must accept each other.
    pub is_between_nodes: bool,
}

impl Context {
    /// Whether both contexts have the same certificates.
    #[must_use]
    pub fn has_same_certificates(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|it| it.trust.as_ref().map(|it| &it.certificates));
        self.own_certificates().eq(other.own_certificates()) && own == others
    }

    /// Applies Apache Kafka's checks to a context that is to replace this one, and refuses new certificates that are
    /// not valid now.
    ///
    /// # Errors
    /// The first difference that `rules` does not allow.
    pub fn check_replacement(&self, new: &Self, rules: RotationRules) -> Result<(), ConfigError> {
        let refuse = |text: String| Err(ConfigError::new(KEYSTORE_LOCATION, text));
        let (old_entries, new_entries) = (&self.keys.entries, &new.keys.entries);
        if old_entries.is_empty() && !new_entries.is_empty() {
            return refuse("Cannot add SSL keystore to an existing listener for which no keystore was configured.".into());
        }
        if !old_entries.is_empty() && new_entries.is_empty() {
            return refuse("Cannot remove the SSL keystore from an existing listener for which a keystore was configured.".into());
        }
        if old_entries.len() != new_entries.len()
            && !(rules.allow_dn_changes && rules.allow_san_changes)
        {
            return refuse(format!(
                "Keystore entries do not match, existing store contains {} entries, new store contains {} entries",
                old_entries.len(),
                new_entries.len()
            ));
        }
        for ((old_alias, old), (new_alias, new)) in old_entries.iter().zip(new_entries) {
            if !rules.allow_dn_changes && !old.subject().eq_ignore_ascii_case(&new.subject()) {
                return refuse(format!(
                    "Keystore DistinguishedName does not match:  existing={{alias={old_alias}, DN={}}}, new={{alias={new_alias}, DN={}}}",
                    old.subject.join(", "),
                    new.subject.join(", ")
                ));
            }
            if !rules.allow_san_changes
                && !old
                    .alt_names()
                    .iter()
                    .all(|it| new.alt_names().contains(it))
            {
                return refuse(format!(
                    "Keystore SubjectAltNames do not match:  existing={{alias={old_alias}, SAN={}}}, new={{alias={new_alias}, SAN={}}}",
                    list(old.alt_names()),
                    list(new.alt_names())
                ));
            }
        }
        self.check_new_dates(new, seconds(UnixTime::now()))?;
        if self.trust.is_none() && new.trust.is_some() {
            let text = "Cannot add SSL truststore to an existing listener for which no truststore was configured.";
            return Err(ConfigError::new(TRUSTSTORE_LOCATION, text));
        }
        if self.trust.is_some() && new.trust.is_none() {
            let text = "Cannot remove the SSL truststore from a running listener, which would then trust the system's authorities.";
            return Err(ConfigError::new(TRUSTSTORE_LOCATION, text));
        }
        if rules.is_between_nodes {
            // A certificate that has expired must still be replaceable.
            let old = if handshake(self, self).is_ok() {
                self
            } else {
                new
            };
            handshake(old, new)
                .and_then(|()| handshake(new, old))
                .map_err(|error| {
                    let text = "The old and the new stores do not accept each other";
                    ConfigError::new(KEYSTORE_LOCATION, text).because(error.text)
                })?;
        }
        Ok(())
    }

    /// Checks the dates of each changed key's certificate and of its issuer. Certificates further up are often
    /// replaced by ones in the peers' trust stores, and so is a root.
    fn check_new_dates(&self, new: &Self, now: i64) -> Result<(), ConfigError> {
        let is_changed = |key: &&Key| self.keys.keys.iter().all(|old| old.chain != key.chain);
        for key in new.keys.keys.iter().filter(is_changed) {
            let issuer = key.chain.get(1).filter(|it| !it.is_self_issued());
            for certificate in key.chain.first().into_iter().chain(issuer) {
                certificate.check_dates(now).map_err(|reason| {
                    let text =
                        format!("The certificate {certificate} in the new key store {reason}.");
                    ConfigError::new(KEYSTORE_LOCATION, text)
                })?;
            }
        }
        Ok(())
    }

    /// Checks that a client with this context can connect to a server with it, apart from the host name.
    ///
    /// # Errors
    /// The reason why the handshake fails.
    pub fn check_own_handshake(&self) -> Result<(), ConfigError> {
        handshake(self, self).map_err(|error| {
            let text =
                "A client with these settings cannot connect to a server with these settings";
            let setting = if error.is_by_list {
                CRL_LOCATION
            } else {
                TRUSTSTORE_LOCATION
            };
            ConfigError::new(setting, text).because(error.text)
        })
    }
}

/// Performs a handshake in memory, without checking the host name.
pub(crate) fn handshake(client: &Context, server: &Context) -> Result<(), TlsError> {
    let mut verifier = Verifier::clone(&client.verifier);
    verifier.verify_host_name = false;
    let mut config = (*client.client).clone();
    config
        .dangerous()
        .set_certificate_verifier(Arc::new(verifier));
    let mut from: Connection =
        ClientConnection::new(config.into(), Ipv4Addr::LOCALHOST.into())?.into();
    let mut to: Connection = ServerConnection::new(Arc::clone(&server.server))?.into();
    let failed = |error: std::io::Error| TlsError::new(error.to_string());
    while from.wants_write() || to.wants_write() {
        let mut flight = Vec::new();
        from.write_tls(&mut flight).map_err(failed)?;
        let mut flight = flight.as_slice();
        while !flight.is_empty() {
            to.read_tls(&mut flight).map_err(failed)?;
            to.process_new_packets()?;
        }
        std::mem::swap(&mut from, &mut to);
    }
    Ok(())
}
