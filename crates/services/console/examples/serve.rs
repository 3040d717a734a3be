//! Serves the console for a cluster. `--ca` names the authority of a listener with TLS.
//!
//! ```text
//! cargo run -p ottla-console --example serve -- --bootstrap-server localhost:9092 --listen 127.0.0.1:8080 \
//!     [--read-only] [--login SCRAM-SHA-512] [--ca ca.pem]
//! ```

use std::error::Error;

use ottla_client::{ClientConfig, Connector, sasl::Mechanism, tls};
use ottla_console::Console;
use tokio::net::TcpListener;

#[tokio::main(flavor = "current_thread")]
#[expect(clippy::print_stdout, reason = "the program's output")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let value = |name: &str| {
        arguments
            .iter()
            .skip_while(|it| *it != name)
            .nth(1)
            .map(String::as_str)
    };

    let config = ClientConfig::new(value("--bootstrap-server").unwrap_or("localhost:9092"))?;
    let mut connector = Connector::from(config);
    if let Some(path) = value("--ca") {
        let settings = tls::Settings {
            trust_store: Some(tls::TrustStore::PemFile(path.into())),
            ..tls::Settings::default()
        };
        connector = connector.with_tls(&settings)?;
    }
    let mut console =
        Console::new(connector).read_only(arguments.iter().any(|it| it == "--read-only"));
    if let Some(name) = value("--login") {
        console = console.login([Mechanism::named(name).ok_or("unknown SASL mechanism")?]);
    }

    let listener = TcpListener::bind(value("--listen").unwrap_or("127.0.0.1:8080")).await?;
    println!("Console: http://{}/", listener.local_addr()?);
    let never = std::future::pending();
    ottla_http::serve(
        listener,
        console.router(),
        ottla_http::Options::default(),
        never,
    )
    .await;
    Ok(())
}
