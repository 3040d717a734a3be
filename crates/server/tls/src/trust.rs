//! The decision whether a peer's certificate is trusted, and whether it is for a host.
//!
//! The rules are those of RFC 5280, as the JDK applies them for Apache Kafka. Decision record 0005 explains why they
//! are not left to webpki. A chain that ends at one of the system's authorities must satisfy webpki too, since public
//! authorities rely on the stricter rules of the web.

mod names;
mod path;
mod policies;
mod search;

use std::{sync::LazyLock, time::Duration};

use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use webpki::{EndEntityCert, KeyUsage};

use crate::{
    Certificate, TlsError,
    certificate::ALGORITHMS,
    host::{self, NamedBy},
    revocation::RevocationLists,
};

/// The most certificates that a peer may send, as in Java.
const MAX_CHAIN: usize = 10;

/// The operating system's certificate authorities, which are read at their first use.
pub(crate) static SYSTEM: LazyLock<Trust> = LazyLock::new(|| {
    let found = rustls_native_certs::load_native_certs();
    let certificates = found.certs.iter().filter_map(|der| Certificate::parse(der));
    let mut origin =
        "the system's trust store, which is used since ssl.truststore.location is not set for this connection (for an \
         OAuth provider, in the JAAS entry)"
            .to_owned();
    if let Some(error) = found.errors.first() {
        origin.push_str(&format!(" (it could not be read completely: {error})"));
    }
    Trust {
        certificates: certificates.collect(),
        origin,
        is_public: true,
    }
});

/// A set of trusted certificates.
#[derive(Debug)]
pub(crate) struct Trust {
    pub(crate) certificates: Vec<Certificate>,
    /// The name of the store in messages.
    origin: String,
    is_public: bool,
}

/// The side of a connection that a peer is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Client,
    Server,
}

/// A peer's claim, and the conditions under which it is checked.
pub(crate) struct Claim<'a> {
    pub(crate) own: &'a Certificate,
    pub(crate) intermediates: &'a [CertificateDer<'a>],
    pub(crate) role: Role,
    /// The host that the certificate must name.
    pub(crate) host: Option<&'a ServerName<'a>>,
    pub(crate) revoked: Option<&'a RevocationLists>,
    /// The time in seconds since the Unix epoch.
    pub(crate) now: i64,
}

/// The parts of a [`Claim`] that a path is checked with.
struct Peer<'a> {
    own: &'a Certificate,
    intermediates: Vec<Certificate>,
    role: Role,
    /// The part of the certificate that has matched the host name.
    host: Option<NamedBy>,
    now: i64,
}

impl Trust {
    pub(crate) fn new(certificates: Vec<Certificate>) -> Self {
        Self {
            certificates,
            origin: "the trust store".to_owned(),
            is_public: false,
        }
    }

    /// Checks a peer's certificate. Returns the reason of a refusal.
    pub(crate) fn verify(&self, claim: &Claim<'_>) -> Result<(), TlsError> {
        let refusal = |reason| TlsError {
            text: reason,
            is_by_list: true,
        };
        self.verify_path(claim)
            .map_err(TlsError::new)?
            .map_err(refusal)
    }

    /// The outer error is about the certificates, and the inner one about their revocation.
    fn verify_path(&self, claim: &Claim<'_>) -> Result<Result<(), String>, String> {
        let Claim { own, now, .. } = *claim;
        if claim.intermediates.len() >= MAX_CHAIN {
            return Err(format!("its chain has more than {MAX_CHAIN} certificates"));
        }
        let intermediates = claim.intermediates.iter().map(|it| Certificate::parse(it));
        let intermediates: Option<Vec<_>> = intermediates.collect();
        let intermediates = intermediates.ok_or("its chain has a malformed certificate")?;
        for certificate in [own].into_iter().chain(&intermediates) {
            if let Some(flaw) = &certificate.extensions.flaw {
                return Err(format!(
                    "{certificate} in its chain is malformed: it {flaw}"
                ));
            }
        }
        own.check_dates(now)
            .map_err(|reason| format!("it {reason}"))?;

        // An untrusted certificate is reported as such, even if it is for another host too.
        let named_by = claim.host.map(|host| host::verify(own, host)).transpose();
        let peer = Peer {
            own,
            intermediates,
            role: claim.role,
            host: named_by.as_ref().ok().copied().flatten(),
            now,
        };
        let is_trusted_itself = self.certificates.contains(own);
        let path = (!is_trusted_itself)
            .then(|| search::find(self, &peer))
            .transpose()?;
        named_by?;
        if let Some(path) = path.as_ref().filter(|_| self.is_public) {
            verify_for_the_web(claim, path.anchor)?;
        }
        Ok(claim.revoked.map_or(Ok(()), |lists| {
            self.check_revocation(lists, &peer, path.as_ref())
        }))
    }

    /// The trusted certificates with the name of a certificate's issuer.
    fn issuers_of<'a>(
        &'a self,
        certificate: &'a Certificate,
    ) -> impl Iterator<Item = &'a Certificate> {
        let all = self.certificates.iter();
        all.filter(|it| it.subject_name == certificate.issuer_name)
    }

    /// Requires a current list for each certificate of the path. A certificate in the trust store needs none, but is
    /// refused if a list from one of its issuers in the store names it.
    fn check_revocation(
        &self,
        lists: &RevocationLists,
        peer: &Peer<'_>,
        path: Option<&path::Path<'_>>,
    ) -> Result<(), String> {
        if let Some(path) = path {
            for (index, (certificate, issuer)) in path.links().enumerate() {
                let status = lists.verify(certificate, issuer, peer.now);
                status.map_err(|reason| path.blame(index, &reason))?;
            }
        }
        let trusted = path.map_or(peer.own, |it| it.anchor);
        match self.first_revoked(lists, trusted, &peer.intermediates) {
            Some((trusted, reason)) => {
                Err(format!("{trusted} is in {}, but {reason}", self.origin))
            }
            None => Ok(()),
        }
    }

    /// The first among `certificate` and its issuers that a list names, with the predicate `was revoked on DATE`.
    fn first_revoked<'a>(
        &'a self,
        lists: &RevocationLists,
        mut certificate: &'a Certificate,
        intermediates: &'a [Certificate],
    ) -> Option<(&'a Certificate, String)> {
        for _ in 0..MAX_CHAIN {
            if certificate.is_self_issued() {
                break;
            }
            let mut issuers = self.issuers_of(certificate).chain(intermediates);
            let issuer = issuers.find(|it| {
                it.subject_name == certificate.issuer_name && certificate.signed.is_signed_by(it)
            })?;
            if let Some(reason) = lists.revocation_of(certificate, issuer) {
                return Some((certificate, reason));
            }
            certificate = issuer;
        }
        None
    }

    /// The reason of a refusal, but only if a list names a certificate of the chain or one of their issuers.
    pub(crate) fn revocation_of(&self, claim: &Claim<'_>) -> Option<String> {
        let lists = claim.revoked?;
        let intermediates = claim
            .intermediates
            .iter()
            .filter_map(|it| Certificate::parse(it));
        let intermediates = Vec::from_iter(intermediates);
        // Each certificate is a start, since the peer may have sent some that are not on its path.
        let mut chain = [claim.own].into_iter().chain(&intermediates);
        chain.find_map(|it| self.first_revoked(lists, it, &intermediates))?;
        self.verify(claim).err().map(|it| it.text)
    }
}

/// Applies the rules of the web, such as the extended key usage of issuers, and no host in the common name.
fn verify_for_the_web(claim: &Claim<'_>, anchor: &Certificate) -> Result<(), String> {
    let now = Duration::from_secs(claim.now.try_into().unwrap_or(0));
    let usage = match claim.role {
        Role::Client => KeyUsage::client_auth(),
        Role::Server => KeyUsage::server_auth(),
    };
    let verify = || {
        let own = EndEntityCert::try_from(&claim.own.der)?;
        let anchors = [webpki::anchor_from_trusted_cert(&anchor.der)?];
        let now = UnixTime::since_unix_epoch(now);
        own.verify_for_usage(
            ALGORITHMS.all,
            &anchors,
            claim.intermediates,
            now,
            usage,
            None,
            None,
        )?;
        claim
            .host
            .map_or(Ok(()), |host| own.verify_is_valid_for_subject_name(host))
    };
    verify().map_err(|error| {
        // The name of the variant, without the fields that some have.
        let rule: String = error.to_string().chars().take_while(char::is_ascii_alphanumeric).collect();
        format!(
            "it breaks a rule for public authorities ({rule}). If {anchor} is a private authority, name it in \
             ssl.truststore.location (for an OAuth provider, in the JAAS entry)"
        )
    })
}

/// Runs each rule for paths on a chain that ends with its anchor, for the fuzz target.
pub(crate) fn check_without_signatures(chain: &[Certificate]) {
    if let Some((anchor, certificates)) = chain.split_last() {
        let certificates = certificates.iter().take(MAX_CHAIN).collect();
        let path = path::Path {
            certificates,
            anchor,
        };
        drop(names::verify(&path, Some(NamedBy::CommonName)));
        drop(policies::verify(&path));
    }
}
