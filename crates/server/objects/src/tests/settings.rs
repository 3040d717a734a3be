//! The URL and the plugin's settings.

use super::parse;

const CLASS: &str = "storage.backend.class=io.aiven.kafka.tieredstorage.storage";

#[test]
fn urls_and_classes_name_the_same_places() {
    for (settings, location) in [
        ("url=s3://b".to_owned(), "s3://b/"),
        ("url=gs://b/one/two".to_owned(), "gs://b/one/two/"),
        ("url=az://b/one/ key.prefix=one/".to_owned(), "az://b/one/"),
        (
            "url=s3://b/ key.prefix=one- storage.s3.bucket.name=b".to_owned(),
            "s3://b/one-",
        ),
        (
            "url=s3://b/one key.prefix.mask=TRUE".to_owned(),
            "s3://b/<prefix>/",
        ),
        ("url=file:///a%20b/".to_owned(), "file:///a b/"),
        (
            format!("{CLASS}.filesystem.FileSystemStorage storage.root=/a key.prefix=p/"),
            "file:///a/p/",
        ),
        (
            format!("{CLASS}.s3.S3Storage storage.s3.bucket.name=b"),
            "s3://b/",
        ),
        (
            format!("{CLASS}.gcs.GcsStorage storage.gcs.bucket.name=b"),
            "gs://b/",
        ),
        (
            format!("{CLASS}.azure.AzureBlobStorage storage.azure.container.name=b"),
            "az://b/",
        ),
    ] {
        let settings = parse(&settings).unwrap();
        assert_eq!(settings.location(), location);
        assert_eq!(
            (settings.warnings(), settings.chunk_size),
            (&[][..], 4 << 20)
        );
    }
}

#[test]
fn each_setting_without_effect_is_named() {
    let idle = [
        "compression.heuristic.enabled=true",
        "encryption.key.pair.id=k",
        "fetch.chunk.cache.class=io.aiven.kafka.tieredstorage.fetch.cache.DiskChunkCache",
        "fetch.chunk.cache.size=-1",
        "fetch.indexes.cache.size=1",
        "fetch.manifest.cache.retention.ms=1",
        "iceberg.namespace=n",
        "metrics.num.samples=2",
        "storage.aws.session.token=hush",
        "storage.gcs.bucket.name=other",
        "storage.s3.legacy.md5.plugin.enabled=true",
        "typo=hush",
    ];
    let settings = parse(&format!(
        "url=s3://b segment.format=kafka {}",
        idle.join(" ")
    ))
    .unwrap();
    let mut warnings = settings.warnings().to_vec();
    warnings.sort();
    assert_eq!(warnings.len(), idle.len(), "{warnings:?}");
    for (warning, setting) in warnings.iter().zip(idle) {
        let key = setting.split_once('=').unwrap().0;
        assert!(
            warning.starts_with(&format!("rsm.config.{key} has no effect: ")),
            "{warning}"
        );
        assert!(!warning.contains("hush"));
    }
}

#[test]
fn invalid_settings_are_refused_by_name_and_without_secrets() {
    for (settings, expected) in [
        (
            "cache.bytes=1",
            "ottla.tiering.url or rsm.config.storage.backend.class must be set.",
        ),
        ("url=s3://user:hush@b/", "ottla.tiering.url must be s3://"),
        ("url=az://b?sig=hush", "ottla.tiering.url must be s3://"),
        ("url=file://relative", "ottla.tiering.url must be s3://"),
        ("url=s3://b/../c", "ottla.tiering.url must give a prefix"),
        (
            "url=s3://b key.prefix=/a",
            "rsm.config.key.prefix must give a prefix",
        ),
        (
            "url=s3://b/a key.prefix=b/",
            "rsm.config.key.prefix contradicts",
        ),
        (
            "url=s3://b storage.s3.bucket.name=c",
            "rsm.config.storage.s3.bucket.name contradicts",
        ),
        (
            &format!("url=s3://b {CLASS}.gcs.GcsStorage"),
            "rsm.config.storage.backend.class contradicts",
        ),
        (
            &format!("{CLASS}.oci.OciStorage"),
            "rsm.config.storage.backend.class must be",
        ),
        (
            &format!("{CLASS}.filesystem.FileSystemStorage"),
            "rsm.config.storage.root must be set",
        ),
        (
            "url=s3://b segment.format=iceberg",
            "rsm.config.segment.format is \"iceberg\"",
        ),
        (
            "url=s3://b chunk.size=0",
            "rsm.config.chunk.size must be a number from 1 to 1073741823, not \"0\".",
        ),
        (
            "url=s3://b compression.enabled=yes",
            "rsm.config.compression.enabled must be true or false",
        ),
        (
            "url=s3://b custom.metadata.fields.include=SIZE",
            "rsm.config.custom.metadata.fields.include",
        ),
        (
            "url=s3://b encryption.enabled=true",
            "rsm.config.encryption.key.pair.id must be set",
        ),
        (
            "url=s3://b encryption.enabled=true encryption.key.pair.id=k",
            "rsm.config.encryption.key.pair.id must be one of",
        ),
        (
            "url=s3://b storage.proxy.host=h",
            "rsm.config.storage.proxy.host asks for a SOCKS proxy",
        ),
        (
            "url=s3://b storage.s3.storage.class=GLACIER",
            "rsm.config.storage.s3.storage.class",
        ),
        (
            "url=s3://b storage.s3.endpoint.url=http://u:hush@h",
            "rsm.config.storage.s3.endpoint.url",
        ),
        (
            "url=s3://b storage.s3.endpoint.url=http://h:port",
            "rsm.config.storage.s3.endpoint.url",
        ),
        (
            "url=s3://b storage.aws.secret.access.key=hush",
            "rsm.config.storage.aws.access.key.id and",
        ),
        (
            "url=s3://b storage.aws.credentials.provider.class=My",
            "rsm.config.storage.aws.credentials.provider.class",
        ),
        (
            "url=gs://b storage.gcs.credentials.json=hush storage.gcs.credentials.default=true",
            "Only one of",
        ),
        (
            "url=az://b storage.azure.connection.string=hush",
            "rsm.config.storage.azure.connection.string",
        ),
    ] {
        let message = parse(settings).unwrap_err().to_string();
        assert!(
            message.starts_with(expected) && !message.contains("hush"),
            "{settings}: {message}"
        );
    }
}

#[test]
fn debug_hides_secrets() {
    for settings in [
        "url=s3://b storage.aws.access.key.id=hush storage.aws.secret.access.key=hush storage.aws.session.token=hush",
        "url=gs://b storage.gcs.credentials.json=hush",
        "url=az://b storage.azure.account.key=hush storage.azure.sas.token=hush",
        "url=az://b storage.azure.connection.string=AccountName=a;AccountKey=hush;SharedAccessSignature=sig=hush",
    ] {
        let text = format!("{:?}", parse(settings).unwrap());
        assert!(
            text.contains("[hidden]") && !text.contains("hush"),
            "{text}"
        );
    }
}
