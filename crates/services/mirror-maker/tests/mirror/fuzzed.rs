//! The function of the fuzz target `mirror_config`.

use ottla_mirror_maker::{ConfigError, MirrorConfig};

/// Parses a file. The last line is also used as a topic name.
pub(crate) fn mirror_config(data: &[u8]) {
    // These settings open the files that the input names.
    let opens_files = |key: &str| key.ends_with("security.protocol") || key == "config.providers";
    if ottla_config::Properties::decode(data)
        .is_ok_and(|it| it.iter().any(|(key, _)| opens_files(key)))
    {
        return;
    }
    let is_one_line = |text: &String| !text.is_empty() && !text.contains('\n');
    match MirrorConfig::parse(data) {
        Ok(config) => {
            assert!(config.warnings().iter().all(is_one_line));
            let text = String::from_utf8_lossy(data);
            let topic = text.lines().last().unwrap_or_default();
            for flow in config.flows() {
                assert!(flow.is_enabled() || !flow.copies(topic));
                assert!(flow.remote_topic(topic).ends_with(topic));
                assert!(flow.describe().iter().all(|(_, text)| is_one_line(text)));
            }
        }
        Err(ConfigError::Invalid(problems)) => assert!(!problems.is_empty()),
        Err(_) => {}
    }
}
