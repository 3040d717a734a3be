//! Revocation lists on a running listener, written with the commands of `docs/guide/security.md`.

use std::fs;

use ottla_client::{Admin, AlterConfig, Cluster, ConfigResource};
use ottla_protocol::messages::MetadataRequest;

use super::{Pki, block_on, connector, plain, tls_address};
use crate::{manual::block, server::Server, shell::succeed};

#[test]
fn a_revoked_client_is_disconnected_and_refused_without_a_restart() {
    if crate::shell::skip_without_openssl_3() {
        return;
    }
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
    let is_admitted = |name| is_admitted(&pki, &address, name);
    assert!(is_admitted("alice"));

    block_on(async {
        let open = async |name: &str| {
            let settings = pki.client(Some(directory.join(format!("{name}.pem"))));
            Cluster::new(connector(&address, &settings))
                .node(-1)
                .await
                .unwrap()
        };
        let (alice, bob) = (open("alice").await, open("bob").await);
        succeed(directory, revoke);
        alice.ended().await;
        bob.call(&MetadataRequest::default()).await.unwrap();
    });
    assert!(!is_admitted("alice") && is_admitted("bob"));
    server.wait_for("Reloaded 1 revocation list with 1 certificate");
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

#[test]
fn a_dynamic_file_that_is_missing_at_the_start_admits_nobody() {
    if crate::shell::skip_without_openssl_3() {
        return;
    }
    let pki = Pki::new();
    let directory = pki.directory.path();
    succeed(
        directory,
        &block("Certificates", "sh").replace("node1 node2 node3", "alice bob"),
    );
    succeed(directory, block("Revoking certificates", "sh"));
    let clients = fs::read_to_string(directory.join("ca.pem")).unwrap();
    let more = [
        "ssl.client.auth=required",
        &format!("listener.name.tls.ssl.truststore.certificates={clients}"),
    ];
    let (server, _) = pki.serve("SSL", &more);
    let (file, away) = (directory.join("crl.pem"), directory.join("away"));
    let change = [AlterConfig::set(
        "listener.name.tls.ottla.ssl.crl.location",
        file.to_str().unwrap(),
    )];
    block_on(async {
        Admin::new(plain(server.address()))
            .alter_configs(&ConfigResource::broker(1), &change)
            .await
    })
    .unwrap();

    fs::rename(&file, &away).unwrap();
    let settings = pki.server_settings("SSL", &more);
    let server = Server::start_with(
        server.stop(),
        &Vec::from_iter(settings.iter().map(String::as_str)),
    );
    let address = tls_address(&server);
    let admitted = || ["alice", "bob"].map(|name| is_admitted(&pki, &address, name));
    assert_eq!(admitted(), [false, false]);
    fs::rename(&away, &file).unwrap();
    assert_eq!(admitted(), [false, true]);
}

/// Whether the client with the key store `NAME.pem` is admitted.
fn is_admitted(pki: &Pki, address: &str, name: &str) -> bool {
    let settings = pki.client(Some(pki.directory.path().join(format!("{name}.pem"))));
    block_on(async {
        Admin::new(connector(address, &settings))
            .list_topics()
            .await
            .is_ok()
    })
}

#[test]
fn the_controller_listener_keeps_settings_with_which_nodes_can_connect() {
    if crate::shell::skip_without_openssl_3() {
        return;
    }
    let pki = Pki::new();
    let directory = pki.directory.path();
    succeed(
        directory,
        &block("Certificates", "sh").replace("node1 node2 node3", "alice"),
    );
    succeed(directory, block("Revoking certificates", "sh"));
    let protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,TLS:SSL";
    let (server, _) = pki.serve("SSL", &[protocols]);
    // The file has no list of the nodes' issuer.
    let file = directory.join("crl.pem");
    let change = [AlterConfig::set(
        "ottla.ssl.crl.location",
        file.to_str().unwrap(),
    )];
    let refused = block_on(async {
        Admin::new(plain(server.address()))
            .alter_configs(&ConfigResource::broker(1), &change)
            .await
    });
    let error = refused.unwrap_err().to_string();
    assert!(
        error.contains("(check listener.name.controller.ottla.ssl.crl.location)"),
        "{error}"
    );
}
