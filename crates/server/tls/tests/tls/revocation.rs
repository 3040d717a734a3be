//! Revocation lists, and changes of their file.

use std::fs;

use ottla_tls::{ConfigError, Context, Settings, TrustStore};
use tempfile::TempDir;

use crate::pki::{self, FUTURE, Key, PAST, PRESENT, Role, Template, chain_of, der::Der, extension};

/// Alice (serial number 1), her issuer (2) and the root, with a file for lists.
struct Setup {
    templates: [Template; 3],
    directory: TempDir,
}

impl Setup {
    fn new() -> Self {
        let alice = Template::peer("CN=localhost").with("points uri:http://a/1");
        Self {
            templates: [
                alice,
                Template::authority("CN=issuer"),
                Template::authority("CN=root"),
            ],
            directory: TempDir::new().unwrap(),
        }
    }

    /// The current list of the issuer (1) or the root (2).
    fn list(&self, issuer: usize, serials: &[u8]) -> Der {
        self.templates[issuer].revoking(serials, PRESENT, &[])
    }

    /// Replaces the file by a rename, so that its inode changes even within one tick of the clock.
    fn write(&self, content: impl AsRef<[u8]>) {
        let new = self.directory.path().join("new");
        fs::write(&new, content).unwrap();
        fs::rename(new, self.directory.path().join("lists")).unwrap();
    }

    fn context(&self, role: Role<'_>, trusted: &[usize]) -> Result<Context, ConfigError> {
        let chain = chain_of(&self.templates);
        let trusted = Vec::from_iter(trusted.iter().map(|it| chain[*it].clone()));
        let path = self.directory.path().join("lists");
        let mut settings = Settings::from_properties(|key| {
            path.to_str().filter(|_| key == "ottla.ssl.crl.location")
        })?;
        settings.trust_store = Some(TrustStore::Pem(pki::pem("CERTIFICATE", &trusted)));
        role.context(settings)
    }

    /// The reason why Alice is refused, or `admitted`.
    fn verdict(&self, context: &Context, role: Role<'_>) -> String {
        let verdict = pki::judge(context, role, &chain_of(&self.templates)[..2]);
        verdict.err().unwrap_or_else(|| "admitted".to_owned())
    }
}

#[test]
fn every_certificate_of_a_path_needs_a_current_list_that_does_not_name_it() {
    let setup = Setup::new();
    let (issuer, of_root) = (&setup.templates[1], setup.list(2, &[1]));
    let impostor = Template {
        key: Key::new(),
        ..issuer.clone()
    };
    let scoped = |point| issuer.revoking(&[], PRESENT, &[extension::parse(point)]);
    for (lists, expected) in [
        (vec![setup.list(1, &[2, 200]), of_root.clone()], "admitted"),
        (
            vec![setup.list(1, &[1]), of_root.clone()],
            "it was revoked on 2020-01-01",
        ),
        (
            vec![setup.list(1, &[]), setup.list(2, &[2])],
            "its issuer \"CN=issuer\" was revoked",
        ),
        (
            vec![setup.list(1, &[])],
            "has no list for it that \"CN=root\" has signed",
        ),
        (
            vec![impostor.revoking(&[], PRESENT, &[]), of_root.clone()],
            "has no list for it",
        ),
        (
            vec![
                impostor.revoking(&[1], PRESENT, &[]),
                setup.list(1, &[]),
                of_root.clone(),
            ],
            "admitted",
        ),
        (
            vec![issuer.revoking(&[], PAST, &[]), of_root.clone()],
            "expired on 2010-01-01",
        ),
        (
            vec![issuer.revoking(&[], FUTURE, &[]), of_root.clone()],
            "is not valid before 2099",
        ),
        (
            vec![
                issuer.revoking(&[], PAST, &[]),
                setup.list(1, &[]),
                of_root.clone(),
            ],
            "admitted",
        ),
        (
            vec![scoped("!scope uri:http://a/1"), of_root.clone()],
            "admitted",
        ),
        (
            vec![scoped("!scope uri:http://a/2"), of_root.clone()],
            "has no list for it",
        ),
    ] {
        for (role, content) in [
            (Role::Client, pki::pem("X509 CRL", &lists).into_bytes()),
            (Role::Server("localhost"), lists.concat()),
        ] {
            setup.write(content);
            let verdict = setup.verdict(&setup.context(role, &[2]).unwrap(), role);
            assert!(verdict.contains(expected), "{expected}: {verdict}");
        }
    }
}

#[test]
fn a_certificate_in_the_trust_store_can_be_revoked() {
    let setup = Setup::new();
    for (trusted, lists, expected) in [
        (&[1, 2][..], vec![setup.list(1, &[])], "admitted"),
        (
            &[1, 2],
            vec![setup.list(1, &[]), setup.list(2, &[2])],
            "is in the trust store, but was revoked",
        ),
        (
            &[0],
            vec![setup.list(1, &[1])],
            "is in the trust store, but was revoked",
        ),
    ] {
        setup.write(lists.concat());
        // Signatures differ each time, so the trusted certificates and the sent ones come from one chain.
        let chain = chain_of(&setup.templates);
        let mut settings = Settings {
            crl_file: Some(setup.directory.path().join("lists")),
            ..Settings::default()
        };
        let trusted = Vec::from_iter(trusted.iter().map(|it| chain[*it].clone()));
        settings.trust_store = Some(TrustStore::Pem(pki::pem("CERTIFICATE", &trusted)));
        let verdict = pki::judge(
            &Role::Client.context(settings).unwrap(),
            Role::Client,
            &chain[..2],
        );
        let verdict = verdict.err().unwrap_or_else(|| "admitted".to_owned());
        assert!(verdict.contains(expected), "{expected}: {verdict}");
    }
}

#[test]
fn a_changed_file_applies_to_the_next_handshake_unless_it_is_damaged() {
    let setup = Setup::new();
    setup.write(setup.list(1, &[]));
    let context = setup.context(Role::Client, &[1]).unwrap();
    let is_admitted = || setup.verdict(&context, Role::Client) == "admitted";
    assert!(is_admitted());
    setup.write(setup.list(1, &[1]));
    assert!(!is_admitted());
    let mut forged = setup.list(1, &[]);
    *forged.last_mut().unwrap() ^= 1;
    for damaged in [
        &forged[..],
        &[][..],
        &setup.list(1, &[])[..40],
        b"-----BEGIN X509 CRL-----\nMA",
    ] {
        setup.write(damaged);
        assert!(
            setup
                .verdict(&context, Role::Client)
                .contains("was revoked")
        );
    }
    fs::remove_file(setup.directory.path().join("lists")).unwrap();
    assert!(!is_admitted());
    setup.write(setup.list(1, &[]));
    assert!(is_admitted());
}

#[test]
fn an_unusable_file_is_refused_at_first() {
    let setup = Setup::new();
    let cause = || {
        let error = setup.context(Role::Client, &[1]).unwrap_err();
        assert_eq!(error.setting, "ottla.ssl.crl.location");
        error.cause.unwrap()
    };
    assert!(cause().contains("No such file"));
    let with =
        |extension| setup.templates[1].revoking(&[], PRESENT, &[extension::parse(extension)]);
    for (content, expected) in [
        (Vec::new(), "No matching CRL entries"),
        (
            chain_of(&setup.templates).remove(0),
            "not a valid revocation list",
        ),
        (with("!2.5.29.27"), "delta list"),
        (with("!1.2.3.4"), "critical extension 1.2.3.4"),
    ] {
        setup.write(content);
        assert!(cause().contains(expected), "{}", cause());
    }
}

#[test]
fn a_warning_begins_in_the_last_quarter_of_the_newest_list() {
    const YEAR: i64 = 365 * 24 * 3600;
    let setup = Setup::new();
    setup.write(
        [
            setup.templates[1].revoking(&[], PAST, &[]),
            setup.list(1, &[]),
        ]
        .concat(),
    );
    let context = setup.context(Role::Client, &[1]).unwrap();
    let warnings = |year: i64| context.revocation_warnings((year - 1970) * YEAR).concat();
    assert_eq!(warnings(2075), "");
    assert!(
        warnings(2085).starts_with("The revocation list of \"CN=issuer\" expires on 2100-01-01")
    );
    assert!(warnings(2105).contains("expired on 2100-01-01"));
    let [(issuer, period)] = &context.revocation_periods()[..] else {
        panic!("only the newer list counts");
    };
    assert_eq!((&**issuer, period.end), ("CN=issuer", 4_102_444_800));
}

#[test]
fn the_list_of_a_new_key_does_not_hide_the_expiry_of_the_old_one() {
    let setup = Setup::new();
    let old = &setup.templates[1];
    let new = Template {
        key: Key::new(),
        ..old.clone()
    };
    setup.write(
        [
            old.revoking(&[], PAST, &[]),
            new.revoking(&[], PRESENT, &[extension::parse("issuer-id new")]),
        ]
        .concat(),
    );
    let warnings = setup
        .context(Role::Client, &[1])
        .unwrap()
        .revocation_warnings(1 << 31);
    assert!(warnings.concat().contains("expired on 2010-01-01"));
}
