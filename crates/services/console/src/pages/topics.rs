//! The topics. Their records are another area.

mod clients;
mod contents;
mod create;
mod delete_unused;
mod deleted;
mod describe;
mod list;
mod manage;
mod partitions;
mod retention;
mod settings;
mod summary;
mod tiers;
mod unused;

use axum::{Router, response::Redirect};

use crate::routing::{get, post};

use crate::urls::{self, Name};

pub(super) fn routes() -> Router {
    let open = async |Name(name): Name| Redirect::to(&(urls::topic(name) + "/records"));
    // The first routes are not below `/topics`, where any word may be the name of a topic.
    Router::new()
        .route(
            "/create-topic",
            get(create::form).merge(post(create::create)),
        )
        .route("/unused", get(unused::page))
        .route("/unused/delete", post(delete_unused::delete))
        .route("/deleted-topics", get(deleted::page))
        .route("/deleted-topics/undelete", post(deleted::undelete))
        .route("/deleted-topics/purge", post(deleted::purge))
        .route("/topics", get(list::page))
        .route("/topics/{name}", get(open))
        .route("/topics/{name}/summary", get(summary::figures))
        .route("/topics/{name}/partitions", get(partitions::page))
        .route("/topics/{name}/consumers", get(clients::consumers))
        .route("/topics/{name}/producers", get(clients::producers))
        .route(
            "/topics/{name}/settings",
            get(settings::page).merge(post(settings::change)),
        )
        .route("/topics/{name}/manage", get(manage::page))
        .route(
            "/topics/{name}/add-partitions",
            post(manage::add_partitions),
        )
        .route("/topics/{name}/enable-retention", post(retention::enable))
        .route("/topics/{name}/purge", post(manage::purge))
        .route("/topics/{name}/delete", post(manage::delete))
}
