//! Reads a password from a place that the process list does not show.

use std::{env, fs::File, io::Read, path::Path};

use ottla_client::Secret;
use ottla_operations::cluster_file::Password;
use ottla_types::text::Escaped;

use super::input;
use crate::java::exception::Exception;

const MAX_BYTES: usize = 4096;

/// The reason why a source gives no password. It never contains the password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unavailable {
    #[error("The environment variable {} is not set.", Escaped(.0))]
    Variable(String),
    #[error("The password file {} does not exist.", Escaped(.0.display()))]
    File(Box<Path>),
    #[error("{}", .0.explain().text)]
    Unreadable(Exception),
    #[error("The password is empty.")]
    Empty,
    #[error("The password must be one line of text, of at most {MAX_BYTES} bytes.")]
    Malformed,
}

impl Unavailable {
    /// Whether the source does not exist, as in a CI job that has no secrets.
    pub(crate) const fn is_absent(&self) -> bool {
        matches!(self, Self::Variable(_) | Self::File(_))
    }
}

impl From<Unavailable> for Exception {
    fn from(error: Unavailable) -> Self {
        Self::illegal_argument(error.to_string())
    }
}

pub(crate) fn of(source: &Password) -> Result<Secret, Unavailable> {
    match source {
        Password::Variable(name) => {
            let value = env::var_os(name).ok_or_else(|| Unavailable::Variable(name.clone()))?;
            of_text(value.to_str().ok_or(Unavailable::Malformed)?)
        }
        Password::File(path) if path.try_exists().is_ok_and(|exists| !exists) => {
            Err(Unavailable::File(path.as_path().into()))
        }
        Password::File(path) => {
            let name = path.to_string_lossy();
            let file = File::open(path)
                .map_err(|it| Unavailable::Unreadable(Exception::of_file(&name, &it)))?;
            of_stream(file, &name)
        }
    }
}

/// The password that is the content of the stream `name`.
pub(crate) fn of_stream(stream: impl Read, name: &str) -> Result<Secret, Unavailable> {
    // UTF-16 takes twice the bytes. A longer stream is cut, and is then still too long.
    let text = input::read_all(stream.take(4 * MAX_BYTES as u64), name);
    of_text(&text.map_err(Unavailable::Unreadable)?)
}

/// The password in `text`, without the line ends that an editor or `echo` has added.
pub(crate) fn of_text(text: &str) -> Result<Secret, Unavailable> {
    match text.trim_end_matches(['\r', '\n']) {
        "" => Err(Unavailable::Empty),
        line if line.len() > MAX_BYTES || line.contains(['\r', '\n']) => {
            Err(Unavailable::Malformed)
        }
        line => Ok(Secret::new(line)),
    }
}
