//! The check of a principal's access, as by `ottla why denied`.

use std::net::IpAddr;

use askama::Template;
use axum::response::Response;
use ottla_advisor::why::{self, Access};

use super::acl_fields::{self, KINDS};
use crate::{
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    ui::{Explanation, Frame, Options, Section, render, with_operands},
    visit::Visit,
};

#[derive(Template)]
#[template(path = "security/check.html")]
struct Page<'a> {
    frame: Frame,
    query: &'a Fields,
    operations: Options,
    types: Options,
    /// `None` until there is a question.
    answer: Option<Result<(Explanation, CommandLine)>>,
}

pub(super) async fn show(visit: Visit) -> Result<Response> {
    let query = &visit.query;
    let mut answer = None;
    if query.has("principal") && query.has("operation") {
        answer = Some(ask(&visit).await);
    }
    let operations = acl_fields::operations()
        .skip(1)
        .map(acl_fields::operation_name);
    render(&Page {
        frame: visit.frame(Section::Security, "Check access"),
        query,
        operations: Options::new(operations, query.text("operation")),
        types: Options::new(KINDS.map(|it| it.label), query.text("type")),
        answer,
    })
}

async fn ask(visit: &Visit) -> Result<(Explanation, CommandLine)> {
    let query = &visit.query;
    let (principal, operation) = (query.text("principal").trim(), query.text("operation"));
    let resource = match &*query
        .get("type")
        .unwrap_or("topic")
        .to_lowercase()
        .replace(' ', "-")
    {
        "cluster" => "cluster".to_owned(),
        kind => format!("{kind}:{}", query.text("name").trim()),
    };
    let host: Option<IpAddr> = query.optional("host")?;
    let access = Access::parse(principal, operation, &resource)
        .map_err(|error| Error::invalid(error.to_string()))?;
    let diagnosis = why::denied(visit.admin(), &access.with_host(host)).await?;
    let command = host.iter().fold(visit.command("why denied"), |line, host| {
        line.option("--host", host)
    });
    Ok((
        Explanation::new(visit, diagnosis),
        with_operands(command, &[principal, operation, &resource]),
    ))
}
