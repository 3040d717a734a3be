//! Uploads to a cloud store: one request for a small object, and parts of equal size for a large one.

use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt;
use object_store::{MultipartUpload, PutMultipartOptions, PutOptions, PutPayload, path::Path};
use tokio::{runtime::Handle, task::JoinSet};

use super::{Client, Cloud, call, errors::not_about_object};
use crate::{
    backend::Pieces,
    error::{StoreResult, unavailable},
};

/// The parts that one upload sends at once, while it fills another.
const PARTS_IN_FLIGHT: usize = 2;

pub(super) async fn put(
    cloud: &Cloud,
    client: &dyn Client,
    path: &Path,
    pieces: Pieces<'_>,
) -> StoreResult<()> {
    let mut parts = Parts {
        pieces,
        rest: Bytes::new(),
        size: cloud.part_size,
        is_at_end: false,
    };
    let first = parts.next().await?;
    let attributes = cloud.attributes(path.as_ref(), first.content_length());
    if parts.is_at_end {
        let options = PutOptions {
            attributes,
            ..PutOptions::default()
        };
        let request = client.put_opts(path, first, options);
        return call(cloud.timeout, request)
            .await
            .map(drop)
            .map_err(not_about_object);
    }
    let options = PutMultipartOptions {
        attributes,
        ..PutMultipartOptions::default()
    };
    let upload = call(cloud.timeout, client.put_multipart_opts(path, options)).await;
    let mut open = OpenUpload {
        upload: None,
        timeout: cloud.timeout,
    };
    let upload = open.upload.insert(upload.map_err(not_about_object)?);
    let result = send(upload.as_mut(), first, parts, cloud.timeout).await;
    if let Some(upload) = open.upload.take().filter(|_| result.is_err()) {
        abort(upload, cloud.timeout).await;
    }
    result
}

async fn send(
    upload: &mut dyn MultipartUpload,
    mut part: PutPayload,
    mut parts: Parts<'_>,
    timeout: Duration,
) -> StoreResult<()> {
    let mut requests = JoinSet::<StoreResult<()>>::new();
    loop {
        let is_complete = part.content_length() == 0;
        let allowed = if is_complete { 0 } else { PARTS_IN_FLIGHT - 1 };
        while requests.len() > allowed
            && let Some(result) = requests.join_next().await
        {
            result.map_err(unavailable)?.map_err(not_about_object)?;
        }
        if is_complete {
            return call(timeout, upload.complete())
                .await
                .map(drop)
                .map_err(not_about_object);
        }
        requests.spawn(call(timeout, upload.put_part(part)));
        part = parts.next().await?;
    }
}

async fn abort(mut upload: Box<dyn MultipartUpload>, timeout: Duration) {
    if let Err(error) = call(timeout, upload.abort()).await {
        // The store's message is left out, since it has the key, whose prefix may be masked.
        tracing::warn!(
            "A failed multipart upload could not be aborted ({:?}). Its parts remain until a lifecycle rule removes them",
            error.kind()
        );
    }
}

/// Aborts the upload if its future is dropped.
struct OpenUpload {
    upload: Option<Box<dyn MultipartUpload>>,
    timeout: Duration,
}

impl Drop for OpenUpload {
    fn drop(&mut self) {
        if let (Some(upload), Ok(runtime)) = (self.upload.take(), Handle::try_current()) {
            runtime.spawn(abort(upload, self.timeout));
        }
    }
}

/// Cuts pieces into parts without copying them.
struct Parts<'a> {
    pieces: Pieces<'a>,
    rest: Bytes,
    size: usize,
    is_at_end: bool,
}

impl Parts<'_> {
    /// The next part, which is empty after the end.
    async fn next(&mut self) -> StoreResult<PutPayload> {
        let (mut part, mut missing) = (Vec::new(), self.size);
        while !self.is_at_end {
            if self.rest.is_empty() {
                match self.pieces.try_next().await? {
                    Some(piece) => self.rest = piece,
                    None => self.is_at_end = true,
                }
            } else if missing == 0 {
                break;
            } else {
                let piece = self.rest.split_to(missing.min(self.rest.len()));
                missing -= piece.len();
                part.push(piece);
            }
        }
        Ok(part.into_iter().collect())
    }
}
