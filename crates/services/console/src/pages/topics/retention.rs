//! The last step of an undelete or a restore, which turns the topic's retention on again.

use axum::response::Response;
use ottla_operations::deleted::HeldRetention;

use super::describe::Described;
use crate::{
    change::{Change, Done, settle},
    error::Result,
    form::Fields,
    ui::Section,
    urls::{self, Name},
    visit::Visit,
};

pub(super) async fn enable(visit: Visit, Name(name): Name, form: Fields) -> Result<Response> {
    let (admin, back) = (visit.admin(), urls::topic(&name) + "/settings");
    let id = Described::load(admin, &name).await?.id;
    let held = HeldRetention::load(admin, &name).await?;
    let rows = Vec::from_iter(held.settings.iter().map(|(key, value)| {
        vec![
            key.clone(),
            value
                .as_deref()
                .unwrap_or("The brokers' default")
                .to_owned(),
        ]
    }));
    let action = async {
        held.enable(admin).await?;
        settle(|| async { HeldRetention::load(admin, &name).await.is_err() }).await;
        Ok(Done::new(
            format!("Enabled the retention of {name}."),
            &back,
        ))
    };
    let command = visit.command("restore").arg("--enable-retention");
    Change::new(Section::Topics, "Enable retention", &back)
        .fact("Topic", &name)
        .table(&["Setting", "New value"], rows)
        .destructive(
            "Records beyond these limits will be deleted, even if a consumer has not read them.",
        )
        .of_topic(id)
        .command(command.option("--topic", &name).arg("--execute"))
        .run(&visit, &form, action)
        .await
}
