//! Pauses the automatic mode, or ends the pause.

use axum::response::Response;
use ottla_advisor::balance::{Balancer, auto::Mode};

use super::PATH;
use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    ui::Section,
    visit::Visit,
};

pub(super) async fn set_mode(visit: Visit, form: Fields) -> Result<Response> {
    let (mode, title, action, effect) = match Mode::named(form.text("mode")) {
        Some(mode @ Mode::Paused) => (
            mode,
            "Pause automatic balancing",
            "pause",
            "Its moves that are under way are reverted. No broker is filled or repaired during the pause.",
        ),
        Some(mode @ Mode::On) => (
            mode,
            "Resume automatic balancing",
            "on",
            "A balance or a repair that has become due starts at once.",
        ),
        _ => return Err(Error::invalid("The mode must be on or paused.")),
    };
    let status = Balancer::new(visit.admin()).automatic_status().await?;
    let change = Change::new(Section::Reassignments, title, PATH)
        .fact("Now", status.map_or(Mode::Off, |it| it.mode).name())
        .fact("ottla.balance.mode of all brokers", mode.name())
        .warning(effect)
        .command(visit.command("balance").option("--auto", action));
    let action = async {
        Balancer::new(visit.admin())
            .set_automatic_mode(mode)
            .await?;
        Ok(Done::new(
            format!("Automatic balancing is {}.", mode.name()),
            PATH,
        ))
    };
    change.run(&visit, &form, action).await
}
