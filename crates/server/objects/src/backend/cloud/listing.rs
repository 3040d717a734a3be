//! One page of a listing of a cloud store.

use object_store::list::PaginatedListOptions;
use ottla_types::WallMs;

use super::{Cloud, call, errors::not_about_object};
use crate::{
    Listing, ObjectInfo,
    backend::{ListQuery, Page, parent},
    error::StoreResult,
    settings::cloud::{CloudSettings, Service},
};

/// The differences between the listings of the services.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    Standard,
    /// The client omits a blob whose name equals the prefix.
    Azure,
    /// S3 Express lists only whole folders, in no order.
    DirectoryBucket,
}

impl Dialect {
    pub(super) fn of(settings: &CloudSettings) -> Self {
        match settings.service {
            Service::Azure(_) => Self::Azure,
            Service::S3(_) if settings.bucket.ends_with("--x-s3") => Self::DirectoryBucket,
            _ => Self::Standard,
        }
    }
}

pub(super) async fn page(
    cloud: &Cloud,
    query: &ListQuery,
    page_token: Option<String>,
) -> StoreResult<Page> {
    let wanted = query.prefix.as_str();
    let prefix = match cloud.dialect {
        Dialect::Standard => wanted,
        Dialect::Azure => wanted.strip_suffix(|it| it != '/').unwrap_or(wanted),
        Dialect::DirectoryBucket => parent(wanted),
    };
    let is_ordered = cloud.dialect != Dialect::DirectoryBucket;
    let options = PaginatedListOptions {
        offset: query.after.clone().filter(|_| is_ordered),
        delimiter: query.is_one_level.then(|| "/".into()),
        page_token,
        ..PaginatedListOptions::default()
    };
    let request = cloud
        .client
        .list_paginated(Some(prefix).filter(|it| !it.is_empty()), options);
    let page = call(cloud.timeout, request)
        .await
        .map_err(not_about_object)?;
    let objects = page.result.objects.into_iter().map(|object| ObjectInfo {
        key: object.location.into(),
        size: object.size,
        modified: WallMs(object.last_modified.timestamp_millis()),
    });
    let folders = page
        .result
        .common_prefixes
        .iter()
        .map(|it| format!("{it}/"));
    Ok(Page {
        entries: Listing {
            objects: objects.filter(|it| query.matches(&it.key)).collect(),
            folders: folders.filter(|it| query.matches(it)).collect(),
        },
        next: page.page_token.filter(|it| !it.is_empty()),
        is_ordered,
    })
}
