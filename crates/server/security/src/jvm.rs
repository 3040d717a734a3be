//! The options that Apache Kafka's JVM would get from the environment.

mod words;

use std::{collections::BTreeMap, fmt, io};

use ottla_types::text::Escaped;

use crate::{Secret, config_error::ConfigError};

/// The variables with JVM options, lowest precedence first. `bin/kafka-run-class.sh` puts those with
/// [`Syntax::Shell`] on the command line in this order.
const VARIABLES: [(&str, Syntax); 11] = [
    ("JAVA_TOOL_OPTIONS", Syntax::Jvm),
    ("JDK_JAVA_OPTIONS", Syntax::Launcher),
    ("KAFKA_HEAP_OPTS", Syntax::Shell),
    ("KAFKA_JVM_PERFORMANCE_OPTS", Syntax::Shell),
    ("KAFKA_GC_LOG_OPTS", Syntax::Shell),
    ("KAFKA_JMX_OPTS", Syntax::Shell),
    ("KAFKA_LOG4J_OPTS", Syntax::Shell),
    (DEBUG_OPTIONS, Syntax::Shell),
    ("KAFKA_OPTS", Syntax::Shell),
    ("EXTRA_ARGS", Syntax::Shell),
    ("_JAVA_OPTIONS", Syntax::Jvm),
];

/// The variable that counts only if `KAFKA_DEBUG` is set.
const DEBUG_OPTIONS: &str = "JAVA_DEBUG_OPTS";

/// Parts of the names of system properties that affect security.
const SECURITY_WORDS: [&str; 6] = [
    "security.",
    ".ssl.",
    "jdk.tls.",
    "ocsp.",
    "org.apache.kafka.",
    "proxyHost",
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    /// No quotes, and `@FILE` is expanded.
    Shell,
    /// Quotes, and `@FILE` is expanded.
    Launcher,
    /// Quotes, and no `@FILE`.
    Jvm,
}

/// The options of a JVM. `Debug` hides their values.
#[derive(Clone, Debug, Default)]
pub struct Options {
    properties: BTreeMap<String, Property>,
    agents: Vec<Secret>,
}

/// A system property. `Display` shows its name and variable, and not its value.
#[derive(Clone, Debug)]
pub struct Property {
    name: String,
    value: Secret,
    origin: String,
}

impl Property {
    /// The name, without `-D`.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The value, which is empty if the option has no `=`.
    #[must_use]
    pub fn value(&self) -> &str {
        self.value.expose()
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "-D{} in {}", Escaped(&self.name), self.origin)
    }
}

impl Options {
    /// Collects the options of all variables. `variable` returns the value of an environment variable, and `read_file`
    /// the text of a file that `@FILE` or `-XX:VMOptionsFile` names.
    ///
    /// # Errors
    /// A quote is not closed, a file cannot be read, or a security option has quotes that Java would not remove.
    pub fn read(
        variable: &dyn Fn(&str) -> Option<String>,
        read_file: &dyn Fn(&str) -> io::Result<String>,
    ) -> Result<Self, ConfigError> {
        let mut reader = Reader {
            options: Self::default(),
            read_file,
            expands_files: true,
        };
        let is_debugging = variable("KAFKA_DEBUG").is_some_and(|it| !it.is_empty());
        for (name, syntax) in VARIABLES {
            if let Some(text) = variable(name).filter(|_| name != DEBUG_OPTIONS || is_debugging) {
                let added = reader.add_variable(name, syntax, &text);
                added.map_err(|reason| ConfigError::new(name, reason))?;
            }
        }
        Ok(reader.options)
    }

    /// The system property `name`, from the option with the highest precedence.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&Property> {
        self.properties.get(name)
    }

    /// All system properties, sorted by name.
    pub fn properties(&self) -> impl Iterator<Item = &Property> {
        self.properties.values()
    }

    /// The `-javaagent:` options.
    pub fn agents(&self) -> impl Iterator<Item = &str> {
        self.agents.iter().map(Secret::expose)
    }
}

struct Reader<'a> {
    options: Options,
    read_file: &'a dyn Fn(&str) -> io::Result<String>,
    /// False after `--disable-@files`.
    expands_files: bool,
}

impl Reader<'_> {
    fn add_variable(&mut self, name: &str, syntax: Syntax, text: &str) -> Result<(), String> {
        let words = match syntax {
            Syntax::Shell => words::unquoted(text),
            Syntax::Launcher | Syntax::Jvm => words::quoted(text)?,
        };
        for word in words {
            let file = word.strip_prefix('@');
            let file = file.filter(|path| !path.is_empty() && !path.starts_with('@'));
            match file.filter(|_| self.expands_files && syntax != Syntax::Jvm) {
                Some(path) => {
                    let origin = format!("{name} (@{path})");
                    for word in words::of_argument_file(self.file(path)?.expose()) {
                        self.add_word(&word, &origin)?;
                    }
                }
                None => self.add_word(&word, name)?,
            }
        }
        Ok(())
    }

    fn add_word(&mut self, word: &str, origin: &str) -> Result<(), String> {
        let Some(path) = word.strip_prefix("-XX:VMOptionsFile=") else {
            return self.add_option(word, origin);
        };
        let origin = format!("{origin} ({word})");
        let words = words::quoted(self.file(path)?.expose());
        let words = words.map_err(|reason| format!("{path}: {reason}"))?;
        words.iter().try_for_each(|it| self.add_option(it, &origin))
    }

    fn add_option(&mut self, word: &str, origin: &str) -> Result<(), String> {
        let unquoted = word.trim_start_matches(['"', '\'']);
        if let Some(definition) = unquoted.strip_prefix("-D") {
            let (name, value) = definition.split_once('=').unwrap_or((definition, ""));
            if unquoted == word {
                let property = Property {
                    name: name.to_owned(),
                    value: value.into(),
                    origin: origin.to_owned(),
                };
                self.options.properties.insert(name.to_owned(), property);
            } else if SECURITY_WORDS.iter().any(|it| name.contains(it)) {
                let name = Escaped(&name);
                return Err(format!(
                    "-D{name} is in quotes, which Kafka's scripts pass on to Java. Remove the quotes"
                ));
            }
        } else if word.starts_with("-javaagent:") {
            self.options.agents.push(word.into());
        } else if word == "--disable-@files" {
            self.expands_files = false;
        }
        Ok(())
    }

    fn file(&self, path: &str) -> Result<Secret, String> {
        let text = (self.read_file)(path).map(Secret::new);
        text.map_err(|error| format!("the options in {path} cannot be read: {error}"))
    }
}

/// Replaces each `${name}` with a system property, as Java does in JAAS files and in the paths of security files.
/// `${/}` is a slash, and `${{...}}` stays. Returns `None` if a property is not set.
#[must_use]
pub fn expand(mut rest: &str, property: &dyn Fn(&str) -> Option<String>) -> Option<Secret> {
    let mut value = String::new();
    while let Some((before, after)) = rest.split_once("${") {
        let end = if after.starts_with('{') { "}}" } else { "}" };
        let Some((name, after)) = after.split_once(end) else {
            break;
        };
        value += before;
        value += &match name {
            "/" => name.to_owned(),
            _ if end == "}}" => format!("${{{name}{end}"),
            _ => property(name)?,
        };
        rest = after;
    }
    Some(Secret::new(value + rest))
}

/// The path of a file that a system property names with a path or a `file:` URL, and optionally `${name}`. A leading
/// `=`, which tells Java to read no other file, is skipped.
///
/// # Errors
/// A property is not set, or the URL is not that of a local file.
pub fn file_path(
    location: &str,
    property: &dyn Fn(&str) -> Option<String>,
) -> Result<String, &'static str> {
    let location = expand(location.strip_prefix('=').unwrap_or(location), property);
    let location = location.ok_or("it names a system property that is not set")?;
    let (scheme, rest) = location.expose().split_once(':').unwrap_or_default();
    let remote = "only local files are read. Copy the file to this host";
    match scheme.to_ascii_lowercase().as_str() {
        "file" => match rest.strip_prefix("//") {
            Some(rest) => {
                let path = rest.strip_prefix("localhost").unwrap_or(rest);
                let path = path.starts_with('/').then(|| percent_decoded(path));
                path.ok_or(remote)
            }
            None => Ok(percent_decoded(rest)),
        },
        "http" | "https" | "ftp" | "jar" | "jrt" => Err(remote),
        _ => Ok(location.expose().to_owned()),
    }
}

fn percent_decoded(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        let escape = part.split_at_checked(2);
        match escape.and_then(|(hex, rest)| Some((u8::from_str_radix(hex, 16).ok()?, rest))) {
            Some((byte, rest)) => bytes.extend([byte].into_iter().chain(rest.bytes())),
            None => return text.to_owned(),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads options from variables and files, which share one list.
    fn read(texts: &[(&str, &str)]) -> Result<Options, ConfigError> {
        let get = |name: &str| Some(texts.iter().find(|it| it.0 == name)?.1.to_owned());
        Options::read(&get, &|path| {
            get(path).ok_or_else(|| io::ErrorKind::NotFound.into())
        })
    }

    #[test]
    fn each_variable_overrides_those_before_it() {
        let mut texts = vec![("KAFKA_DEBUG", "y")];
        for (name, _) in VARIABLES {
            texts.push((name, "-Xmx1g -Da=secret"));
            let options = read(&texts).unwrap();
            let shown = options.property("a").unwrap().to_string();
            assert_eq!(shown, format!("-Da in {name}"));
            assert!(!format!("{options:?}").contains("secret"));
        }
        let options = read(&[(DEBUG_OPTIONS, "-Da=1")]).unwrap();
        assert!(options.property("a").is_none());
    }

    #[test]
    fn quotes_and_files_depend_on_the_variable() {
        let files = [
            ("args", "# -Da=0\n\"-Da=1\\t\\\n   2\" -Db # -Da=3"),
            ("vm", "-Da='#4 5'\n"),
        ];
        for (name, text, value) in [
            ("KAFKA_OPTS", "-Da=\"1\"\n-Db", Some("\"1\"")),
            ("JAVA_TOOL_OPTIONS", "-Da=\"1 '\"2", Some("1 '2")),
            ("JDK_JAVA_OPTIONS", "'-Da=1 2'", Some("1 2")),
            ("KAFKA_OPTS", "-Da=9 @args", Some("1\t2")),
            ("JDK_JAVA_OPTIONS", "@args -Da", Some("")),
            ("_JAVA_OPTIONS", "@args", None),
            ("KAFKA_OPTS", "@@args --disable-@files @args", None),
            ("_JAVA_OPTIONS", "-XX:VMOptionsFile=vm", Some("#4 5")),
        ] {
            let options = read(&[(name, text), files[0], files[1]]).unwrap();
            assert_eq!(options.property("a").map(Property::value), value, "{text}");
        }
    }

    #[test]
    fn options_that_could_hide_a_restriction_are_refused() {
        for (name, text) in [
            ("JAVA_TOOL_OPTIONS", "-Da='secret"),
            ("KAFKA_HEAP_OPTS", "@missing"),
            ("KAFKA_OPTS", "-XX:VMOptionsFile=missing"),
            ("KAFKA_OPTS", "\"-Djavax.net.ssl.trustStore=secret\""),
        ] {
            let error = read(&[(name, text)]).unwrap_err();
            assert!(error.key == name && !error.reason.contains("secret"));
        }
        assert!(read(&[("KAFKA_HEAP_OPTS", "\"-Xmx1g -Xms1g\"")]).is_ok());
    }

    #[test]
    fn a_location_is_a_path_or_a_local_url() {
        let path = |text| file_path(text, &|name| (name == "dir").then(|| "/a b".to_owned()));
        for text in [
            "=${dir}${/}c",
            "file:/a%20b/c",
            "FILE:///a b/c",
            "file://localhost/a%20b/c",
        ] {
            assert_eq!(path(text).unwrap(), "/a b/c");
        }
        for text in ["${other}", "https://host/c", "file://host/c"] {
            assert!(path(text).is_err(), "{text}");
        }
    }
}
