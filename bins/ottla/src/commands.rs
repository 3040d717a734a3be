//! The commands other than the server and the tools of `ottla-cli`, and the catalog of all commands.

pub(crate) mod bundle;
pub(crate) mod catalog;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod completion;
pub(crate) mod console;
mod http_service;
pub(crate) mod links;
pub(crate) mod manual;
pub(crate) mod mirror;
pub(crate) mod registry;
pub(crate) mod rest_proxy;
pub(crate) mod retired;
pub(crate) mod test_broker;

/// The most threads of a long-running command for logins, host names and long computations. Further work waits for one.
const BLOCKING_THREADS: usize = 64;
