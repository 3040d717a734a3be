use super::*;
use crate::{Loaded, Sources, describe_broker, parse_override};

const ON: &str = "ottla.tiering.url=s3://bucket/prefix";

fn load(settings: &str) -> Result<Loaded, ConfigError> {
    let overrides = settings.split_whitespace();
    let sources = Sources {
        overrides: overrides.map(|it| parse_override(it).unwrap()).collect(),
        ..Sources::default()
    };
    sources.load()
}

fn tiering(settings: &str) -> TieringConfig {
    load(settings).unwrap().config.tiering().clone()
}

fn warnings(settings: &str) -> Vec<String> {
    let warnings = load(settings).unwrap().warnings;
    warnings.iter().map(ToString::to_string).collect()
}

#[test]
fn a_url_alone_turns_tiered_storage_on() {
    assert!(!tiering("").is_enabled && !tiering("ottla.tiering.url=").is_enabled);
    let loaded = load(ON).unwrap();
    assert_eq!(loaded.warnings, []);
    assert_eq!(loaded.config.missing_protections(), []);
    let described = describe_broker(&loaded.config, Some(&[ENABLE]));
    assert_eq!(described[0].value.as_deref(), Some("true"));
    let config = loaded.config.tiering();
    assert!(config.is_enabled);
    assert_eq!(config.task_interval, Duration::from_secs(30));
    assert_eq!(config.copy_quota.bytes_per_second, None);
    assert_eq!(config.fetch_quota.samples, 11);
    assert_eq!(config.metadata_topic.partitions, 50);
    assert_eq!(config.metadata_topic.replication_factor, None);
}

#[test]
fn the_interval_of_the_backup_follows_the_upload_delay_unless_it_is_set() {
    let interval = |more: &str| tiering(&format!("{ON} {BACKUP}=true {more}")).backup_interval;
    let delay = "ottla.tiering.max.upload.delay.ms";
    assert_eq!(interval(&format!("{delay}=-1")).as_secs(), 30);
    assert_eq!(interval(&format!("{delay}=4000")).as_secs(), 2);
    let both = format!("{delay}=4000 {BACKUP_INTERVAL}=600000");
    assert_eq!(interval(&both).as_secs(), 600);
}

#[test]
fn backups_limit_the_upload_delay_unless_it_is_set() {
    let delay = |more: &str| tiering(&format!("{ON} {more}")).max_upload_delay;
    let key = "ottla.tiering.max.upload.delay.ms";
    assert_eq!(delay(""), None);
    assert_eq!(delay(&format!("{key}=5")), Some(Duration::from_millis(5)));
    assert_eq!(delay(&format!("{BACKUP}=true")), None);
    let quiet = |more: &str| tiering(&format!("{ON} {more}")).quiet_upload_delay;
    assert_eq!(quiet(""), None);
    assert_eq!(quiet(&format!("{BACKUP}=true")), Some(QUIET_UPLOAD_DELAY));
    assert_eq!(quiet(&format!("{BACKUP}=true {key}=-1")), None);
    assert_eq!(delay(&format!("{BACKUP}=true {key}=-1")), None);
}

#[test]
fn dynamic_settings_apply() {
    let shared = [(
        "remote.log.manager.copy.max.bytes.per.second".to_owned(),
        "7".to_owned(),
    )];
    let config = load(ON).unwrap().config;
    let config = config.with_dynamic(&shared.into(), &ConfigMap::new());
    let tiering = config.unwrap().tiering().clone();
    assert!(tiering.is_enabled);
    assert_eq!(tiering.copy_quota.bytes_per_second, Some(7));
}

#[test]
fn the_keys_of_the_plugins_are_known_and_hidden() {
    let secret = "s.storage.aws.secret.access.key";
    let settings = format!(
        "{ENABLE}=true {}={} {STORE_PREFIX}=s. {secret}=hunter2 \
         rlmm.config.remote.log.metadata.topic.min.isr=1",
        CLASSES[0].0, CLASSES[0].1
    );
    let loaded = load(&settings).unwrap();
    assert_eq!(loaded.warnings, []);
    assert_eq!(loaded.config.tiering().metadata_topic.min_isr, Some(1));
    let properties = loaded.config.remote_store_properties();
    assert_eq!(
        Vec::from_iter(properties.iter().map(|(key, value)| (&**key, &**value))),
        [
            ("cache.bytes", "134217728"),
            ("storage.aws.secret.access.key", "hunter2")
        ]
    );
    let shown = format!("{loaded:?} {:?}", describe_broker(&loaded.config, None));
    assert!(shown.contains(secret) && !shown.contains("hunter2"));
    assert_eq!(loaded.config.text(secret).as_deref(), Some("[hidden]"));
    let error = parse_override("rsm.config.storage.azure.sas.token:hunter2").unwrap_err();
    assert!(!error.to_string().contains("hunter2"), "{error}");
}

#[test]
fn settings_without_effect_get_one_warning() {
    for (base, key) in [
        ("", "rsm.config.chunk.size"),
        ("", "ottla.tiering.cache.bytes"),
        (ON, "rsm.config.url"),
        (ON, "rlmm.config.remote.log.metadata.consumer.client.id"),
        (ON, "remote.log.metadata.manager.listener.name"),
        (ON, "remote.log.storage.manager.class.path"),
        (ON, "remote.log.index.file.cache.total.size.bytes"),
    ] {
        let warnings = warnings(&format!("{base} {key}=99999999"));
        assert_eq!(warnings.len(), 1, "{warnings:?}");
        assert!(warnings[0].starts_with(&format!("{key} has no effect: ")));
    }
}

#[test]
fn contradictions_and_other_plugins_are_refused() {
    for (base, setting) in [
        ("", "ottla.backup.enable=true"),
        (ON, "ottla.backup.all.topics=true"),
        (ON, "ottla.backup.interval.ms=1000"),
        (ON, "ottla.backup.retention.ms=3600000"),
        (ON, "remote.log.storage.system.enable=false"),
        (ON, "remote.log.storage.manager.class.name=a.Store"),
        (ON, "remote.log.metadata.manager.class.name=a.Manager"),
        (ON, "rlmm.config.remote.log.metadata.topic.num.partitions=0"),
        (ON, "rlmm.config.remote.log.metadata.topic.min.isr=two"),
        ("", "ottla.tiering.url=s3://me:hunter2@bucket"),
        ("", "ottla.tiering.url=az://container?sig=hunter2"),
    ] {
        let error = load(&format!("{base} {setting}")).unwrap_err().to_string();
        let (key, _) = setting.split_once('=').unwrap();
        assert!(error.contains(key) && !error.contains("hunter2"), "{error}");
    }
    assert!(load("remote.log.storage.manager.class.name=a.Store").is_ok());
}
