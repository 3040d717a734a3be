//! Topics that have no ACL at the source.
//!
//! `allow.everyone.if.no.acl.found` decides who may use them, and Apache Kafka does not reveal that setting. A copy is left open
//! only if the source is known to be open too. Where clients may lose their access, the operator decides before a promote.

use ottla_client::{
    Admin,
    admin::acls::{Acl, AclOperation},
};

use super::plan::{EVERYBODY, Facts, Names, Plan, covered, is_on_topic, prefix};
use crate::{report, sync::source::Rights};

/// Who may use the source's topics that have no ACL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Users {
    Everybody,
    SuperOnly,
    /// At least the link's user, who is no super user.
    Others,
    /// The source does not reveal it.
    Unknown,
    /// A broker has not answered this time.
    Unanswered,
}

impl Users {
    /// Asks a source that has an authorizer, and shows the link a topic without an ACL.
    pub(super) async fn of(source: &Admin, rights: Rights) -> Self {
        let Ok(reports) = report::collect(source).await else {
            return Self::Unanswered;
        };
        let all_say = |value| {
            !reports.is_empty()
                && reports.iter().all(|it| {
                    it.as_ref()
                        .is_ok_and(|it| it.allows_without_acls == Some(value))
                })
        };
        if reports
            .iter()
            .any(|it| it.as_ref().is_err_and(|it| !it.is_failure()))
        {
            Self::Unanswered
        } else if all_say(true) {
            Self::Everybody
        } else if all_say(false) {
            Self::SuperOnly
        } else if rights.allow(AclOperation::ALTER) == Some(false) {
            Self::Others
        } else {
            Self::Unknown
        }
    }
}

/// The `topics` that none of `acls` covers.
pub(super) fn without_acl<'a>(topics: &'a Names, acls: impl IntoIterator<Item = &'a Acl>) -> Names {
    let mut rest = topics.clone();
    for name in acls
        .into_iter()
        .filter(|it| is_on_topic(it))
        .flat_map(|it| covered(it, topics))
    {
        rest.remove(name);
    }
    rest
}

/// The copies that are open to everybody now, and whose source topic still exists without an ACL.
pub(super) fn still_open(facts: &Facts) -> Names {
    match facts.closer {
        // The ACLs of a private topic are often deleted just before the topic, whose records stay here.
        Some(_) => without_acl(
            &(&facts.topics.active - &facts.orphaned),
            facts.source.iter().chain(&facts.present),
        ),
        None => Names::new(),
    }
}

/// The value of [`Facts::open`] in a round that creates the topics `new`.
pub(super) fn to_leave_open(facts: &Facts, users: Users, new: &Names) -> Names {
    match users {
        Users::Everybody if facts.closer.is_some() => {
            let bare = without_acl(&facts.topics.active, &facts.source);
            &bare - &facts.orphaned
        }
        Users::Unanswered => &still_open(facts) - new,
        _ => Names::new(),
    }
}

/// The copies without an ACL at the source that are closed after `plan`, although nobody has chosen their users here.
pub(super) fn closed(facts: &Facts, plan: &Plan) -> Names {
    let bare = &without_acl(&facts.topics.active, &facts.source) - &facts.orphaned;
    // One user's right to all topics, such as a monitor's, says nothing about the application.
    let chosen = (facts.present.iter()).filter(|it| {
        !facts.is_created(it) && (prefix(it) != Some("") || it.principal == EVERYBODY)
    });
    let undecided = without_acl(&bare, chosen);
    let after = facts
        .present
        .difference(&plan.deletions)
        .chain(&plan.creations);
    match facts.closer {
        Some(_) => &undecided - &without_acl(&undecided, after),
        None => undecided,
    }
}
