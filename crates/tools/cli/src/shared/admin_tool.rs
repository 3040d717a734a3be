//! The parts that `cluster`, `features`, `metadata-quorum` and `transactions` have in common.

use crate::{
    args::argparse::Matches,
    print::output::Format,
    shared::{connect::Bootstrap, tool_error::ToolError},
};

/// The value of `--bootstrap-server` or `--bootstrap-controller`.
pub(crate) fn bootstrap(matches: &Matches) -> Result<Bootstrap<'_>, String> {
    let controllers = matches.value("--bootstrap-controller");
    let controllers = controllers.map(Bootstrap::Controllers);
    let brokers = matches.value("--bootstrap-server").map(Bootstrap::Brokers);
    controllers.or(brokers).ok_or_else(|| {
        "You must specify either --bootstrap-controller or --bootstrap-server.".to_owned()
    })
}

/// The value of `--output`. Only the sub-commands in `with_json` accept `json`.
pub(crate) fn format(matches: &Matches, with_json: &[&str]) -> Result<Format, ToolError> {
    let format = Format::parse(matches.value("--output"))?;
    if !with_json.contains(&matches.command) {
        let refused = format.require_text(&with_json.join(", "));
        refused.map_err(|exception| exception.text().to_owned())?;
    }
    Ok(format)
}
