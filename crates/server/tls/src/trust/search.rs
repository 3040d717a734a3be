//! The search for a valid path among the certificates that a peer has sent.
//!
//! As in Java, a chain that is in order and reaches a trusted issuer is the only candidate. Otherwise all orders are
//! tried.

use super::{Peer, Trust, path::Path};
use crate::Certificate;

/// The most intermediate certificates in a chain that is out of order.
const MAX_INTERMEDIATES: usize = 5;
/// The most signatures that are verified for one peer.
const MAX_SIGNATURES: u32 = 32;

/// Finds a valid path. Returns the reason of a refusal.
pub(super) fn find<'a>(trust: &'a Trust, peer: &'a Peer<'a>) -> Result<Path<'a>, String> {
    let mut search = Search {
        trust,
        peer,
        signatures: 0,
        refusal: None,
        bad_signature: None,
    };
    let found = match search.ordered_chain() {
        Some(chain) => search.in_order(&chain),
        None => search.in_any_order(&mut vec![peer.own]),
    };
    let no_chain = || {
        let (issuer, origin) = (peer.own.quoted_issuer(), &trust.origin);
        let reason =
            format!("no chain leads from its issuer {issuer} to a certificate in {origin}");
        match search.bad_signature {
            Some(detail) => format!("{reason}: {detail}"),
            None if peer.own.is_self_issued() => {
                format!("it is self-signed, and is not in {origin}")
            }
            None => reason,
        }
    };
    found.ok_or_else(|| search.refusal.unwrap_or_else(no_chain))
}

struct Search<'a> {
    trust: &'a Trust,
    peer: &'a Peer<'a>,
    signatures: u32,
    /// The reason why the first complete path is invalid.
    refusal: Option<String>,
    /// The first signature that did not match an issuer of the right name.
    bad_signature: Option<String>,
}

impl<'a> Search<'a> {
    /// The peer's chain up to its first trusted issuer, if it is in order and has one.
    fn ordered_chain(&self) -> Option<Vec<&'a Certificate>> {
        let mut chain = vec![self.peer.own];
        for next in &self.peer.intermediates {
            let last = chain.last()?;
            if last.issuer_name != next.subject_name {
                return None;
            }
            if self
                .trust
                .issuers_of(last)
                .any(|it| it.public_key == next.public_key)
            {
                break;
            }
            chain.push(next);
        }
        self.trust.issuers_of(chain.last()?).next()?;
        Some(chain)
    }

    fn in_order(&mut self, chain: &[&'a Certificate]) -> Option<Path<'a>> {
        let top = chain.last()?;
        let mut links = chain.iter().zip(chain.iter().skip(1));
        if !links.all(|(certificate, issuer)| self.has_signed(issuer, certificate)) {
            return None;
        }
        let mut anchors = self.trust.issuers_of(top);
        anchors.find_map(|anchor| {
            self.complete(chain, anchor, || {
                let (wanted, own) = (&top.extensions, &anchor.extensions);
                let ids = wanted.issuer_key_id.as_ref().zip(own.key_id.as_ref());
                let serial = wanted.issuer_serial.as_ref().filter(|_| anchor.version == 3);
                (ids.is_some_and(|(wanted, own)| wanted != own) || serial.is_some_and(|it| *it != anchor.serial))
                    .then(|| format!("has another key identifier or serial number than {top} names for its issuer"))
            })
        })
    }

    fn in_any_order(&mut self, chain: &mut Vec<&'a Certificate>) -> Option<Path<'a>> {
        let (top, now) = (*chain.last()?, self.peer.now);
        for anchor in self.trust.issuers_of(top) {
            // Java checks the dates of a trusted certificate only here.
            let check_dates = || {
                let times = [
                    (chain.len() > 1).then_some(now),
                    (anchor.version < 3).then(|| top.not_before()),
                    (anchor.version < 3).then(|| top.not_after()),
                ];
                let mut times = times.into_iter().flatten();
                let reason = times.find_map(|time| anchor.check_dates(time).err())?;
                Some(format!("{reason}, and the chain is not sent in order"))
            };
            if let Some(path) = self.complete(chain, anchor, check_dates) {
                return Some(path);
            }
        }
        for issuer in &self.peer.intermediates {
            let is_repeated = |it: &&Certificate| {
                it.subject_name == issuer.subject_name && it.public_key == issuer.public_key
            };
            if issuer.subject_name != top.issuer_name
                || chain.len() > MAX_INTERMEDIATES
                || chain.iter().any(is_repeated)
                || top.is_self_issued() && issuer.is_self_issued()
                || self.trust.certificates.contains(issuer)
                || !self.has_signed(issuer, top)
            {
                continue;
            }
            chain.push(issuer);
            if let Some(path) = self.in_any_order(chain) {
                return Some(path);
            }
            chain.pop();
        }
        None
    }

    /// Validates a chain whose inner signatures are verified. `objection` may give a reason against the anchor.
    fn complete(
        &mut self,
        chain: &[&'a Certificate],
        anchor: &'a Certificate,
        objection: impl FnOnce() -> Option<String>,
    ) -> Option<Path<'a>> {
        if !self.has_signed(anchor, chain.last()?) {
            return None;
        }
        let path = Path {
            certificates: chain.to_vec(),
            anchor,
        };
        let objection = objection().map(|it| format!("its trusted issuer {anchor} {it}"));
        match objection.or_else(|| path.verify(self.peer).err()) {
            None => Some(path),
            Some(reason) => {
                self.refusal.get_or_insert(reason);
                None
            }
        }
    }

    fn has_signed(&mut self, issuer: &Certificate, certificate: &Certificate) -> bool {
        self.signatures += 1;
        let reason = if self.signatures > MAX_SIGNATURES {
            format!("the search needs more than {MAX_SIGNATURES} signature checks")
        } else if let Some(reason) = certificate.signed.unsupported() {
            format!("{certificate} {reason}")
        } else if certificate.signed.is_signed_by(issuer) {
            return true;
        } else {
            format!(
                "{certificate} is not signed with the key of {issuer}, or that key is not supported, such as RSA \
                 below 2048 bits"
            )
        };
        self.bad_signature.get_or_insert(reason);
        false
    }
}
