//! Revocation lists on a running listener, written with the commands of `docs/guide/security.md`.

use std::fs;

use ottla_client::{Admin, AlterConfig, ConfigResource};
use ottla_tls::{KeyStore, Settings, TrustStore};

use super::{Pki, block_on, connector, plain};
use crate::{manual::block, shell::succeed};

#[test]
fn a_revoked_client_is_refused_without_a_restart() {
    let pki = Pki::new();
    let directory = pki.directory.path();
    let issue = block("Certificates", "sh").replace("node1 node2 node3", "alice bob");
    succeed(directory, &issue);
    let revoke = block("Revoking certificates", "sh");
    succeed(
        directory,
        &revoke.replace("openssl $ca -revoke alice.pem", ""),
    );

    let location = "listener.name.tls.ottla.ssl.crl.location";
    let clients = fs::read_to_string(directory.join("ca.pem")).unwrap();
    let (server, address) = pki.serve(
        "SSL",
        &[
            "ssl.client.auth=required",
            &format!("listener.name.tls.ssl.truststore.certificates={clients}"),
            &format!("{location}={}/crl.pem", directory.display()),
        ],
    );
    let is_admitted = |name: &str| {
        let mut settings = Settings::default();
        settings.trust_store = Some(TrustStore::Pem(pki.authority.certificate()));
        settings.key_store = Some(KeyStore::PemFile {
            path: directory.join(format!("{name}.pem")),
            key_password: None,
        });
        block_on(async {
            Admin::new(connector(&address, &settings))
                .list_topics()
                .await
                .is_ok()
        })
    };
    assert!(is_admitted("alice"));

    succeed(directory, revoke);
    assert!(!is_admitted("alice") && is_admitted("bob"));
    server.wait_for("Reloaded 1 revocation list(s) with 1 certificate(s)");
    server.wait_for("certificate \"CN=alice\" is refused: it was revoked on");

    fs::write(directory.join("crl.pem"), "damaged").unwrap();
    assert!(!is_admitted("alice") && is_admitted("bob"));
    server.wait_for("The previous revocation lists stay in use");

    let set = |value| {
        let change = [AlterConfig::set(location, value)];
        block_on(async {
            Admin::new(plain(server.address()))
                .alter_configs(&ConfigResource::broker(1), &change)
                .await
        })
    };
    assert!(set("missing").unwrap_err().to_string().contains(location));
    set("").unwrap();
    assert!(is_admitted("alice"));
}
