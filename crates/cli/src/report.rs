//! The error with which a tool ends.

use crate::{Io, exception::Exception};

/// Reports the error with which a tool ends, and returns the exit code.
///
/// On a terminal this is one line with a remedy, and the code is 1. Otherwise `apache` prints the error as
/// Apache Kafka's tool does, and returns that tool's exit code.
pub(crate) fn failure(io: &Io, exception: &Exception, apache: impl FnOnce() -> i32) -> i32 {
    if !io.err.is_terminal() {
        return apache();
    }
    io.err.line(format_args!("error: {}", exception.text()));
    1
}

/// [`failure`] for tools that print the message, the exception and an empty line on standard error.
pub(crate) fn trace(io: &Io, exception: &Exception) -> i32 {
    failure(io, exception, || {
        let message = exception.text();
        io.err.text(format_args!("{message}\n{exception}\n\n"));
        1
    })
}

/// [`failure`] for an exception that Apache Kafka's tool does not catch.
pub(crate) fn uncaught(io: &Io, exception: &Exception) -> i32 {
    failure(io, exception, || {
        io.err
            .line(format_args!("Exception in thread \"main\" {exception}"));
        1
    })
}
