//! Producing a stream of records with version 3 of the API. The reports come in order, while the request is open.

use std::sync::Arc;

use axum::response::Response;
use futures_util::stream;
use tokio::{sync::mpsc, time::Instant};

use super::{
    outlet::Outlet,
    splitter::{SplitError, Splitter},
    v3::{self, Record, Sent},
};
use crate::{
    call::{Call, Pass},
    error::{Refusal, Result, code, refusal},
    limits::Claim,
    media, response,
    upload::Upload,
};

/// The number of reports that a client may leave unread. Then no more of its records are read.
const MAX_PENDING: usize = 32_768;
/// The memory of a report that waits to be written, apart from an error message.
const REPORT_BYTES: usize = 512;

/// The objects in a request's body.
struct Objects {
    upload: Upload,
    splitter: Splitter,
    limit: usize,
    claim: Claim,
}

/// A record whose report has not been written, with the claim for that report.
type Pending = (Result<Sent>, Option<Claim>);

/// A body with exactly one object gets the status of its report. Any other gets 200, and errors are among its reports.
pub(crate) async fn produce(call: &Call<'_>, topic: &str, upload: Upload) -> Result<Response> {
    let outlet = Arc::new(Outlet::of(call, topic)?);
    let mut objects = Objects::new(&outlet, upload).await?;
    let first = objects.next().await?;
    let first = first.ok_or_else(|| refusal!(BAD_REQUEST, "The body has no record"))?;
    let cluster = call.caller.topics.cluster_id().await?;
    if objects.upload.has_ended() && objects.splitter.is_blank() {
        let sent = Record::parse(&first)?
            .send(&outlet, &mut objects.claim)
            .await;
        drop((first, objects));
        return Ok(response::json(&v3::report(&outlet, sent, cluster).await?));
    }
    let state = (
        Arc::clone(&outlet),
        cluster.to_owned(),
        call.stream_claim()?,
    );
    v3::open_topic(
        &outlet,
        Record::parse(&first).ok().as_slice(),
        &mut objects.claim,
    )
    .await?;
    let ((sender, pending), pass) = (mpsc::channel(MAX_PENDING), call.pass());
    tokio::spawn(async move {
        let target = Target { outlet, sender };
        if let Err(refusal) = target.send_all(first, objects, pass).await {
            let refusal = refusal.during("The rest of the body was not read");
            // Without a receiver, the client is gone.
            drop(target.sender.send((Err(refusal), None)).await);
        }
    });
    let reports = stream::unfold((pending, state), async |(mut pending, state)| {
        let (sent, _claim) = pending.recv().await?;
        let (outlet, cluster, _) = &state;
        let report = v3::report(outlet, sent, cluster).await;
        let report = report.unwrap_or_else(|refusal| refusal.to_json());
        Some((Ok(format!("{report}\r\n").into()), (pending, state)))
    });
    Ok(response::stream(media::JSON, reports))
}

/// The destination of a stream's records, and of their reports.
struct Target {
    outlet: Arc<Outlet>,
    sender: mpsc::Sender<Pending>,
}

impl Target {
    /// Returns at the end of the body, or when the client is gone. An invalid record fails alone.
    async fn send_all(&self, first: Vec<u8>, mut objects: Objects, mut pass: Pass) -> Result<()> {
        let Outlet { shared, caller, .. } = &*self.outlet;
        let mut next = Some(first);
        let reports = &shared.limits.response_bytes;
        while let Some(object) = next {
            let Ok(place) = self.sender.reserve().await else {
                break;
            };
            pass.renew(shared).await?;
            let mut claim = reports.claim(&caller.account, REPORT_BYTES)?;
            let sent = async {
                Record::parse(&object)?
                    .send(&self.outlet, &mut objects.claim)
                    .await
            }
            .await;
            if let Err(refusal) = &sent {
                claim.grow(refusal.message.len())?;
            }
            place.send((sent, Some(claim)));
            drop(object);
            next = objects.next().await?;
        }
        Ok(())
    }
}

impl Objects {
    /// Reads a body of known length at once if it fits, since its client may read no report before it has sent everything.
    async fn new(outlet: &Outlet, mut upload: Upload) -> Result<Self> {
        let limit = outlet.shared.settings.max_body_bytes;
        let mut claim = outlet.claim();
        let mut splitter = Splitter::default();
        if upload.fits(limit) {
            let body = upload.bytes(limit, &mut claim).await?;
            splitter.push(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&body));
        }
        Ok(Self {
            upload,
            splitter,
            limit,
            claim,
        })
    }

    async fn next(&mut self) -> Result<Option<Vec<u8>>> {
        let malformed = |text| Err(Refusal::new(code::BAD_REQUEST, text));
        let mut begun = None;
        loop {
            match self.splitter.next(self.limit) {
                Ok(Some(object)) => {
                    self.claim.resize(self.splitter.buffered() + object.len())?;
                    return Ok(Some(object));
                }
                Ok(None) => {}
                Err(SplitError::NoObject) => {
                    return malformed(
                        "The body must be JSON objects, with only white space between them",
                    );
                }
                Err(SplitError::TooLarge) => {
                    return Err(refusal!(
                        TOO_LARGE,
                        "A record exceeds the limit of {} bytes",
                        self.limit
                    ));
                }
            }
            // A stream may pause between its objects, but not within one.
            let chunk = match self.splitter.is_blank() {
                true => self.upload.chunk().await?,
                false => {
                    self.upload
                        .timely_chunk(*begun.get_or_insert_with(Instant::now))
                        .await?
                }
            };
            match chunk {
                Some(chunk) => self.splitter.push(&chunk),
                None if self.splitter.is_blank() => return Ok(None),
                None => return malformed("The body ends within a record"),
            }
            self.claim.resize(self.splitter.buffered())?;
        }
    }
}
