//! `ottla drain --undo`: opens drained brokers to new replicas again.

use ottla_advisor::balance::{BalanceError, Balancer};
use ottla_client::Admin;
use serde_json::json;

use super::{Options, explain, quorum, refusal};
use crate::{
    io::Io,
    print::{
        output::{self, Format},
        report,
    },
    shared::runtime,
};

/// Reopens `brokers`. The result is the exit code.
pub(crate) fn run(options: &Options, brokers: &[i32], io: &Io) -> i32 {
    let admin = match options.connection.admin(&io.err) {
        Ok(admin) => admin,
        Err(exception) => return report::plain(io, &exception),
    };
    runtime::run(io, async {
        let result = tokio::select! {
            result = reopen(&admin, options, brokers, io) => result.map_err(|it| explain(it, options)),
            text = quorum::lost(&admin) => Err(refusal(text)),
        };
        result.map_or_else(|it| report::plain(io, &it), |()| 0)
    })
}

async fn reopen(
    admin: &Admin,
    options: &Options,
    brokers: &[i32],
    io: &Io,
) -> Result<(), BalanceError> {
    let (mut drained, mut reopened) = (admin.drained_brokers().await?, Vec::new());
    for id in brokers {
        let line = if drained.remove(id) {
            Balancer::new(admin).undo_drain(*id).await?;
            reopened.push(id);
            let cluster = options.connection.shell_options();
            format!(
                "Broker {id} is no longer drained. Give it replicas with `ottla balance --execute {cluster}`."
            )
        } else {
            format!("Broker {id} is not drained.")
        };
        if options.output == Format::Text {
            io.out.line(line);
        }
    }
    if options.output == Format::Json {
        output::json(&io.out, &json!({ "reopened": reopened }));
    }
    Ok(())
}
