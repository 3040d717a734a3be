//! The soft deletion of a subject.

use axum::response::Response;
use ottla_operations::schemas::Version;

use super::subject::Subject;
use crate::{
    change::{Change, Done},
    command::CommandLine,
    error::Result,
    form::Fields,
    format,
    registry::Right,
    ui::{Section, with_operands},
    urls::{self, Name},
    visit::Visit,
};

pub(super) async fn subject(visit: Visit, Name(name): Name, form: Fields) -> Result<Response> {
    let subject = Subject::open(&visit, name).await?;
    let name = &subject.name;
    subject.registry.rights.check(Right::Delete, name).await?;
    let latest = subject.entry(Version::Latest).await?;
    let mut command = CommandLine::verbatim("ottla schemas delete");
    if visit.settings.needs_command_config {
        command = command.option("--command-config", "client.properties");
    }
    let mut change = Change::new(Section::Schemas, "Delete subject", urls::subject(name))
        .fact("Subject", name)
        .fact("Versions", format::list(&subject.versions))
        .fact("Latest schema id", latest.id)
        .command(with_operands(command, &[name]))
        .destructive(
            "Producers that look up this subject fail until it is registered again, and its next schema is not compared with \
             these versions. Existing records can still be read.",
        );
    // A name that differs from another only by what cannot be seen is the one that most needs deleting.
    if !name.contains(char::is_control) && crate::form::hidden_end(name).is_none() {
        change = change.confirm_by_typing(name);
    }
    let action = async {
        let versions = subject.registry.client.delete_subject(name, false).await?;
        let message = format!(
            "Soft-deleted the subject {name}, with these versions: {}.",
            format::list(versions)
        );
        Ok(Done::new(message, "/schemas"))
    };
    change.run(&visit, &form, action).await
}
