//! New certificates for a running listener.

use std::path::Path;

use ottla_client::{Admin, AlterConfig, ClientError, ConfigResource, ErrorCode};
use ottla_protocol::messages::MetadataRequest;
use ottla_tls::{Authority, TrustStore};

use super::{Pki, YEAR, block_on, connector, now, plain, tls_address};
use crate::server::Server;

const LOCATION: &str = "listener.name.tls.ssl.keystore.location";

async fn set_location(server: &Server, path: &Path) -> Result<(), ClientError> {
    let change = AlterConfig::set(LOCATION, path.to_str().unwrap());
    Admin::new(plain(server.address()))
        .alter_configs(&ConfigResource::broker(1), &[change])
        .await
}

/// Whether a new connection gets a certificate from `authority`.
async fn is_from(authority: &Authority, address: &str) -> bool {
    let settings = ottla_tls::Settings {
        trust_store: Some(TrustStore::Pem(authority.certificate())),
        ..ottla_tls::Settings::default()
    };
    match Admin::new(connector(address, &settings))
        .list_topics()
        .await
    {
        Err(ClientError::Tls(_)) => false,
        listed => listed.map(|_| true).unwrap(),
    }
}

#[test]
fn a_key_store_is_replaced_without_dropping_connections() {
    let mut pki = Pki::new();
    let (server, address) = pki.serve("SSL", &[]);
    let client = Admin::new(connector(&address, &pki.client(None)));
    block_on(async {
        let open = client.cluster().node(-1).await.unwrap();

        let missing = pki.directory.path().join("missing");
        for (path, cause) in [
            (
                pki.issue("other.pem", "other", YEAR),
                "Keystore DistinguishedName does not match",
            ),
            (
                pki.issue("expired.pem", "server", -60),
                "in the new key store expired on",
            ),
            (missing, "(check listener.name.tls.ssl.keystore.location)"),
        ] {
            let error = set_location(&server, &path).await.unwrap_err();
            assert_eq!(error.code(), Some(ErrorCode::INVALID_REQUEST));
            assert!(error.to_string().contains(cause), "{error}");
            assert!(is_from(&pki.authority, &address).await);
        }

        // First another file, then the same file with another content.
        for _ in 0..2 {
            pki.authority = Authority::new("ca", 0..now() + YEAR).unwrap();
            let path = pki.issue("next.pem", "server", YEAR);
            assert!(!is_from(&pki.authority, &address).await);
            set_location(&server, &path).await.unwrap();
            assert!(is_from(&pki.authority, &address).await);
            open.call(&MetadataRequest::default()).await.unwrap();
        }
    });

    let settings = pki.server_settings("SSL", &[]);
    let settings: Vec<&str> = settings.iter().map(String::as_str).collect();
    let server = Server::start_with(server.stop(), &settings);
    assert!(block_on(is_from(&pki.authority, &tls_address(&server))));
}
