//! The list of quotas, and changes to them.

use askama::Template;
use axum::response::Response;
use ottla_client::admin::quotas::{EntityType, QuotaEntity};
use ottla_operations::user_names;

use super::quota_fields::{self, KEYS, PARTS, shown, title};
use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    ui::{Frame, Listing, Section, SortKey, render},
    visit::Visit,
};

const PATH: &str = "/security/quotas";

/// The quotas of an entity, by key.
type Values = Vec<(String, f64)>;

fn value_of(values: &Values, key: &str) -> Option<f64> {
    values
        .iter()
        .find(|(name, _)| name == key)
        .map(|(_, value)| *value)
}

#[derive(Template)]
#[template(path = "security/quotas.html")]
struct ListPage {
    frame: Frame,
    list: Listing,
    rows: Result<Vec<Row>>,
}

struct Row {
    title: String,
    entity: QuotaEntity,
    values: Values,
}

impl Row {
    fn cell(&self, key: &str) -> String {
        shown(key, value_of(&self.values, key))
    }

    fn link(&self, action: &str) -> String {
        quota_fields::link(&format!("{PATH}/{action}"), &self.entity)
    }
}

pub(super) async fn list(visit: Visit) -> Result<Response> {
    let mut list = visit.listing("name");
    let quotas = visit.admin().describe_quotas(&[]).await;
    let rows = quotas.map_err(Error::from).map(|quotas| {
        let rows = quotas.into_iter().map(|it| Row {
            title: title(&it.entity),
            entity: it.entity,
            values: it.values,
        });
        let mut rows: Vec<_> = rows.filter(|row| list.matches(&row.title)).collect();
        list.sort(&mut rows, |row, column| match column {
            "name" => SortKey::Text(&row.title),
            key => SortKey::number(value_of(&row.values, key)),
        });
        list.page(rows)
    });
    render(&ListPage {
        frame: visit.frame(Section::Security, "Quotas"),
        list,
        rows,
    })
}

#[derive(Template)]
#[template(path = "security/quota.html")]
struct FormPage {
    frame: Frame,
    /// The entity whose quotas are edited, or `None` if the form asks for one.
    edited: Option<String>,
    values: Values,
}

impl FormPage {
    fn value(&self, key: &str) -> String {
        value_of(&self.values, key)
            .map(|it| it.to_string())
            .unwrap_or_default()
    }
}

async fn values_of(visit: &Visit, entity: &QuotaEntity) -> Result<Values> {
    let mut found = visit
        .admin()
        .describe_quotas(&quota_fields::filter_for(entity))
        .await?;
    Ok(found.pop().map(|it| it.values).unwrap_or_default())
}

pub(super) async fn form(visit: Visit) -> Result<Response> {
    let entity = quota_fields::entity(&visit.query)?;
    let values = match &entity {
        Some(entity) => values_of(&visit, entity).await?,
        None => Values::new(),
    };
    render(&FormPage {
        frame: visit.frame(Section::Security, "Set quotas"),
        edited: entity.as_ref().map(title),
        values,
    })
}

pub(super) async fn save(visit: Visit, form: Fields) -> Result<Response> {
    let edited = quota_fields::entity(&visit.query)?;
    // Only a form that has shown the current values removes those that were cleared.
    let removes = edited.is_some();
    let entity = edited.or(quota_fields::entity(&form)?);
    let entity = entity.ok_or_else(|| {
        Error::invalid("Name a user, a client id or an IP address, or choose a default.")
            .at(EntityType::User.name())
    })?;
    let wanted = quota_fields::values(&form, &entity)?;
    let current = values_of(&visit, &entity).await?;
    let mut changes: Vec<_> = wanted
        .into_iter()
        .map(|(key, value)| (key, Some(value)))
        .collect();
    if removes {
        changes.extend(
            KEYS.iter()
                .filter(|key| !form.has(key.name))
                .map(|key| (key.name, None)),
        );
    }
    changes.retain(|(key, value)| value_of(&current, key) != *value);
    change(&visit, &form, "Set quotas", &entity, &current, &changes).await
}

pub(super) async fn remove(visit: Visit, form: Fields) -> Result<Response> {
    let entity = quota_fields::entity(&visit.query)?;
    let entity = entity
        .ok_or_else(|| Error::invalid("The request names no user, client id or IP address."))?;
    let current = values_of(&visit, &entity).await?;
    let changes: Vec<_> = current.iter().map(|(key, _)| (&**key, None)).collect();
    change(&visit, &form, "Remove quotas", &entity, &current, &changes).await
}

async fn change(
    visit: &Visit,
    form: &Fields,
    heading: &str,
    entity: &QuotaEntity,
    current: &Values,
    changes: &[(&str, Option<f64>)],
) -> Result<Response> {
    if changes.is_empty() {
        return Err(Error::invalid("No quota would change."));
    }
    // Quotas that exist under a mistyped name can still be removed.
    if let Some(Some(user)) = entity.names.get(&EntityType::User)
        && changes.iter().any(|(_, value)| value.is_some())
    {
        user_names::check(user).map_err(|it| Error::invalid(it).at(EntityType::User.name()))?;
    }
    let rows = changes.iter().map(|(key, value)| {
        vec![
            (*key).to_owned(),
            shown(key, value_of(current, key)),
            shown(key, *value),
        ]
    });
    let mut change = Change::new(Section::Security, heading, PATH)
        .fact("Applies to", title(entity))
        .table(&["Quota", "Now", "New"], rows)
        .depends_on(
            "the quotas have changed",
            format::list(
                KEYS.iter()
                    .map(|it| format::list(value_of(current, it.name))),
            ),
        )
        .command(quota_fields::command(
            visit.command("configs"),
            entity,
            changes,
        ));
    if changes.iter().any(|(_, value)| value.is_none()) {
        change = change.destructive("A less specific quota takes the place of one that is removed. If there is none, there is no limit.");
    }
    let action = async {
        visit.admin().alter_quotas(entity, changes).await?;
        let values = changes.iter().map(|(key, value)| match value {
            Some(_) => format!("{key} is {}", shown(key, *value)),
            None => format!("{key} is removed"),
        });
        Ok(Done::new(
            format!(
                "Changed the quotas of {}: {}.",
                title(entity),
                format::list(values)
            ),
            PATH,
        ))
    };
    change.run(visit, form, action).await
}
