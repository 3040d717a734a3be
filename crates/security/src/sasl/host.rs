//! The interface to everything outside the process.

use std::{fmt, io};

/// The files, clock and services that SASL mechanisms use. `ottla-login` implements it for the real system.
pub trait Host: fmt::Debug + Send + Sync {
    /// The value of a Java system property, given as `-Dname=value` in `KAFKA_OPTS`.
    fn system_property(&self, name: &str) -> Option<String>;

    /// The content of a small text file.
    fn read_file(&self, path: &str) -> io::Result<String>;
}
