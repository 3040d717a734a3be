//! An OAuth provider on loopback, with one client.

use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    thread,
};

/// The key that verifies [`TOKEN`].
pub(super) const KEYS: &str =
    r#"{"keys":[{"kty":"OKP","crv":"Ed25519","x":"9u98_BzVzex0frsICu6IcYcjZOIlrriFcvozy8HTM6g"}]}"#;
/// `{"sub":"admin","iss":"i","aud":"a","iat":1,"exp":4000000000}`, signed.
pub(super) const TOKEN: &str = "eyJhbGciOiJFZERTQSJ9.\
    eyJzdWIiOiJhZG1pbiIsImlzcyI6ImkiLCJhdWQiOiJhIiwiaWF0IjoxLCJleHAiOjQwMDAwMDAwMDB9.\
    XjddFNHA29pmWkJNl5a2SKiKYY-ECOdmQT92sd6rERRTXKJI3zE82n4xy0HhXM9DDgEBW9cO2rlpFOu7TUMPAg";
/// `app:hunter2-client` in Base64.
pub(super) const BASIC: &str = "YXBwOmh1bnRlcjItY2xpZW50";

/// Serves until the tests end, and returns the URL of the token endpoint.
pub(super) fn start() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    thread::spawn(move || {
        listener
            .incoming()
            .for_each(|stream| answer(&stream.unwrap()))
    });
    url
}

fn answer(mut stream: &TcpStream) {
    let mut request = BufReader::new(stream);
    let lines = request.by_ref().lines().map(Result::unwrap);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| {
        line.to_lowercase()
            .strip_prefix("content-length: ")?
            .parse()
            .ok()
    });
    request.read_exact(&mut vec![0; length.unwrap()]).unwrap();
    let (status, body) = match head.iter().any(|line| line.ends_with(BASIC)) {
        true => ("200 OK", format!(r#"{{"access_token":"{TOKEN}"}}"#)),
        false => (
            "401 Unauthorized",
            r#"{"error":"invalid_client"}"#.to_owned(),
        ),
    };
    let length = body.len();
    write!(
        stream,
        "HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    )
    .unwrap();
}
