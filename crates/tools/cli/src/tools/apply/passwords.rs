//! Compares the users' SCRAM credentials with the files. A stored password cannot be read, so it is compared by a login.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, stream};
use ottla_client::{
    Admin, ClientError, ErrorCode, Notices, Secret, admin::credentials::ScramMechanism,
    sasl::Mechanism,
};
use ottla_operations::{
    cluster_file::{Password, Subject, User},
    user_names, users,
};
use ottla_types::text::{Escaped, abridged, joined};

use super::{
    Job,
    change::{Action, NewPassword, Plan},
};
use crate::{java::exception::Exception, shared::password};

const CONCURRENT_LOGINS: usize = 8;

type Mechanisms = BTreeSet<ScramMechanism>;

/// The users who have a password in the files, with its source.
fn described<'a>(job: &Job<'a>) -> impl Iterator<Item = (&'a String, &'a User, &'a Password)> {
    let users = job.file.users.iter().flatten();
    users.filter_map(|(name, user)| Some((name, user, user.password.as_ref()?)))
}

/// Adds the credentials that are missing, and those that are too many.
pub(super) async fn compare_users(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    let Some(listed) = &job.file.users else {
        return Ok(());
    };
    if !job.prunes && described(job).next().is_none() {
        return Ok(());
    }
    let found = users::credentials(job.admin).await?;
    for (name, user, source) in described(job) {
        let subject = Subject::User(name.clone());
        let existing = found.get(name).cloned().unwrap_or_default();
        let mut wanted = user.mechanisms.clone();
        if wanted.is_empty() && existing.is_empty() {
            wanted.insert(users::default_mechanism(job.admin));
        }
        let mechanisms = Vec::from_iter(wanted.difference(&existing).copied());
        if !mechanisms.is_empty() {
            match (user_names::check_for_scram(name), password::of(source)) {
                (Err(reason), _) => plan.refuse(job.file, &subject, reason),
                (_, Err(error)) => plan.refuse(job.file, &subject, error),
                (Ok(()), Ok(password)) => {
                    let is_new_user = existing.is_empty();
                    let new = NewPassword {
                        password,
                        mechanisms,
                        is_new_user,
                    };
                    plan.add(subject.clone(), Action::SetPassword(new), Vec::new());
                }
            }
        }
        if !wanted.is_empty() && !existing.is_subset(&wanted) {
            delete(subject, &existing - &wanted, false, plan);
        }
    }
    for (name, mechanisms) in &found {
        if job.prunes(name) && !listed.contains_key(name) {
            delete(Subject::User(name.clone()), mechanisms.clone(), true, plan);
        }
    }
    plan.credentials = found;
    Ok(())
}

fn delete(subject: Subject, mechanisms: Mechanisms, is_last: bool, plan: &mut Plan) {
    let names = joined(mechanisms.iter().map(|it| it.mechanism_name()));
    let loss = format!("The user can no longer log in with {names}.");
    plan.add(
        subject,
        Action::DeleteCredentials {
            mechanisms,
            is_last,
        },
        vec![loss],
    );
}

/// The result of a login with the password of the files. The order is that in which credentials get a new password: the
/// one that shows the difference goes last, so that a run which is killed in between still finds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Comparison {
    Impossible,
    Equal,
    Different,
}

/// Adds the passwords that differ from those of the existing credentials.
pub(super) async fn compare_by_login(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    let mut uncompared: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
    let mut logins = Vec::new();
    for (name, user, source) in described(job) {
        let existing = plan.credentials.get(name).into_iter().flatten().copied();
        let kept = existing.filter(|it| user.mechanisms.is_empty() || user.mechanisms.contains(it));
        let kept = Vec::from_iter(kept);
        match password::of(source) {
            _ if kept.is_empty() => {}
            Ok(password) => logins.push(async move {
                let compared = compare(job.admin, name, &password, kept).await;
                compared.map(|it| (name, password, it))
            }),
            Err(error) if error.is_absent() => {
                let reason = "their variables or files are absent";
                uncompared.entry(reason).or_default().push(name);
            }
            Err(error) => plan.refuse(job.file, &Subject::User(name.clone()), error),
        }
    }
    let mut logins = stream::iter(logins).buffered(CONCURRENT_LOGINS);
    while let Some(login) = logins.next().await {
        let (name, password, compared) = login?;
        match compared.last().map(|(comparison, _)| comparison) {
            Some(Comparison::Different) => {
                let changed = compared
                    .into_iter()
                    .filter(|(it, _)| *it != Comparison::Equal);
                let mechanisms = changed.map(|(_, mechanism)| mechanism).collect();
                let new = NewPassword {
                    password,
                    mechanisms,
                    is_new_user: false,
                };
                let loss = "Clients with the old password are refused.".to_owned();
                plan.add(
                    Subject::User(name.clone()),
                    Action::SetPassword(new),
                    vec![loss],
                );
            }
            Some(Comparison::Impossible) => {
                let reason = "this listener has no login with their mechanisms";
                uncompared.entry(reason).or_default().push(name);
            }
            Some(Comparison::Equal) | None => {}
        }
    }
    for (reason, names) in uncompared {
        let names = abridged(names.into_iter().map(Escaped), 5);
        (plan.notes).push(format!(
            "These users' passwords are neither compared nor changed, since {reason}: {names}."
        ));
    }
    Ok(())
}

/// Logs in with each of `mechanisms`, and returns the sorted results.
async fn compare(
    admin: &Admin,
    name: &str,
    password: &Secret,
    mechanisms: Vec<ScramMechanism>,
) -> Result<Vec<(Comparison, ScramMechanism)>, ClientError> {
    let mut own = admin.cluster().connector().clone();
    // A refused login is the expected answer here, and other failures are returned.
    own.config.notices = Notices::new(|_| {});
    let mut results = Vec::new();
    for mechanism in mechanisms {
        if own.sasl().is_none() {
            results.push((Comparison::Impossible, mechanism));
            continue;
        }
        let login =
            (own.clone()).with_password(Mechanism::Scram(mechanism), name, password.expose())?;
        let comparison = match Admin::new(login).brokers().await {
            Ok(_) => Comparison::Equal,
            Err(error) => match error.code() {
                Some(ErrorCode::SASL_AUTHENTICATION_FAILED) => Comparison::Different,
                Some(ErrorCode::UNSUPPORTED_SASL_MECHANISM) => Comparison::Impossible,
                _ => return Err(error),
            },
        };
        results.push((comparison, mechanism));
    }
    results.sort_unstable();
    Ok(results)
}
