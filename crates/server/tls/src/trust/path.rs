//! The validation of one path, from a peer's certificate to a trusted one (RFC 5280, section 6.1).

use ottla_types::text::counted;

use super::{Peer, Role, names, policies};
use crate::Certificate;

/// Certificates of which each is signed by the next, and the last by the anchor.
pub(super) struct Path<'a> {
    /// The peer's own certificate, followed by the intermediate ones.
    pub(super) certificates: Vec<&'a Certificate>,
    /// The trusted certificate. As in Java, its dates, path length and policies do not count.
    pub(super) anchor: &'a Certificate,
}

impl<'a> Path<'a> {
    /// Checks everything but the signatures and revocation. Returns the reason of a refusal.
    pub(super) fn verify(&self, peer: &Peer<'_>) -> Result<(), String> {
        let anchor = self.anchor;
        let of_anchor = |reason: &str| format!("its trusted issuer {anchor} {reason}");
        if let Some(flaw) = &anchor.extensions.flaw {
            return Err(of_anchor(&format!("is malformed: it {flaw}")));
        }
        if anchor.version == 3 {
            may_issue(anchor).map_err(of_anchor)?;
        }
        if anchor.extensions.has_unreadable_limits {
            return Err(of_anchor("has a malformed key usage or name constraint"));
        }

        // The number of issuers between the current one and the peer. A new key of the same issuer does not count.
        let mut below = 0;
        for (index, certificate) in self.certificates.iter().enumerate() {
            let refuse = |reason: &str| self.blame(index, reason);
            if let Some(defect) = &certificate.extensions.defect {
                return Err(refuse(defect));
            }
            certificate
                .check_dates(peer.now)
                .map_err(|it| refuse(&it))?;
            if index == 0 {
                may_act_as(certificate, peer.role).map_err(refuse)?;
                continue;
            }
            may_issue(certificate).map_err(refuse)?;
            if let Some(limit) = certificate
                .extensions
                .max_path_length
                .filter(|it| below > *it)
            {
                return Err(refuse(&format!(
                    "allows only {} below it",
                    counted(limit, "further issuer")
                )));
            }
            below += u32::from(!certificate.is_self_issued());
        }
        names::verify(self, peer.host)?;
        policies::verify(self)
    }

    /// Each certificate with its issuer.
    pub(super) fn links(&self) -> impl Iterator<Item = (&'a Certificate, &'a Certificate)> {
        let issuers = self.certificates.iter().skip(1).copied();
        let certificates = self.certificates.iter().copied();
        certificates.zip(issuers.chain([self.anchor]))
    }

    /// A sentence about one of the certificates, such as `it has expired`.
    pub(super) fn blame(&self, index: usize, predicate: &str) -> String {
        match self.certificates.get(index).filter(|_| index > 0) {
            Some(issuer) => format!("its issuer {issuer} {predicate}"),
            None => format!("it {predicate}"),
        }
    }
}

fn may_issue(issuer: &Certificate) -> Result<(), &'static str> {
    let extensions = &issuer.extensions;
    if issuer.version < 3 {
        return Err(
            "is not a certificate authority (its version is below 3, and it is not in the trust store)",
        );
    }
    if !extensions.is_ca {
        return Err("is not a certificate authority (it lacks CA:TRUE)");
    }
    if extensions.key_usage.is_some_and(|it| !it.key_cert_sign()) {
        return Err("may not sign certificates (its key usage lacks keyCertSign)");
    }
    Ok(())
}

/// Checks the usages of the peer's own certificate. Java ignores the extended key usage of issuers.
fn may_act_as(own: &Certificate, role: Role) -> Result<(), &'static str> {
    let extensions = &own.extensions;
    let of_role = |server, client| if role == Role::Server { server } else { client };
    if extensions
        .key_usage
        .is_some_and(|it| !it.digital_signature())
    {
        return Err("has a key usage without digitalSignature");
    }
    if extensions
        .purposes
        .is_some_and(|it| !of_role(it.server, it.client))
    {
        return Err(
            "has an extended key usage that does not allow this use (servers need serverAuth, clients clientAuth, \
             and brokers both)",
        );
    }
    if extensions
        .netscape_type
        .is_some_and(|it| !of_role(it.server, it.client))
    {
        return Err("has a Netscape certificate type (nsCertType) that does not allow this use");
    }
    Ok(())
}
