//! [`Fallback`]: uploads without checksums, for services with the S3 API that reject the header.
//!
//! Amazon S3 needs a checksum for a bucket with Object Lock, so uploads begin with one.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use object_store::path::Path;
use ottla_tiering::{StoreCause, StoreError};

use super::{Client, Cloud, clients, upload};
use crate::{
    SettingsError,
    backend::Pieces,
    error::StoreResult,
    settings::cloud::{CloudSettings, Service},
};

/// Parts of the answers of services that reject a checksum, and of those that demand one.
const REJECTIONS: [&str; 4] = [
    "checksum",
    "notimplemented",
    "invalidargument",
    "invalidpart",
];
const DEMANDS: [&str; 2] = ["checksum", "content-md5"];

pub(super) struct Fallback {
    client: Arc<dyn Client>,
    is_used: AtomicBool,
}

impl Fallback {
    /// `None` for other services, and if the settings decide about checksums.
    pub(super) fn of(
        settings: &CloudSettings,
        environment: &clients::Environment,
    ) -> Result<Option<Self>, SettingsError> {
        let mut settings = settings.clone();
        match &mut settings.service {
            Service::S3(s3) if s3.sends_checksums.is_none() => s3.sends_checksums = Some(false),
            _ => return Ok(None),
        }
        Ok(Some(Self {
            client: clients::build(&settings, environment)?,
            is_used: AtomicBool::new(false),
        }))
    }

    /// An upload that shows the other form to be needed fails with a transient error, since its pieces are consumed.
    pub(super) async fn put(
        &self,
        cloud: &Cloud,
        path: &Path,
        pieces: Pieces<'_>,
    ) -> StoreResult<()> {
        let is_used = self.is_used.load(Ordering::Relaxed);
        let (client, signs, next) = if is_used {
            (&self.client, &DEMANDS[..], "with")
        } else {
            (&cloud.client, &REJECTIONS[..], "without")
        };
        upload::put(cloud, &**client, path, pieces)
            .await
            .map_err(|error| {
                let text = error.to_string().to_ascii_lowercase();
                if error.reason() != StoreCause::Unusable
                    || !signs.iter().any(|it| text.contains(it))
                {
                    return error;
                }
                self.is_used.store(!is_used, Ordering::Relaxed);
                StoreError::because(
                    StoreCause::Busy,
                    format_args!("{error}. Further uploads are sent {next} checksums"),
                )
            })
    }
}
