//! The requests of the cloud clients, against a scripted HTTP server on loopback.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    sync::Arc,
    thread,
};

use bytes::Bytes;
use ottla_tiering::{SegmentStore, StoreErrorKind};
use parking_lot::Mutex;

use super::{Local, MIB, contents, indexes, pairs, parse, segment};
use crate::{Bucket, Segments, SettingsError, backend::cloud::Cloud, settings::Place};

pub(super) const S3: &str = "url=s3://b/p storage.s3.endpoint.url=SERVER storage.aws.access.key.id=id storage.aws.secret.access.key=hush";
const STARTED: &str =
    "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>";

/// Gives the status and the body for the head of a request.
type Script = fn(&str) -> (u16, &'static str);

pub(super) struct Server {
    url: String,
    pub(super) heads: Arc<Mutex<Vec<String>>>,
}

impl Server {
    pub(super) fn start(script: Script) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let heads = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&heads);
        thread::spawn(move || {
            for stream in listener.incoming() {
                // A client may give up a request at any point.
                drop(answer(&stream.unwrap(), script, &seen));
            }
        });
        Self { url, heads }
    }

    /// `SERVER` stands for the URL. The environment of the process is not used.
    pub(super) fn open(
        &self,
        settings: &str,
        environment: &str,
    ) -> Result<(Bucket, Segments), SettingsError> {
        open(
            &settings.replace("SERVER", &self.url),
            &environment.replace("SERVER", &self.url),
        )
    }

    pub(super) fn last(&self) -> String {
        self.heads.lock().last().unwrap().clone()
    }
}

/// Opens a cloud store with only the variables in `environment`.
pub(super) fn open(settings: &str, environment: &str) -> Result<(Bucket, Segments), SettingsError> {
    let mut settings = parse(settings)?;
    let Place::Cloud(cloud) =
        std::mem::replace(&mut settings.place, Place::Directory("/cloud".into()))
    else {
        panic!("not a cloud store");
    };
    let mut bucket = Bucket::open(&settings)?;
    bucket.backend = Arc::new(Cloud::with_environment(&cloud, &pairs(environment))?);
    Ok((bucket.clone(), Segments::new(bucket, &settings)))
}

fn answer(
    mut stream: &TcpStream,
    script: Script,
    seen: &Mutex<Vec<String>>,
) -> std::io::Result<()> {
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while reader.read_line(&mut head)? > 2 {}
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    std::io::copy(
        &mut reader.take(length.map_or(0, |it| it.parse().unwrap())),
        &mut std::io::sink(),
    )?;
    let (status, body) = script(&head);
    seen.lock().push(head);
    let headers = "connection: close\r\netag: \"e\"\r\nlast-modified: Mon, 01 Jan 2024 00:00:00 GMT\r\n\
                   content-type: multipart/mixed; boundary=b";
    write!(
        stream,
        "HTTP/1.1 {status} S\r\n{headers}\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
}

#[tokio::test]
async fn settings_and_variables_reach_the_requests() {
    let server = Server::start(|_| (200, ""));
    let directory = tempfile::tempdir().unwrap();
    let (aws_file, gcs_file) = (directory.path().join("aws"), directory.path().join("gcs"));
    std::fs::write(
        &aws_file,
        "aws.access.key.id=filed\nrsm.config.storage.aws.secret.access.key=hush",
    )
    .unwrap();
    std::fs::write(&gcs_file, r#"{"access_token": "filed"}"#).unwrap();
    let aws = "AWS_ACCESS_KEY_ID=env AWS_SECRET_ACCESS_KEY=hush AWS_REGION=eu-west-9 AWS_ENDPOINT_URL=SERVER";
    let refined = "storage.s3.region=r storage.s3.storage.class=INTELLIGENT_TIERING storage.aws.checksum.check.enabled=true storage.aws.session.token=t";
    let gcs = "url=gs://b/p storage.gcs.endpoint.url=SERVER storage.gcs.credentials";
    let cases: [(String, String, &[&str]); 8] = [
        ("url=s3://b/p".into(), aws.into(), &["PUT /b/p/k ", "Credential=env/", "/eu-west-9/s3/"]),
        (
            format!("{S3} {refined}"),
            format!("{aws}/other"),
            &["PUT /b/p/k ", "Credential=id/", "/r/s3/", "storage-class: INTELLIGENT_TIERING", "checksum-sha256: ", "security-token: t\r"],
        ),
        (format!("url=s3://b storage.aws.credentials.file={}", aws_file.display()), aws.into(), &["Credential=filed/"]),
        (format!(r#"{gcs}.json={{"access_token":"inline"}}"#), String::new(), &["PUT /b/p", "Bearer inline"]),
        (format!("{gcs}.path={}", gcs_file.display()), String::new(), &["Bearer filed"]),
        (
            "url=az://b/p storage.azure.endpoint.url=SERVER storage.azure.sas.token=?sig=s".into(),
            "AZURE_STORAGE_ACCOUNT_KEY=aHVzaA==".into(),
            &["PUT /b/p/k?sig=s "],
        ),
        (
            "url=az://b/p".into(),
            "AZURE_STORAGE_CONNECTION_STRING=AccountName=a;AccountKey=aHVzaA==;BlobEndpoint=SERVER/a;".into(),
            &["PUT /a/b/p/k ", "SharedKey a:"],
        ),
        (
            "url=az://b".into(),
            "AZURE_STORAGE_ACCOUNT=c AZURE_STORAGE_KEY=aHVzaA== AZURE_STORAGE_ENDPOINT=SERVER".into(),
            &["SharedKey c:"],
        ),
    ];
    for (settings, environment, expected) in cases {
        let (bucket, store) = server.open(&settings, &environment).unwrap();
        bucket.put("k", Bytes::from("v")).await.unwrap();
        let head = server.last();
        assert!(
            expected.iter().all(|part| head.contains(part)),
            "{settings}\n{head}"
        );
        assert!(!format!("{store:?}").contains("hush"));
    }
}

#[tokio::test]
async fn only_the_large_objects_of_segments_get_a_cold_class() {
    let server = Server::start(|_| (200, ""));
    let settings = format!("{S3} storage.s3.storage.class=GLACIER_IR");
    let (bucket, _) = server.open(&settings, "").unwrap();
    for (key, size, is_cold) in [
        ("t/0/s.log", 128 << 10, true),
        ("t/0/s.log", 1000, false),
        ("t/0/s.rsm-manifest", 1000, false),
        ("ottla/backup/c/i/packs/1-2", 128 << 10, false),
    ] {
        bucket.put(key, vec![0; size].into()).await.unwrap();
        assert_eq!(server.last().contains("GLACIER_IR"), is_cold, "{key}");
    }
}

#[test]
fn a_source_of_credentials_that_is_not_configured_is_refused() {
    let s3 = "url=s3://b storage.s3.endpoint.url=http://127.0.0.1:1";
    let class = "storage.aws.credentials.provider.class=software.amazon.awssdk.auth.credentials";
    for (settings, environment, expected) in [
        (
            format!("{class}.EnvironmentVariableCredentialsProvider"),
            "",
            "needs AWS_ACCESS_KEY_ID",
        ),
        (
            format!("{class}.WebIdentityTokenFileCredentialsProvider"),
            "AWS_ROLE_ARN=r",
            "needs AWS_WEB_IDENTITY",
        ),
        (
            format!("{class}.ContainerCredentialsProvider"),
            "",
            "needs AWS_CONTAINER",
        ),
        (
            "storage.aws.credentials.file=/dev/null".to_owned(),
            "",
            "has no aws.access.key.id",
        ),
        (String::new(), "AWS_PROFILE=p", "does not read AWS profiles"),
    ] {
        let error = open(&format!("{s3} {settings}"), environment).unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

#[tokio::test]
async fn only_a_missing_object_is_not_found() {
    let server = Server::start(
        |head| match head.split(['/', ' ']).nth(4).unwrap_or_default() {
            "object" => (404, "<Error><Code>NoSuchKey</Code></Error>"),
            "denied" => (
                403,
                "<Error><Code>Denied</Code><Message>No.</Message><Token>hush</Token></Error>",
            ),
            "busy" => (503, ""),
            _ => (404, "<Error><Code>NoSuchBucket</Code></Error>"),
        },
    );
    let (bucket, _) = server.open(S3, "").unwrap();
    assert_eq!(
        bucket.get("busy").await.unwrap_err().kind(),
        StoreErrorKind::Unavailable
    );
    assert_eq!(server.heads.lock().len(), 3, "two retries");
    assert_eq!(
        bucket.get("object").await.unwrap_err().kind(),
        StoreErrorKind::NotFound
    );
    bucket.delete("object").await.unwrap();
    let denied = bucket.get("denied").await.unwrap_err();
    assert!(denied.to_string().ends_with("Denied: No."), "{denied}");
    for error in [
        denied,
        bucket.get("bucket").await.unwrap_err(),
        bucket.delete("bucket").await.unwrap_err(),
        bucket.list("").await.unwrap_err(),
        bucket.put("object", Bytes::new()).await.unwrap_err(),
    ] {
        assert_eq!(error.kind(), StoreErrorKind::Unavailable, "{error}");
    }
}

#[tokio::test]
async fn a_store_that_does_not_answer_times_out() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let settings = S3.replace(
        "SERVER",
        &format!("http://{}", silent.local_addr().unwrap()),
    );
    let (bucket, _) = open(&format!("{settings} storage.s3.api.call.timeout=1"), "").unwrap();
    assert!(
        bucket
            .get("k")
            .await
            .unwrap_err()
            .to_string()
            .ends_with("no answer within 1 ms")
    );
}

#[tokio::test]
async fn a_failed_multipart_upload_is_aborted() {
    let failing_part: Script = |head| {
        if head.starts_with("PUT") {
            (403, "")
        } else {
            (200, STARTED)
        }
    };
    let failing_end: Script = |head| {
        if head.starts_with("POST") && head.contains("uploadId") {
            (403, "")
        } else {
            (200, STARTED)
        }
    };
    for (script, readable, kind) in [
        (failing_part, 7, StoreErrorKind::Unavailable),
        (failing_end, 7, StoreErrorKind::Unavailable),
        (failing_end, 6, StoreErrorKind::Local),
    ] {
        let server = Server::start(script);
        let (_, store) = server
            .open(
                &format!("{S3} storage.s3.multipart.upload.part.size={}", 5 * MIB),
                "",
            )
            .unwrap();
        let data = Arc::new(Local(contents(0, readable * MIB)));
        assert_eq!(
            store
                .copy(&segment(0, 7 * MIB), data, &indexes())
                .await
                .unwrap_err()
                .kind(),
            kind
        );
        let heads = server.heads.lock();
        assert!(
            heads
                .iter()
                .any(|head| head.starts_with("DELETE") && head.contains(".log?uploadId=u ")),
            "{heads:?}"
        );
        assert!(!heads.iter().any(|head| head.contains(".rsm-manifest")));
    }
}
