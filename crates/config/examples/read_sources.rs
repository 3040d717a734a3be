//! Reads the inputs of the interop scenario `settings`, and prints one line for each.
//!
//! Usage: `read_sources DIRECTORY`. The extension of a file says what it holds. A line has the file's name, and either
//! `error` and a message, or `ok` and pairs of `KEY=VALUE`. Messages, keys and values are hexadecimal UTF-8.
#![allow(clippy::print_stdout, reason = "the output is the result")]

use std::{error::Error, fs, path::Path};

use ottla_config::{ConfigMap, Properties, Sources};
use ottla_security::{jaas, jvm};

fn main() -> Result<(), Box<dyn Error>> {
    let directory = std::env::args_os()
        .nth(1)
        .ok_or("usage: read_sources DIRECTORY")?;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let result = match read(&entry.path()) {
            Ok(pairs) => {
                let pairs = pairs
                    .iter()
                    .map(|(key, value)| format!(" {}={}", hex(key), hex(value)));
                format!("ok{}", pairs.collect::<String>())
            }
            Err(error) => format!("error {}", hex(&error.to_string())),
        };
        println!("{} {result}", entry.file_name().display());
    }
    Ok(())
}

fn read(path: &Path) -> Result<ConfigMap, Box<dyn Error>> {
    let bytes = fs::read(path)?;
    let text = String::from_utf8_lossy(&bytes);
    let variables = text.split('\0').filter_map(|it| it.split_once('='));
    let variables: ConfigMap = variables.map(owned).collect();
    Ok(match path.extension().and_then(|it| it.to_str()) {
        Some("properties") => Properties::decode(&bytes)?.iter().map(owned).collect(),
        Some("variables") => {
            let sources = Sources {
                environment: variables.into_iter().collect(),
                ..Sources::default()
            };
            sources.variable_settings()?.0
        }
        Some("entry") => flatten("KafkaServer", &[jaas::parse_setting(&text)?]),
        Some("jaas") => {
            let property = |name: &str| match name {
                "set" => Some("a ${b}".to_owned()),
                "empty" => Some(String::new()),
                _ => None,
            };
            let sections = jaas::parse_file(&text, &property)?;
            let used = sections
                .iter()
                .filter(|(name, _)| name.ends_with("KafkaServer"));
            let used = used.filter(|(name, _)| name.is_ascii());
            used.flat_map(|(name, modules)| flatten(name, modules))
                .collect()
        }
        Some("options") => {
            let options = jvm::Options::read(&|name| variables.get(name).cloned(), &|path| {
                fs::read_to_string(path)
            })?;
            options
                .properties()
                .map(|it| owned((it.name(), it.value())))
                .collect()
        }
        _ => return Err("unknown extension".into()),
    })
}

/// The classes and options of a section, by `SECTION/INDEX` and `SECTION/INDEX/OPTION`.
fn flatten(section: &str, modules: &[jaas::Module]) -> ConfigMap {
    let mut pairs = ConfigMap::new();
    for (index, module) in modules.iter().enumerate() {
        pairs.insert(format!("{section}/{index}"), module.class().to_owned());
        for (key, value) in module.options() {
            pairs.insert(format!("{section}/{index}/{key}"), value.to_owned());
        }
    }
    pairs
}

fn owned((key, value): (&str, &str)) -> (String, String) {
    (key.to_owned(), value.to_owned())
}

fn hex(text: &str) -> String {
    text.bytes().map(|byte| format!("{byte:02x}")).collect()
}
