//! ACLs, the check of a principal's access, SCRAM users and quotas.

mod acl_fields;
mod acl_mistakes;
mod acls;
mod check;
mod lockout;
mod quota_fields;
mod quotas;
mod users;

use axum::Router;

use crate::routing::{get, post};

pub(super) fn routes() -> Router {
    Router::new()
        .route("/security", get(acls::list))
        .route(
            "/security/acls/grant",
            get(acls::form).merge(post(acls::grant)),
        )
        .route("/security/acls/remove", post(acls::remove))
        .route("/security/check", get(check::show))
        .route("/security/users", get(users::list))
        .route(
            "/security/users/edit",
            get(users::form).merge(post(users::save)),
        )
        .route("/security/users/delete", post(users::delete))
        .route("/security/quotas", get(quotas::list))
        .route(
            "/security/quotas/edit",
            get(quotas::form).merge(post(quotas::save)),
        )
        .route("/security/quotas/remove", post(quotas::remove))
}
