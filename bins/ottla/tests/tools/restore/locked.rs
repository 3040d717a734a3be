//! Backups in a bucket with a retention lock.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use tempfile::TempDir;

use super::{
    keyed, s3,
    site::{Site, files},
};
use crate::{replicas::tool, tiering::until};

/// Answers one S3 request. While the bucket is locked, no object is deleted or overwritten.
fn serve(mut stream: &TcpStream, bucket: &Path, is_locked: bool) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let head = Vec::from_iter(
        (&mut reader)
            .lines()
            .map_while(Result::ok)
            .take_while(|it| !it.is_empty()),
    );
    let length = head
        .iter()
        .find_map(|it| it.strip_prefix("content-length: ")?.parse().ok());
    let mut body = vec![0; length.unwrap_or(0)];
    reader.read_exact(&mut body)?;
    let line = head
        .first()
        .ok_or(io::ErrorKind::UnexpectedEof)?
        .replace("%2F", "/");
    let words = Vec::from_iter(line.split(' '));
    let path = bucket.join(words[1].trim_start_matches("/b/"));
    let error = |code| format!("<Error><Code>{code}</Code></Error>").into_bytes();
    let range = head.iter().find_map(|line| {
        let (first, last) = line.strip_prefix("range: bytes=")?.split_once('-')?;
        first.parse::<usize>().ok().zip(last.parse::<usize>().ok())
    });
    let mut headers = String::new();
    let (status, body) = match (words[0], words[1].split_once('?')) {
        (_, Some((_, query))) => {
            let query = BTreeMap::from_iter(query.split('&').filter_map(|it| it.split_once('=')));
            (200, s3::listing(bucket, &query).into_bytes())
        }
        ("PUT" | "DELETE", _) if is_locked && path.exists() => (403, error("AccessDenied")),
        ("PUT", _) => {
            fs::create_dir_all(path.parent().unwrap())?;
            fs::write(path, body).map(|()| (200, Vec::new()))?
        }
        _ if !path.exists() => (404, error("NoSuchKey")),
        ("DELETE", _) => fs::remove_file(path).map(|()| (204, Vec::new()))?,
        _ => match (range, fs::read(path)?) {
            (Some((first, last)), object) => {
                headers = format!("Content-Range: bytes {first}-{last}/{}\r\n", object.len());
                (206, object[first..=last].to_vec())
            }
            (None, object) => (200, object),
        },
    };
    let head = format!(
        "HTTP/1.1 {status} X\r\nContent-Length: {}\r\nETag: \"1\"\r\nLast-Modified: Thu, 01 Jan 2026 00:00:00 GMT\r\n\
         {headers}Connection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(&[head.into_bytes(), body].concat())
}

#[test]
fn refused_deletions_stop_no_backup_and_are_made_up_for() {
    let (bucket, listener) = (
        TempDir::new().unwrap(),
        TcpListener::bind("127.0.0.1:0").unwrap(),
    );
    let settings = format!(
        "ottla.tiering.url=s3://b\nottla.backup.retention.ms=2000\nrsm.config.storage.s3.endpoint.url=http://{}\n\
         rsm.config.storage.s3.region=us-east-1\nrsm.config.storage.aws.access.key.id=test\n\
         rsm.config.storage.aws.secret.access.key=test\n",
        listener.local_addr().unwrap()
    );
    let is_locked = Arc::new(AtomicBool::new(true));
    let (root, lock) = (bucket.path().to_owned(), Arc::clone(&is_locked));
    thread::spawn(move || {
        for stream in listener.incoming() {
            // The client may drop a request that it no longer needs.
            drop(serve(&stream.unwrap(), &root, lock.load(Ordering::SeqCst)));
        }
    });
    let site = Site::start(1, bucket.path(), &settings);
    site.ok("topics --create --topic prices --config cleanup.policy=compact");
    let marker = until(|| {
        let marker = files(bucket.path())
            .into_keys()
            .find(|it| it.extension() == Some("expired".as_ref()));
        marker.ok_or_else(|| "no state has expired".to_owned())
    });
    site.produce([keyed("a", Some("1"))]);
    let backup = |action| {
        tool(
            &site.cluster,
            &format!("backup {action} --bucket file://{}", site.bucket.display()),
        )
    };
    until(|| match backup("verify --topic prices") {
        ran if ran.code == Some(0) && ran.out.contains("1 chunk") => Ok(()),
        ran => Err(format!("{ran:?}")),
    });
    let (state, time) = (
        marker.with_extension(""),
        marker.file_stem().unwrap().display(),
    );
    assert!(state.exists() && !backup("list").ok().contains(&format!("\n{time}")));

    let options = settings
        .lines()
        .filter_map(|it| it.strip_prefix("rsm.config."));
    let options = Vec::from_iter(options).join(" --bucket-property ");
    let erase = format!(
        "backup erase --topic prices --execute --bucket s3://b --bucket-property {options}"
    );
    site.ok("topics --delete --topic prices");
    until(|| match tool(&site.cluster, &erase) {
        ran if ran.code == Some(3) && ran.out.contains("has refused") => Ok(()),
        ran => Err(format!("{ran:?}")),
    });

    is_locked.store(false, Ordering::SeqCst);
    until(|| {
        (!state.exists() && !marker.exists())
            .then_some(())
            .ok_or_else(|| format!("{time} is left"))
    });
}
