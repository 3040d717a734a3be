//! The value of one `KAFKA_` variable.
//!
//! Apache Kafka's image writes the variables to a properties file as `key=value` lines, in UTF-8, in no defined order
//! and without escaping. The broker reads that file as ISO-8859-1.

use ottla_security::jaas;

use super::{Warning, paths};
use crate::properties::Properties;

/// The keys that hold PEM text, without a listener prefix.
const PEM_KEYS: [&str; 3] = [
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
    "ssl.truststore.certificates",
];

/// A line that follows the variable's own lines. It becomes part of the value if the value continues.
const NEXT_KEY: &str = "\0next";

/// The meaning of a variable.
pub(super) struct Reading {
    /// The keys and values: that of the variable, then those of its further lines.
    pub(super) entries: Vec<(String, String)>,
    /// Another reading of a list of data directories, under which data may exist.
    pub(super) former_path: Option<String>,
    pub(super) warning: Option<Warning>,
}

/// Reads the variable `name`, which stands for `key`. An error does not contain the value.
pub(super) fn read(name: &str, key: &str, text: &str) -> Result<Reading, String> {
    let lines = format!("{key}={text}\n{NEXT_KEY}");
    let malformed = |_| "\\u must be followed by four hexadecimal digits. Write a backslash as \\\\, as in Apache Kafka's image";
    let mut file = Properties::parse(lines.as_bytes()).map_err(malformed)?;
    if file.get(NEXT_KEY).is_none() {
        return Err("it ends with a backslash, which joins it to another variable in Apache Kafka's image. \
                    Write a backslash as \\\\"
            .to_owned());
    }
    let in_kafka = file.get(key).unwrap_or_default().to_owned();
    let name = name.to_owned();
    if text.trim().contains(['\n', '\r']) && is_usable_only_whole(key, &in_kafka, text) {
        return Ok(Reading {
            entries: vec![(key.to_owned(), text.to_owned())],
            former_path: None,
            warning: Some(Warning::MultiLineVariable { name }),
        });
    }
    let mut former_path = None;
    if paths::KEYS.contains(&key) {
        // As in a file, a new directory gets its name in UTF-8.
        file = Properties::parse_text(&lines).map_err(malformed)?;
        former_path = Some(paths::former_reading(key, text, &in_kafka));
    }
    let entries = file.iter().filter(|(key, _)| *key != NEXT_KEY);
    let entries: Vec<_> = entries
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect();
    let is_unchanged = matches!(&entries[..], [(_, value)] if value.trim() == text.trim());
    let rule = if entries.len() > 1 {
        "a line break ends the value, unless a backslash precedes it"
    } else if text.contains('\\') {
        "a backslash starts an escape, and \\\\ stands for one backslash"
    } else if text.is_ascii() {
        "a line break ends the value"
    } else {
        "characters beyond ASCII are garbled, unless they are written as \\uXXXX"
    };
    Ok(Reading {
        entries,
        former_path,
        warning: (!is_unchanged).then_some(Warning::ChangedVariable { name, rule }),
    })
}

/// Whether Apache Kafka cannot use the value that it reads, `in_kafka`, while the `whole` text is valid.
fn is_usable_only_whole(key: &str, in_kafka: &str, whole: &str) -> bool {
    if key.ends_with("sasl.jaas.config") {
        jaas::parse_setting(in_kafka).is_err() && jaas::parse_setting(whole).is_ok()
    } else {
        PEM_KEYS.iter().any(|it| key.ends_with(it))
            && !in_kafka.contains("-----END")
            && whole.contains("-----END")
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use crate::{ConfigError, Loaded, Properties, Sources, Warning};

    fn sources(variables: &[(&str, &str)]) -> Sources {
        let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        Sources {
            environment: variables.iter().map(owned).collect(),
            ..Sources::default()
        }
    }

    fn messages(loaded: &Loaded) -> String {
        let lines = loaded.warnings.iter().map(|it| format!("{it}\n"));
        lines.collect()
    }

    #[test]
    fn a_value_is_a_line_of_a_properties_file() {
        for (text, value, warns) in [
            (" \ta=b #c \n", "a=b #c ", false),
            ("=a", "=a", false),
            (r"CN=a\\, b\w", r"CN=a\, bw", true),
            (r"a\n\u00e9", "a\né", true),
            ("a \\\n   b\\\n", "a b", true),
            ("a;\nUser:b", "a;", true),
            ("a\r\n#b", "a", true),
            ("é", "Ã©", true),
        ] {
            for name in ["KAFKA_SUPER_USERS", "KAFKA_CFG_SUPER_USERS"] {
                let (keys, warnings) = sources(&[(name, text)]).variable_settings().unwrap();
                assert_eq!(keys["super.users"], value, "{text:?}");
                let names_it = |it: &Warning| it.to_string().starts_with(name);
                assert_eq!(warnings.iter().any(names_it), warns, "{text:?}");
            }
        }
    }

    #[test]
    fn further_lines_are_settings_and_stay_out_of_warnings() {
        let text = "pen\\tcil\npencil\nnum.partitions=7";
        let loaded = sources(&[("KAFKA_SSL_KEY_PASSWORD", text)]).load().unwrap();
        assert_eq!(loaded.config.text("num.partitions").unwrap(), "7");
        let said = messages(&loaded);
        assert!(
            said.contains("KAFKA_SSL_KEY_PASSWORD is read as") && !said.contains("cil"),
            "{said}"
        );
    }

    #[test]
    fn values_without_a_definite_meaning_are_refused() {
        for variables in [
            &[("KAFKA_A", "pencil\\")][..],
            &[("KAFKA_A", "pencil\\u12")],
            &[("KAFKA_B", "1"), ("KAFKA_A", "1\nb=pencil")],
            &[("KAFKA_a", "1"), ("KAFKA_A", "pencil")],
        ] {
            let error = sources(variables).load().unwrap_err();
            assert!(matches!(&error, ConfigError::Variable { name, .. } if name == "KAFKA_A"));
            assert!(!error.to_string().contains("pencil"), "{error}");
        }
    }

    #[test]
    fn pem_text_and_jaas_entries_on_several_lines_keep_working() {
        for (name, text) in [
            (
                "KAFKA_SSL_KEYSTORE_KEY",
                "-----BEGIN A-----\nYQ==\n-----END A-----\n",
            ),
            ("KAFKA_SASL_JAAS_CONFIG", "a.B required\n  a=\"b\\\"\";"),
        ] {
            let (keys, warnings) = sources(&[(name, text)]).variable_settings().unwrap();
            assert!(keys.values().eq([text]));
            assert!(matches!(warnings[..], [Warning::MultiLineVariable { .. }]));
        }
    }

    #[test]
    fn a_directory_of_an_earlier_reading_stays_in_use() {
        for (written, new, existing) in [(r"a\b", "ab", r"a\b"), ("é", "é", "Ã©")] {
            let root = tempfile::tempdir().unwrap();
            let path = |name| format!("{}/{name}", root.path().display());
            let dirs = || {
                let loaded = sources(&[("KAFKA_LOG_DIRS", &path(written))]).load();
                loaded.unwrap().config.logs.dirs.clone()
            };
            assert_eq!(dirs(), [path(new)]);
            fs::create_dir(path(existing)).unwrap();
            fs::write(path(existing) + "/meta.properties", "").unwrap();
            assert_eq!(dirs(), [path(existing)]);

            fs::create_dir(path("plain")).unwrap();
            fs::write(path("plain/meta.properties"), "").unwrap();
            let list = format!("{},{}", path("plain"), path(written));
            let loaded = sources(&[("KAFKA_LOG_DIRS", &list)]).load().unwrap();
            assert_eq!(loaded.config.logs.dirs, [path("plain"), path(existing)]);
        }
    }

    #[test]
    fn a_file_that_java_reads_differently_gets_a_warning() {
        let text = "\u{feff}num.partitions=2\nsuper.users=User:é\nbroker.rack=\\u00e9\nbroker.id=1";
        let sources = Sources {
            file: Some(Properties::decode(text.as_bytes()).unwrap()),
            ..Sources::default()
        };
        let warnings = sources.load().unwrap().warnings.into_iter();
        let keys = warnings.filter_map(|warning| match warning {
            Warning::UnlikeJava { key } => Some(key),
            _ => None,
        });
        assert_eq!(Vec::from_iter(keys), ["num.partitions", "super.users"]);
    }

    #[test]
    fn a_jvm_option_restricts_the_providers() {
        let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let load = |allowed: &str| {
            let option = format!("-Dorg.apache.kafka.automatic.config.providers={allowed}");
            sources(&[
                ("KAFKA_CONFIG_PROVIDERS", "env"),
                ("KAFKA_CONFIG_PROVIDERS_ENV_CLASS", class),
                ("JAVA_TOOL_OPTIONS", &option),
            ])
            .load()
        };
        assert!(load(class).is_ok());
        let error = load("none").unwrap_err().to_string();
        assert!(error.contains("providers in JAVA_TOOL_OPTIONS"), "{error}");
    }
}
