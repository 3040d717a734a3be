//! Kafka's command-line tools, with the options, output and exit codes of Apache Kafka 4.3.1.
//!
//! Each tool is a function of its arguments and an [`Io`]; it returns the exit code. Nothing here
//! ends the process or touches its streams, so tools can be tested, and one binary can contain them
//! all.
//!
//! ```
//! use ottla_cli::{Io, tool_for};
//!
//! let (io, captured) = Io::captured(b"");
//! let tool = tool_for("/usr/bin/kafka-topics.sh").expect("a tool");
//! assert_eq!((tool.run)(vec!["--version".into()], io), 0);
//! assert_eq!(captured.out(), "4.3.1\n");
//! ```

mod args;
mod controller;
mod front;
mod io;
mod java;
mod local;
mod print;
mod profiles;
mod properties;
mod shared;
mod spelling;
mod tools;

pub use args::{
    own::{check_arguments, parse_arguments},
    suggest::closest,
    syntax::profile_option,
};
pub use controller::{Probe, active_controller, is_serving};
pub use front::profile::expand_profile;
pub use io::{Captured, Io, Sink};
pub use java::KAFKA_VERSION;
pub use local::LocalServer;
pub use properties::given::check_client_file;
pub use shared::runtime::heed_hang_up;
pub use spelling::{complete_word, respell};
pub use tools::{
    Applied, Setup, SetupError, TOOLS, Tool, broker_api_versions, console_consumer,
    console_producer, dump_log, storage, tool_for, topics,
};
