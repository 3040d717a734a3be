//! The documented answers of the cloud services, from a scripted HTTP server on loopback.

use bytes::Bytes;
use ottla_tiering::StoreCause;

use super::cloud::{S3, Server};

const AZURE: &str = "url=az://b/p storage.azure.endpoint.url=SERVER storage.azure.sas.token=?sig=s";
const GCS: &str = r#"url=gs://b/p storage.gcs.endpoint.url=SERVER storage.gcs.credentials.json={"access_token":"t"}"#;

#[tokio::test]
async fn errors_are_sorted_by_their_cause() {
    const ANSWERS: [(u16, &str, StoreCause); 9] = [
        (404, "<Code>NoSuchKey</Code>", StoreCause::Missing),
        (403, "<Code>InvalidObjectState</Code>", StoreCause::Refused),
        (
            400,
            "<Code>KMS.DisabledException</Code>",
            StoreCause::Refused,
        ),
        (409, "<Code>BlobArchived</Code>", StoreCause::Refused),
        (
            400,
            "<Code>KMS.ThrottlingException</Code>",
            StoreCause::Busy,
        ),
        (429, "", StoreCause::Busy),
        (403, "<Code>InvalidAccessKeyId</Code>", StoreCause::Unusable),
        (416, "", StoreCause::Damaged),
        // No valid status line.
        (0, "", StoreCause::NoAnswer),
    ];
    let server = Server::start(|head| {
        let (status, body, _) = ANSWERS[head.split("key").nth(1).unwrap()[..1]
            .parse::<usize>()
            .unwrap()];
        (status, body)
    });
    for settings in [S3, AZURE, GCS] {
        let (bucket, _) = server.open(settings, "").unwrap();
        for (index, (.., cause)) in ANSWERS.into_iter().enumerate() {
            let error = bucket.get(&format!("key{index}")).await.unwrap_err();
            assert_eq!(error.reason(), cause, "{settings}: {error}");
        }
    }
}

#[tokio::test]
async fn a_failed_listing_has_its_cause() {
    let (busy, denied) = (Server::start(|_| (503, "")), Server::start(|_| (403, "")));
    for settings in [S3, AZURE, GCS] {
        for (server, cause) in [(&busy, StoreCause::Busy), (&denied, StoreCause::Refused)] {
            let error = server
                .open(settings, "")
                .unwrap()
                .0
                .list("")
                .await
                .unwrap_err();
            assert_eq!(error.reason(), cause, "{settings}: {error}");
        }
    }
}

#[tokio::test]
async fn the_store_narrows_a_listing_and_its_pages_are_joined() {
    let server = Server::start(|head| match head.contains("continuation-token=n") {
        false => (
            200,
            "<R><CommonPrefixes><Prefix>p/t-1/</Prefix></CommonPrefixes><NextContinuationToken>n</NextContinuationToken></R>",
        ),
        true => (
            200,
            "<R><CommonPrefixes><Prefix>p/t-2/</Prefix></CommonPrefixes></R>",
        ),
    });
    for settings in [S3, GCS] {
        let (bucket, _) = server.open(settings, "").unwrap();
        assert_eq!(
            bucket.list_level("t-").await.unwrap().folders,
            ["t-1/", "t-2/"]
        );
        assert!(
            ["prefix=p%2Ft-", "delimiter=%2F"]
                .iter()
                .all(|it| server.last().contains(it))
        );
        bucket.list_after("t-", "t-0", 1).await.unwrap();
        assert!(server.last().contains("start-after=p%2Ft-0"));
    }
}

#[tokio::test]
async fn uploads_have_a_checksum_unless_the_service_rejects_it() {
    let locked = Server::start(|head| {
        (
            if head.contains("x-amz-checksum-sha256") {
                200
            } else {
                400
            },
            "",
        )
    });
    let plain = Server::start(|head| match head.contains("x-amz-checksum") {
        true => (
            400,
            "<Error><Message>Unsupported header 'x-amz-checksum-sha256'</Message></Error>",
        ),
        false => (200, ""),
    });
    for (server, setting, is_written) in [
        (&locked, "", true),
        (&locked, "false", false),
        (&plain, "", true),
        (&plain, "true", false),
    ] {
        let (bucket, _) = server
            .open(
                &format!("{S3} storage.aws.checksum.check.enabled={setting}"),
                "",
            )
            .unwrap();
        assert_eq!(
            bucket.patient().put("k", Bytes::from("v")).await.is_ok(),
            is_written
        );
    }
}

#[tokio::test]
async fn an_immutable_object_counts_as_written_only_with_the_same_contents() {
    let gcs = Server::start(|head| {
        if head.starts_with("PUT") {
            (403, "")
        } else {
            (200, "v")
        }
    });
    let azure = Server::start(|head| {
        if head.starts_with("PUT") {
            (409, "<Code>BlobImmutableDueToPolicy</Code>")
        } else {
            (200, "v")
        }
    });
    for (server, settings) in [(gcs, GCS), (azure, AZURE)] {
        let (bucket, _) = server.open(settings, "").unwrap();
        bucket.put("k", Bytes::from("v")).await.unwrap();
        let error = bucket.put("k", Bytes::from("w")).await.unwrap_err();
        assert_eq!(error.reason(), StoreCause::Refused);
    }
}

#[tokio::test]
async fn the_deletion_of_a_locked_object_is_refused() {
    macro_rules! batch {
        ($status:literal) => {
            concat!(
                "--b\r\ncontent-id: 0\r\n\r\nHTTP/1.1 ",
                $status,
                "\r\n\r\n--b--\r\n"
            )
        };
    }
    let gcs = Server::start(|_| (403, "<Code>RetentionPolicyNotMet</Code>"));
    let locked = Server::start(|_| (202, batch!("409 The blob is immutable due to a policy.")));
    let busy = Server::start(|_| (202, batch!("503 The server is busy.")));
    for (server, settings, cause) in [
        (gcs, GCS, StoreCause::Refused),
        (locked, AZURE, StoreCause::Refused),
        (busy, AZURE, StoreCause::Busy),
    ] {
        let (bucket, _) = server.open(settings, "").unwrap();
        let error = bucket.delete("k").await.unwrap_err();
        assert_eq!(error.reason(), cause, "{error}");
    }
}

#[tokio::test]
async fn the_credentials_of_a_container_are_used_or_refused() {
    let server = Server::start(|_| {
        (
            200,
            r#"{"AccessKeyId":"pod","SecretAccessKey":"s","Token":"t","Expiration":"2100-01-01T00:00:00Z"}"#,
        )
    });
    let settings = "url=s3://b storage.s3.endpoint.url=SERVER";
    let variables = "AWS_METADATA_ENDPOINT=SERVER AWS_CONTAINER_CREDENTIALS_FULL_URI=SERVER/role";
    let error = server.open(settings, variables).unwrap_err();
    assert!(error.to_string().contains("/dev/null"), "{error}");
    let variables = format!("{variables} AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=/dev/null");
    server
        .open(settings, &variables)
        .unwrap()
        .0
        .get("k")
        .await
        .unwrap();
    assert!(server.last().contains("Credential=pod/"));
}

#[test]
fn an_external_account_of_google_is_refused_with_the_alternatives() {
    let (server, file) = (
        Server::start(|_| (500, "")),
        tempfile::NamedTempFile::new().unwrap(),
    );
    let (json, path) = (r#"{"type":"external_account"}"#, file.path().display());
    std::fs::write(&file, json).unwrap();
    for (setting, variable) in [
        (
            format!("storage.gcs.credentials.json={json}"),
            String::new(),
        ),
        (
            format!("storage.gcs.credentials.path={path}"),
            String::new(),
        ),
        (
            String::new(),
            format!("GOOGLE_APPLICATION_CREDENTIALS={path}"),
        ),
    ] {
        let settings = format!("url=gs://b storage.gcs.endpoint.url=SERVER {setting}");
        let error = server.open(&settings, &variable).unwrap_err().to_string();
        assert!(
            error.contains("external_account") && error.contains("access_token"),
            "{error}"
        );
    }
    assert!(server.heads.lock().is_empty());
}
