//! Errors in the form in which Apache Kafka's tools report them: a Java exception class and a message.

use std::{fmt, io};

use ottla_client::{Awaited, ClientError, ErrorCode, relay::Failure};
use ottla_config::{ConfigError, Reason};
use ottla_types::text::Escaped;

use super::remedies;

/// An error with the class and message of the exception that Apache Kafka's tool throws for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Exception {
    /// Full name of the class.
    pub(crate) class: String,
    /// Its message; none prints the class alone.
    pub(crate) message: Option<String>,
    /// The code with which a broker has refused the request.
    pub(crate) code: Option<ErrorCode>,
    explanation: Option<Box<Explanation>>,
}

/// An error as a person reads it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Explanation {
    pub(crate) text: String,
    pub(crate) remedy: Option<&'static str>,
}

impl Exception {
    pub(crate) fn new(class: &str, message: impl Into<String>) -> Self {
        Self {
            message: Some(message.into()),
            ..Self::bare(class)
        }
    }

    /// An exception without a message.
    pub(crate) fn bare(class: &str) -> Self {
        Self {
            class: class.to_owned(),
            message: None,
            code: None,
            explanation: None,
        }
    }

    /// Gives a person `text` in place of the message.
    pub(crate) fn in_words(mut self, text: impl Into<String>) -> Self {
        let (text, remedy) = (text.into(), self.explain().remedy);
        self.explanation = Some(Box::new(Explanation { text, remedy }));
        self
    }

    pub(crate) fn with_remedy(mut self, remedy: &'static str) -> Self {
        let (text, remedy) = (self.explain().text, Some(remedy));
        self.explanation = Some(Box::new(Explanation { text, remedy }));
        self
    }

    /// The innermost cause in plain words, and a remedy for it.
    pub(crate) fn explain(&self) -> Explanation {
        if let Some(explanation) = &self.explanation {
            return Explanation::clone(explanation);
        }
        let text = match &self.message {
            None => class_in_words(&self.class),
            // A broker's message may repeat a name with a line end.
            Some(message) if self.class.starts_with("org.apache.kafka.common.errors.") => {
                Escaped(message.trim_end()).to_string()
            }
            Some(message) => message.trim_start_matches("ERROR: ").to_owned(),
        };
        let remedy = remedies::of_class(&self.class);
        Explanation { text, remedy }
    }

    /// This exception as the cause of one of `class`.
    pub(crate) fn inside(&self, class: &str) -> Self {
        Self {
            code: self.code,
            explanation: Some(Box::new(self.explain())),
            ..Self::new(class, self.to_string())
        }
    }

    /// Tells a person that no broker has answered.
    pub(crate) fn no_broker(self) -> Self {
        self.in_words("No broker answered in time.")
            .with_remedy(remedies::UNREACHABLE)
    }

    /// Puts `prefix` before the message.
    pub(crate) fn after(self, prefix: &str) -> Self {
        let words = format!("{}{}", Escaped(prefix), self.explain().text);
        let message = Some(format!("{prefix}{}", self.text()));
        Self {
            message,
            ..self.in_words(words)
        }
    }

    /// Leaves out all lines of the message but the first.
    pub(crate) fn first_line(&self) -> Self {
        let message = self.text().lines().next().map(str::to_owned);
        Self {
            message,
            ..self.clone()
        }
    }

    pub(crate) fn class_not_found(class: &str) -> Self {
        Self::new("java.lang.ClassNotFoundException", class)
            .in_words(format!("The class {class} is not available."))
    }

    /// The error of Java's parsers of numbers.
    pub(crate) fn number_format(text: &str) -> Self {
        let message = format!("For input string: \"{text}\"");
        Self::new("java.lang.NumberFormatException", message)
            .in_words(format!("\"{text}\" is not a valid number."))
    }

    pub(crate) fn illegal_argument(message: impl Into<String>) -> Self {
        Self::new("java.lang.IllegalArgumentException", message)
    }

    pub(crate) fn config(message: impl Into<String>) -> Self {
        Self::new("org.apache.kafka.common.config.ConfigException", message)
    }

    pub(crate) fn kafka(message: impl Into<String>) -> Self {
        Self::new("org.apache.kafka.common.KafkaException", message)
    }

    /// This exception as the cause of an `ExecutionException`, which is how a failed admin call reaches most
    /// of Apache Kafka's tools.
    pub(crate) fn in_execution(&self) -> Self {
        self.inside("java.util.concurrent.ExecutionException")
    }

    /// This exception inside a `RuntimeException`, with which Apache Kafka's tools pass checked exceptions on.
    pub(crate) fn in_runtime(&self) -> Self {
        self.inside("java.lang.RuntimeException")
    }

    /// The error of an admin call, inside its `ExecutionException`.
    pub(crate) fn of_call(error: ClientError) -> Self {
        Self::from(error).in_execution()
    }

    pub(crate) fn invalid_configuration(message: impl Into<String>) -> Self {
        let class = "org.apache.kafka.common.errors.InvalidConfigurationException";
        Self::new(class, message)
    }

    /// A file that cannot be read; the message is the path where Java's is.
    pub(crate) fn of_file(path: &str, error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::NotFound => Self::new("java.nio.file.NoSuchFileException", path)
                .in_words(format!("The file {path} does not exist.")),
            io::ErrorKind::PermissionDenied => {
                Self::new("java.nio.file.AccessDeniedException", path)
                    .in_words(format!("You may not read {path}."))
            }
            _ => {
                let text = error.to_string();
                let words = text.split(" (os error").next().unwrap_or_default();
                Self::new("java.io.IOException", words)
            }
        }
    }

    /// The message, or `null` as Java prints a missing one.
    pub(crate) fn text(&self) -> &str {
        self.message.as_deref().unwrap_or("null")
    }
}

impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.message {
            Some(message) => write!(f, "{}: {message}", self.class),
            None => f.write_str(&self.class),
        }
    }
}

impl From<ClientError> for Exception {
    fn from(error: ClientError) -> Self {
        let exception = Self {
            code: error.code(),
            ..Self::new(&error.exception(), error.to_string())
        };
        match &error {
            ClientError::Timeout(timeout) => match timeout.awaited() {
                Awaited::Broker => exception.no_broker(),
                Awaited::Leader => exception.in_words("The request timed out."),
                _ => exception,
            },
            ClientError::Api {
                code: ErrorCode::INVALID_CONFIG | ErrorCode::INVALID_REQUEST,
                message: Some(message),
            } => remedies::of_refused_number(message)
                .into_iter()
                .fold(exception, Self::with_remedy),
            _ => exception,
        }
    }
}

impl From<Failure> for Exception {
    fn from(failure: Failure) -> Self {
        Self {
            code: failure.code(),
            ..Self::kafka(failure.to_string())
        }
    }
}

impl From<ConfigError> for Exception {
    fn from(error: ConfigError) -> Self {
        match &error {
            ConfigError::UnknownKey { .. } => Self::invalid_configuration(error.to_string()),
            ConfigError::Invalid {
                key,
                reason: Reason::NotANumber(_),
                ..
            } => remedies::of_number(key)
                .into_iter()
                .fold(Self::config(error.to_string()), Self::with_remedy),
            _ => Self::config(error.to_string()),
        }
    }
}

/// `Buffer underflow` for `java.nio.BufferUnderflowException`.
pub(crate) fn class_in_words(class: &str) -> String {
    let name = class.rsplit('.').next().unwrap_or(class);
    let mut words = String::new();
    for letter in name.trim_end_matches("Exception").chars() {
        if letter.is_ascii_uppercase() && !words.is_empty() {
            words.extend([' ', letter.to_ascii_lowercase()]);
        } else {
            words.push(letter);
        }
    }
    words
}
