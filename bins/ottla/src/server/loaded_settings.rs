//! The static settings with which a running server has started, for `ottla check --production`.
//!
//! The configuration file, a link to it, or a config provider's values may change after the start. So the server keeps its
//! resolved settings in an anonymous memory file. Only its user and root can read that file, through Linux's `/proc`.

use std::{fs, io, path::PathBuf};

use ottla_config::ConfigMap;

const NAME: &str = "ottla-settings";

/// Creates the file, which stays open until the process ends.
#[cfg(target_os = "linux")]
pub(super) fn publish(config: &ottla_config::BrokerConfig) -> io::Result<()> {
    use std::io::Write as _;

    use rustix::fs::{MemfdFlags, memfd_create};

    let mut file = fs::File::from(memfd_create(NAME, MemfdFlags::CLOEXEC)?);
    file.write_all(&serde_json::to_vec(&config.static_settings())?)?;
    std::mem::forget(file);
    Ok(())
}

/// Reads the settings of the server that has these `descriptors`, the entries of `/proc/PID/fd`.
pub(crate) fn read(mut descriptors: impl Iterator<Item = PathBuf>) -> io::Result<ConfigMap> {
    let target = PathBuf::from(format!("/memfd:{NAME} (deleted)"));
    let file = descriptors.find(|it| fs::read_link(it).is_ok_and(|it| it == target));
    let file =
        file.ok_or_else(|| io::Error::other("it may be Apache Kafka, or an earlier release"))?;
    Ok(serde_json::from_slice(&fs::read(file)?)?)
}
