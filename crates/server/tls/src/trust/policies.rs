//! Certificate policies along a path (RFC 5280, sections 6.1.3 to 6.1.5).
//!
//! Any policy is acceptable to Kafka, so the only question is whether one remains where an issuer requires it. That
//! depends only on the policies that the deepest level of the RFC's tree expects. They are kept as a set, which cannot
//! grow exponentially as the tree can.

use std::collections::BTreeSet;

use super::path::Path;

const ANY_POLICY: &str = "2.5.29.32.0";

/// Returns the reason of a refusal.
pub(super) fn verify(path: &Path<'_>) -> Result<(), String> {
    let mut expected = BTreeSet::from([ANY_POLICY]);
    // The number of further certificates until each restriction begins.
    let [mut explicit, mut mapping, mut any] = [u32::MAX; 3];
    for (index, certificate) in path.certificates.iter().enumerate().rev() {
        let (own, is_last) = (&certificate.extensions.policies, index == 0);
        let is_qualified = own.critically_qualified.iter().any(|it| it != ANY_POLICY);
        if is_qualified && !expected.is_empty() {
            return Err(path.blame(index, "has critical certificate policies with qualifiers"));
        }

        let asserted = own.asserted.iter().map(String::as_str);
        let is_expected = |it: &&str| expected.contains(it) || expected.contains(ANY_POLICY);
        let mut valid: BTreeSet<&str> = asserted.filter(is_expected).collect();
        valid.remove(ANY_POLICY);
        if own.asserted.contains(ANY_POLICY)
            && (any > 0 || !is_last && certificate.is_self_issued())
        {
            valid.append(&mut expected);
        }

        if !is_last && !valid.is_empty() {
            let pairs = || own.mappings.iter().map(|(from, to)| (&**from, &**to));
            if pairs().any(|(from, to)| from == ANY_POLICY || to == ANY_POLICY) {
                return Err(path.blame(index, "has a policy mapping with anyPolicy"));
            }
            let applies =
                |from| mapping > 0 && (valid.contains(from) || valid.contains(ANY_POLICY));
            let mapped: Vec<_> = pairs().filter(|(from, _)| applies(*from)).collect();
            for (from, _) in pairs() {
                valid.remove(from);
            }
            valid.extend(mapped.into_iter().map(|(_, to)| to));
        }

        let is_required = match is_last {
            true => explicit <= 1 || own.require_explicit == Some(0),
            false => explicit == 0,
        };
        if is_required && valid.is_empty() {
            return Err(path.blame(index, "lacks a certificate policy that its issuers require"));
        }
        expected = valid;
        for (left, limit) in [
            (&mut explicit, own.require_explicit),
            (&mut mapping, own.inhibit_mapping),
            (&mut any, own.inhibit_any),
        ] {
            *left = left.saturating_sub((!certificate.is_self_issued()).into());
            *left = limit.map_or(*left, |limit| limit.min(*left));
        }
    }
    Ok(())
}
