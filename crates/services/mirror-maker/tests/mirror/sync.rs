//! Topics, settings, ACLs, heartbeats and checkpoints.

mod groups;
mod heartbeats;
mod retention;
mod topics;

use ottla_broker::{Broker, Builder, EmbeddedCluster};
use ottla_client::admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType};
use ottla_mirror_maker::Mirror;

use crate::harness::{admin, until};

/// A cluster in which resources without ACLs are open to everybody.
fn with_authorizer() -> Builder {
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    Broker::builder()
        .set("authorizer.class.name", authorizer)
        .set("allow.everyone.if.no.acl.found", true)
}

fn topic_acl(topic: &str, user: &str, operation: AclOperation, permission: Permission) -> Acl {
    let resource = (ResourceType::TOPIC, topic, PatternType::LITERAL);
    let principal = format!("User:{user}");
    Acl::new(resource, (&*principal, "*"), operation, permission)
}

async fn create_acls(cluster: &EmbeddedCluster, acls: &[Acl]) {
    for result in admin(cluster).create_acls(acls).await.unwrap() {
        result.unwrap();
    }
}

/// Waits until a flow reports an error that contains `text` for `activity`.
async fn until_problem(mirror: &Mirror, activity: &str, text: &str) {
    until(&format!("{activity}: {text}"), async || {
        let mut problems = mirror.status().flows.into_iter().flat_map(|it| it.problems);
        let found = problems.any(|it| it.0 == activity && it.1.contains(text));
        found.then_some(())
    })
    .await;
}
