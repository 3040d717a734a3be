//! The arguments of `server-start`, those of Apache Kafka's start script included.

use std::{ffi::OsString, path::PathBuf};

use crate::daemon::DETACHED;

/// The arguments of `server-start`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Arguments {
    /// The configuration file.
    pub(crate) file: Option<PathBuf>,
    /// `key=value` of each `--override`.
    pub(crate) overrides: Vec<String>,
    /// Where the server runs.
    pub(crate) place: Place,
    /// `-name`: names the output file of a server in the background.
    pub(crate) name: Option<String>,
}

/// Where the server runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Place {
    /// In this process, on its terminal.
    #[default]
    Foreground,
    /// `-daemon`: in another process, which this one starts.
    Background,
    /// In this process, which `-daemon` has started. It has no terminal, and reports to the process that
    /// started it whether the server runs.
    Detached,
}

/// The action that the arguments ask for.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Parsed {
    /// To start a server.
    Start(Arguments),
    /// To print how it is called.
    Help,
    /// To print the version of Apache Kafka whose server this is.
    Version,
    /// Something that `server-start` does not understand.
    Wrong(String),
}

pub(crate) fn parse(arguments: Vec<OsString>) -> Parsed {
    let mut parsed = Arguments::default();
    let mut arguments = arguments.into_iter();
    while let Some(argument) = arguments.next() {
        let text = argument.to_string_lossy().into_owned();
        let mut value = || arguments.next().map(|value| lossy(&value));
        match &*text {
            "--help" | "-h" => return Parsed::Help,
            "--version" => return Parsed::Version,
            "-daemon" => parsed.place = Place::Background,
            DETACHED => parsed.place = Place::Detached,
            // An option for the Java virtual machine, which has no effect.
            "-loggc" => {}
            "-name" => match value().filter(|it| !it.starts_with('-')) {
                Some(name) if parsed.name.as_ref().is_some_and(|first| *first != name) => {
                    return Parsed::Wrong("-name is given twice, with different names".to_owned());
                }
                Some(name) => parsed.name = Some(name),
                None => return Parsed::Wrong("-name needs a name".to_owned()),
            },
            "--override" => match value() {
                Some(setting) => parsed.overrides.push(setting),
                None => return Parsed::Wrong("--override needs property=value".to_owned()),
            },
            option => match option.strip_prefix("--override=") {
                Some(setting) => parsed.overrides.push(setting.to_owned()),
                None if option.starts_with('-') => {
                    return Parsed::Wrong(format!("{option} is not a recognized option"));
                }
                None if parsed.file.is_none() => parsed.file = Some(PathBuf::from(argument)),
                None => {
                    return Parsed::Wrong(format!(
                        "{option}: there is a configuration file already"
                    ));
                }
            },
        }
    }
    Parsed::Start(parsed)
}

fn lossy(text: &OsString) -> String {
    text.to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(arguments: &str) -> Parsed {
        parse(arguments.split_whitespace().map(OsString::from).collect())
    }

    #[test]
    fn options_of_the_start_script_are_understood() {
        let expected = Arguments {
            file: Some("server.properties".into()),
            overrides: vec!["node.id=2".to_owned(), "num.partitions=3".to_owned()],
            place: Place::Background,
            name: Some("kafkaServer".to_owned()),
        };
        let arguments = "-daemon -name kafkaServer -loggc server.properties --override node.id=2 \
                         --override=num.partitions=3";
        assert_eq!(parsed(arguments), Parsed::Start(expected));
    }

    #[test]
    fn what_is_not_understood_is_named() {
        for (arguments, name) in [
            ("-demon server.properties", "-demon"),
            ("--overide a=b", "--overide"),
            ("a.properties b.properties", "b.properties"),
            ("--override", "--override"),
            ("-name", "-name"),
            ("-name -daemon", "-name"),
            ("-name a -name b", "-name"),
        ] {
            let Parsed::Wrong(reason) = parsed(arguments) else {
                panic!("{arguments} is understood");
            };
            assert!(reason.contains(name), "{reason}");
        }
    }
}
