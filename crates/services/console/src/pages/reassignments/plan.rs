//! Balance and drain: the plan, and the start, resumption and cancellation of its run.

use std::sync::Arc;

use askama::Template;
use axum::{Extension, http::StatusCode, response::Response};
use ottla_advisor::balance::{
    BalanceError, Balancer, DEFAULT_THROTTLE, Goal, Move, Plan, Run, Shortage,
};

use super::{
    PATH, command,
    effects::Effects,
    joined, name_of, owner, parse_brokers,
    runs::{Busy, Runs, Work},
    title_of,
};
use crate::{
    change::{Change, Done},
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    format,
    session::random_token,
    ui::{Frame, Listing, Options, Section, SortKey, render},
    urls,
    visit::Visit,
};

/// The units of a throttle, the default first.
const UNITS: [(&str, u64); 3] = [("MiB/s", 1 << 20), ("KiB/s", 1 << 10), ("GiB/s", 1 << 30)];

#[derive(Template)]
#[template(path = "reassignments/plan.html")]
struct Page<'a> {
    frame: Frame,
    query: &'a Fields,
    units: Options,
    list: Listing,
    proposal: Result<Proposal<'a>>,
    /// Whether a field shows the error of `proposal`.
    is_refused: bool,
    /// The link to a plan that has to come first.
    remedy: Option<String>,
}

struct Proposal<'a> {
    plan: &'a Plan,
    /// The id under which [`Runs`] keeps the plan.
    id: String,
    throttle: Option<u64>,
    moves: Vec<&'a Move>,
    command: CommandLine,
}

impl Proposal<'_> {
    fn leader_changes(&self) -> usize {
        let moved = self
            .plan
            .moves
            .iter()
            .filter(|it| it.from.first() != it.to.first());
        moved.count() + self.plan.elections.len()
    }

    fn effects(&self) -> Effects<'_> {
        Effects::of(self.plan)
    }
}

fn has_effect(plan: &Plan) -> bool {
    !plan.is_empty() || plan.closing_note().is_some()
}

fn goal(fields: &Fields) -> Result<Goal> {
    let topics = fields.text("topics").split([',', ' ']);
    let brokers = |name| parse_brokers(fields.text(name)).map_err(|it| it.at(name));
    let goal = Goal::drain(brokers("drain")?)
        .excluding(brokers("exclude")?)
        .ignoring_racks(fields.has("ignore_racks"))
        .for_topics(topics.filter(|it| !it.is_empty()))
        .with_replication_factor(fields.number("replication_factor", 1)?);
    if goal.replication_factor.is_some() && !goal.drained.is_empty() {
        return Err(Error::invalid(
            "Drain the brokers and change the replication factor in separate plans.",
        ));
    }
    match goal.drained.intersection(&goal.excluded).next() {
        Some(id) => Err(Error::invalid(format!(
            "Broker {id} cannot be both drained and excluded."
        ))
        .at("exclude")),
        None => Ok(goal),
    }
}

/// The fields `throttle` and `unit`, in bytes per second.
fn throttle(fields: &Fields) -> Result<Option<u64>> {
    let Some(number) = fields.get("throttle") else {
        return Ok(None);
    };
    let unit = UNITS
        .iter()
        .find(|(name, _)| fields.get("unit").is_none_or(|it| it == *name));
    let rate = unit.and_then(|(_, factor)| factor.checked_mul(number.parse().ok()?));
    let rate = rate.filter(|rate| (1..=i64::MAX.cast_unsigned()).contains(rate));
    rate.map(Some).ok_or_else(|| {
        Error::invalid("The throttle must be a positive whole number of KiB/s, MiB/s or GiB/s.")
            .at("throttle")
    })
}

fn execution(visit: &Visit, goal: &Goal, throttle: Option<u64>) -> CommandLine {
    let mut line = command(visit, goal);
    if !goal.topics.is_empty() {
        line = line.option("--topics", Vec::from_iter(goal.topics.clone()).join(","));
    }
    if let Some(factor) = goal.replication_factor {
        line = line.option("--replication-factor", factor);
    }
    if !goal.excluded.is_empty() {
        line = line.option("--exclude", joined(&goal.excluded));
    }
    if goal.ignores_racks {
        line = line.arg("--disable-rack-aware");
    }
    if let Some(rate) = throttle {
        line = line.option("--throttle", rate);
    }
    line.arg("--execute")
}

/// The link to the plan that lowers the replication factor of the topics that keep a broker from being drained.
fn lowering(shortage: &Shortage) -> Option<String> {
    let topics = shortage.first_topics().join(",");
    let factor = shortage.brokers.to_string();
    let fields = [("topics", &*topics), ("replication_factor", &*factor)];
    (shortage.brokers > 0).then(|| urls::with_query("/reassignments/plan", fields))
}

pub(super) async fn show(visit: Visit, Extension(runs): Extension<Arc<Runs>>) -> Result<Response> {
    let mut remedy = None;
    let planned = async {
        let (goal, throttle) = (goal(&visit.query)?, throttle(&visit.query)?);
        visit.check_controller()?;
        let plan = Balancer::new(visit.admin()).plan(&goal).await;
        if let Err(BalanceError::TooFewBrokers(shortage)) = &plan {
            remedy = lowering(shortage);
        }
        Ok::<_, Error>((plan?, throttle))
    };
    let planned = planned.await;
    let mut list = visit.listing("name");
    let id = random_token()?;
    let proposal = planned
        .as_ref()
        .map_err(Clone::clone)
        .map(|(plan, throttle)| {
            if !visit.settings.read_only && has_effect(plan) {
                runs.offer(&id, owner(&visit), plan.clone());
            }
            let mut moves: Vec<_> = plan
                .moves
                .iter()
                .filter(|it| list.matches(&it.partition.to_string()))
                .collect();
            list.sort(&mut moves, |change, column| match column {
                "bytes" => SortKey::number(change.bytes_to_copy()),
                _ => SortKey::Text(&change.partition.topic),
            });
            Proposal {
                plan,
                id,
                throttle: *throttle,
                moves: list.page(moves),
                command: execution(&visit, &plan.goal, *throttle),
            }
        });
    let title =
        goal(&visit.query).map_or_else(|_| "Balance or drain".to_owned(), |it| title_of(&it));
    let mut frame = visit.frame(Section::Reassignments, title);
    render(&Page {
        is_refused: frame.form.refuse(&visit.query, &proposal),
        frame,
        remedy,
        query: &visit.query,
        units: Options::new(UNITS.map(|(name, _)| name), visit.query.text("unit")),
        list,
        proposal,
    })
}

impl From<Busy> for Error {
    fn from(_: Busy) -> Self {
        Self::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            "A balance or drain is already running in this console.",
        )
    }
}

/// Executes a plan that the visitor has been shown. The plan's page is the preview.
pub(super) async fn start(
    visit: Visit,
    Extension(runs): Extension<Arc<Runs>>,
    form: Fields,
) -> Result<Response> {
    let throttle = throttle(&form)?;
    if let Some(run) = Balancer::new(visit.admin()).unfinished_run().await? {
        return Err(BalanceError::Unfinished(Box::new(run)).into());
    }
    let plan = runs.take_offer(form.text("plan"), owner(&visit));
    let plan = plan.ok_or_else(|| {
        Error::invalid("The plan has expired or was already started. Plan again.")
    })?;
    match Balancer::new(visit.admin()).check_plan(&plan).await {
        Err(BalanceError::Changed(partition)) => {
            return Err(Error::outdated(format!(
                "Nothing was started, because the replicas of {partition} have changed since the plan was made. Review the new plan."
            )));
        }
        checked => checked?,
    }
    let (title, name) = (title_of(&plan.goal), name_of(&plan.goal));
    let change = Change::new(Section::Reassignments, &title, PATH)
        .command(execution(&visit, &plan.goal, throttle));
    let action = async {
        runs.start(
            owner(&visit),
            visit.admin().clone(),
            Work::Execute(Box::new(plan)),
            throttle,
        )?;
        Ok(Done::new(format!("Started the {name}."), PATH))
    };
    change.apply(&visit, action).await
}

/// The description of a change to `run`.
fn describe(visit: &Visit, title: &str, run: &Run, option: &str) -> Change {
    let rows = run.moves().map(|it| {
        vec![
            it.partition.to_string(),
            format::list(&it.from),
            format::list(&it.to),
        ]
    });
    Change::new(Section::Reassignments, title, PATH)
        .fact("Run", title_of(run.goal()))
        .fact(
            "Throttle",
            run.throttle()
                .map_or_else(|| "The default".to_owned(), format::byte_rate),
        )
        .table(&["Latest moves", "From", "To"], rows)
        .informational(&["Latest moves", "From", "To"])
        .depends_on("another run has begun", command(visit, run.goal()).logged())
        .command(command(visit, run.goal()).arg(option))
}

/// The cluster's run.
async fn recorded_run(visit: &Visit) -> Result<Run> {
    let run = Balancer::new(visit.admin()).unfinished_run().await?;
    run.ok_or_else(|| {
        Error::not_found("There is no unfinished balance or drain. It may have just ended.")
    })
}

pub(super) async fn resume(
    visit: Visit,
    Extension(runs): Extension<Arc<Runs>>,
    form: Fields,
) -> Result<Response> {
    let run = recorded_run(&visit).await?;
    if run.is_automatic() {
        return Err(Error::invalid(
            "The automatic mode finishes this run itself.",
        ));
    }
    let change = describe(&visit, "Resume run", &run, "--resume")
        .warning("The run waits for these moves, and then executes a new plan for the same goal.");
    let action = async {
        runs.start(
            owner(&visit),
            visit.admin().clone(),
            Work::Resume(run.clone()),
            None,
        )?;
        Ok(Done::new(
            format!("Resumed the {}.", name_of(run.goal())),
            PATH,
        ))
    };
    change.run(&visit, &form, action).await
}

pub(super) async fn cancel(
    visit: Visit,
    Extension(runs): Extension<Arc<Runs>>,
    form: Fields,
) -> Result<Response> {
    let run = recorded_run(&visit).await?;
    let change = describe(&visit, "Cancel run", &run, "--cancel")
        .destructive("Moves that are under way are reverted, and the throttle is removed. Moves that have ended stay.");
    let action = async {
        let reverted = runs.cancel(owner(&visit), visit.admin(), &run).await?;
        let message = format!(
            "Cancelled the run, and reverted {}.",
            format::plural(reverted, "move")
        );
        Ok(Done::new(message, PATH))
    };
    change.run(&visit, &form, action).await
}

/// Undoes the drain of a broker.
pub(super) async fn reopen(visit: Visit, form: Fields) -> Result<Response> {
    let [id] = parse_brokers(form.text("broker"))?[..] else {
        return Err(Error::invalid("Name one broker."));
    };
    if !visit.admin().drained_brokers().await?.contains(&id) {
        return Err(Error::not_found(format!("Broker {id} is not drained.")));
    }
    let change = Change::new(Section::Reassignments, "Reopen broker", PATH)
        .fact("Broker", id.to_string())
        .warning("New topics and the next balance put replicas on it again.")
        .command(command(&visit, &Goal::drain([id])).arg("--undo"));
    let action = async {
        Balancer::new(visit.admin()).undo_drain(id).await?;
        Ok(Done::new(
            format!("Broker {id} is no longer drained."),
            PATH,
        ))
    };
    change.run(&visit, &form, action).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_throttle_has_a_unit() {
        let rate = |query: &str| throttle(&Fields::decode(query.as_bytes())).ok();
        assert_eq!(rate("throttle=&unit=KiB/s"), Some(None));
        assert_eq!(rate("throttle=2"), Some(Some(2 << 20)));
        assert_eq!(rate("throttle=3&unit=KiB/s"), Some(Some(3072)));
        for query in [
            "throttle=0",
            "throttle=1.5",
            "throttle=1&unit=x",
            "throttle=9999999999&unit=GiB/s",
        ] {
            assert_eq!(rate(query), None, "{query}");
        }
    }

    #[test]
    fn a_broker_is_not_both_drained_and_excluded() {
        let parse = |query: &str| goal(&Fields::decode(query.as_bytes())).ok();
        assert_eq!(parse(""), Some(Goal::balance()));
        assert_eq!(
            parse("drain=3&exclude=1&ignore_racks=on"),
            Some(Goal::drain([3]).excluding([1]).ignoring_racks(true))
        );
        assert_eq!(parse("drain=3&exclude=2,3"), None);
    }

    #[test]
    fn a_replication_factor_is_a_number_and_no_part_of_a_drain() {
        let parse = |query: &str| goal(&Fields::decode(query.as_bytes())).ok();
        let expected = Goal::balance().for_topics(["a", "B"]);
        assert_eq!(
            parse("topics=a,+B&replication_factor="),
            Some(expected.clone())
        );
        let expected = expected.with_replication_factor(Some(2));
        assert_eq!(
            name_of(&expected),
            "change of the replication factor to 2 for B, a"
        );
        assert_eq!(parse("topics=a,B&replication_factor=2"), Some(expected));
        assert_eq!(parse("topics=a&replication_factor=-1"), None);
        assert_eq!(parse("topics=a&replication_factor=2&drain=1"), None);
    }
}
