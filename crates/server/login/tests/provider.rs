//! A client that gets its token from a provider on loopback.
#![cfg(feature = "tls")]
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{
    io::{Read as _, Write as _},
    net::TcpListener,
    thread,
};

use ottla_login::System;
use ottla_security::sasl::{Client, LoginError};

/// Logs in while the provider answers with one `STATUS` or `STATUS|BODY` after the other. Returns the first message, and the last request.
fn log_in(statuses: &'static [&str]) -> (Result<Option<Vec<u8>>, LoginError>, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    let provider = thread::spawn(move || {
        let mut request = Vec::new();
        for status in statuses {
            let mut stream = listener.accept().unwrap().0;
            request.clear();
            while !request.ends_with(b"client_credentials") {
                let mut byte = [0];
                stream.read_exact(&mut byte).unwrap();
                request.extend(byte);
            }
            let (status, body) = status
                .split_once('|')
                .unwrap_or((status, r#"{"access_token":"abc"}"#));
            let headers = format!(
                "Connection: close\r\nLocation: /other\r\nContent-Length: {}",
                body.len()
            );
            let response = format!("HTTP/1.1 {status}\r\n{headers}\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).unwrap();
        }
        String::from_utf8(request).unwrap()
    });
    let package = "org.apache.kafka.common.security.oauthbearer";
    let system = System::with_java_options(&format!(
        "-Xmx1G -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={url}"
    ));
    let properties = [
        ("sasl.mechanism", "OAUTHBEARER".to_owned()),
        (
            "sasl.jaas.config",
            format!("{package}.OAuthBearerLoginModule required clientId=a clientSecret=b;"),
        ),
        (
            "sasl.login.callback.handler.class",
            format!("{package}.OAuthBearerLoginCallbackHandler"),
        ),
        ("sasl.login.retry.backoff.ms", "1".to_owned()),
        ("sasl.oauthbearer.token.endpoint.url", url),
    ];
    let properties = properties
        .map(|(key, value)| (key.to_owned(), value))
        .into();
    let client = Client::new(&properties, &system.shared()).unwrap();
    (client.exchange("host").step(&[]), provider.join().unwrap())
}

#[test]
fn a_request_is_repeated_after_a_server_error() {
    let (message, request) = log_in(&["503 Unavailable", "200 OK"]);
    assert_eq!(message.unwrap().unwrap(), b"n,,\x01auth=Bearer abc\x01\x01");
    assert!(
        request.starts_with("POST /token ") && request.contains(": Basic YTpi\r\n"),
        "{request}"
    );
}

#[test]
fn refusals_and_redirects_are_final() {
    for statuses in [&["401 Unauthorized"], &["302 Found"]] {
        let error = log_in(statuses).0.unwrap_err().to_string();
        assert!(error.ends_with(&statuses[0][..3]), "{error}");
    }
}

#[test]
fn the_reason_of_a_refusal_is_shown_as_one_short_line() {
    let error = |statuses| log_in(statuses).0.unwrap_err().to_string();
    let expired = error(&[
        r#"401 No|{"error":"invalid_client","error_description":"It has\n\u001b[2J\"expired\"","access_token":"abc"}"#,
    ]);
    let expected = r#"401; the provider says "invalid_client: It has\n\u001B[2J"expired"""#;
    assert!(expired.ends_with(expected), "{expired}");
    let echoed = error(&[r#"400 No|{"error":"bad header YTpi"}"#]);
    assert!(echoed.ends_with(r#""bad header [hidden]""#), "{echoed}");
    for other in [&["400 No|<html>"], &[r#"400 No|{"error":{}}"#]] {
        assert!(error(other).ends_with("400"));
    }
    let long = format!(r#"400 No|{{"error":"{}"}}"#, "é".repeat(5000));
    let long = error(vec![&*long.leak()].leak());
    assert!(
        long.chars().count() < 700 && long.ends_with("é...\""),
        "{long}"
    );
}
