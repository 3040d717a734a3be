//! The list of ACLs, and their creation and removal.

use askama::Template;
use axum::{http::StatusCode, response::Response};
use ottla_client::admin::acls::{
    Acl, AclFilter, PatternType, Permission, ResourceType, exact_filter, lacks_authorizer,
};

use super::{
    acl_fields::{self, KINDS, operation_name, type_label},
    acl_mistakes::{self, Review},
    lockout,
};
use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
    ui::{Frame, Listing, Options, Section, SortKey, render},
    urls,
    visit::Visit,
};

const PATH: &str = "/security";

const ROLES: [(&str, &str); 3] = [
    ("producer", "Producer"),
    ("consumer", "Consumer"),
    ("custom", "Custom"),
];

#[derive(Template)]
#[template(path = "security/acls.html")]
struct ListPage<'a> {
    frame: Frame,
    query: &'a Fields,
    list: Listing,
    types: Options,
    has_acls: bool,
    /// `None` if the cluster has no authorizer.
    rows: Option<Result<Vec<Acl>>>,
}

impl ListPage<'_> {
    fn grant_link(&self) -> String {
        let principal = self.query.get("principal").map(|it| ("principal", it));
        urls::with_query("/security/acls/grant", principal)
    }
}

fn principal_link(principal: &str) -> String {
    urls::with_query(PATH, [("principal", principal)])
}

/// The resources of `acl` in words, such as `Topic: names that begin with orders`.
fn resource(acl: &Acl) -> String {
    let (label, name) = (type_label(acl), &acl.resource_name);
    match acl.pattern_type {
        _ if acl.resource_type == ResourceType::CLUSTER => label.to_owned(),
        PatternType::PREFIXED => format!("{label}: names that begin with {name}"),
        _ if name == "*" => format!("{label}: all"),
        _ => format!("{label}: {name}"),
    }
}

fn permission(acl: &Acl) -> &'static str {
    if acl.permission == Permission::ALLOW {
        "Allow"
    } else {
        "Deny"
    }
}

fn operation(acl: &Acl) -> String {
    operation_name(acl.operation)
}

/// `acl` without its principal and host, such as `Allow Read on Topic: orders`.
fn rule(acl: &Acl) -> String {
    format!(
        "{} {} on {}",
        permission(acl),
        operation(acl),
        resource(acl)
    )
}

pub(super) async fn list(visit: Visit) -> Result<Response> {
    let query = &visit.query;
    let mut list = visit.listing("principal");
    let described = visit.admin().describe_acls(&AclFilter::default()).await;
    let has_acls = described.as_ref().is_ok_and(|it| !it.is_empty());
    let rows = match described {
        Err(error) if lacks_authorizer(&error) => None,
        Err(error) => Some(Err(error.into())),
        Ok(mut acls) => {
            acls.retain(|acl| {
                query
                    .get("type")
                    .is_none_or(|it| it.eq_ignore_ascii_case(type_label(acl)))
                    && (!query.has("principal") || query.text("principal") == acl.principal)
                    && list.matches(
                        &[
                            &acl.principal,
                            &acl.resource_name,
                            &acl.host,
                            &operation(acl),
                            permission(acl),
                        ]
                        .join(" "),
                    )
            });
            acls.sort_unstable();
            list.sort(&mut acls, |acl, column| match column {
                "resource" => SortKey::Text(&acl.resource_name),
                "operation" => SortKey::Text(acl.operation.name().unwrap_or_default()),
                "permission" => SortKey::Text(permission(acl)),
                "host" => SortKey::Text(&acl.host),
                _ => SortKey::Text(&acl.principal),
            });
            Some(Ok(list.page(acls)))
        }
    };
    render(&ListPage {
        frame: visit.frame(Section::Security, "ACLs"),
        query,
        list,
        types: Options::new(KINDS.map(|it| it.label), query.text("type")).or_empty("All resources"),
        has_acls,
        rows,
    })
}

#[derive(Template)]
#[template(path = "security/grant.html")]
struct GrantPage {
    frame: Frame,
    /// The value, the label and the state of each radio button.
    roles: [(&'static str, &'static str, bool); 3],
    types: Options,
    operations: Vec<String>,
}

pub(super) async fn form(visit: Visit) -> Result<Response> {
    let chosen = visit.typed().get("role").unwrap_or("producer");
    render(&GrantPage {
        frame: visit.frame(Section::Security, "Grant access"),
        roles: ROLES.map(|(value, label)| (value, label, value == chosen)),
        types: Options::new(KINDS.map(|it| it.label), visit.typed().text("type")),
        operations: acl_fields::operations().map(operation_name).collect(),
    })
}

/// The description of a change to `acls`, which `ottla acls` makes with `options`.
fn describe(visit: &Visit, title: &str, options: &[&str], acls: &[Acl]) -> Change {
    let rows = acls.iter().map(|it| {
        vec![
            it.principal.clone(),
            format!("{} {}", permission(it), operation(it)),
            resource(it),
            it.host.clone(),
        ]
    });
    let change = Change::new(Section::Security, title, PATH)
        .table(&["Principal", "Rule", "Resource", "Host"], rows);
    let start = options
        .iter()
        .fold(visit.command("acls"), |line, option| line.arg(option));
    acl_fields::commands(&start, acls)
        .into_iter()
        .fold(change, Change::command)
}

pub(super) async fn grant(visit: Visit, form: Fields) -> Result<Response> {
    let review = Review::of(&form);
    let acls = match acl_fields::granted(&form) {
        Ok(acls) => acls,
        Err(error) if !review.has_correction() => return Err(error),
        Err(error) => {
            let change = Change::new(Section::Security, "Add ACLs", PATH).refused(error.clone());
            return review
                .annotate(change)
                .run(&visit, &form, async { Err(error) })
                .await;
        }
    };
    let principal = acls.first().map_or("", |it| &it.principal);
    let change = review.annotate(describe(&visit, "Add ACLs", &["--add"], &acls));
    let mut change = lockout::check_acls(&visit, change, &acls, &[]).await;
    if acls.iter().any(|it| it.permission == Permission::DENY) {
        change = change.destructive(
            "A Deny overrides every Allow, and applies at once to clients that are connected.",
        );
    }
    let action = async {
        let results = visit.admin().create_acls(&acls).await?;
        if results.len() != acls.len() {
            return Err(Error::new(
                StatusCode::BAD_GATEWAY,
                "The response does not cover all ACLs.",
            ));
        }
        let count = require_all(acls.iter().map(rule).zip(results))?;
        let message = format!(
            "Added {} for {principal}: {}.",
            format::plural(count, "ACL"),
            format::list(acls.iter().map(rule))
        );
        Ok(Done::new(message, principal_link(principal)))
    };
    change.run(&visit, &form, action).await
}

pub(super) async fn remove(visit: Visit, form: Fields) -> Result<Response> {
    let acl = acl_fields::linked(&visit.query)?;
    let consequence = if acl.permission == Permission::ALLOW {
        "Clients that depend on this ACL are refused at once. That may include you."
    } else {
        "Requests that only this ACL denies are allowed at once."
    };
    let change = describe(
        &visit,
        "Remove ACL",
        &["--remove", "--force"],
        std::slice::from_ref(&acl),
    );
    let change = lockout::check_acls(&visit, change, &[], std::slice::from_ref(&acl)).await;
    let action = async {
        let results = visit.admin().delete_acls(&[exact_filter(&acl)]).await?;
        if results
            .into_iter()
            .next()
            .transpose()?
            .is_none_or(|removed| removed.is_empty())
        {
            return Err(Error::not_found("This ACL no longer exists."));
        }
        Ok(Done::new(
            format!("Removed an ACL of {}: {}.", acl.principal, rule(&acl)),
            PATH,
        ))
    };
    change
        .destructive(consequence)
        .run(&visit, &form, action)
        .await
}
