//! Generates certificate chains, and prints each with this crate's verdict, for the comparison with the JDK.
//!
//! `chains SEED COUNT` prints one JSON object per line. The scenario `certificates` in `interop` reads them.
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a development tool"
)]

mod generator;
#[allow(dead_code, reason = "the tests use the rest")]
#[path = "../../tests/pki/mod.rs"]
mod pki;

use base64::{Engine, engine::general_purpose::STANDARD};
use ottla_tls::{Settings, TrustStore};
use serde_json::json;

use crate::{generator::Generator, pki::Role};

fn main() {
    let number = |index| std::env::args().nth(index).unwrap().parse().unwrap();
    let mut generator = Generator::new(number(1));
    for _ in 0..number(2) {
        let case = generator.case();
        let role = case.host.map_or(Role::Client, Role::Server);
        let settings = Settings {
            trust_store: Some(TrustStore::Pem(pki::pem("CERTIFICATE", &case.trusted))),
            ..Settings::default()
        };
        let context = role.context(settings).map_err(|error| error.to_string());
        let verdict = context.and_then(|context| pki::judge(&context, role, &case.chain));
        let encode = |all: &[Vec<u8>]| Vec::from_iter(all.iter().map(|der| STANDARD.encode(der)));
        let line = json!({
            "topics": case.topics,
            "description": case.description,
            "host": case.host,
            "key": STANDARD.encode(&*pki::PEER_KEY),
            "chain": encode(&case.chain),
            "trusted": encode(&case.trusted),
            "subject": verdict.as_ref().ok(),
            "refusal": verdict.as_ref().err(),
        });
        println!("{line}");
    }
}
