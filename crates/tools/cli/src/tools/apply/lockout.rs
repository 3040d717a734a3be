//! Refuses a plan that would lock out its own user, or cut the nodes off from each other.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
};

use ottla_client::{Admin, ClientError, ConfigResource};
use ottla_operations::{
    cluster_file::{Subject, operation_name},
    users::{Indispensable, Login},
};
use ottla_security::{
    Principal,
    acl::{
        Acl, AclIndex, AclOperation as Op, Action, Authorizer, CLUSTER_NAME, Client, ResourceType,
    },
};
use ottla_types::text::Escaped;

use super::{
    Job,
    change::{self, Plan},
};
use crate::{
    java::exception::Exception,
    shared::{cluster_state::is_denied, random::random_uuid},
};

const OPEN_BY_DEFAULT: &str = "allow.everyone.if.no.acl.found";

/// The stand-in for all addresses that no ACL names.
const OTHER_HOST: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

const fn on_cluster(operation: Op) -> Action<'static> {
    Action::new(operation, ResourceType::CLUSTER, CLUSTER_NAME)
}

pub(super) async fn check(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    let logins = Indispensable::load(job.admin, &format!("ottla-apply-{}", random_uuid()?)).await?;
    let mut after = plan.acls.clone();
    let mut obstacles = Vec::new();
    for change in &plan.changes {
        match (&change.subject, &change.action) {
            (_, change::Action::Grant(acls)) => after.extend(acls.iter().cloned()),
            (_, change::Action::Revoke(acls)) => {
                for acl in acls {
                    after.remove(acl);
                }
            }
            (Subject::User(name), _) if !change.losses.is_empty() => {
                let own = "This would end your own login. Run it as another user, or use `ottla users password`.";
                let own = logins.is_caller(name).then(|| own.to_owned());
                let reason = own.or_else(|| logins.node_refusal(name));
                obstacles.extend(reason.map(|it| change::obstacle(job.file, &change.subject, it)));
            }
            _ => {}
        }
    }
    if after != plan.acls {
        let edit = Edit::new(&plan.acls, &after, may_be_open(job.admin).await?);
        if edit.may_be_open
            && job
                .admin
                .list_topics()
                .await?
                .iter()
                .any(|it| !it.is_internal)
        {
            add_losses_of_open_cluster(plan, &after);
        }
        obstacles.extend(edit.of_caller(job, logins.caller.as_ref()));
        let needed = [on_cluster(Op::CLUSTER_ACTION)];
        let of_nodes = logins.nodes.iter().find_map(|it| edit.loss(it, &needed));
        obstacles.extend(
            of_nodes.map(|it| format!("The plan would cut the nodes off from each other: {it}")),
        );
    }
    plan.obstacles.extend(obstacles);
    Ok(())
}

/// A resource's first ACL closes it to all other principals, and the removal of its last one opens it to them.
fn add_losses_of_open_cluster(plan: &mut Plan, after: &BTreeSet<Acl>) {
    let pattern = |it: &Acl| (it.resource_type, it.resource_name.clone(), it.pattern_type);
    let [before, after] =
        [&plan.acls, after].map(|acls| BTreeSet::from_iter(acls.iter().map(pattern)));
    for change in &mut plan.changes {
        let (acls, others, effect) = match &change.action {
            change::Action::Grant(acls) => (
                acls,
                &before,
                "its first ACL closes a resource to everybody else",
            ),
            change::Action::Revoke(acls) => {
                (acls, &after, "a resource without ACLs is open to everybody")
            }
            _ => continue,
        };
        if acls.iter().any(|it| !others.contains(&pattern(it))) {
            change.losses.push(format!(
                "The brokers set {OPEN_BY_DEFAULT}. If it is true, {effect}."
            ));
        }
    }
}

/// Whether a resource without ACLs may be open to everybody. A broker shows that the setting exists, but not its value.
async fn may_be_open(admin: &Admin) -> Result<bool, ClientError> {
    let brokers = admin.brokers().await?;
    let first = Vec::from_iter(brokers.first().map(|it| ConfigResource::broker(it.id)));
    match admin.describe_configs(&first).await {
        Ok(described) => Ok(described
            .iter()
            .flat_map(|(_, entries)| entries)
            .any(|it| it.name == OPEN_BY_DEFAULT && it.value.as_deref() != Some("false"))),
        Err(error) if is_denied(&error) => Ok(false),
        Err(error) => Err(error),
    }
}

/// The ACLs before and after a plan.
struct Edit {
    before: AclIndex,
    after: AclIndex,
    may_be_open: bool,
    /// The addresses that make a difference.
    hosts: BTreeSet<IpAddr>,
}

impl Edit {
    fn new(before: &BTreeSet<Acl>, after: &BTreeSet<Acl>, may_be_open: bool) -> Self {
        let index = |acls: &BTreeSet<Acl>| {
            let mut index = AclIndex::default();
            acls.iter().for_each(|it| index.insert(it.clone()));
            index
        };
        let hosts = before.iter().chain(after);
        let hosts = hosts.filter_map(|it| it.host.split('/').next()?.parse().ok());
        Self {
            before: index(before),
            after: index(after),
            may_be_open,
            hosts: hosts.chain([OTHER_HOST]).collect(),
        }
    }

    /// The obstacle if the caller loses a right without which the same files cannot be applied again.
    fn of_caller(&self, job: &Job<'_>, caller: Option<&Login>) -> Option<String> {
        let mut needed = Vec::from([Op::ALTER, Op::DESCRIBE, Op::DESCRIBE_CONFIGS].map(on_cluster));
        let Some(caller) = caller else {
            let of_cluster = self
                .before
                .iter()
                .filter(|it| it.resource_type == ResourceType::CLUSTER);
            let names = of_cluster
                .map(|it| it.principal.clone())
                .chain(["User:*".to_owned()]);
            let mut logins = names.map(|principal| Login {
                principal,
                address: None,
            });
            let loss = logins.find_map(|it| self.loss(&it, &needed))?;
            return Some(format!(
                "The plan may lock you out, since this cluster does not reveal your principal: {loss} Or make this change with `ottla acls`."
            ));
        };
        // The caller has Alter on the cluster. If no ACL gives that, it is a super user, who loses nothing.
        let principal = Principal::parse(&caller.principal)?;
        let alters = |host: &IpAddr| {
            self.allows(
                &self.before,
                Client::new(&principal, *host),
                on_cluster(Op::ALTER),
            )
        };
        if !self.hosts_of(caller).iter().any(alters) {
            return None;
        }
        for name in job.file.topics.iter().flat_map(|it| it.keys()) {
            needed.extend(
                [Op::DESCRIBE, Op::DESCRIBE_CONFIGS]
                    .map(|it| Action::new(it, ResourceType::TOPIC, name)),
            );
        }
        for id in job.file.groups.iter().flat_map(|it| it.keys()) {
            needed.push(Action::new(Op::DESCRIBE_CONFIGS, ResourceType::GROUP, id));
        }
        Some(format!(
            "The plan would lock you out: {}",
            self.loss(caller, &needed)?
        ))
    }

    /// The addresses from which `login` may connect.
    fn hosts_of(&self, login: &Login) -> BTreeSet<IpAddr> {
        (login.address).map_or_else(|| self.hosts.clone(), |it| BTreeSet::from([it]))
    }

    fn allows(&self, acls: &AclIndex, client: Client<'_>, action: Action<'_>) -> bool {
        // A user who keeps Alter on the cluster can repair the rest, so only decisions about the cluster assume the worst.
        let is_open = self.may_be_open && action.resource_type == ResourceType::CLUSTER;
        Authorizer::new("", is_open)
            .decide(acls, client, action)
            .is_allowed()
    }

    /// A sentence about the first of the `needed` rights that `login` loses.
    fn loss(&self, login: &Login, needed: &[Action<'_>]) -> Option<String> {
        let principal = Principal::parse(&login.principal)?;
        let hosts = self.hosts_of(login);
        let lost = needed.iter().find(|action| {
            let allows = |acls, host| self.allows(acls, Client::new(&principal, host), **action);
            hosts
                .iter()
                .any(|it| allows(&self.before, *it) && !allows(&self.after, *it))
        })?;
        Some(format!(
            "{} loses {} on {}. Grant that in the files.",
            Escaped(&login.principal),
            operation_name(lost.operation),
            ottla_operations::cluster_file::resource_text(&lost.allowing(&principal))
        ))
    }
}
