//! Copies the ACLs of the link's topics, and those of their users on groups and transactional ids.
//!
//! A1  an ACL is stored in the link's state before it is created, and the link deletes no other
//! A2  a new ACL covers no topic that the target has of its own; a wider one is narrowed to the link's topics
//! A3  ACLs on the cluster are never copied, and those of stopped topics belong to the target

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{
    Admin, ErrorCode,
    admin::acls::{Acl, AclFilter, PatternType, Permission, ResourceType},
};
use ottla_types::text::joined;

use super::{explain, topics::Topics};
use crate::{
    Context as _, Failure, Remark, Settings, Subject,
    service::Context,
    store::{Key, Value},
};

/// A controller refuses a request that writes over 10,000 metadata records.
const ACLS_PER_REQUEST: usize = 1000;

type Names = BTreeSet<Arc<str>>;

/// The facts from which the changes follow.
struct Facts<'a> {
    settings: &'a Settings,
    source: &'a BTreeSet<Acl>,
    /// The ACLs that the link has created.
    created: &'a BTreeSet<Acl>,
    /// The link's topics that are not stopped, the stopped ones, and the target's other topics.
    active: &'a Names,
    stopped: &'a Names,
    foreign: &'a Names,
}

/// The topics among `names` that an ACL on topics applies to.
fn covered<'a>(acl: &'a Acl, names: &'a Names) -> impl Iterator<Item = &'a Arc<str>> {
    let is_prefix = acl.pattern_type == PatternType::PREFIXED;
    let is_all = !is_prefix && acl.resource_name == "*";
    let start = if is_all { "" } else { &*acl.resource_name };
    let from =
        names.range::<str, _>((std::ops::Bound::Included(start), std::ops::Bound::Unbounded));
    from.take_while(move |it| {
        if is_prefix || is_all {
            it.starts_with(start)
        } else {
            &***it == start
        }
    })
}

impl Facts<'_> {
    /// A DENY is copied for any principal, since it may limit what a wildcard allows.
    fn includes(&self, acl: &Acl) -> bool {
        acl.permission == Permission::DENY || self.settings.principals.matches(&acl.principal)
    }

    /// The ACLs that the target is to have, and those of the source that were narrowed (A2).
    fn wanted(&self) -> (BTreeSet<Acl>, Vec<&Acl>) {
        let (mut wanted, mut narrowed) = (BTreeSet::new(), Vec::new());
        let included = || self.source.iter().filter(|it| self.includes(it));
        for acl in included().filter(|it| it.resource_type == ResourceType::TOPIC) {
            if covered(acl, self.active).next().is_none() {
                continue;
            }
            if self.created.contains(acl) || covered(acl, self.foreign).next().is_none() {
                wanted.insert(acl.clone());
                continue;
            }
            narrowed.push(acl);
            wanted.extend(covered(acl, self.active).map(|topic| {
                let resource = (ResourceType::TOPIC, &**topic, PatternType::LITERAL);
                Acl::new(
                    resource,
                    (&acl.principal, &acl.host),
                    acl.operation,
                    acl.permission,
                )
            }));
        }
        let users = BTreeSet::from_iter(wanted.iter().map(|it| it.principal.clone()));
        let is_user = |it: &str| {
            users.contains(it) || users.contains("User:*") || it == "User:*" && !users.is_empty()
        };
        let others = included().filter(|acl| {
            let is_selected = match acl.resource_type {
                ResourceType::GROUP
                    if acl.pattern_type == PatternType::LITERAL && acl.resource_name != "*" =>
                {
                    self.settings.groups.accepts(&acl.resource_name)
                }
                kind => kind == ResourceType::GROUP || kind == ResourceType::TRANSACTIONAL_ID,
            };
            is_selected && (is_user(&acl.principal) || self.created.contains(acl))
        });
        wanted.extend(others.cloned());
        (wanted, narrowed)
    }

    /// Whether a created ACL that is no longer wanted stays, as the target's own (A3).
    fn is_handed_over(&self, acl: &Acl) -> bool {
        acl.resource_type == ResourceType::TOPIC
            && covered(acl, self.active).next().is_none()
            && covered(acl, self.stopped).next().is_some()
    }
}

/// All ACLs; `None` if the cluster has no authorizer.
async fn list(admin: &Admin, side: &str) -> Result<Option<BTreeSet<Acl>>, Failure> {
    match admin.describe_acls(&AclFilter::default()).await {
        Ok(acls) => Ok(Some(acls.into_iter().collect())),
        Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => Ok(None),
        Err(error) => Err(Failure(format!(
            "Cannot list the ACLs of the {side}, so no new topic is copied: {} An empty acls.include copies topics without ACLs.",
            explain(&error, "Describe on the cluster")
        ))),
    }
}

/// An error means that a new topic might lack its ACLs.
pub(super) async fn sync(
    context: &Context<'_>,
    admin: &Admin,
    topics: &Topics<'_>,
    remarks: &mut Vec<Remark>,
) -> Result<(), Failure> {
    let active = Names::from_iter(topics.bound.keys().chain(&topics.new).cloned());
    if context.settings.principals.items.is_empty() || active.is_empty() {
        return Ok(());
    }
    let Some(source) = list(admin, "source").await? else {
        return Ok(());
    };
    let present = list(context.target, "target").await?.ok_or_else(|| {
        let text = "The source has an authorizer and this cluster has none, so no new topic is copied: everybody could read it. \
                    An empty acls.include copies topics without ACLs.";
        Failure(text.to_owned())
    })?;
    let (created, of_others): (Vec<_>, Vec<_>) = {
        let records = context.store.read();
        records
            .acls()
            .map(|it| (it.0 == context.name, it.1))
            .partition(|it| it.0)
    };
    let [created, of_others] =
        [created, of_others].map(|all| BTreeSet::from_iter(all.into_iter().map(|it| it.1)));
    let facts = Facts {
        settings: &context.settings,
        source: &source,
        created: &created,
        active: &active,
        stopped: &topics.stopped,
        foreign: &topics.foreign(),
    };
    let (wanted, narrowed) = facts.wanted();
    remarks.extend(narrowed.iter().map(|acl| {
        let text = format!("The ACL {acl} is copied only for the link's topics, since it covers other topics of this cluster.");
        Remark::note(Subject::Link, text)
    }));
    let record = |acl: &Acl, value| (Key::Acl(context.name.clone(), acl.into()), value);
    let is_ours = |acl: &&Acl| !present.contains(acl) || of_others.contains(acl);
    let new = wanted.difference(&created).filter(is_ours);
    let new = Vec::from_iter(new.map(|it| record(it, Some(Value::Acl))));
    context.store.write(&new, context.now_ms()).await?;
    create(
        context.target,
        wanted.difference(&present).cloned().collect(),
    )
    .await?;
    let surplus = Vec::from_iter(created.difference(&wanted));
    let revoked = surplus
        .iter()
        .filter(|it| !facts.is_handed_over(it) && !of_others.contains(it));
    delete(context.target, revoked.copied().collect()).await?;
    let forgotten = Vec::from_iter(surplus.iter().map(|it| record(it, None)));
    context.store.write(&forgotten, context.now_ms()).await?;
    remarks.extend(missing_users(admin, context.target, &wanted).await);
    Ok(())
}

async fn create(target: &Admin, mut acls: Vec<Acl>) -> Result<(), Failure> {
    acls.sort_by_key(|it| it.permission != Permission::DENY);
    for batch in acls.chunks(ACLS_PER_REQUEST) {
        let results = target.create_acls(batch).await.context("create ACLs")?;
        for (acl, result) in batch.iter().zip(results) {
            result.context(format_args!("create the ACL {acl}"))?;
        }
    }
    Ok(())
}

async fn delete(target: &Admin, mut acls: Vec<&Acl>) -> Result<(), Failure> {
    acls.sort_by_key(|it| it.permission == Permission::DENY);
    for batch in acls.chunks(ACLS_PER_REQUEST) {
        let filters = Vec::from_iter(batch.iter().map(|acl| {
            let mut filter = AclFilter::default();
            (filter.resource_type, filter.pattern_type) = (acl.resource_type, acl.pattern_type);
            (filter.operation, filter.permission) = (acl.operation, acl.permission);
            filter.resource_name = Some(acl.resource_name.clone());
            (filter.principal, filter.host) = (Some(acl.principal.clone()), Some(acl.host.clone()));
            filter
        }));
        let results = target.delete_acls(&filters).await.context("delete ACLs")?;
        for (acl, result) in batch.iter().zip(results) {
            result.context(format_args!("delete the ACL {acl}"))?;
        }
    }
    Ok(())
}

/// A note on the SCRAM users of the copied ACLs that the target lacks. Their secrets cannot be read.
async fn missing_users(source: &Admin, target: &Admin, acls: &BTreeSet<Acl>) -> Option<Remark> {
    let principals = BTreeSet::from_iter(
        acls.iter()
            .filter_map(|it| it.principal.strip_prefix("User:")),
    );
    principals.first()?;
    let listed = tokio::try_join!(
        source.describe_scram_credentials(&[]),
        target.describe_scram_credentials(&[])
    );
    let text = match listed {
        Err(error) => format!("It is unknown which SCRAM users this cluster lacks: {error}"),
        Ok((of_source, of_target)) => {
            let present = BTreeSet::from_iter(of_target.iter().map(|it| &*it.name));
            let names = of_source.iter().map(|it| &*it.name);
            let names = Vec::from_iter(names.filter(|it| {
                !present.contains(it) && (principals.contains(it) || principals.contains("*"))
            }));
            names.first()?;
            format!(
                "Passwords cannot be copied. Create these SCRAM users here before the switch: {}.",
                joined(&names)
            )
        }
    };
    Some(Remark::note(Subject::Link, text))
}

#[cfg(test)]
mod tests {
    use ottla_client::admin::acls::AclOperation;

    use super::*;

    /// An ACL from `KIND NAME USER`. A name may end in `+` for a prefix, and a user may begin with `!` for DENY.
    fn acl(text: &str) -> Acl {
        let [kind, name, user] = Vec::from_iter(text.split(' '))[..] else {
            panic!("{text}")
        };
        let kind = match kind {
            "topic" => ResourceType::TOPIC,
            "group" => ResourceType::GROUP,
            _ => ResourceType::CLUSTER,
        };
        let pattern = if name.ends_with('+') {
            PatternType::PREFIXED
        } else {
            PatternType::LITERAL
        };
        let permission = if user.starts_with('!') {
            Permission::DENY
        } else {
            Permission::ALLOW
        };
        let principal = format!("User:{}", user.trim_start_matches('!'));
        Acl::new(
            (kind, name.trim_end_matches('+'), pattern),
            (&principal, "*"),
            AclOperation::READ,
            permission,
        )
    }

    fn acls(texts: &[&str]) -> BTreeSet<Acl> {
        texts.iter().map(|it| acl(it)).collect()
    }

    #[test]
    fn copied_acls_open_nothing_of_the_target() {
        let names = |all: &[&str]| Names::from_iter(all.iter().map(|it| Arc::from(*it)));
        let facts = Facts {
            settings: &crate::settings::tests::parse("acls.include=User:[a-d]").unwrap(),
            source: &acls(&[
                "topic * a",
                "topic shop.+ b",
                "topic shop.2 !x",
                "topic shop.2 x",
                "topic old c",
                "topic other c",
                "group g b",
                "group g d",
                "cluster kafka-cluster a",
            ]),
            created: &acls(&["topic old c"]),
            active: &names(&["shop.1", "shop.2"]),
            stopped: &names(&["old"]),
            foreign: &names(&["payroll"]),
        };
        let expected = [
            "topic shop.1 a",
            "topic shop.2 a",
            "topic shop.+ b",
            "topic shop.2 !x",
            "group g b",
        ];
        assert_eq!(facts.wanted().0, acls(&expected));
        assert!(facts.is_handed_over(&acl("topic old c")));
        assert!(
            !facts.is_handed_over(&acl("topic * c")) && !facts.is_handed_over(&acl("topic gone c"))
        );
    }
}
