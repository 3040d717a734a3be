//! The rules for paths and host names, with one case for each. The interop scenario `certificates` combines them at
//! random, and compares with the JDK.

use ottla_tls::{Settings, TrustStore};

use crate::pki::{self, Key, PAST, Role, Template, chain_of, der, der::Der};

/// An outcome that stands for no refusal.
const ADMITTED: &str = "";

fn judge(role: Role<'_>, sent: &[Der], trusted: &[Der]) -> Result<String, String> {
    let settings = Settings {
        trust_store: Some(TrustStore::Pem(pki::pem("CERTIFICATE", trusted))),
        ..Settings::default()
    };
    pki::judge(&role.context(settings).unwrap(), role, sent)
}

#[track_caller]
fn expect(case: &str, verdict: Result<String, String>, refusal: &str) {
    match verdict {
        Ok(_) => assert_eq!(refusal, ADMITTED, "{case}"),
        Err(reason) => assert!(
            refusal != ADMITTED && reason.contains(refusal),
            "{case}: {reason}"
        ),
    }
}

/// Checks chains whose last certificate is trusted. A chain is the extensions of its certificates, the peer's first,
/// separated by `<`. Those of the peer may begin with its subject and `;`.
fn check(role: Role<'_>, cases: &[(&str, &str)]) {
    for (case, refusal) in cases {
        let (subject, chain) = case
            .split_once(';')
            .unwrap_or(("O=Acme/CN=Alice Smith", case));
        let template = |(index, extensions)| match index {
            0 => Template::peer(subject).with(extensions),
            _ => Template::authority(&format!("O=Acme/CN=Issuer {index}")).with(extensions),
        };
        let chain = chain_of(&Vec::from_iter(chain.split('<').enumerate().map(template)));
        let (sent, trusted) = chain.split_at(chain.len() - 1);
        expect(case, judge(role, sent, trusted), refusal);
    }
}

#[test]
fn issuers_must_be_allowed_to_sign() {
    let cases = [
        ("< usage certs < usage certs", ADMITTED),
        ("< usage sign,encipher <", "lacks keyCertSign"),
        ("< usage sign,encipher", "lacks keyCertSign"),
        ("< no-ca <", "lacks CA:TRUE"),
        ("< no-ca", "lacks CA:TRUE"),
        ("< < ca 1 <", ADMITTED),
        ("< < ca 0 <", "allows only 0 further"),
        ("< < ca 0", ADMITTED),
        ("< !1.2.3.4 <", "unknown critical extension 1.2.3.4"),
        ("< usage malformed <", "malformed"),
    ];
    check(Role::Client, &cases);
}

#[test]
fn usages_count_in_the_peers_own_certificate() {
    let cases = [
        ("ca <", ADMITTED),
        ("usage encipher <", "without digitalSignature"),
        ("purposes any <", ADMITTED),
        ("purposes server <", "extended key usage"),
        ("< purposes server <", ADMITTED),
        ("netscape client <", ADMITTED),
        ("netscape server <", "nsCertType"),
        ("netscape long-server <", "nsCertType"),
    ];
    check(Role::Client, &cases);
    let cases = [
        ("CN=a; purposes server <", ADMITTED),
        ("CN=a; purposes client <", "extended key usage"),
    ];
    check(Role::Server("a"), &cases);
}

#[test]
fn name_constraints_apply_to_every_form_of_name() {
    let cases = [
        ("< !constraints +dir:O=p:ACME <", ADMITTED),
        ("< !constraints +dir:O=Other <", "is outside"),
        ("O=Ａcme/CN=x y; < constraints -dir:O=Acme <", "is excluded"),
        (
            "names uri:spiffe://a.org/alice < !constraints +uri:a.org <",
            ADMITTED,
        ),
        (
            "names uri:spiffe://b.a.org/alice < !constraints +uri:a.org <",
            "is outside",
        ),
        (
            "names uri:urn:alice < !constraints -uri:a.org <",
            "cannot be compared",
        ),
        (
            "names email:alice@b.a.org < constraints +email:.a.org <",
            ADMITTED,
        ),
        (
            "CN=x y/E=i:alice@b.org; < constraints +email:a.org <",
            "is outside",
        ),
        ("names dns:b.a.org < constraints +dns:a.org <", ADMITTED),
        ("names dns:ba.org < constraints +dns:a.org <", "is outside"),
        (
            "names dns:*.a.org < constraints -dns:b.a.org <",
            "can match a host that is excluded",
        ),
        ("CN=admin; < constraints +dns:a.org <", "DNS:admin"),
        (
            "CN=admin; names dns:a.org < constraints +dns:a.org <",
            ADMITTED,
        ),
        (
            "CN=11.1; < constraints +ip:10.0.0.0/255.0.0.0 <",
            "IP:11.0.0.1",
        ),
        (
            "names ip:::ffff:10.0.0.1 < constraints -ip:10.0.0.0/255.0.0.0 <",
            "is excluded",
        ),
        (
            "names dns:b.a.org < constraints +dns:org < constraints +dns:c.a.org <",
            "is outside",
        ),
        (
            "names dns:b.org,uri:b < constraints +dns:a.org <",
            "malformed alternative name",
        ),
        (
            "names dns:a.org < constraints +dns:a.org,max <",
            "unsupported extension",
        ),
        // The constraints of a trusted certificate leave a client's common name alone.
        ("CN=admin; < constraints +dns:a.org", ADMITTED),
        (
            "names dns:b.org < constraints +dns:a.org",
            "of the trusted issuer",
        ),
    ];
    check(Role::Client, &cases);
    check(
        Role::Server("b.org"),
        &[(
            "CN=b.org; < constraints +dns:a.org",
            "of the trusted issuer",
        )],
    );
}

#[test]
fn a_policy_is_needed_only_where_an_issuer_requires_it() {
    const LACKS: &str = "lacks a certificate policy";
    let cases = [
        (
            "!policies 1 < !inhibit-any 0 | !policy-limits mapping=0 <",
            ADMITTED,
        ),
        ("!policies 1? <", "with qualifiers"),
        ("< policies 1 | !policy-limits explicit=0 <", LACKS),
        ("< policies 1 | !policy-limits explicit=1 <", LACKS),
        ("< policies 1 | !policy-limits explicit=2 <", ADMITTED),
        (
            "policies 1 < policies any | !policy-limits explicit=0 <",
            ADMITTED,
        ),
        (
            "policies 2 < policies 1 | !policy-limits explicit=0 <",
            LACKS,
        ),
        (
            "policies 2 < policies 1 | mappings 1>2 | !policy-limits explicit=0 <",
            ADMITTED,
        ),
        (
            "policies 1 < policies 1 | mappings 1>2 | !policy-limits explicit=0 <",
            LACKS,
        ),
        (
            "policies 2 < policies 1 | mappings 1>2 < policies 1 | policy-limits explicit=0,mapping=0 <",
            LACKS,
        ),
        (
            "policies any < policies 1 | !policy-limits explicit=0 <",
            ADMITTED,
        ),
        (
            "policies any < policies 1 | !policy-limits explicit=0 | !inhibit-any 0 <",
            LACKS,
        ),
    ];
    check(Role::Client, &cases);
}

#[test]
fn host_names_match_as_in_java() {
    for (host, own, is_match) in [
        ("A.example.com.", "CN=x; names dns:a.EXAMPLE.com", true),
        ("a.example.com", "CN=x; names dns:*.example.com", true),
        ("a.b.example.com", "CN=x; names dns:*.example.com", false),
        ("example.com", "CN=x; names dns:*.example.com", false),
        ("kafka-1.ns.svc", "CN=x; names dns:kafka-*.*.svc", true),
        ("a.example.com", "CN=x; names dns:a*a.example.com", false),
        ("localhost", "CN=x; names dns:local*", false),
        ("a.example.com", "CN=*.example.com; names ip:10.0.0.1", true),
        (
            "a.example.com",
            "CN=a.example.com; names dns:b.example.com",
            false,
        ),
        ("a", "CN=a/CN=b;", false),
        ("10.0.0.1", "CN=10.0.0.1; names dns:10.0.0.1", false),
        ("::ffff:10.0.0.1", "CN=x; names ip:10.0.0.1", true),
        ("kafka_1", "CN=x; names dns:kafka_1", false),
    ] {
        check(
            Role::Server(host),
            &[(
                &format!("{own} <"),
                if is_match { ADMITTED } else { "for the host" },
            )],
        );
    }
}

#[test]
fn issuers_are_found_by_name_and_signature() {
    let (alice, root) = (
        Template::peer("CN=alice"),
        Template::authority("O=Acme/CN=Root"),
    );
    let trusted = [root.signed_by(&root)];
    for (name, refusal) in [
        ("O=p: ACME/CN=root", ADMITTED),
        ("O=b:Acme/CN=Root", "no chain leads"),
    ] {
        let former = Template {
            subject: der::name(name),
            ..root.clone()
        };
        expect(
            name,
            judge(Role::Client, &[alice.signed_by(&former)], &trusted),
            refusal,
        );
    }
    for key in Key::of_all_kinds() {
        let other = Template {
            key,
            ..root.clone()
        };
        let sent = [alice.signed_by(&other)];
        expect(
            "another key",
            judge(Role::Client, &sent, &trusted),
            "is not signed with the key",
        );
        let both = [trusted[0].clone(), other.signed_by(&other)];
        expect(
            "one of two keys",
            judge(Role::Client, &sent, &both),
            ADMITTED,
        );
    }
}

#[test]
fn a_chain_may_be_out_of_order_but_not_out_of_date() {
    let mut templates = vec![Template::peer("CN=alice")];
    templates.extend(["CN=one", "CN=two", "CN=root"].map(Template::authority));
    let verdict = |expired: Option<usize>, sent: &[usize]| {
        let mut templates = templates.clone();
        expired
            .into_iter()
            .for_each(|index| templates[index].period = PAST);
        let chain = chain_of(&templates);
        judge(
            Role::Client,
            &Vec::from_iter(sent.iter().map(|it| chain[*it].clone())),
            &chain[3..],
        )
    };
    expect("reversed", verdict(None, &[0, 3, 2, 1, 1]), ADMITTED);
    expect("incomplete", verdict(None, &[0, 2]), "no chain leads");
    expect(
        "too long",
        verdict(None, &[0, 1, 2, 2, 2, 2, 2, 2, 2, 2, 2]),
        "more than 10",
    );
    expect(
        "expired peer",
        verdict(Some(0), &[0, 1, 2]),
        "it expired on 2010-01-01",
    );
    expect(
        "expired issuer",
        verdict(Some(2), &[0, 2, 1]),
        "its issuer \"CN=two\" expired",
    );
    expect("expired root", verdict(Some(3), &[0, 1, 2, 3]), ADMITTED);
}

#[test]
fn a_refusal_shows_a_subject_as_acls_need_it() {
    let own = Template::peer("O=Acme, Inc./CN=Zoë\nFORGED");
    let refusal = judge(
        Role::Client,
        &chain_of(&[own]),
        &chain_of(&[Template::authority("CN=root")]),
    );
    expect(
        "self-signed",
        refusal,
        r#"certificate "CN=Zoë\nFORGED,O=Acme\, Inc." is refused: it is self-signed"#,
    );
}
