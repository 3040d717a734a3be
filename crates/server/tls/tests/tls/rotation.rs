//! The checks of new stores for a running listener.

use ottla_tls::{Authority, Context, RotationRules};

use crate::load;

/// A context that trusts `authority`, with a certificate from it that ends at `end`.
fn context(authority: &Authority, name: &str, hosts: &[&str], end: i64) -> Context {
    let issued = authority.issue(name, hosts, 0..end).unwrap();
    let properties = [
        ("keystore.type", "PEM"),
        ("keystore.key", issued.key.expose()),
        ("keystore.certificate.chain", &issued.certificate),
        ("truststore.type", "PEM"),
        ("truststore.certificates", &authority.certificate()),
    ];
    load(&properties).unwrap()
}

#[test]
fn a_replacement_keeps_its_names_and_its_trust() {
    const LATER: i64 = 1 << 33;
    let [own, other] = ["own", "other"].map(|name| Authority::new(name, 0..LATER).unwrap());
    let old = context(&own, "node", &["a"], LATER);
    let mut rules = RotationRules::default();
    let refusal = |new: &Context, rules| old.check_replacement(new, rules).unwrap_err().summary;

    old.check_replacement(&context(&own, "node", &["a", "b"], LATER), rules)
        .unwrap();
    let (renamed, moved) = (
        context(&own, "new", &["a"], LATER),
        context(&own, "node", &["b"], LATER),
    );
    assert!(refusal(&renamed, rules).starts_with("Keystore DistinguishedName"));
    assert!(refusal(&moved, rules).starts_with("Keystore SubjectAltNames"));
    (rules.allow_dn_changes, rules.allow_san_changes) = (true, true);
    let foreign = context(&other, "node", &["a"], LATER);
    for new in [&renamed, &moved, &foreign] {
        old.check_replacement(new, rules).unwrap();
    }

    let expired = context(&own, "node", &["a"], 1);
    assert!(
        refusal(&expired, rules)
            .ends_with("in the new key store expired on 1970-01-01 00:00:01 UTC.")
    );
    // An expired certificate that stays does not block other changes.
    expired.check_replacement(&expired, rules).unwrap();

    rules.is_between_nodes = true;
    assert!(refusal(&foreign, rules).contains("do not accept each other"));
    expired.check_replacement(&old, rules).unwrap();
}

#[test]
fn a_trust_store_is_neither_added_nor_removed() {
    let properties = crate::pem("one-all.pem");
    let [with, without] = [&properties[..], &properties[..2]].map(|it| load(it).unwrap());
    for (old, new) in [(&with, &without), (&without, &with)] {
        let refused = old.check_replacement(new, RotationRules::default());
        assert!(refused.unwrap_err().summary.contains("SSL truststore"));
    }
}
