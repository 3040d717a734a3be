//! A read-only S3 server for a directory bucket, which records its requests and can refuse objects.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, BufRead as _, BufReader, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use super::site::{Site, files};
use crate::{replicas::tool, server::tool::Ran};

/// Restores from the bucket of `site` through S3, which refuses the keys that end with `refused`. Returns the key of each
/// read, and `LIST PREFIX` for each listing.
pub(super) fn restore(site: &Site, options: &str, refused: Option<&str>) -> (Ran, Vec<String>) {
    let (listener, is_done) = (
        TcpListener::bind("127.0.0.1:0").unwrap(),
        AtomicBool::new(false),
    );
    let (address, bucket) = (listener.local_addr().unwrap(), &site.bucket);
    let properties = [
        &format!("s3.endpoint.url=http://{address}"),
        "s3.region=us-east-1",
        "aws.access.key.id=test",
        "aws.secret.access.key=test",
    ];
    let properties = properties
        .map(|it| format!(" --bucket-property storage.{it}"))
        .concat();
    thread::scope(|scope| {
        let server = scope.spawn(|| {
            let streams = listener
                .incoming()
                .take_while(|_| !is_done.load(Ordering::SeqCst));
            // The client may drop a request that it no longer needs.
            Vec::from_iter(streams.flat_map(|it| serve(&it?, bucket, refused)))
        });
        let ran = tool(
            &site.cluster,
            &format!("restore --bucket s3://b{properties} {options}"),
        );
        is_done.store(true, Ordering::SeqCst);
        TcpStream::connect(address).unwrap();
        (ran, server.join().unwrap())
    })
}

fn serve(mut stream: &TcpStream, bucket: &Path, refused: Option<&str>) -> io::Result<String> {
    let lines = BufReader::new(stream).lines().map_while(Result::ok);
    let head = Vec::from_iter(lines.take_while(|it| !it.is_empty()));
    let target = head.first().and_then(|it| it.split(' ').nth(1));
    let target = target
        .ok_or(io::ErrorKind::UnexpectedEof)?
        .replace("%2F", "/");
    let mut request = target.trim_start_matches("/b/").to_owned();
    let error = |code| format!("<Error><Code>{code}</Code></Error>").into_bytes();
    let range = head
        .iter()
        .find_map(|it| it.strip_prefix("range: bytes=")?.split_once('-'));
    let (status, body) = match (
        target.split_once('?'),
        fs::read(bucket.join(&request)),
        range,
    ) {
        (Some((_, query)), ..) => {
            let query = BTreeMap::from_iter(query.split('&').filter_map(|it| it.split_once('=')));
            request = format!("LIST {}", query.get("prefix").unwrap_or(&""));
            ("200 OK".to_owned(), listing(bucket, &query).into_bytes())
        }
        _ if refused.is_some_and(|it| request.ends_with(it)) => {
            ("403 Forbidden".to_owned(), error("InvalidObjectState"))
        }
        (_, Err(_), _) => ("404 Not Found".to_owned(), error("NoSuchKey")),
        (_, Ok(bytes), None) => ("200 OK".to_owned(), bytes),
        (_, Ok(bytes), Some((first, last))) => (
            format!(
                "206 Partial Content\r\nContent-Range: bytes {first}-{last}/{}",
                bytes.len()
            ),
            bytes[first.parse().unwrap()..=last.parse().unwrap()].to_vec(),
        ),
    };
    let head = format!(
        "HTTP/1.1 {status}\r\nContent-Length: {}\r\nETag: \"1\"\r\nLast-Modified: Thu, 01 Jan 2026 00:00:00 GMT\r\n\
         Connection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(&[head.into_bytes(), body].concat())?;
    Ok(request)
}

pub(super) fn listing(bucket: &Path, query: &BTreeMap<&str, &str>) -> String {
    let [prefix, after] = ["prefix", "start-after"].map(|it| *query.get(it).unwrap_or(&""));
    let entries = files(bucket).into_iter().filter_map(|(path, bytes)| {
        let key = path.strip_prefix(bucket).ok()?.to_str().filter(|it| *it > after)?;
        Some(match key.strip_prefix(prefix)?.split_once('/') {
            Some((folder, _)) if query.contains_key("delimiter") => {
                format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
            }
            _ => format!(
                "<Contents><Key>{key}</Key><Size>{}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>",
                bytes.len()
            ),
        })
    });
    let entries = String::from_iter(BTreeSet::from_iter(entries));
    format!("<ListBucketResult>{entries}</ListBucketResult>")
}
